/* index.h: what storage knows of an index. It knows no schema, so the declarer supplies the rest.
 *
 * Owner:  reference counted. The declarer embeds the struct in its own, and frees that in `free`.
 * Thread: any; immutable.
 */
#pragma once
#include <stdatomic.h>

#include "model/row/row.h"

typedef struct storage_index {
    atomic_int refs;
    uint64_t number;     /* names its files; unique among the table's indexes of its kind */
    uint64_t definition; /* a hash of all that its content depends on, apart from the rows */
    const char *name;    /* for operators; may be NULL */
    void (*free)(struct storage_index *x);
} storage_index;

static inline storage_index *storage_index_ref(storage_index *x)
{
    atomic_fetch_add_explicit(&x->refs, 1, memory_order_relaxed);
    return x;
}

static inline void storage_index_unref(storage_index *x)
{
    if (atomic_fetch_sub_explicit(&x->refs, 1, memory_order_acq_rel) == 1)
        x->free(x);
}

/* No term of an index may be a prefix of another, or longer than this. */
enum { TERM_BYTES_MAX = 2048 };

typedef struct term_list {
    uint32_t n;
    bytes *p; /* in any order; may have duplicates */
} term_list;

/* An index that finds rows by their terms. */
typedef struct indexer {
    storage_index base;
    bool has_ranges; /* it is searched for ranges of terms too */
    /* The terms of a row or a static row, in the arena. It gets the parts of a row one by one, so
     * each term of a merged row must be a term of one of its parts. A pure function. */
    term_list (*terms)(const struct indexer *x, bytes partition_prefix, const row *r, arena *a);
} indexer;
