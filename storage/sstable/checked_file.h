/* checked_file.h: the stored bytes of an SSTable of any format, checked against its own checksums.
 *
 * Opening reads every block, and remembers a hash of each piece of the file. Later reads are
 * compared with it, so they return the very bytes that were checked.
 *
 * Owner:  checked_file_free. The file is borrowed.
 * Thread: a plain stack of any thread, one at a time.
 * Errors: ERR_CORRUPT names the offset, and the caller adds the file; ERR_IO; ERR_CANCELLED once
 *         *stop is true.
 */
#pragma once
#include "storage/sstable/sstable.h"

typedef struct checked_file checked_file;
int co_fn checked_file_open(sstable *t, const atomic_bool *stop, checked_file **ret, err_info *err);
int co_fn checked_file_read(checked_file *c, uint64_t offset, void *p, size_t n, err_info *err);
checked_file *checked_file_free(checked_file *c); /* NULL is fine; returns NULL */

/* Only verifies the checksums, for a file that belongs to no table. */
int co_fn sstable_check_file(env *e, file *f, const atomic_bool *stop, err_info *err);
/* Call this after ERR_CORRUPT. It reads the SSTable as a compaction would, which logs the damage
 * and marks the file as suspect. Returns false if this read found no damage. */
bool co_fn sstable_confirm_damage(sstable *t, const atomic_bool *stop);
