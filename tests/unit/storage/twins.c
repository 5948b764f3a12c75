/* twins.c: see twins.h. */
#include "tests/unit/storage/twins.h"

#include "storage/files/files.h"
#include "storage/maintenance/digest.h"
#include "storage/maintenance/maintenance.h"
#include "storage/sstable/sstable.h"

enum { MARGIN_S = 5 };

const uuid twins_ids[2] = {{{7}}, {{8}}};

/* ---- writing ---- */

void twins_draw(twins *x, change *ret)
{
    change_style style = *x->style;
    style.now_us = env_now_us(x->node.e);
    change_draw(&x->random, &style, &x->kept, &x->next_value, ret);
    kept_apply(&x->kept.p[ret->partition], ret);
}

void twins_put(twins *x, unsigned which, const change *c)
{
    err_info e = {0};
    arena a;
    arena_init(&a, 4096);
    const mutation *m = change_mutation(c, &twins_ids[which], &a);
    ok(storage_apply(x->node.s, REQUEST(x->node.e, &a, &e), &m, 1, WRITE_LOGGED));
    arena_done(&a);
}

void twins_age(twins *x, unsigned which)
{
    err_info e = {0};
    uint64_t what = random_below(&x->random, 12);
    files_set_format(x->node.s, which ? SSTABLE_FORMAT_3 : SSTABLE_FORMAT_4);
    if (what < 3)
        ok(storage_flush(x->node.s, &twins_ids[which], &e));
    else if (what == 3)
        ok(storage_compact(x->node.s, &twins_ids[which], &e));
}

/* ---- comparing ---- */

purge_time twins_time(twins *x)
{
    int64_t now_s = env_now_us(x->node.e) / 1000000 + MARGIN_S;
    return (purge_time){now_s, now_s - TWINS_GC_GRACE_S};
}

/* Divides the one and digests the other; returns how many leaves differ. The last one's end in *at.
 */
static unsigned compare(twins *x, arena *a, bytes *at, unsigned *ret_leaves)
{
    err_info e = {0};
    request *rq = REQUEST(x->node.e, a, &e);
    merkle_tree mine = {.table = twins_ids[0], .time = twins_time(x), .from = *at}, asked, other;
    digest_division d = {BYTES_NULL, 1 + (uint32_t)random_below(&x->random, 30),
                         4 + (uint32_t)random_below(&x->random, 20)};
    merkle_differences found;
    ok(storage_divide(x->node.s, rq, &d, &mine));
    check(mine.n > 0 && mine.n <= d.leaves);
    mine.table = twins_ids[1];
    buf b = {0};
    merkle_tree_encode(&mine, &b);
    ok(merkle_tree_decode(arena_copy(a, buf_view(&b)), a, &asked, &e));
    ok(storage_digest(x->node.s, rq, &asked, &other));
    check(other.n == mine.n);
    b.n = 0;
    merkle_answer_encode(&asked, &other, &b);
    ok(merkle_answer_decode(buf_view(&b), &mine, a, &found, &e));
    buf_done(&b);
    *at = mine.leaves[mine.n - 1].end;
    *ret_leaves += mine.n;
    return found.n;
}

unsigned twins_compare(twins *x, unsigned *ret_leaves)
{
    unsigned differences = 0;
    arena a;
    arena_init(&a, 1 << 16);
    *ret_leaves = 0;
    for (bytes at = BYTES_EMPTY; at.p;)
        differences += compare(x, &a, &at, ret_leaves);
    arena_done(&a);
    return differences;
}

/* ---- life ---- */

typedef struct twins_call {
    twins twins;
    void (*fn)(twins *x);
} twins_call;

static void run_main(void *arg)
{
    twins_call *call = arg;
    twins *x = &call->twins;
    storage_table_options o = storage_table_defaults();
    o.gc_grace_s = TWINS_GC_GRACE_S;
    o.compaction.enabled = false;
    open_main(&x->node);
    for (int i = 0; i < 2; i++)
        storage_set_table(x->node.s, &twins_ids[i], &o);
    call->fn(x);
    close_main(&x->node);
}

void twins_run(const change_style *style, uint64_t seeds, void (*fn)(twins *x))
{
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        twins_call *call = xzalloc(sizeof *call);
        twins *x = &call->twins;
        call->fn = fn;
        node_init(&x->node, seed);
        random_seed(&x->random, seed);
        x->style = style;
        x->next_value = 1;
        kept_table_clear(&x->kept);
        x->node.o.memtable_bytes = 4 << 20;
        x->node.o.segment_bytes = 64 << 10;
        x->node.o.large_value_bytes = 12;
        check(sim_run_main(x->node.sim, run_main, call));
        sim_free(x->node.sim);
        free(call);
    }
}
