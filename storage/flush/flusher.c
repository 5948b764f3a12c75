/* flusher.c: chooses what to flush next, for memory's sake and the log's. See pressure.h.
 *
 * The flushers are coroutines on worker 0. One flushes one table; when there is nothing to do, or
 * only what others are busy with, it waits until something is asked for.
 */
#include <inttypes.h>

#include "base/log_history.h"
#include "runtime/rare_path.h"
#include "storage/flush/flush_internal.h"
#include "storage/flush/space.h"
#include "storage/log/commitlog.h"

enum { RETRY_MAX_S = 60, LOOK_AGAIN_US = 10000 };
enum { OLD_US = 600000000, BASE_POLL_US = 1000000 };

/* Not being flushed, and not resting after a failure. */
static bool is_free(storage *s, const storage_table *t)
{
    return !t->flushing->lock.held && t->flushing->retry_at <= env_mono_us(s->env);
}

/* The table with the largest memtable that takes writes. While that one is being flushed, another
 * that is worth it, or NULL. */
static storage_table *largest_active(storage *s)
{
    storage_table *best = NULL;
    size_t most = 0, most_busy = 0;
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        size_t n = atomic_load_explicit(&t->version->memtables[0]->bytes, memory_order_relaxed);
        if (!is_free(s, t)) {
            most_busy = n > most_busy ? n : most_busy;
        } else if (n > most) {
            most = n;
            best = t;
        }
    }
    return most >= most_busy / 2 ? best : NULL;
}

/* A table that holds on to log segments up to id; NULL: none. */
static storage_table *table_holding(storage *s, uint64_t id)
{
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        const memtable *m = t->version->memtables[0];
        for (unsigned k = 0; k < m->n_streams && is_free(s, t); k++) {
            uint64_t first = memtable_first_segment(m, k);
            if (first && first <= id)
                return t;
        }
    }
    return NULL;
}

/* A table whose last flush failed. */
static storage_table *left_behind(storage *s)
{
    storage_table *t = NULL;
    while ((t = table_next(s, t)))
        if (t->version->n_memtables > 1 && is_free(s, t))
            break;
    return t;
}

static int64_t period_end(const storage_table *t)
{
    int32_t period_ms = t->options.flush_period_ms;
    if (t->flushing->is_wanted)
        return 0;
    return period_ms > 0 ? t->flushing->since + (int64_t)period_ms * 1000 : NO_DEADLINE;
}

/* A table whose memtable_flush_period_in_ms has passed, or whose flush was requested. */
static storage_table *overdue(storage *s)
{
    const int64_t now = env_mono_us(s->env);
    storage_table *t = NULL;
    while ((t = table_next(s, t)))
        if (period_end(t) <= now && is_free(s, t))
            break;
    return t;
}

/* Whether the table's memtable must stay within memtable_base_bytes, the budget without the extra
 * for bursts. It must if it is old, or if a large one would slow the table's reads. A vector search
 * reads all rows of a memtable, and so does an index query after a replay. Only flushes and
 * compactions remove dead rows. */
static bool counts_toward_base(const storage *s, const storage_table *t)
{
    return t->has_graphs || t->indexers.n || t->has_dead_rows ||
           t->priority == PRIORITY_TRANSIENT || t->flushing->since + OLD_US <= env_mono_us(s->env);
}

/* Returns the table to flush when the memtables that must stay within memtable_base_bytes together
 * exceed that budget's flush threshold: the one with the largest memtable. Otherwise returns
 * NULL. */
static storage_table *beyond_base(storage *s)
{
    if (!pressure_exceeds_base(s, pressure_used_bytes(s)))
        return NULL;
    storage_table *best = NULL;
    size_t most = 0, sum = 0;
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        if (!counts_toward_base(s, t) || !is_free(s, t))
            continue;
        const size_t n = t->version->memtables[0]->bytes;
        sum += n;
        best = n > most ? t : best;
        most = n > most ? n : most;
    }
    return pressure_exceeds_base(s, sum) ? best : NULL;
}

/* Asked when a write wakes the flushers, and again when they choose a table. */
static bool is_due_early(void)
{
    return SURPRISE("a memtable is flushed early");
}

/* The log's wants and memory's share the time, so that neither waits for all of the other: as long
 * as the last flush for memory took, the log has its turn. */
static storage_table *next_to_flush(storage *s, bool *ret_for_memory)
{
    storage_table *t = NULL;
    bool memory = pressure_is_due(&s->flushing->pressure) || is_due_early();
    bool log_turn = env_mono_us(s->env) < s->flushing->flusher.log_turn_end;
    if ((!memory || log_turn) && s->log && commitlog_is_over(s->log)) {
        uint64_t oldest = commitlog_oldest(s->log);
        t = oldest ? table_holding(s, oldest) : NULL;
    }
    *ret_for_memory = !t && memory;
    if (*ret_for_memory)
        t = largest_active(s);
    if (!t)
        t = left_behind(s);
    if (!t)
        t = overdue(s);
    return t ? t : beyond_base(s);
}

/* Flushes a table. After a failure it logs the error, and schedules a retry with a growing pause. A
 * flush that was requested hurries, because reads are slow until it ends. */
static void co_fn flush_one(storage *s, storage_table *t, bool for_memory)
{
    flusher *f = &s->flushing->flusher;
    TABLE_HOLD(t, s->env);
    struct table_flushing *of = t->flushing;
    err_info err = {0};
    int64_t began = env_mono_us(s->env);
    int r = of->is_wanted ? flush_table(s, t, &err) : flush_in_background(s, t, &err);
    int64_t now = env_mono_us(s->env);
    if (for_memory)
        f->log_turn_end = now + (now - began);
    if (r == 0)
        return;
    REACHED("a failed flush is retried");
    int64_t pause_s = of->retry_pause_s ? 2 * of->retry_pause_s : 1;
    of->retry_pause_s = pause_s < RETRY_MAX_S ? pause_s : RETRY_MAX_S;
    of->retry_at = now + of->retry_pause_s * 1000000;
    log_task(s->env->log, "flush", LOG_ERROR,
             "A flush failed and will be retried in %" PRId64 " s: %s", of->retry_pause_s,
             err.text);
    f->why = err;
}

/* When left_behind() or overdue() would give it. */
static int64_t due_at(const storage_table *t)
{
    int64_t at = t->version->n_memtables > 1 ? 0 : period_end(t);
    return at > t->flushing->retry_at ? at : t->flushing->retry_at;
}

/* Returns when the flushers must next wake by themselves. Writes wake them only for the whole
 * budget, so they poll for the lower limit, memtable_base_bytes (beyond_base). */
static int64_t next_by_clock(storage *s)
{
    const bool has_base = pressure_exceeds_base(s, s->o.memtable_bytes);
    int64_t at = has_base ? env_mono_us(s->env) + BASE_POLL_US : NO_DEADLINE;
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        int64_t due = due_at(t);
        if (due < at && !t->flushing->lock.held)
            at = due;
    }
    return at;
}

/* Until something is asked for, or a table may be tried again. While more is due than can be begun
 * (something is done with its files) the request stands, so that not every write asks. It may as
 * well have become due just now, and then nobody will wake us: so we look again soon. */
static void co_fn rest(storage *s)
{
    struct flushing *f = s->flushing;
    int64_t until = next_by_clock(s), soon = env_mono_us(s->env) + LOOK_AGAIN_US;
    if (pressure_is_due(&f->pressure)) {
        until = soon < until ? soon : until;
    } else {
        atomic_store(&f->flusher.requested, false);
        if (pressure_is_due(&f->pressure)) /* and whoever made it so found the request standing */
            return;
    }
    co_wait(s->env, &f->flusher.wanted, until);
}

/* Discards the flushed segments if the commit log is over its limit. No table holds a segment that
 * ended after its records were flushed, and while such a segment is the oldest, no flush would free
 * the log. This suspends and may miss a signal, so the caller must check all its conditions
 * again. */
static void co_fn discard_flushed_segments(storage *s)
{
    if (s->log && !background_is_stopping(&s->tasks) && commitlog_is_over(s->log))
        flush_discard_log(s);
}

static void co_fn run_flusher(void *arg)
{
    storage *s = arg;
    while (!background_is_stopping(&s->tasks)) {
        bool for_memory;
        if (s->log && (commitlog_is_over(s->log) || commitlog_refuses(s->log)))
            space_measure(s);
        pressure_measure_stuck(s);
        storage_table *t = next_to_flush(s, &for_memory);
        if (t)
            flush_one(s, t, for_memory);
        else
            rest(s);
        discard_flushed_segments(s);
    }
}

void flusher_start(storage *s)
{
    must(s->o.flush_writers > 0);
    for (unsigned i = 0; i < s->o.flush_writers; i++)
        background_spawn(&s->tasks, run_flusher, s);
}

static void wake_flushers(void *arg)
{
    storage *s = arg;
    co_signal(s->env, &s->flushing->flusher.wanted);
}

void flusher_wake(storage *s)
{
    must_be_home(s);
    wake_flushers(s);
    gate_open(s);
}

void flusher_request(storage *s, env *e)
{
    flusher *f = &s->flushing->flusher;
    if (!atomic_load_explicit(&f->requested, memory_order_relaxed) &&
        !atomic_exchange(&f->requested, true))
        env_post(e->peers[0], wake_flushers, s);
}

void flush_soon(storage *s, storage_table *t, env *e)
{
    if (!atomic_exchange(&t->flushing->is_wanted, true))
        env_post(e->peers[0], wake_flushers, s);
}

void flusher_check(storage *s, env *e)
{
    const pressure *p = &s->flushing->pressure;
    if ((pressure_used(p) > atomic_load_explicit(&p->due_at, memory_order_relaxed) &&
         pressure_is_due(p)) ||
        is_due_early())
        flusher_request(s, e);
}
