/* gate.c: writers are held up when memory is short, or when compactions cannot keep up. See
 * pressure.h. */
#include <math.h>
#include <sys/param.h>

#include "storage/flush/flush_internal.h"
#include "storage/flush/space.h"

#define SLOW_FROM 0.25 /* of the way: a pause costs a request more than its time */

enum { FULL_PAUSE_US = 5000, PAUSE_DOUBLINGS = 4, GIVE_UP_US = 10000000, LOOK_AGAIN_US = 100000 };
enum { HELD_PER_POOLED_PAUSE = 32, POOLED_PAUSE_MAX_US = 50000 };

/* Returns a write's pause, in microseconds, for a value of pressure_pace. Above a pace of 1 the
 * pause grows exponentially, so that it also slows clients with many writes in flight. */
static int64_t pause_at(double pace)
{
    if (pace > 1)
        return (int64_t)(exp2((pace - 1) * PAUSE_DOUBLINGS) * FULL_PAUSE_US);
    double beyond = pace > SLOW_FROM ? (pace - SLOW_FROM) / (1 - SLOW_FROM) : 0;
    return (int64_t)(beyond * beyond * FULL_PAUSE_US);
}

static int cannot_flush(const storage *s, int why, err_info *err)
{
    if (why == ERR_NO_SPACE)
        return err_set(err, why, "no space left in %s: writes are refused", s->o.data_dir);
    return err_set(err, ERR_OVERLOADED, "the table's memtables are full and cannot be flushed");
}

/* When memory is full, all tables whose flushes fail are refused; before, from half of it on. */
static int refuse_unflushed(storage *s, const mutation *const *ms, size_t n, bool full,
                            err_info *err)
{
    const pressure *p = &s->flushing->pressure;
    uint64_t half = p->most / 2;
    for (size_t i = 0; i < n; i++) {
        storage_table *t = table_find(s, &ms[i]->table);
        int failed = t ? atomic_load_explicit(&t->flushing->error, memory_order_relaxed) : 0;
        if (failed && (full || pressure_stuck(p) > half || pressure_of_table(s, t) > half))
            return cannot_flush(s, failed, err);
    }
    return 0;
}

static void co_fn gate_wait_for_space(write_gate *g)
{
    atomic_store(&g->waiting, true);
    co_wait(g->env, &g->space, env_mono_us(g->env) + LOOK_AGAIN_US);
    atomic_store(&g->waiting, false);
}

static int refuse_late(err_info *err)
{
    return err_set(err, ERR_OVERLOADED, "memtables are full and flushing cannot keep up");
}

/* Waits until the memtables have space for the write. Writes wait in the order of their arrival,
 * and a write that expires meanwhile is refused. */
static int co_fn wait_for_memory(storage *s, const request *rq, const mutation *const *ms, size_t n,
                                 int64_t since_us)
{
    env *e = rq->env;
    write_gate *g = &s->flushing->gates[e->worker];
    const int64_t deadline = MIN(since_us + GIVE_UP_US, request_write_expiry(rq));
    int r = 0;
    if (co_lock_until(e, &g->gate, request_write_expiry(rq)) < 0)
        return refuse_late(rq->err);
    while (r == 0 && pressure_is_full(s)) {
        r = atomic_load(&s->flushing->error) == ERR_NO_SPACE /* that is all tables' matter */
                ? cannot_flush(s, ERR_NO_SPACE, rq->err)
                : refuse_unflushed(s, ms, n, true, rq->err);
        if (r < 0)
            break;
        if (env_mono_us(e) >= deadline)
            r = refuse_late(rq->err);
        else
            gate_wait_for_space(g);
    }
    co_unlock(e, &g->gate);
    return r;
}

/* The stacks of hundreds of sleeping writes exceed the CPU's caches, which triples their cost. So
 * the more writes are held, the more pauses are pooled: one write sleeps for their sum, and the
 * others pass. The mean delay, which sets the rate, stays the same. */
static void co_fn take_pause(write_gate *g, int64_t pause_us)
{
    const int64_t owed_us = g->owed_us + pause_us;
    const bool is_due =
        owed_us >= MIN(pause_us * g->held / HELD_PER_POOLED_PAUSE, POOLED_PAUSE_MAX_US);
    g->owed_us = is_due ? 0 : owed_us;
    if (is_due)
        env_sleep_us(g->env, owed_us);
}

static int backlog_pause_us(storage *s, const mutation *const *ms, size_t n)
{
    int longest = 0;
    for (size_t i = 0; i < n; i++) {
        const storage_table *t = table_find(s, &ms[i]->table);
        if (t)
            longest = MAX(longest, t->flushing->pause_us);
    }
    return longest;
}

/* The longest of the pauses for a backlog, for disk space and for memory. */
static int64_t current_pause_us(const storage *s, const request *rq, int backlog_us)
{
    if (rq->has_paused || rq->may_use_reserve)
        return 0;
    const int64_t pause_us = MAX(backlog_us, s->flushing->pause_us);
    const int64_t memory_us = pressure_is_full(s) ? 0 : pause_at(pressure_pace(s));
    return MAX(pause_us, memory_us);
}

static bool is_open(const struct flushing *f)
{
    return pressure_used(&f->pressure) <
               atomic_load_explicit(&f->open_below, memory_order_relaxed) &&
           pressure_allocated(&f->pressure) <
               atomic_load_explicit(&f->disk_open_below, memory_order_relaxed);
}

/* The rows of views and change logs do not exist yet, so the backlog of any table counts. */
void co_fn gate_pause(storage *s, request *rq)
{
    const struct flushing *f = s->flushing;
    const int64_t pause_us = is_open(f) ? 0 : current_pause_us(s, rq, f->backlog_pause_us);
    if (!pause_us)
        return;
    write_gate *g = &s->flushing->gates[rq->env->worker];
    rq->has_paused = true;
    g->held++;
    take_pause(g, pause_us);
    g->held--;
}

/* Delays or refuses a write while flushes or compactions are behind. */
static int co_fn admit_slowly(storage *s, const request *rq, const mutation *const *ms, size_t n,
                              int64_t *since_us)
{
    const int64_t pause = current_pause_us(s, rq, backlog_pause_us(s, ms, n));
    int r = refuse_unflushed(s, ms, n, false, rq->err);
    if (r < 0)
        return r;
    write_gate *g = &s->flushing->gates[rq->env->worker];
    *since_us = *since_us ? *since_us : env_mono_us(rq->env);
    g->held++;
    if (pause > 0 && space_priority_of(s, ms, n) < PRIORITY_ESSENTIAL)
        take_pause(g, pause);
    if (pressure_is_full(s) || g->gate.held)
        r = wait_for_memory(s, rq, ms, n, *since_us);
    if (r == 0)
        r = space_admit(s, rq, ms, n, *since_us);
    g->held--;
    return r;
}

int co_fn gate_admit(storage *s, const request *rq, const mutation *const *ms, size_t n,
                     int64_t *since_us)
{
    return __builtin_expect(is_open(s->flushing), 1) ? 0 : admit_slowly(s, rq, ms, n, since_us);
}

unsigned gate_held(const storage *s, const env *e)
{
    return s->flushing->gates[e->worker].held;
}

int co_fn gate_wait(storage *s, err_info *err)
{
    struct flushing *f = s->flushing;
    must_be_home(s);
    while (pressure_is_full(s)) {
        if (atomic_load(&f->error)) {
            if (err)
                *err = f->flusher.why;
            return f->flusher.why.code;
        }
        flusher_request(s, s->env);
        gate_wait_for_space(&f->gates[0]);
    }
    return 0;
}

static void wake_writer(void *arg)
{
    write_gate *g = arg;
    co_signal(g->env, &g->space);
}

void gate_open(storage *s)
{
    struct flushing *f = s->flushing;
    must_be(f, FLUSHING_MAGIC);
    for (unsigned i = 0; i < f->n_gates; i++)
        if (atomic_exchange(&f->gates[i].waiting, false))
            env_post(f->gates[i].env, wake_writer, &f->gates[i]);
}

void gate_slow_table(storage_table *t, int pause_us)
{
    t->flushing->pause_us = pause_us;
}

bool gate_slow_down(storage *s, int pause_us)
{
    must(pause_us >= 0);
    struct flushing *f = s->flushing;
    const bool was_slow = f->pause_us || f->backlog_pause_us;
    int longest = 0;
    for (storage_table *t = NULL; (t = table_next(s, t));)
        longest = MAX(longest, t->flushing->pause_us);
    f->backlog_pause_us = longest;
    f->pause_us = pause_us;
    f->open_below = pause_us || longest ? 0 : f->pressure.flush_at;
    return was_slow;
}

void gate_limit(storage *s, uint64_t open_below, uint64_t due_at)
{
    struct flushing *f = s->flushing;
    f->disk_open_below = open_below;
    f->pressure.due_at = MIN(f->pressure.flush_at, due_at);
    if (pressure_is_due(&f->pressure))
        flusher_request(s, s->env);
}
