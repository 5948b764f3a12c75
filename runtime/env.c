#include "runtime/env.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/must.h"
#include "runtime/env_ops.h"
#include "runtime/secret.h"

enum { SECOND_US = 1000000 };

int64_t env_now_us(env *e)
{
    return e->ops->now_us(e);
}

int64_t env_mono_us(env *e)
{
    return e->ops->mono_us(e);
}

int64_t env_tick_ns(env *e)
{
    return e->ops->tick_ns ? e->ops->tick_ns(e) : e->ops->mono_us(e) * 1000;
}

int64_t env_cpu_ns(env *e)
{
    return e->ops->cpu_ns ? e->ops->cpu_ns() : 0;
}

uint64_t env_blocked_count(env *e)
{
    return e->ops->blocked_count ? e->ops->blocked_count() : 0;
}

void env_give_way(env *e, bool hurried)
{
    if (e->ops->give_way)
        e->ops->give_way(e, hurried);
}

uint64_t env_random(env *e)
{
    return e->ops->random(e);
}

void env_secret(env *e, uint8_t *ret, size_t n)
{
    for (size_t i = 0; i < n; i++)
        ret[i] = (uint8_t)(e->ops->secret ? e->ops->secret() : env_random(e));
}

int env_load_keys(env *e, const key_engine **ret, err_info *err)
{
    return e->ops->load_keys(ret, err);
}

/* ---- coroutines ---- */

void env_spawn(env *e, void (*fn)(void *arg), void *arg)
{
    e->sched->ran = true;
    co_start(&e->sched->pool, e, fn, arg);
    if (__builtin_expect(e->sched->stopped, 0) && co_self())
        /* Does not suspend: only a simulated node that has crashed stops here, for good. */
        co_suspend();
}

void env_sleep_until(env *e, int64_t deadline)
{
    co_event never;
    co_event_init(&never);
    co_wait(e, &never, deadline);
}

void env_sleep_us(env *e, int64_t us)
{
    int64_t now = env_mono_us(e);
    env_sleep_until(e, us > NO_DEADLINE - now ? NO_DEADLINE : now + us);
}

void env_yield(env *e)
{
    co *self = co_self();
    must(self != NULL);
    list_push(&e->sched->later, &self->link);
    co_suspend();
}

void env_yield_if_due(env *e)
{
    co *self = co_self();
    if (!self || !e->ops->tick_ns)
        return;
    const int64_t now_ns = env_tick_ns(e);
    if (!sched_slice_is_over(e->sched, e->hurried, now_ns))
        return;
    e->ended_slices++;
    sched_add_long_work(e->sched, self, now_ns);
    co_suspend();
}

void env_add_long_work_times(const env *e, uint32_t level, long_work_times *sum)
{
    long_work_add_times(&e->sched->long_work, level, sum);
}

void co_event_init(co_event *v)
{
    list_init(&v->waiters);
}

static void on_wait_timeout(sched_timer *t)
{
    waiter *w = t->arg;
    list_remove(&w->link);
    sched_ready(w->sched, w->co);
}

int co_wait(env *e, co_event *v, int64_t deadline)
{
    waiter w = {.co = co_self(), .sched = e->sched};
    must(w.co != NULL);
    list_push(&v->waiters, &w.link);
    w.timer = (sched_timer){.fn = on_wait_timeout, .arg = &w};
    if (deadline != NO_DEADLINE)
        sched_timer_set(e->sched, &w.timer, deadline);
    co_suspend();
    return w.signalled ? 0 : ERR_TIMEOUT;
}

int64_t env_period_end(env *e, int64_t period_us)
{
    const int64_t end_us = env_mono_us(e) + period_us;
    return period_us < SECOND_US || period_us % SECOND_US
               ? end_us
               : (end_us + SECOND_US / 2) / SECOND_US * SECOND_US;
}

bool co_fn env_await_change(env *e, int64_t deadline)
{
    if (env_mono_us(e) >= deadline)
        return false;
    co_wait(e, &e->sched->changed, MIN(deadline, env_period_end(e, SECOND_US)));
    return true;
}

static void signal_change(void *arg)
{
    env *e = arg;
    co_signal(e, &e->sched->changed);
}

void env_signal_change(env *e)
{
    if (env_here() && env_here() != e)
        env_post(e, signal_change, e);
    else
        signal_change(e);
}

static waiter *take_waiter(co_event *v)
{
    list *l = list_pop(&v->waiters);
    if (!l)
        return NULL;
    waiter *w = container_of(l, waiter, link);
    w->signalled = true;
    sched_timer_stop(w->sched, &w->timer);
    return w;
}

void co_signal(env *e, co_event *v)
{
    for (waiter *w; (w = take_waiter(v));)
        sched_ready(e->sched, w->co);
}

void co_signal_now(co_event *v)
{
    waiter *w = take_waiter(v);
    if (!w)
        return;
    must(co_self() == NULL);
    w->sched->ran = true;
    w->sched->quantum_end_ns = 0;
    co_resume(w->co);
}

void co_mutex_init(co_mutex *m)
{
    m->held = false;
    co_event_init(&m->freed);
}

int co_lock_until(env *e, co_mutex *m, int64_t deadline)
{
    account_stop_slowing();
    if (m->held)
        return co_wait(e, &m->freed, deadline); /* co_unlock hands the lock over */
    m->held = true;
    return 0;
}

void co_lock(env *e, co_mutex *m)
{
    co_lock_until(e, m, NO_DEADLINE);
}

void co_unlock(env *e, co_mutex *m)
{
    must(m->held);
    waiter *w = take_waiter(&m->freed);
    if (w)
        sched_ready(e->sched, w->co);
    else
        m->held = false;
}

/* ---- other threads, hooks ---- */

void env_post(env *to, void (*fn)(void *arg), void *arg)
{
    to->ops->post(to, fn, arg);
}

env *env_take_idle(env *e)
{
    if (e->workers == 1)
        return NULL;
    if (e->ops->take_idle)
        return e->ops->take_idle(e);
    return e->peers[(e->worker + 1 + env_random(e) % (e->workers - 1)) % e->workers];
}

typedef struct lookup {
    env *env;
    const char *name;
    host_addresses *found;
} lookup;

static int do_resolve(void *arg, err_info *err)
{
    lookup *x = arg;
    return x->env->ops->resolve(x->name, x->found, err);
}

int env_resolve(env *e, const char *name, host_addresses *ret, err_info *err)
{
    if (!e->ops->resolve)
        return err_set(err, ERR_NOT_FOUND, "%s: there is no name service", name);
    return env_offload_job(e, POOL_NAMES, do_resolve, &(lookup){e, name, ret}, err);
}

int env_run(env *e, const char *const *argv, const atomic_bool *stop, err_info *err)
{
    return e->ops->run(e, argv, stop, err);
}

int env_capture(env *e, const char *const *argv, const atomic_bool *stop, buf *output,
                err_info *err)
{
    return e->ops->capture ? e->ops->capture(argv, stop, output, err)
                           : err_set(err, ERR_NOT_SUPPORTED, "cannot run %s", argv[0]);
}

env *env_here(void)
{
    co *self = co_self();
    return self ? self->env : NULL;
}

void env_hook_turn(env *e, env_hook *h)
{
    e->sched->ran = true;
    list_push(&e->sched->hooks, &h->link);
}

void env_unhook(env *e, env_hook *h)
{
    if (e->sched->next_hook == &h->link)
        e->sched->next_hook = h->link.next;
    list_remove(&h->link);
}

void env_run_hooks(env *e)
{
    sched_run_hooks(e->sched);
}

/* ---- sockets ---- */

int env_listen(env *e, const char *address, uint16_t port, void (*on_accept)(void *arg, stream *s),
               void *arg, listener **ret_listener, err_info *err)
{
    return e->ops->listen(e, address, port, on_accept, arg, ret_listener, err);
}

void listener_use_reserve(listener *l)
{
    l->uses_reserve = true;
}

uint16_t listener_port(listener *l)
{
    return l->port;
}

listener *listener_close(listener *l)
{
    if (l)
        l->env->ops->listener_close(l);
    return NULL;
}

int env_connect(env *e, const char *address, uint16_t port, int64_t deadline, stream **ret_stream,
                err_info *err)
{
    return e->ops->connect(e, address, port, deadline, ret_stream, err);
}

bytes stream_input(stream *s)
{
    return s->in;
}

void stream_consume(stream *s, size_t n)
{
    must(n <= s->in.n);
    s->in.p += n;
    s->in.n -= n;
}

int stream_wait(stream *s, size_t n, int64_t deadline)
{
    return s->in.n >= n ? 0 : s->env->ops->stream_wait(s, n, deadline);
}

buf *stream_output(stream *s)
{
    if (__builtin_expect(!s->out.p, 0))
        s->env->ops->stream_take_output(s);
    return &s->out;
}

void stream_kick(stream *s)
{
    s->env->ops->stream_kick(s);
}

void stream_limit_input(stream *s, size_t bytes)
{
    s->input_max = bytes;
}

uint64_t stream_sent(stream *s)
{
    return s->sent;
}

size_t stream_unsent(stream *s)
{
    return s->out.n - s->out_at;
}

int stream_drain(stream *s, size_t below, int64_t deadline)
{
    return s->env->ops->stream_drain(s, below, deadline);
}

const char *stream_peer(stream *s)
{
    return s->peer;
}

const char *stream_peer_ip(stream *s)
{
    return s->peer_ip;
}

bool stream_has_ended(stream *s)
{
    return s->env->ops->stream_has_ended(s);
}

bool stream_is_broken(stream *s)
{
    return s->env->ops->stream_is_broken && s->env->ops->stream_is_broken(s);
}

void stream_send_ahead(stream *s, uint8_t first)
{
    if (s->env->ops->stream_send_ahead)
        s->env->ops->stream_send_ahead(s, first);
}

void stream_shut(stream *s)
{
    s->env->ops->stream_shut(s);
}

bool stream_move(stream *s, env *to, void (*on_accept)(void *arg, stream *s), void *arg)
{
    return s->env->ops->stream_move && s->env->ops->stream_move(s, to, on_accept, arg);
}

void stream_close(stream *s)
{
    s->env->ops->stream_close(s);
}

void stream_abort(stream *s)
{
    s->aborted = true;
    stream_close(s);
}
