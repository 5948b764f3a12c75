/* sstable_filter.h: loads the bloom filter of an SSTable of format 2 into memory.
 *
 * The filter stays there until the page cache needs the room for a better one (page_cache.h).
 * Without it, a probe reads an index page.
 *
 * Thread: a plain stack of any thread, and one loader at a time for each file.
 * Errors: none. The filter of a page that cannot be read is left out, so a read of its keys needs
 *         the page and reports the error.
 */
#pragma once
#include "storage/sstable/sstable.h"

/* Whether the file has a filter that is not resident, and the cache has room for it. Reads nothing,
 * and may be called on a coroutine. */
bool sstable_wants_filter(const sstable *t);
/* Reads the next few index pages for their filters, and first the summary if the file rests.
 * Returns true if more remain. */
bool sstable_load_filter_step(sstable *t);
/* Loads the whole filter, if the cache has room for it. */
void sstable_load_filter(sstable *t);
/* sstable_may_contain for a caller that asks for many keys in order, such as a compaction. The
 * pages that it reads displace none that other reads use. May be called on a coroutine. */
bool co_fn sstable_may_contain_for_scan(sstable *t, bytes partition_prefix);
/* Returns the bytes of the filter that are in memory, in either format. Any thread. */
uint64_t sstable_filter_memory_bytes(const sstable *t);
