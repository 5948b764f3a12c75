/* The nodes of a simulation: their env, their turns, their crashes. */
#include <stdlib.h>

#include "base/alloc.h"
#include "runtime/sim/world.h"

enum { OFFLOAD_MIN_US = 20, OFFLOAD_SPREAD_US = 400, POST_SPREAD_US = 100 };
enum { PREEMPTED_ONE_IN = 16, PREEMPTED_AFTER_MAX = 64, PREEMPTION_US = 500 };
#define EPOCH_US (1600000000LL * 1000000)
enum { NOTE_POST = 1, NOTE_OFFLOAD, NOTE_CRASH, NOTE_TURN };

/* ---- time and chance ---- */

static int64_t mono_us(env *e)
{
    return sim_now(node_of(e)->sim);
}

static int64_t machine_us(env *e)
{
    return EPOCH_US + mono_us(e) + node_of(e)->clock_error_us;
}

static int64_t now_us(env *e)
{
    const int64_t epoch_us = atomic_load_explicit(&e->epoch_us, memory_order_relaxed);
    return (epoch_us ? epoch_us + mono_us(e) : machine_us(e)) + node_of(e)->skew_us;
}

static uint64_t random_u64(env *e)
{
    return random_next(&node_of(e)->sim->random);
}

/* ---- posts and offloaded work ---- */

typedef struct posted {
    sched_timer timer;
    list link;
    env *to;
    void (*fn)(void *arg);
    void *arg;
} posted;

static void posted_run(sched_timer *t)
{
    posted p = *(posted *)t->arg;
    list_remove(&((posted *)t->arg)->link);
    free(t->arg);
    sim_note(node_of(p.to)->sim, NOTE_POST, NULL);
    env_spawn(p.to, p.fn, p.arg);
}

/* Another worker takes some time to notice. It has one queue: nothing in it overtakes. */
static int64_t post_arrival_us(sim_worker *to)
{
    sim *s = to->node->sim;
    int64_t at = sim_now(s) + 1;
    if (s->turn_of && s->turn_of != to)
        at += (int64_t)sim_choose(s, POST_SPREAD_US);
    to->posted_us = at > to->posted_us ? at : to->posted_us;
    return to->posted_us;
}

static void post(env *to, void (*fn)(void *arg), void *arg)
{
    posted *p = xmalloc(sizeof *p);
    *p = (posted){.timer = {.fn = posted_run, .arg = p}, .to = to, .fn = fn, .arg = arg};
    list_push(&worker_of(to)->posts, &p->link);
    sched_timer_set(to->sched, &p->timer, post_arrival_us(worker_of(to)));
}

void sim_node_run(sim_node *n, void (*fn)(void *arg), void *arg)
{
    post(sim_node_env(n), fn, arg);
}

typedef struct offloaded {
    sched_timer timer;
    env *env;
    co *co;
    void (*fn)(void *arg);
    void *arg;
} offloaded;

static void offload_run(sched_timer *t)
{
    offloaded *o = t->arg;
    sim_note(node_of(o->env)->sim, NOTE_OFFLOAD, NULL);
    o->fn(o->arg);
    sched_ready(o->env->sched, o->co);
}

static void offload(env *e, env_pool pool, void (*fn)(void *arg), void *arg)
{
    sim_node *n = node_of(e);
    offloaded o = {.env = e, .co = co_self(), .fn = fn, .arg = arg};
    o.timer = (sched_timer){.fn = offload_run, .arg = &o};
    int64_t us = OFFLOAD_MIN_US + (int64_t)sim_choose(n->sim, OFFLOAD_SPREAD_US);
    us *= n->offload_factor;
    if (pool == POOL_FLUSH || pool == POOL_LONG)
        us *= 10;
    sched_timer_set(e->sched, &o.timer, sim_now(n->sim) + us);
    co_suspend();
    /* What happens until the caller learns of the result is not covered by it, such as a write
     * after a sync. */
    env_sleep_us(e, (int64_t)sim_choose(n->sim, (uint64_t)us / 2));
}

static int run(env *e, const char *const *argv, const atomic_bool *stop, err_info *err)
{
    (void)stop; /* here commands take no time */
    sim *s = node_of(e)->sim;
    if (node_of(e)->down)
        return err_set(err, ERR_IO, "cannot run %s: the node is down", argv[0]);
    return s->run_fn ? s->run_fn(s->run_arg, e, argv, err)
                     : err_set(err, ERR_IO, "cannot run %s: No such file or directory", argv[0]);
}

const struct env_ops sim_ops = {
    .now_us = now_us,
    .machine_us = machine_us,
    .boot_us = mono_us,
    .mono_us = mono_us,
    .random = random_u64,
    .post = post,
    .offload = offload,
    .listen = net_listen,
    .listener_close = net_listener_close,
    .connect = net_connect,
    .stream_wait = net_stream_wait,
    .stream_take_output = net_stream_take_output,
    .stream_kick = net_stream_kick,
    .stream_drain = net_stream_drain,
    .stream_has_ended = net_stream_has_ended,
    .stream_shut = net_stream_shut,
    .stream_close = net_stream_close,
    .has_address = net_has_address,
    .open = disk_open,
    .file_close = disk_close,
    .file_append = disk_append,
    .file_pread = disk_pread,
    .file_pread_nowait = disk_pread_nowait,
    .file_own_read_ahead = disk_own_read_ahead,
    .file_prefetch = disk_prefetch,
    .file_sync = disk_sync,
    .file_size = disk_size,
    .file_truncate = disk_truncate,
    .file_reserve = disk_reserve,
    .file_fill = disk_fill,
    .file_reuse = disk_reuse,
    .file_map = disk_map,
    .file_store = disk_store,
    .run = run,
    .lock_file = disk_lock_file,
    .mkdir = disk_mkdir,
    .rename = disk_rename,
    .link = disk_link,
    .unlink = disk_unlink,
    .rmdir = disk_rmdir,
    .sync_dir = disk_sync_dir,
    .exists = disk_exists,
    .list = disk_list,
    .cache_id = disk_cache_id,
    .free_space = disk_free_space,
    .file_id = disk_file_id,
};

/* ---- turns ---- */

static void shuffle_ready(sim_worker *w)
{
    vec(list *) ready = {0};
    for (list *l; (l = list_pop(&w->sched.ready));)
        vec_push(&ready, l);
    while (ready.n) {
        size_t i = sim_choose(w->node->sim, ready.n);
        list_push(&w->sched.ready, ready.p[i]);
        ready.p[i] = ready.p[--ready.n];
    }
    vec_done(&ready);
}

/* Starts what is due. Returns whether the worker is preempted before its hooks and its output. */
static bool begin_turn(sim_worker *w)
{
    sim_node *n = w->node;
    sim *s = n->sim;
    sched_begin(&w->sched);
    sched_fire(&w->sched);
    if (!n->down)
        net_accept(w);
    if (!n->down && s->shuffle)
        shuffle_ready(w);
    if (n->down || n->workers.n == 1 || sim_choose(s, PREEMPTED_ONE_IN))
        return false;
    sched_run_ready(&w->sched, 1 + (int)sim_choose(s, PREEMPTED_AFTER_MAX));
    return !n->down;
}

void world_turn(sim_worker *w)
{
    sim_node *n = w->node;
    sim *s = n->sim;
    s->turn_of = w;
    s->stats.turns += !w->preempted;
    sim_note_number(s, NOTE_TURN + w->env.worker, n->index);
    w->sched.now_us = sim_now(s);
    w->preempted = !w->preempted && begin_turn(w);
    if (w->preempted) {
        w->busy_until = sim_now(s) + 1 + (int64_t)sim_choose(s, (uint64_t)n->preemption_us);
    } else {
        if (!n->down)
            sched_run(&w->sched);
        net_flush(w);
        w->busy_until = sim_now(s) + n->turn_us;
    }
    s->turn_of = NULL;
    if (n->down)
        world_forget(n);
}

void sim_share(sim *s, const char *path)
{
    s->shared = path;
    must(env_mkdirs(sim_env(s), path, NULL) == 0);
}

/* ---- faults of the disk ---- */

void sim_node_fault(sim_node *n, sim_fault_kind kind, unsigned ops, const char *path, uint64_t nth,
                    int times)
{
    must(nth > 0);
    vec_push(&n->faults, (fault){kind, ops, path ? xstrdup(path) : NULL, nth, times});
}

void sim_fault(sim *s, sim_fault_kind kind, unsigned ops, const char *path, uint64_t nth, int times)
{
    sim_node_fault(sim_home(s), kind, ops, path, nth, times);
}

void sim_node_heal(sim_node *n)
{
    for (size_t i = 0; i < n->faults.n; i++)
        free(n->faults.p[i].path);
    n->faults.n = 0;
}

void sim_heal(sim *s)
{
    sim_node_heal(sim_home(s));
}

const fault *world_meet(sim_node *n, sim_op op, const char *path)
{
    const fault *met = NULL;
    n->disk_ops++;
    sim_note(n->sim, 256 + op, path);
    for (size_t i = 0; i < n->faults.n; i++) {
        fault *f = &n->faults.p[i];
        if (!(f->ops & op) || (f->path && !strstr(path, f->path)) || f->times == INT32_MIN)
            continue;
        if (f->nth > 1) {
            f->nth--;
            continue;
        }
        met = f;
        n->faults_met++;
        if (f->times >= 0 && f->times-- == 0)
            f->times = INT32_MIN; /* spent */
    }
    return met;
}

uint64_t sim_node_disk_ops(const sim_node *n)
{
    return n->disk_ops;
}

uint64_t sim_disk_ops(const sim *s)
{
    return s->nodes.p[0]->disk_ops;
}

void sim_node_disk_space(sim_node *n, uint64_t bytes)
{
    disk_limit(n->disk, NULL, bytes);
}

void sim_node_directory_space(sim_node *n, const char *directory, uint64_t bytes)
{
    disk_limit(n->disk, directory, bytes);
}

void sim_disk_space(sim *s, uint64_t bytes)
{
    sim_node_disk_space(sim_home(s), bytes);
}

int sim_node_corrupt(sim_node *n, const char *path, uint64_t offset, unsigned bit)
{
    return disk_corrupt(n->disk, path, offset, bit);
}

int sim_corrupt(sim *s, const char *path, uint64_t offset, unsigned bit)
{
    return sim_node_corrupt(sim_home(s), path, offset, bit);
}

uint64_t sim_node_faults_met(const sim_node *n)
{
    return n->faults_met;
}

void sim_node_count_bytes_read(sim_node *n, const char *text, uint64_t *counter)
{
    n->counted_path = text;
    n->bytes_read = counter;
}

void sim_node_watch(sim_node *n, unsigned ops, void (*fn)(void *arg, sim_op op, const char *path),
                    void *arg)
{
    n->watched = ops;
    n->watch = fn;
    n->watch_arg = arg;
}

sim_disk *sim_node_copy_disk(const sim_node *n)
{
    return disk_copy(n->disk);
}

void sim_node_restore_disk(sim_node *n, const sim_disk *d)
{
    disk_restore(n->disk, d);
}

sim_disk *sim_disk_free(sim_disk *d)
{
    return d ? disk_free(d) : NULL;
}

/* ---- life ---- */

static const sim_link good_link = {.delay_us = 50, .jitter_us = 200};
static const sim_link own_link = {.delay_us = 5, .jitter_us = 20};

static void link_up(sim_node *n)
{
    sim *s = n->sim;
    for (size_t i = 0; i < s->nodes.n; i++) {
        sim_node *other = s->nodes.p[i];
        vec_push(&n->links, other == n ? own_link : good_link);
        if (other != n)
            vec_push(&other->links, good_link);
    }
}

static void add_worker(sim_node *n)
{
    sim *s = n->sim;
    sim_worker *w = xzalloc(sizeof *w);
    w->node = n;
    w->env = (env){.ops = &sim_ops,
                   .is_simulated = true,
                   .worker = (unsigned)n->workers.n,
                   .sched = &w->sched};
    w->env.log = s->log_fn ? &n->log : NULL;
    sched_init(&w->sched, 0, false);
    w->sched.now_us = sim_now(s);
    list *lists[] = {&w->posts, &w->accepts, &w->dirty, &w->touched};
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        list_init(lists[i]);
    vec_push(&s->workers, w);
    vec_push(&n->workers, &w->env);
}

void sim_node_set_workers(sim_node *n, unsigned workers)
{
    while (n->workers.n < workers)
        add_worker(n);
    for (size_t i = 0; i < n->workers.n; i++) {
        n->workers.p[i]->peers = n->workers.p;
        n->workers.p[i]->workers = (unsigned)n->workers.n;
    }
}

sim_node *world_add(sim *s, const char *name, const char *address)
{
    sim_node *n = xzalloc(sizeof *n);
    n->sim = s;
    n->index = (unsigned)s->nodes.n;
    n->name = xstrdup(name);
    n->disk = disk_new(n);
    n->turn_us = 1;
    n->preemption_us = PREEMPTION_US;
    n->offload_factor = 1;
    n->next_port = 32768;
    list_init(&n->sockets);
    list_init(&n->listeners);
    list_init(&n->dials);
    vec_push(&s->nodes, n);
    link_up(n);
    sim_node_add_address(n, address);
    sim_node_set_workers(n, 1);
    return n;
}

sim_node *sim_node_add(sim *s, const char *name, const char *address)
{
    sim_node *n = world_add(s, name, address);
    if (s->log_fn)
        sim_log(s, s->log_level, s->log_fn, s->log_arg);
    return n;
}

void sim_node_add_address(sim_node *n, const char *address)
{
    vec_push(&n->addresses, xstrdup(address));
}

void sim_nodes_exchange_addresses(sim_node *a, sim_node *b)
{
    const __typeof__(a->addresses) first = a->addresses;
    a->addresses = b->addresses;
    b->addresses = first;
}

void world_forget(sim_node *n)
{
    net_forget(n);
    for (size_t i = 0; i < n->workers.n; i++) {
        sim_worker *w = worker_of(n->workers.p[i]);
        for (list *l; (l = list_pop(&w->posts));)
            free(container_of(l, posted, link));
        sched_abandon(&w->sched);
        w->preempted = false;
    }
    n->down = false;
}

void world_free(sim_node *n)
{
    world_forget(n);
    sim_node_heal(n);
    vec_done(&n->faults);
    disk_free(n->disk);
    for (size_t i = 0; i < n->workers.n; i++) {
        sched_done(n->workers.p[i]->sched);
        free(worker_of(n->workers.p[i]));
    }
    vec_done(&n->workers);
    for (size_t i = 0; i < n->addresses.n; i++)
        free(n->addresses.p[i]);
    vec_done(&n->addresses);
    vec_done(&n->links);
    free(n->name);
    free(n);
}

env *sim_node_env(sim_node *n)
{
    return n->workers.p[0];
}

const char *sim_node_name(const sim_node *n)
{
    return n->name;
}

unsigned sim_node_lives(const sim_node *n)
{
    return n->lives;
}

void sim_node_crash(sim_node *n, unsigned how)
{
    sim *s = n->sim;
    if (n->down)
        return;
    sim_event(n, "dies%s%s", how & SIM_LOSE_UNSYNCED ? ", loses what was not synced" : "",
              how & SIM_HANG ? ", its host is silent" : "");
    n->down = true;
    n->lives++;
    n->paused = false;
    n->host_off = how & SIM_HANG;
    for (size_t i = 0; i < n->workers.n; i++)
        sched_stop(n->workers.p[i]->sched);
    sim_note_number(s, NOTE_CRASH, n->index);
    disk_crash(n->disk, how & SIM_LOSE_UNSYNCED);
    net_crash(n, how & SIM_HANG);
    if (n == sim_home(s))
        s->crashed = true;
    if (!s->turn_of || s->turn_of->node != n)
        world_forget(n);
    else if (co_self())
        co_suspend(); /* what is dead does nothing more */
}

void sim_node_boot(sim_node *n)
{
    n->host_off = false;
}

void sim_node_pause(sim_node *n, bool paused)
{
    sim_event(n, paused ? "is stopped" : "goes on");
    n->paused = paused;
}

void sim_node_set_clock(sim_node *n, int64_t error_us)
{
    n->clock_error_us = error_us;
}

void sim_node_skew(sim_node *n, int64_t us)
{
    n->skew_us = us;
}

void sim_node_slow(sim_node *n, int64_t turn_us, unsigned offload_factor)
{
    must(turn_us > 0 && offload_factor > 0);
    n->turn_us = turn_us;
    n->offload_factor = offload_factor;
}

void sim_node_set_preemption(sim_node *n, int64_t most_us)
{
    must(most_us > 0);
    n->preemption_us = most_us;
}
