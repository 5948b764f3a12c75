/* lookup.h: what the sources of one index cursor share, and the two kinds of sources.
 *
 * A source returns its first candidate at or after a key, and stays valid for a later key. A
 * candidate is valid until the source moves; it is null if there is none before the lookup's end.
 */
#pragma once
#include "storage/index/index.h"
#include "storage/table/table.h"

typedef struct lookup {
    storage *storage;
    storage_table *table;
    const request *rq;
    index_lookup q;
    arena scratch;             /* valid until the next lookup_step */
    buf probed;                /* a key for a bloom filter */
    uint64_t entries, bytes;   /* examined so far: rows, terms and postings */
    uint64_t memtable_entries; /* entries scanned because the first memtable lacks the index */
} lookup;

/* Counts an entry, and now and then yields and checks the request's limits. */
int co_fn lookup_step(lookup *x, size_t bytes);
/* Whether a term matches. The term must not be less than the search's `from`. */
bool lookup_accepts(lookup *x, bytes term);
static inline bool lookup_is_past_term(const lookup *x, bytes term)
{
    const term_search *s = &x->q.terms;
    return s->match == TERM_EQUAL ? !bytes_eq(term, s->from)
                                  : s->to.p && bytes_cmp(term, s->to) >= 0;
}
static inline bool lookup_is_past_key(const lookup *x, bytes key)
{
    return x->q.end.p && bytes_cmp(key, x->q.end) >= 0;
}
/* Returns 1 if the entry is a row with a matching term that `covering` does not delete, 0 if it is
 * not, or an error. */
int co_fn lookup_matches(lookup *x, bytes key, bytes value, deletion covering);

/* ---- memtable_source.c ---- */
typedef struct memtable_source memtable_source;
memtable_source *memtable_source_new(lookup *x, memtable *m, bool takes_writes);
int co_fn memtable_source_seek(memtable_source *s, bytes from, bytes *ret_key);
void memtable_source_free(memtable_source *s); /* NULL is fine */

/* ---- file_source.c ---- */
typedef struct file_source file_source;
/* Returns NULL if the filters show that the SSTable has no candidate. */
file_source *co_fn file_source_new(lookup *x, sstable *of);
/* A scan returns SOURCE_PAUSED now and then, with a lower bound of its candidate, because the other
 * sources may fill the page before it. The next seek continues from there at the earliest. */
enum { SOURCE_PAUSED = 2 };
int co_fn file_source_seek(file_source *s, bytes from, bytes *ret_key);
void file_source_free(file_source *s); /* NULL is fine */
