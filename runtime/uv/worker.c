#include "runtime/uv/worker.h"

#include <sched.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "runtime/uv/schedule.h"

enum {
    SLICE_US = 100,       /* the kernel's minimum, so requests do not wait for a flush's slice */
    WORK_MIN_US = 75,     /* of long work, before it gives way again */
    TAKEN_US = 20,        /* a yield that lasts longer means that another thread ran */
    REST_US = 1000,       /* sleep after such a yield; limits long work to about 10 % of the core */
    MOVE_EVERY_US = 10000 /* minimum interval; moving does not help if all cores are busy */
};

enum { INPUTS_PER_TURN = 64, ASKED_MAX = 16 };

static _Thread_local worker *self;

/* ---- clocks and chance ---- */

static int64_t clock_ns(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
}

static int64_t clock_us(clockid_t clock)
{
    return clock_ns(clock) / 1000;
}

/* Each request calls it, so it selects the clock without a branch. */
static int64_t now_us(env *e)
{
    _Static_assert(CLOCK_REALTIME == 0, "no epoch selects the machine's clock");
    const int64_t epoch_us = atomic_load_explicit(&e->epoch_us, memory_order_relaxed);
    return clock_us(-(epoch_us != 0) & CLOCK_BOOTTIME) + epoch_us;
}

static int64_t machine_us(env *e)
{
    (void)e;
    return clock_us(CLOCK_REALTIME);
}

static int64_t boot_us(env *e)
{
    (void)e;
    return clock_us(CLOCK_BOOTTIME);
}

static int64_t mono_us(env *e)
{
    worker *w = worker_of(e);
    return self == w ? w->sched.now_us : clock_us(CLOCK_MONOTONIC);
}

static int64_t tick_ns(env *e)
{
    (void)e;
    return clock_ns(CLOCK_MONOTONIC);
}

static int64_t cpu_ns(void)
{
    return clock_ns(CLOCK_THREAD_CPUTIME_ID);
}

static uint64_t blocked_count(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_THREAD, &usage) == 0 ? (uint64_t)usage.ru_nvcsw : 0;
}

static uint64_t seed(void)
{
    uint64_t v;
    must(getrandom(&v, sizeof v, 0) == sizeof v);
    return v;
}

static uint64_t random_u64(env *e)
{
    return random_next(&worker_of(e)->random);
}

/* ---- from other threads ---- */

/* Not uv_async_send: a worker that it wakes at once, before it returns, spins until it does; on a
 * shared core that is until the scheduler's next turn. */
void worker_nudge(worker *w)
{
    uint64_t one = 1;
    must(write(w->wake_fd, &one, sizeof one) == sizeof one);
}

void remote_push(worker *w, remote *r)
{
    remote *head = atomic_load_explicit(&w->remotes, memory_order_relaxed);
    do
        r->next = head;
    while (!atomic_compare_exchange_weak(&w->remotes, &head, r));
    if (atomic_load(&w->parked) && atomic_exchange(&w->parked, false))
        worker_nudge(w);
}

static remote *remote_take_all(worker *w)
{
    if (!atomic_load(&w->remotes))
        return NULL;
    remote *newest = atomic_exchange(&w->remotes, NULL), *oldest = NULL;
    while (newest) {
        remote *next = newest->next;
        newest->next = oldest;
        oldest = newest;
        newest = next;
    }
    return oldest;
}

static void remote_run_all(worker *w)
{
    for (remote *r = remote_take_all(w), *next; r; r = next) {
        next = r->next;
        r->run(r);
    }
}

typedef struct posted {
    remote remote; /* first */
    worker *to;
    void (*fn)(void *arg);
    void *arg;
} posted;

static void posted_run(remote *r)
{
    posted p = *(posted *)r;
    free(r);
    env_spawn(&p.to->env, p.fn, p.arg);
}

static void post(env *to, void (*fn)(void *arg), void *arg)
{
    posted *p = xmalloc(sizeof *p);
    *p = (posted){.remote = {.run = posted_run}, .to = worker_of(to), .fn = fn, .arg = arg};
    if (self && self != p->to)
        atomic_store_explicit(&p->to->called_on, sched_getcpu() + 1, memory_order_relaxed);
    remote_push(p->to, &p->remote);
}

static env *take_idle(env *e)
{
    worker *w = worker_of(e);
    for (unsigned i = 0; i < e->workers && i < ASKED_MAX; i++) {
        w->last_asked = (w->last_asked + 1) % e->workers;
        worker *other = worker_of(e->peers[w->last_asked]);
        if (other != w && atomic_load_explicit(&other->waits, memory_order_relaxed) &&
            atomic_exchange(&other->waits, false))
            return &other->env;
    }
    return NULL;
}

/* Where there are few cores, the system wakes a worker on that of who calls it, though another one
 * is idle. Then they would do one after the other what is meant to be done side by side. */
static void leave_caller(worker *w)
{
    int core = atomic_exchange_explicit(&w->called_on, 0, memory_order_relaxed);
    if (core != sched_getcpu() + 1 || w->sched.now_us - w->moved_us < MOVE_EVERY_US)
        return;
    w->moved_us = w->sched.now_us;
    thread_change_core();
}

/* On the waiting coroutine's stack. */
typedef struct offloaded {
    pool_job job; /* first */
    remote done;
    worker *from;
    co *co;
    void (*fn)(void *arg);
    void *arg;
} offloaded;

static void offload_done(remote *r)
{
    offloaded *o = container_of(r, offloaded, done);
    sched_ready(&o->from->sched, o->co);
}

static void offload_run(pool_job *j)
{
    offloaded *o = (offloaded *)j;
    /* Does not suspend: a thread of a pool runs no coroutine. */
    o->fn(o->arg);
    remote_push(o->from, &o->done);
}

static void offload(env *e, env_pool pool, void (*fn)(void *arg), void *arg)
{
    worker *w = worker_of(e);
    offloaded o = {.job = {.run = offload_run},
                   .done = {.run = offload_done},
                   .from = w,
                   .co = co_self(),
                   .fn = fn,
                   .arg = arg};
    pool_submit(pool == POOL_SYNC ? w->syncs : w->runtime->pools[pool], &o.job);
    co_suspend();
}

/* sched_yield forfeits what is left of the thread's slice. So the slice is short, and most of it is
 * used first; otherwise long work would get next to nothing of a busy core. */
static void give_way(env *e, bool hurried)
{
    static _Thread_local int64_t resumed_us;
    (void)e;
    int64_t before_us = clock_us(CLOCK_MONOTONIC);
    if (before_us - resumed_us < WORK_MIN_US)
        return;
    if (!resumed_us)
        thread_schedule(0, SLICE_US);
    sched_yield();
    if (!hurried && clock_us(CLOCK_MONOTONIC) - before_us > TAKEN_US)
        usleep(REST_US);
    resumed_us = clock_us(CLOCK_MONOTONIC);
}

/* ---- the loop ---- */

void worker_enter(worker *w)
{
    if (w->fresh)
        return;
    w->fresh = true;
    atomic_store_explicit(&w->waits, false, memory_order_relaxed);
    w->sched.now_us = clock_us(CLOCK_MONOTONIC);
}

static void run_and_send(worker *w)
{
    w->inputs = 0;
    sched_run(&w->sched);
    if (!list_empty(&w->dirty))
        sockets_flush(w);
}

static void turn(worker *w)
{
    sched_fire(&w->sched);
    run_and_send(w);
}

/* libuv reports thousands of sockets in one poll. Their answers leave while the kernel's state of
 * each is still in the CPU's cache, and the first client does not wait for the last. No timer
 * fires here: what it waits for may be in the rest of the poll. */
void worker_count_input(worker *w)
{
    if (++w->inputs < INPUTS_PER_TURN)
        return;
    run_and_send(w);
    w->fresh = false;
}

static void on_timer(uv_timer_t *t)
{
    worker *w = t->data;
    w->timer_set = NO_DEADLINE;
    w->fresh = false;
    worker_enter(w); /* on_prepare runs what is due */
}

/* The uv_timer wakes us for the earliest deadline; when that one is stopped the timer stays, as
 * nearly every deadline of a request is, and an early wake-up costs less than moving it. */
static void set_timer(worker *w)
{
    int64_t next = sched_next_deadline(&w->sched);
    if (next >= w->timer_set)
        return;
    w->timer_set = next;
    int64_t wait_us = next - w->sched.now_us;
    uv_update_time(&w->loop);
    uv_timer_start(&w->timer, on_timer, wait_us > 0 ? (uint64_t)(wait_us + 999) / 1000 : 0, 0);
}

static void on_idle(uv_idle_t *i)
{
    (void)i;
}

static void set_idle(worker *w, bool busy)
{
    if (busy == w->idling)
        return;
    w->idling = busy;
    if (busy)
        uv_idle_start(&w->idle, on_idle);
    else
        uv_idle_stop(&w->idle);
}

static void on_prepare(uv_prepare_t *p)
{
    worker *w = p->data;
    worker_enter(w);
    w->env.hurried = w->sched.now_us < w->hurried_until_us;
    sched_run_long_work(&w->sched, &w->env);
    turn(w);
    set_timer(w);
    w->fresh = false;
    atomic_store(&w->parked, true);
    bool busy = sched_busy(&w->sched) || !list_empty(&w->dirty) || atomic_load(&w->remotes);
    if (busy)
        atomic_store(&w->parked, false);
    atomic_store_explicit(&w->waits, !busy, memory_order_relaxed);
    set_idle(w, busy);
}

static void on_check(uv_check_t *c)
{
    worker *w = c->data;
    atomic_store_explicit(&w->parked, false, memory_order_relaxed);
    worker_enter(w);
    sched_begin(&w->sched);
    if (atomic_load_explicit(&w->called_on, memory_order_relaxed))
        leave_caller(w);
    remote_run_all(w);
    turn(w);
}

static void on_wake(uv_poll_t *p, int status, int events)
{
    worker *w = p->data;
    uint64_t n;
    must(status == 0 && events == UV_READABLE);
    must(read(w->wake_fd, &n, sizeof n) == sizeof n);
    if (atomic_load(&w->runtime->stopping))
        uv_stop(&w->loop);
}

/* ---- life ---- */

const struct env_ops uv_ops = {
    .now_us = now_us,
    .machine_us = machine_us,
    .boot_us = boot_us,
    .mono_us = mono_us,
    .tick_ns = tick_ns,
    .cpu_ns = cpu_ns,
    .blocked_count = blocked_count,
    .random = random_u64,
    .secret = seed,
    .post = post,
    .take_idle = take_idle,
    .offload = offload,
    .give_way = give_way,
    .listen = uv_env_listen,
    .listener_close = uv_env_listener_close,
    .connect = uv_stream_connect,
    .stream_wait = uv_stream_wait,
    .stream_read_preamble = uv_stream_read_preamble,
    .stream_take_output = uv_stream_take_output,
    .stream_kick = uv_stream_kick,
    .stream_drain = uv_stream_drain,
    .stream_has_ended = uv_stream_has_ended,
    .stream_is_broken = uv_stream_is_broken,
    .stream_send_ahead = uv_stream_send_ahead,
    .stream_shut = uv_stream_shut,
    .stream_move = uv_stream_move,
    .stream_close = uv_stream_close,
    .has_address = posix_has_address,
    .stream_peer_is_local = uv_stream_peer_is_local,
    .stream_peer_is_operator = uv_stream_peer_is_operator,
    .tls_new = uv_tls_new,
    .tls_free = uv_tls_free,
    .tls_reload = uv_tls_reload,
    .tls_list_certificates = uv_tls_list_certificates,
    .stream_secure = uv_stream_secure,
    .stream_is_secure = uv_stream_is_secure,
    .stream_is_certified_for = uv_stream_is_certified_for,
    .stream_certified_uri = uv_stream_certified_uri,
    .stream_certified_name = uv_stream_certified_name,
    .open = posix_open,
    .file_close = posix_close,
    .file_append = posix_append,
    .file_pread = posix_pread,
    .file_pread_nowait = posix_pread_nowait,
    .file_own_read_ahead = posix_own_read_ahead,
    .file_prefetch = posix_prefetch,
    .file_sync = posix_sync,
    .file_size = posix_size,
    .file_truncate = posix_truncate,
    .file_reserve = posix_reserve,
    .file_fill = posix_fill,
    .file_reuse = posix_reuse,
    .file_map = posix_map,
    .file_store = posix_store,
    .run = posix_run,
    .capture = posix_capture,
    .resolve = posix_resolve,
    .lock_file = posix_lock_file,
    .mkdir = posix_mkdir,
    .rename = posix_rename,
    .link = posix_link,
    .unlink = posix_unlink,
    .rmdir = posix_rmdir,
    .sync_dir = posix_sync_dir,
    .exists = posix_exists,
    .list = posix_list,
    .cache_id = posix_cache_id,
    .free_space = posix_free_space,
    .file_id = posix_file_id,
};

static void init_handles(worker *w)
{
    must(uv_loop_init(&w->loop) == 0);
    uv_prepare_init(&w->loop, &w->prepare);
    uv_check_init(&w->loop, &w->check);
    uv_idle_init(&w->loop, &w->idle);
    uv_timer_init(&w->loop, &w->timer);
    w->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    must(w->wake_fd >= 0 && uv_poll_init(&w->loop, &w->wake, w->wake_fd) == 0);
    w->prepare.data = w->check.data = w->idle.data = w->timer.data = w->wake.data = w;
    uv_prepare_start(&w->prepare, on_prepare);
    uv_check_start(&w->check, on_check);
    uv_poll_start(&w->wake, UV_READABLE, on_wake);
}

worker *worker_new(runtime *r, unsigned index)
{
    worker *w = xzalloc_apart(sizeof *w);
    sched_init(&w->sched, r->options.stack_bytes, true);
    w->env = (env){.ops = &uv_ops,
                   .log = r->options.log,
                   .worker = index,
                   .workers = r->options.workers,
                   .peers = r->envs,
                   .sched = &w->sched};
    w->runtime = r;
    w->last_asked = index;
    w->timer_set = NO_DEADLINE;
    w->input = xmalloc(INPUT_BYTES);
    list_init(&w->dirty);
    list_init(&w->sockets);
    list_init(&w->listeners);
    random_seed(&w->random, seed());
    init_handles(w);
    worker_enter(w);
    return w;
}

void worker_run(worker *w)
{
    self = w;
    thread_schedule(0, SLICE_US);
    uv_run(&w->loop, UV_RUN_DEFAULT);
    self = NULL;
}

void worker_free(worker *w)
{
    self = w;
    for (remote *r = remote_take_all(w), *next; r; r = next) {
        next = r->next;
        if (r->run == posted_run)
            free(r);
    }
    listeners_done(w);
    sockets_done(w);
    uv_handle_t *own[] = {(uv_handle_t *)&w->prepare, (uv_handle_t *)&w->check,
                          (uv_handle_t *)&w->idle, (uv_handle_t *)&w->timer,
                          (uv_handle_t *)&w->wake};
    for (size_t i = 0; i < ARRAY_LEN(own); i++)
        uv_close(own[i], NULL);
    uv_run(&w->loop, UV_RUN_DEFAULT);
    must(uv_loop_close(&w->loop) == 0);
    close(w->wake_fd);
    sched_done(&w->sched);
    free(w->input);
    free(w);
    self = NULL;
}
