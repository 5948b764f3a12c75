unit_programs += {'base': {
  'dependencies': [jemalloc, base],
  'tests': {
    'estimated_histogram': ['test_estimated_histogram.c'],
    'fifo_cache': ['test_fifo_cache.c'],
    'huge_heap': ['test_huge_heap.c'],
    'memory_budget': ['test_memory_budget.c'],
    'real': ['test_real.c'],
    'recent_counts': ['test_recent_counts.c'],
    'similarity': ['test_similarity.c'],
    'slabs': ['test_slabs.c'],
    'top_counts': ['test_top_counts.c'],
    'unicode': ['test_unicode.c'],
  },
}}
