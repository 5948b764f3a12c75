/* recent_runs.c: see read_ahead.h. Short and long runs have separate slots, so that many small
 * slices cannot displace a scan between two of its pages. */
#include <sys/param.h>

#include "base/short_mutex.h"
#include "storage/sstable/read_ahead.h"
#include "storage/sstable/sstable_internal.h"

enum { SLOTS = 16, ALL_SLOTS = 2 * SLOTS, REREAD_BYTES_MAX = 1 << 20 };

struct recent_runs {
    pthread_mutex_t lock;
    unsigned next[2];
    read_run slots[ALL_SLOTS]; /* a slot is free if its `blocks` is 0 */
};

static void free_runs(recent_runs *r)
{
    if (r)
        pthread_mutex_destroy(&r->lock);
    free(r);
}

/* Returns the SSTable's record of its recent sequential reads. It is allocated on first use,
 * because most SSTables are never scanned. */
static recent_runs *runs_of(sstable *t)
{
    recent_runs *r = t->runs, *none = NULL;
    if (r)
        return r;
    r = xzalloc(sizeof *r);
    short_mutex_init(&r->lock);
    if (!atomic_compare_exchange_strong(&t->runs, &none, r))
        free_runs(r);
    return t->runs;
}

void recent_runs_add(sstable *t, const read_run *run)
{
    recent_runs *r = runs_of(t);
    const unsigned kind = run->bytes >= RUN_LONG_BYTES;
    read_run *slots = r->slots + (size_t)kind * SLOTS;
    pthread_mutex_lock(&r->lock);
    unsigned i = 0;
    while (i < SLOTS && slots[i].blocks)
        i++;
    slots[i < SLOTS ? i : r->next[kind]++ % SLOTS] = *run;
    pthread_mutex_unlock(&r->lock);
}

/* Whether a read at this position continues a run of sequential reads. A replica may read more rows
 * than a page returns, so the next page can begin before the run's end. */
static bool leads_to(const read_run *run, uint64_t position)
{
    return run->blocks && position <= run->end + RUN_GAP_MAX &&
           position + MIN(run->bytes, REREAD_BYTES_MAX) >= run->end;
}

bool recent_runs_take(sstable *t, uint64_t position, bool backward, read_run *ret)
{
    recent_runs *r = t->runs;
    read_run *longest = NULL;
    if (!r)
        return false;
    pthread_mutex_lock(&r->lock);
    for (read_run *run = r->slots; run < r->slots + ALL_SLOTS; run++)
        if (run->backward == backward && leads_to(run, position) &&
            (!longest || run->bytes > longest->bytes))
            longest = run;
    if (longest) {
        *ret = *longest;
        longest->blocks = 0;
    }
    pthread_mutex_unlock(&r->lock);
    return longest;
}

void recent_runs_free(sstable *t)
{
    free_runs(t->runs);
}
