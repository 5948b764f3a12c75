# The regular run tries one in so many cases, and the long one all.
unit_programs += {'sweeps': {
  'folder': 'coordinator/sweeps',
  'dependencies': [simulated_nodes],
  'support': files('data.c', 'sweep.c', 'testbed.c', '../../../sim/sim_test.c'),
  'suite': ['unit', 'sim'],
  'tests': {
    'diagnosis': ['test_diagnosis.c'],
    'restores': ['test_restores.c'],
    'sweep-maintenance': ['test_maintenance.c', '5'],
    'sweep-maintenance-long': ['test_maintenance.c'],
    'sweep-refusals': ['test_refusals.c'],
    'sweep-requests': ['test_requests.c', '4'],
    'sweep-requests-long': ['test_requests.c'],
    'sweep-ring-changes': ['test_ring_changes.c', '5'],
    'sweep-ring-changes-long': ['test_ring_changes.c'],
  },
}}
