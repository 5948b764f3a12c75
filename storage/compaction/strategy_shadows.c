/* Finds the files whose tombstones may shadow rows of another file, in O(n log n).
 *
 * The files are entered by their oldest timestamp. When all are in that a candidate's newest
 * tombstone could cover, those that overlap it are the ones that begin by its last key, less the
 * ones that end before its first. */
#include <stdlib.h>

#include "model/row/row.h"
#include "storage/compaction/strategy_internal.h"

/* One end of every file, and a Fenwick tree that counts the entered files by it. */
typedef struct file_ends {
    bytes *keys;      /* ascending */
    unsigned *counts; /* from 1 */
    unsigned n;
} file_ends;

static file_ends ends_of(const table_files *t, bool last)
{
    file_ends e = {arena_array(t->a, bytes, t->n), arena_array(t->a, unsigned, t->n + 1), t->n};
    for (unsigned i = 0; i < t->n; i++)
        e.keys[i] = last ? t->at[i].last : t->at[i].first;
    qsort(e.keys, e.n, sizeof *e.keys, bytes_order);
    return e;
}

/* The number of all ends below the key, or with `inclusive` up to it. */
static unsigned rank_of(const file_ends *e, bytes key, bool inclusive)
{
    unsigned low = 0, high = e->n;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        if (bytes_cmp(e->keys[middle], key) < (int)inclusive)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void enter_end(file_ends *e, bytes key)
{
    for (unsigned i = rank_of(e, key, false) + 1; i <= e->n; i += i & -i)
        e->counts[i]++;
}

static unsigned count_entered(const file_ends *e, bytes key, bool inclusive)
{
    unsigned sum = 0;
    for (unsigned i = rank_of(e, key, inclusive); i; i -= i & -i)
        sum += e->counts[i];
    return sum;
}

static int by_min_timestamp(const strategy_file *a, const strategy_file *b)
{
    return a->min_timestamp < b->min_timestamp ? -1 : a->min_timestamp > b->min_timestamp;
}

bool file_is_expired(const strategy_file *f, int64_t gc_before_s)
{
    return f->max_local_deletion_s != NO_DELETION_TIME && f->max_local_deletion_s < gc_before_s;
}

void keep_shadowless(const table_files *t, file_set *s, int64_t expired_s)
{
    if (!s->n)
        return;
    file_set others = file_set_new(t);
    for (unsigned i = 0; i < t->n; i++)
        if (!file_is_expired(&t->at[i], expired_s))
            file_set_add(&others, i);
    file_set_sort(t, &others, by_min_timestamp);
    file_set_sort(t, s, by_max_timestamp);
    file_ends firsts = ends_of(t, false), lasts = ends_of(t, true);
    unsigned entered = 0, kept = 0;
    for (unsigned i = 0; i < s->n; i++) {
        const strategy_file *f = &t->at[s->at[i]];
        for (; entered < others.n && t->at[others.at[entered]].min_timestamp <= f->max_timestamp;
             entered++) {
            enter_end(&firsts, t->at[others.at[entered]].first);
            enter_end(&lasts, t->at[others.at[entered]].last);
        }
        unsigned itself = !file_is_expired(f, expired_s) && f->min_timestamp <= f->max_timestamp;
        if (count_entered(&firsts, f->last, true) ==
            count_entered(&lasts, f->first, false) + itself)
            s->at[kept++] = s->at[i];
    }
    s->n = kept;
}
