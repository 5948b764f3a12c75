/* sstable_filter.h: loads the bloom filter of an SSTable of format 2 or 3 into memory, and probes
 * it.
 *
 * The filter stays there until the page cache needs the room for a filter of higher rank
 * (page_cache.h). Without it, a probe reads the filter of one section.
 *
 * Thread: a plain stack of any thread, and one loader at a time for each file.
 * Errors: none. A filter that cannot be read rules out no key.
 */
#pragma once
#include "storage/sstable/sstable.h"

/* Whether to load the file's bloom filter: it is not in memory, and the cache has room for it.
 * Reads nothing, and may be called on a coroutine. */
bool sstable_wants_filter(const sstable *t);
/* Loads the filters of the next few sections, and first the file's summary if that is not in
 * memory. Returns true if more sections remain. */
bool co_fn sstable_load_filter_step(sstable *t);
/* Loads the whole filter, if the cache has room for it. */
void co_fn sstable_load_filter(sstable *t);
/* Whether the file may have the partition, by its bloom filter. It is for a caller that asks for
 * many keys in order, such as a compaction. The pages that it reads do not displace those of other
 * reads. May be called on a coroutine. */
bool co_fn sstable_may_contain_for_scan(sstable *t, bytes partition_prefix);
/* Returns the subset of `parts` (SSTABLE_HAS_...) that the file may have in this partition. The
 * filter of format 3 knows which partitions have a deletion or a static row. May be called on a
 * coroutine. */
uint8_t co_fn sstable_parts_in_partition(sstable *t, bytes partition_prefix, uint8_t parts);
/* Verifies the filters and both copies of the dictionary, whose damage a walk over the entries
 * would not find. Fails with ERR_CORRUPT if one is damaged. */
int co_fn sstable_check_redundant_parts(sstable *t, err_info *err);
/* Returns the bytes of the filter that are in memory, in any format. Any thread. */
uint64_t sstable_filter_memory_bytes(const sstable *t);
