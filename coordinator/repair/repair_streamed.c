/* The last part of a streaming session: it compares ranges with other replicas, and pulls the rows
 * that this node lacks. One sender's copy may miss writes that a quorum has acknowledged, and a
 * comparison finds those without a second copy. */
#include "coordinator/repair/repair_compare.h"
#include "coordinator/stream/stream_internal.h"

enum { WATCH_US = 200000, ASK_TIMEOUT_US = 60000000 };

/* The comparisons of one round. */
typedef struct comparing {
    stream_session *session;
    size_t next, unfinished;
    repair_sums sums;
    atomic_bool stop;
    co_event finished;
} comparing;

/* Makes the replica complete its open proposals, and refuse if it lacks rows itself. */
static int co_fn ask_ready(stream_session *x, const stream_comparison *job, err_info *err)
{
    arena a;
    buf body = {0};
    bytes ignored;
    arena_init(&a, 256);
    request rq = {.env = x->env, .arena = &a, .err = err};
    rq.deadline = env_mono_us(x->env) + ASK_TIMEOUT_US;
    stream_order_encode(&(stream_order){.table = job->table->id,
                                        .partitioner = x->ring->partitioner,
                                        .n_ranges = job->list->ranges.n,
                                        .ranges = job->list->ranges.p},
                        &body);
    const endpoint *e = &x->ring->endpoints[job->replica];
    message q = {e->address, VERB_STREAM_SIZE, buf_view(&body), .host = &e->host_id};
    int r = messaging_ask(x->c->messaging, &rq, &q, &ignored);
    buf_done(&body);
    arena_done(&a);
    return r;
}

static int co_fn compare_ranges(comparing *all, const stream_comparison *job, err_info *err)
{
    stream_session *x = all->session;
    const key_ranges ranges = job->list->ranges;
    repair_part part = {job->table, x->ring, &job->replica, 1, .pull = true, .stop = &all->stop};
    int r = ask_ready(x, job, err);
    for (unsigned i = 0; i < ranges.n && r == 0; i++) {
        part.from = ranges.p[i].from;
        part.to = ranges.p[i].to;
        r = repair_compare(x->c, &part, &all->sums, err);
        key_range done = {part.from, i + 1 < ranges.n ? ranges.p[i + 1].from : part.to};
        if (r == 0)
            received_add(x->received, &job->received_as, x->ring->endpoints[job->replica].address,
                         job->list, done);
        stream_save_progress(x, false);
    }
    return r;
}

static void co_fn run_comparison(comparing *all, const stream_comparison *job)
{
    stream_session *x = all->session;
    err_info why = {0};
    int r = all->stop ? ERR_CANCELLED : compare_ranges(all, job, &why);
    if (r == 0 || r == ERR_CANCELLED || x->result < 0)
        return;
    if (r == ERR_NO_SPACE)
        x->result = r;
    err_set(&x->why, r, "%s.%s with /%s: %s", job->table->keyspace, job->table->name,
            x->ring->endpoints[job->replica].address, why.text);
}

/* Lane 0 reports the progress and stops the others, because one comparison can take hours. */
static void co_fn run_lane(void *arg, unsigned lane)
{
    comparing *all = arg;
    stream_session *x = all->session;
    for (const uint64_t before = x->compared_rows; lane == 0 && all->unfinished;) {
        all->stop = x->result < 0 || stream_check_cancelled(x, NULL) < 0;
        co_wait(x->env, &all->finished, env_mono_us(x->env) + WATCH_US);
        x->compared_rows = before + all->sums.entries;
    }
    while (all->next < x->comparisons.n) {
        run_comparison(all, &x->comparisons.p[all->next++]);
        all->unfinished--;
        co_signal(x->env, &all->finished);
    }
}

void co_fn repair_compare_streamed(stream_session *x)
{
    comparing all = {x, .unfinished = x->comparisons.n};
    co_event_init(&all.finished);
    env_each(x->env, STREAM_LANES + 1, STREAM_LANES + 1, run_lane, &all);
    if (!x->why.code && !all.stop)
        log_info(x->env->log, "Compared the streamed ranges with their replicas: fetched %llu rows",
                 (unsigned long long)all.sums.rows);
}
