/* lookup.h: what the sources of one index cursor share, and the two kinds of sources.
 *
 * A source returns its first candidate at or after a key, and stays valid for a later key. A
 * candidate is valid until the source moves; it is null if there is none before the lookup's end.
 */
#pragma once
#include "storage/attached/attached.h"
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
    bool is_admitted;          /* attached_admit_scan has counted this lookup */
} lookup;

void lookup_init(lookup *state, storage *s, storage_table *t, const request *rq,
                 const index_lookup *q);
/* Frees the lookup's memory, and adds the entries that it examined to the table's counters. */
void lookup_done(lookup *state);
/* Returns a reference to the SSTable's terms file, or NULL if its rows must be scanned. */
attached_file *lookup_find_file(const lookup *state, const sstable *of);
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
/* Returns the lesser of two keys. A null key sorts after all others. */
static inline bytes least_key(bytes a, bytes b)
{
    return !a.p || (b.p && bytes_cmp(b, a) < 0) ? b : a;
}
/* Returns 1 if the entry is a row with a matching term that `covering` does not delete, 0 if it is
 * not, or an error. */
int co_fn lookup_matches(lookup *x, bytes key, bytes value, deletion covering);

/* ---- memtable_source.c ---- */
/* An entry of a memtable's index consists of a term and a row's key. These functions return
 * them. */
static inline bytes term_of_entry(const btree_entry *e)
{
    return bytes_of(e->key, e->value_size);
}
static inline bytes key_of_entry(const btree_entry *e)
{
    return bytes_from(btree_key(e), e->value_size);
}
static inline unsigned stripe_number(memtable *m, bytes key)
{
    return (unsigned)(memtable_stripe_of(m, key) - m->stripes);
}

typedef struct memtable_source memtable_source;
memtable_source *memtable_source_new(lookup *x, memtable *m, bool takes_writes);
int co_fn memtable_source_seek(memtable_source *s, bytes from, bytes *ret_key);
/* Returns 1 if the row with this key is a candidate, or 0. Keys must not decrease, and
 * memtable_source_seek must not be used on the same source. *next begins empty, and becomes a lower
 * bound of the candidates from `key` on, or null if there are none. */
int co_fn memtable_source_test(memtable_source *s, bytes key, bytes *next);
void memtable_source_free(memtable_source *s); /* NULL is fine */

/* ---- file_source.c ---- */
typedef struct file_source file_source;
/* Creates an iterator over the lookup's candidate rows in one SSTable. Returns NULL if the
 * statistics or the filters show that the SSTable has no candidate. */
file_source *co_fn file_source_new(lookup *x, sstable *of);
/* A scan returns SOURCE_PAUSED now and then, with a lower bound of its candidate, because the other
 * sources may fill the page before it. The next seek continues from there at the earliest. */
enum { SOURCE_PAUSED = 2, SOURCE_ENDED };
int co_fn file_source_seek(file_source *s, bytes from, bytes *ret_key);
found_row file_source_found(const file_source *s); /* see index_cursor_found */
const sstable *file_source_sstable(const file_source *s);
/* Returns 1 if the row with this key may be a candidate, 0 if it is not, and SOURCE_ENDED if no
 * later row is either. Keys must not decrease, and file_source_seek must not be used on the same
 * source. `found_by` is the source of another search that found the row, or NULL.
 * `may_be_overwritten` means that another SSTable may have a newer version of the row. */
int co_fn file_source_test(file_source *s, bytes key, const file_source *found_by,
                           bool may_be_overwritten);
/* Makes the next seek skip the candidates that `tested` lacks, up to the key `until` (null: the
 * end). `tested` is a source of the same SSTable, or NULL if that search has no candidates there.
 * Returns the number of steps taken. */
int co_fn file_source_skip(file_source *s, file_source *tested, bytes until, int most_steps);
/* Marks the postings of the keys from `first` to `last` as stale (index_cursor_mark_stale). The
 * source must be new. After an error, nothing is marked. */
void co_fn file_source_mark_stale(file_source *s, bytes first, bytes last);
void file_source_free(file_source *s); /* NULL is fine */
