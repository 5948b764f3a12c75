unit_programs += {'gossip': {
  'dependencies': [gossip, runtime_sim],
  'support': files('net.c'),
  'tests': {
    'bad-peers': ['test_bad_peers.c'],
    'garbled-states': ['test_garbled_states.c'],
    'gossip': ['test_gossip.c'],
    'gossiper_sim': ['test_gossiper_sim.c'],
    'identity': ['test_identity.c'],
    'releases': ['test_releases.c'],
    'ring': ['test_ring.c'],
    'seed-names': ['test_seed_names.c'],
    'transition': ['test_transition.c'],
    'trust': ['test_trust.c'],
  },
}}
