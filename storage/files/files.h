/* files.h: what the SSTables of a node share: their numbers, their format, their caches, and the
 * lock under which it changes which of them there are.
 *
 * Thread: any; the lock is worker 0's.
 */
#pragma once
#include "storage/core/parts.h"
#include "storage/sstable/sstable.h"

/* max_open: the SSTables that keep a descriptor; 0: all. */
struct files *files_new(uint64_t cache_bytes, unsigned max_open);
struct files *files_free(struct files *f); /* when no SSTable is open any more; returns NULL */

/* sstable_open with the node's caches. */
int co_fn files_open(storage *s, const char *path, uint64_t generation, sstable **ret,
                     err_info *err);
/* The same for a derived file in the format of an SSTable. */
int co_fn files_open_derived(storage *s, const char *path, sstable **ret, err_info *err);
/* The block cache lends up to half of its capacity. False: not that much. */
bool files_borrow_memory(struct files *f, size_t n);
void files_return_memory(struct files *f, size_t n);
bool files_is_lending_most(const struct files *f); /* of what it can */
/* Whether new files get format 1. See storage_allow_new_format. */
bool files_are_legacy(const storage *s);
void files_set_legacy(storage *s, bool legacy);
/* For a new file; greater than any before. */
uint64_t files_next_generation(storage *s);
/* At start: there is, or was, a file of that number. */
void files_skip_generation(storage *s, uint64_t used);

/* While it is held nobody changes the manifest. */
void co_fn files_lock(storage *s);
void files_unlock(storage *s);
