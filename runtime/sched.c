#include "runtime/sched.h"

#include "base/must.h"

/* A turn ends after so many resumed coroutines, so that I/O is never starved. */
enum { MAX_RESUMES = 4096, MAX_ROUNDS = 4, TRIM_US = 1000000, SLICE_NS = 2000000 };
enum { QUANTUM_NS = 25000 };

static void on_trim(sched_timer *t)
{
    co_pool_trim(&((sched *)t->arg)->pool);
}

/* The callback of the held_back timer. It does nothing, because the timer only has to wake the
 * worker. */
static void on_held_back(sched_timer *t)
{
    (void)t;
}

void sched_init(sched *s, size_t stack_bytes, bool trims)
{
    *s = (sched){.trims = trims};
    list_init(&s->ready);
    list_init(&s->later);
    long_work_init(&s->long_work);
    list_init(&s->hooks);
    list_init(&s->memory_line);
    co_event_init(&s->changed);
    co_pool_init(&s->pool, stack_bytes);
    s->trim = (sched_timer){.fn = on_trim, .arg = s};
    s->held_back = (sched_timer){.fn = on_held_back};
}

void sched_done(sched *s)
{
    co_pool_done(&s->pool);
    vec_done(&s->timers);
}

void sched_stop(sched *s)
{
    s->stopped = true;
    s->next_hook = &s->hooks;
    list_init(&s->ready);
    list_init(&s->later);
    long_work_init(&s->long_work);
    list_init(&s->hooks);
}

void sched_abandon(sched *s)
{
    sched_stop(s);
    s->stopped = false;
    s->timers.n = 0;
    s->held_back.at = 0;
    s->ran = false;
    list_init(&s->memory_line);
    co_event_init(&s->changed);
    s->memory_waiters = 0;
    s->is_memory_retry_due = false;
    co_pool_abandon(&s->pool);
}

void sched_ready(sched *s, co *c)
{
    list_push(&s->ready, &c->link);
}

/* ---- timers ---- */

static bool earlier(const sched_timer *a, const sched_timer *b)
{
    return a->deadline != b->deadline ? a->deadline < b->deadline : a->age < b->age;
}

static void place(sched *s, sched_timer *t, size_t i)
{
    s->timers.p[i] = t;
    t->at = i + 1;
}

static void sift_up(sched *s, sched_timer *t, size_t i)
{
    for (; i > 0; i = (i - 1) / 4) {
        sched_timer *above = s->timers.p[(i - 1) / 4];
        if (!earlier(t, above))
            break;
        place(s, above, i);
    }
    place(s, t, i);
}

static void sift_down(sched *s, sched_timer *t, size_t i)
{
    for (;;) {
        size_t first = 4 * i + 1, last = first + 4, best = first;
        if (first >= s->timers.n)
            break;
        for (size_t k = first + 1; k < last && k < s->timers.n; k++)
            if (earlier(s->timers.p[k], s->timers.p[best]))
                best = k;
        if (!earlier(s->timers.p[best], t))
            break;
        place(s, s->timers.p[best], i);
        i = best;
    }
    place(s, t, i);
}

void sched_timer_set(sched *s, sched_timer *t, int64_t deadline)
{
    must(t->at == 0);
    t->deadline = deadline;
    t->age = s->age++;
    vec_push(&s->timers, t);
    sift_up(s, t, s->timers.n - 1);
}

void sched_timer_stop(sched *s, sched_timer *t)
{
    if (t->at == 0)
        return;
    size_t i = t->at - 1;
    must(i < s->timers.n && s->timers.p[i] == t);
    t->at = 0;
    sched_timer *last = s->timers.p[--s->timers.n];
    if (last == t)
        return;
    sift_down(s, last, i);
    sift_up(s, last, last->at - 1);
}

int64_t sched_next_deadline(const sched *s)
{
    return s->timers.n ? s->timers.p[0]->deadline : NO_DEADLINE;
}

void sched_fire(sched *s)
{
    while (!s->stopped && s->timers.n && s->timers.p[0]->deadline <= s->now_us) {
        sched_timer *t = s->timers.p[0];
        sched_timer_stop(s, t);
        t->fn(t);
    }
}

/* ---- the turn ---- */

void sched_begin(sched *s)
{
    for (list *l; (l = list_pop(&s->later));)
        list_push(&s->ready, l);
}

bool sched_busy(const sched *s)
{
    return !list_empty(&s->ready) || !list_empty(&s->later) ||
           (s->long_work.n_waiting && !s->held_back.at);
}

/* Whether the running coroutine must yield. While service levels compete, a request gets only a
 * quantum before it joins its level's list. Otherwise the level with the most requests would get
 * the most time, because each request runs for a while before its first yield. */
bool sched_slice_is_over(sched *s, bool hurried, int64_t now_ns)
{
    if (!s->quantum_end_ns)
        s->quantum_end_ns = now_ns + QUANTUM_NS;
    if (now_ns >= s->quantum_end_ns &&
        (hurried || long_work_is_divided(&s->long_work, account_running, now_ns)))
        return true;
    return now_ns >= s->now_us * 1000 + SLICE_NS && now_ns >= s->slice_end_ns;
}

void sched_add_long_work(sched *s, co *self, int64_t now_ns)
{
    long_work_push(&s->long_work, self, account_running, now_ns);
    sched_timer_stop(s, &s->held_back);
}

/* Runs the waiting long work for one slice. If all remaining work is held back, sets a timer for
 * the end of that delay, so that the worker can sleep. */
void sched_run_long_work(sched *s, env *e)
{
    long_work *w = &s->long_work;
    if (!w->n_waiting)
        return;
    sched_timer_stop(s, &s->held_back);
    int64_t now_ns = env_tick_ns(e), others_ns = now_ns - s->now_us * 1000, slice_ns = SLICE_NS;
    if (e->hurried && others_ns < SLICE_NS)
        slice_ns = others_ns > QUANTUM_NS ? others_ns : QUANTUM_NS;
    s->slice_end_ns = s->quantum_end_ns = now_ns + slice_ns;
    for (long_turn turn; w->n_waiting && now_ns < s->slice_end_ns;) {
        if (!long_work_take(w, now_ns, &turn)) {
            sched_timer_set(s, &s->held_back, long_work_awaited_until_ns(w, now_ns) / 1000 + 1);
            return;
        }
        s->ran = true;
        co_resume(turn.co);
        now_ns = env_tick_ns(e);
        long_work_charge(w, &turn, now_ns);
    }
}

void sched_run_hooks(sched *s)
{
    for (list *l = s->hooks.next; l != &s->hooks; l = s->next_hook) {
        s->next_hook = l->next;
        env_hook *h = container_of(l, env_hook, link);
        h->fn(h->arg);
    }
    s->next_hook = NULL;
}

int sched_run_ready(sched *s, int most)
{
    int resumes = 0;
    for (list *l; resumes < most && (l = list_pop(&s->ready)); resumes++) {
        s->ran = true;
        s->quantum_end_ns = 0;
        co_resume(container_of(l, co, link));
    }
    return resumes;
}

/* Coroutines that a hook woke run as well, so that their output leaves in the same turn. */
void sched_run(sched *s)
{
    int resumes = 0;
    for (int round = 0; round < MAX_ROUNDS && !s->stopped && (s->ran || !list_empty(&s->ready));
         round++) {
        resumes += sched_run_ready(s, MAX_RESUMES - resumes);
        if (!s->ran)
            return;
        s->ran = false;
        sched_run_hooks(s);
    }
    if (s->trims && s->pool.n_idle > CO_POOL_KEEP && s->trim.at == 0) {
        s->pool.low = s->pool.n_idle;
        sched_timer_set(s, &s->trim, s->now_us + TRIM_US);
    }
}
