/* verify.h: reads an SSTable from its beginning to its end and checks all there is to check.
 *
 * Every block against its checksum; keys ascend, and their tokens are those of this partitioner;
 * every value decodes; the bloom filter knows every partition; the statistics are those of what was
 * read. A caller who knows the schema may check each entry besides.
 *
 * Owner:  embeds; verification_done frees. The file is borrowed.
 * Thread: a plain stack of any thread, one at a time; done_bytes is read by others.
 * Errors: ERR_CORRUPT names the file and what is wrong with it; ERR_IO.
 */
#pragma once
#include <stdatomic.h>

#include "model/token.h"
#include "storage/sstable/sstable.h"

/* What a caller knows of the table. The error's text says what is wrong. */
typedef struct entry_check {
    int (*fn)(void *arg, uint8_t part, bytes partition_key, bytes rest, bytes value, arena *room,
              err_info *err);
    void *arg;
    /* Compares the column types that a file records. If it records none, `columns` is null, and
     * schema_cql is that of its snapshot. Results as of verify_columns. May be NULL. */
    int (*columns)(void *arg, bytes columns, bytes schema_cql, arena *room, err_info *err);
} entry_check;

typedef struct verification {
    sstable *file;
    partitioner partitioner;
    entry_check check; /* fn may be NULL */
    sstable_iter *it;
    stats_builder found;
    buf prefix; /* of the partition under way, and that made of its key again */
    bytes key;  /* raw, in key_room */
    arena key_room, room;
    bool unfit; /* the error is the caller's check's: the file itself can be read */
    atomic_uint_fast64_t done_bytes; /* of sstable_stats.data_bytes */
} verification;

void verification_init(verification *v, sstable *file, partitioner p, const entry_check *check);
/* 1: there is more to read; 0: all is well; or an error. Reads about as many bytes. */
int verification_step(verification *v, uint64_t budget_bytes, err_info *err);
void verification_done(verification *v);

/* The partitioner whose tokens the file's keys have; false: none. */
bool verify_find_partitioner(const sstable *t, partitioner *ret);
/* ERR_CORRUPT: it is not that one. Reads nothing. */
int verify_partitioner(const sstable *t, partitioner p, err_info *err);
/* Only the column types. 1: they fit; 0: neither the file nor schema_cql (may be null) has them.
 * ERR_CORRUPT names the file and the column. */
int co_fn verify_columns(sstable *t, const entry_check *check, bytes schema_cql, err_info *err);
