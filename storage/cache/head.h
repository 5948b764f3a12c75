/* head.h: what the row cache keeps: a partition's entries as its SSTables have them, from the first
 * on, up to some row or all.
 *
 * Nothing ever invalidates a head. It names the files it was made of: those that may hold the
 * partition, by their keys and bloom filters. A file never changes, and no other one gets its
 * number. A read works on a version of the table, its memtables and files at one moment, and uses a
 * head only when just these files may hold the partition in that version: then it says what they
 * would say. The version's memtables are merged with it, as they are with files. Therefore
 *
 *   - a write is seen: it is in a memtable, or in a file that the head does not name;
 *   - whatever replaces files (flush, compaction, scrub, garbagecollect, import, truncate, ...)
 *     leaves heads behind that fit no more, and those of all other partitions as they were;
 *   - a head that was being made meanwhile names the files that were read, not those of the day;
 *   - entries are kept as they were written: what has expired, and what is deleted by something
 *     newer, is found out by each read, as it is with files.
 *
 * To ask every file's filter costs; so a head remembers for which set of files
 * (table_version.files) it was last found to fit.
 *
 * Owner:  an lru_cache; readers count it up. One block of memory.
 * Thread: any; nothing changes but `fits`.
 */
#pragma once
#include "base/cache/lru_cache.h"

typedef struct head {
    cached cached;
    _Atomic uint64_t fits; /* a set of files */
    bool whole;            /* the partition ends with it */
    uint32_t n, live_rows, n_files;
    const uint64_t *files; /* their numbers, as in a version */
    const uint32_t *edges; /* of key, value, key, ..., 2 n + 1 of them, in: */
    const uint8_t *content;
} head;

/* Copies all. key: as in the cache. */
typedef struct head_parts {
    bytes key, content;
    const uint32_t *edges;
    const uint64_t *files;
    uint32_t n, live_rows, n_files;
    uint64_t fits;
    bool whole;
} head_parts;
head *head_new(const head_parts *p);
static inline void head_unref(const head *h) /* NULL is fine */
{
    if (h)
        cached_unref((cached *)&h->cached);
}

/* Storage key and value of an entry. */
static inline bytes head_key(const head *h, uint32_t i)
{
    return bytes_of(h->content + h->edges[2 * i], h->edges[2 * i + 1] - h->edges[2 * i]);
}
static inline bytes head_value(const head *h, uint32_t i)
{
    return bytes_of(h->content + h->edges[2 * i + 1], h->edges[2 * i + 2] - h->edges[2 * i + 1]);
}
/* The value of a key; null: it has none. */
bytes head_get(const head *h, bytes key);

/* A walk, as an SSTable's iterator does it: *at is an entry, or not below n: there is none.
 * ERR_EOF: the files know more than the head. */
int head_seek(const head *h, bytes key, bool backward, uint32_t *at);
int head_next(const head *h, bool backward, uint32_t *at);
