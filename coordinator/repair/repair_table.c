/* Repairs one table over the ranges of a session, one range at a time. See repair_compare.h. */
#include "coordinator/cluster/features.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/derived/queue/build_queue.h"
#include "coordinator/repair/repair_round.h"
#include "coordinator/repair/repair_view.h"
#include "coordinator/repair/repaired.h"
#include "coordinator/request/stats.h"

/* The function that repairs each range. */
typedef struct range_work {
    coordinator *c;
    int co_fn (*repair)(coordinator *c, const repair_part *p, repair_sums *sums, err_info *err);
} range_work;

static int co_fn repair_range(range_work work, const repair_part *base_part,
                              const token_range *range, repair_sums *sums, err_info *err)
{
    arena a;
    repair_part part = *base_part;
    int r = 0;
    arena_init(&a, 256);
    const key_ranges keys = token_range_keys(range, part.ring->partitioner, &a);
    for (unsigned i = 0; i < keys.n && r == 0; i++) {
        part.from = keys.p[i].from;
        part.to = keys.p[i].to;
        r = work.repair(work.c, &part, sums, err);
    }
    arena_done(&a);
    return r;
}

/* Merges adjacent ranges. If every node has every row, the result is the whole ring. */
static token_range join_ranges(const repair_session *s, unsigned first, unsigned *ret_n)
{
    token_range all = s->ranges[first];
    unsigned i = first + 1;
    for (; i < s->n_ranges && bytes_eq(s->ranges[i].left, all.right); i++)
        all.right = s->ranges[i].right;
    *ret_n = i - first;
    return all;
}

static int co_fn repair_ranges(range_work work, const repair_part *part, const repair_session *s,
                               repair_sums *sums, err_info *err)
{
    int r = 0;
    for (unsigned i = 0, n; i < s->n_ranges && r == 0; i += n) {
        token_range joined = join_ranges(s, i, &n);
        r = repair_range(work, part, &joined, sums, err);
    }
    return r;
}

/* ---- comparing a materialized view with its base table ---- */

uint64_t view_sums_differences(const view_sums *sums)
{
    return sums->rows[VIEW_ORPHAN] + sums->rows[VIEW_MISSING] + sums->rows[VIEW_STALE];
}

char *view_sums_text(const view_sums *sums, const table *view, bool preview)
{
    buf out = {0};
    buf_printf(&out, "Materialized view %s.%s: %s %llu orphaned, %llu missing and %llu stale rows",
               view->keyspace, view->name, preview ? "found" : "repaired",
               (unsigned long long)sums->rows[VIEW_ORPHAN],
               (unsigned long long)sums->rows[VIEW_MISSING],
               (unsigned long long)sums->rows[VIEW_STALE]);
    if (sums->skipped)
        buf_printf(&out, "; skipped %llu rows because a replica is down",
                   (unsigned long long)sums->skipped);
    if (sums->omitted)
        buf_printf(&out, "; ranges were not compared with the table because %s", sums->omitted);
    buf_u8(&out, 0);
    char *text = xprintf("%s", (const char *)out.p);
    buf_done(&out);
    return text;
}

static const char *why_not_compare(coordinator *c, const repair_part *p, const repair_session *s)
{
    if (!s->whole || p->pull)
        return "the repair excludes some replicas";
    return build_queue_writes_enabled(c, &p->table->id) ? NULL
                                                        : "the build of the view has not begun";
}

/* Returns 1 if some rows were not compared. */
static int co_fn compare_view(coordinator *c, const repair_part *p, const repair_session *s,
                              repair_sums *sums, err_info *err)
{
    uint64_t skipped = sums->view.skipped;
    const char *why = why_not_compare(c, p, s);
    if (why) {
        sums->view.omitted = why;
        return 1;
    }
    int r = repair_ranges((range_work){c, repair_view}, p, s, sums, err);
    if (r < 0 || sums->view.skipped == skipped)
        return r;
    return p->force ? 1
                    : err_set(err, ERR_UNAVAILABLE,
                              "Rows of the view cannot be compared with its table because a "
                              "replica is down");
}

/* ---- entry point ---- */

/* A view has no rounds, because its comparison with the base table reads all of it anyway. Nor has
 * a repair whose clock is ahead, because later ones could not begin theirs.
 *
 * A replica that was pending meanwhile may have streamed rows before they were repaired, so a
 * repair that a ring change overlaps proves nothing. */
int co_fn repair_table(coordinator *c, const repair_part *base_part, const repair_session *s,
                       repair_sums *sums, err_info *err)
{
    repair_part part = *base_part;
    repair_round round = {&part, s, env_now_us(c->home)};
    bool is_complete = s->whole && !part.preview && !part.pull;
    if (!s->n_others && !part.table->view)
        return 0;
    request_stats_count_repair_job(c, &part.table->id, REPAIR_JOB_STARTED);
    arena a;
    arena_init(&a, 4096);
    request *rq = REQUEST(c->home, &a, &(err_info){0});
    const int64_t proven_us = is_complete ? repaired_read_clocks(c, rq, part.ring, s) : 0;
    if (is_complete && part.round && !part.table->view && ring_knows_table(part.ring, part.table) &&
        (int64_t)part.round * 1000 < proven_us + PROOF_CLOCK_SKEW_US)
        repair_round_begin(c, rq, &round);
    part.others = s->others;
    part.n_others = s->n_others;
    part.since = round.since;
    range_work work = {c, part.since ? repair_changes : repair_compare};
    int r = s->n_others ? repair_ranges(work, &part, s, sums, err) : 0;
    if (r == 0 && part.table->view)
        r = compare_view(c, &part, s, sums, err);
    if (r == 0 && is_complete && ring_is_steady_since(c, c->home, part.ring)) {
        repair_round_end(c, rq, &round);
        repaired_record(c, rq, &(repaired_update){&part.table->id, part.ring, s, proven_us});
    }
    arena_done(&a);
    request_stats_count_repair_job(c, &part.table->id, REPAIR_JOB_ENDED);
    return r < 0 ? r : 0;
}
