#include "tests/unit/storage/compaction/strategy_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/buf.h"

sim_table *strategy_sim_new(const compaction_params *p, uint64_t seed)
{
    sim_table *t = xzalloc(sizeof *t);
    t->p = *p;
    t->now_s = 1000000;
    random_seed(&t->rng, seed);
    return t;
}

void strategy_sim_free(sim_table *t)
{
    for (unsigned i = 0; i < t->n; i++)
        free(t->files[i].entries);
    free(t);
}

/* ---- files ---- */

/* Takes the entries, sorted and without doubles. */
static void add_file(sim_table *t, sim_entry *entries, unsigned n, unsigned level)
{
    assert_true(t->n < SIM_FILES);
    sim_file *x = &t->files[t->n++];
    *x = (sim_file){.n = n, .entries = entries};
    put_be32(x->keys, entries[0].key);
    put_be32(x->keys + 4, entries[n - 1].key);
    x->f = (strategy_file){.generation = ++t->generation,
                           .size = (uint64_t)n * ENTRY_BYTES,
                           .level = level,
                           .min_timestamp = INT64_MAX,
                           .max_timestamp = INT64_MIN,
                           .max_local_deletion_s = NO_DELETION_TIME,
                           .created_s = t->now_s,
                           .reads = random_below(&t->rng, 100)};
    for (unsigned i = 0; i < n; i++) {
        int64_t ts = entries[i].timestamp;
        x->f.min_timestamp = ts < x->f.min_timestamp ? ts : x->f.min_timestamp;
        x->f.max_timestamp = ts > x->f.max_timestamp ? ts : x->f.max_timestamp;
    }
}

/* Files move when others are removed: their keys are pointed at when they are shown. */
static strategy_file *shown(sim_table *t, arena *a)
{
    strategy_file *files = arena_array(a, strategy_file, t->n);
    for (unsigned i = 0; i < t->n; i++) {
        files[i] = t->files[i].f;
        files[i].first = bytes_of(t->files[i].keys, 4);
        files[i].last = bytes_of(t->files[i].keys + 4, 4);
    }
    return files;
}

static int by_key(const void *a, const void *b)
{
    const sim_entry *x = a, *y = b;
    if (x->key != y->key)
        return x->key < y->key ? -1 : 1;
    return x->timestamp > y->timestamp ? -1 : 1;
}

static unsigned sort_entries(sim_entry *e, unsigned n)
{
    unsigned kept = 0;
    qsort(e, n, sizeof *e, by_key);
    for (unsigned i = 0; i < n; i++)
        if (kept == 0 || e[kept - 1].key != e[i].key)
            e[kept++] = e[i];
    return kept;
}

void sim_flush(sim_table *t, unsigned n)
{
    sim_entry *e = xmalloc(n * sizeof *e);
    for (unsigned i = 0; i < n; i++) {
        e[i] = (sim_entry){(uint32_t)random_below(&t->rng, SIM_KEYS), t->timestamp - n + 1 + i};
        if (e[i].timestamp > t->newest[e[i].key])
            t->newest[e[i].key] = e[i].timestamp;
    }
    n = sort_entries(e, n);
    add_file(t, e, n, 0);
    t->flushed_bytes += (uint64_t)n * ENTRY_BYTES;
}

/* ---- choices ---- */

static bool meets(const strategy_file *f, bytes first, bytes last)
{
    return bytes_cmp(f->first, last) <= 0 && bytes_cmp(first, f->last) <= 0;
}

/* What is written into a level must not come between the files that stay there. */
static void check_leveled(const sim_table *t, const strategy_file *files, const strategy_choice *c)
{
    bytes first = files[c->files[0]].first, last = files[c->files[0]].last;
    for (unsigned i = 0; i < c->n; i++) {
        const strategy_file *f = &files[c->files[i]];
        first = bytes_cmp(f->first, first) < 0 ? f->first : first;
        last = bytes_cmp(f->last, last) > 0 ? f->last : last;
    }
    if (c->level == 0) {
        assert_true(c->n >= t->p.min_threshold && c->n <= t->p.max_threshold);
        return;
    }
    assert_true(c->max_output_bytes == t->p.sstable_bytes);
    for (unsigned i = 0; i < t->n; i++) {
        bool chosen = false;
        for (unsigned k = 0; k < c->n; k++)
            chosen |= c->files[k] == i;
        if (!chosen && files[i].level == c->level)
            assert_false(meets(&files[i], first, last));
    }
}

static void check_choice(const sim_table *t, const strategy_file *files, const strategy_choice *c)
{
    assert_true(c->n > 0 && !c->expired && !c->tombstones);
    for (unsigned i = 0; i < c->n; i++) {
        const strategy_file *f = &files[c->files[i]];
        assert_false(f->busy || f->set_aside);
        for (unsigned k = 0; k < i; k++)
            assert_true(c->files[k] != c->files[i]);
        if (t->p.strategy == STRATEGY_TIME_WINDOW)
            assert_true(f->max_timestamp / t->p.window ==
                        files[c->files[0]].max_timestamp / t->p.window);
    }
    if (c->n == 1) /* else it would never end */
        assert_true(files[c->files[0]].level != c->level);
    if (t->p.strategy == STRATEGY_LEVELED)
        check_leveled(t, files, c);
    else
        assert_true(c->level == 0 && !c->max_output_bytes && c->n <= t->p.max_threshold);
    if (t->p.strategy == STRATEGY_SIZE_TIERED)
        assert_true(c->n >= t->p.min_threshold);
    assert_true(strategy_pending(&t->p, files, t->n, t->now_s) > 0);
}

static bool start(sim_table *t)
{
    arena a;
    strategy_choice c;
    arena_init(&a, 4096);
    strategy_file *files = shown(t, &a);
    bool some =
        t->n_running < SIM_RUNNING &&
        strategy_next(&t->p, &(strategy_table){files, t->n, t->now_s, 0, INT64_MAX}, &a, &c);
    if (some) {
        check_choice(t, files, &c);
        sim_running *r = &t->running[t->n_running++];
        *r = (sim_running){.n = c.n, .level = c.level, .max_output_bytes = c.max_output_bytes};
        for (unsigned i = 0; i < c.n; i++) {
            t->files[c.files[i]].f.busy = true;
            r->generations[i] = t->files[c.files[i]].f.generation;
        }
    } else if (t->n_running == 0) {
        assert_int_equal(strategy_pending(&t->p, files, t->n, t->now_s), 0);
    }
    arena_done(&a);
    return some;
}

static sim_file *by_generation(sim_table *t, uint64_t generation)
{
    for (unsigned i = 0; i < t->n; i++)
        if (t->files[i].f.generation == generation)
            return &t->files[i];
    fail_msg("a file is gone");
    return NULL;
}

static void write_files(sim_table *t, const sim_running *r, const sim_entry *e, unsigned n)
{
    unsigned each = r->max_output_bytes ? (unsigned)(r->max_output_bytes / ENTRY_BYTES) : n;
    for (unsigned i = 0; i < n; i += each) {
        unsigned some = n - i < each ? n - i : each;
        sim_entry *copy = xmalloc(some * sizeof *copy);
        memcpy(copy, e + i, some * sizeof *copy);
        add_file(t, copy, some, r->level);
    }
    t->written_bytes += (uint64_t)n * ENTRY_BYTES;
}

static void end(sim_table *t, unsigned i, bool give_up)
{
    sim_running r = t->running[i];
    t->running[i] = t->running[--t->n_running];
    sim_entry *all = NULL;
    unsigned n = 0;
    for (unsigned k = 0; k < r.n; k++) {
        sim_file *f = by_generation(t, r.generations[k]);
        f->f.busy = false;
        if (give_up)
            continue;
        all = xrealloc(all, (n + f->n) * sizeof *all);
        memcpy(all + n, f->entries, f->n * sizeof *all);
        n += f->n;
        free(f->entries);
        *f = t->files[--t->n];
    }
    if (!give_up)
        write_files(t, &r, all, sort_entries(all, n));
    free(all);
    t->compactions += !give_up;
    t->given_up += give_up;
}

bool sim_step(sim_table *t)
{
    bool may_end = t->n_running > 0;
    t->now_s++;
    if ((!may_end || random_below(&t->rng, 2)) && start(t))
        return true;
    if (!may_end)
        return false;
    end(t, (unsigned)random_below(&t->rng, t->n_running), random_below(&t->rng, 20) == 0);
    return true;
}

void sim_settle(sim_table *t)
{
    uint64_t before = t->compactions;
    while (sim_step(t))
        assert_true(t->compactions - before < 20000);
    sim_check(t);
}

void sim_check(const sim_table *t)
{
    int64_t *found = xzalloc(SIM_KEYS * sizeof *found);
    for (unsigned i = 0; i < t->n; i++)
        for (unsigned k = 0; k < t->files[i].n; k++) {
            const sim_entry *e = &t->files[i].entries[k];
            found[e->key] = e->timestamp > found[e->key] ? e->timestamp : found[e->key];
        }
    assert_memory_equal(found, t->newest, SIM_KEYS * sizeof *found);
    free(found);
    for (unsigned i = 0; i < t->n; i++)
        for (unsigned k = 0; k < i; k++) {
            const sim_file *x = &t->files[i], *y = &t->files[k];
            if (x->f.level && x->f.level == y->f.level)
                assert_true(memcmp(x->keys, y->keys + 4, 4) > 0 ||
                            memcmp(y->keys, x->keys + 4, 4) > 0);
        }
}
