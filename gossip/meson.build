gossip_lib = static_library('gossip', 'releases.c', 'ring.c', 'replicas.c', 'token_ring.c', 'transition.c',
  'endpoints.c', 'failure_detector.c', 'gossip.c', 'members.c', 'memory.c', 'news.c',
  'displaced.c', 'other_rings.c', 'own_news.c',
  'channel.c', 'gossiper.c', 'greeting.c', 'hello.c', 'incoming.c', 'links.c', 'messaging.c', 'probe.c',
  'seeds.c', 'trust.c',
  include_directories: inc, dependencies: [model, runtime, internode])
gossip = declare_dependency(link_with: gossip_lib, dependencies: [model, runtime, internode])
