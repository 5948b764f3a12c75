#include "server/backup/catalog/task.h"

#include "config/backup.h"
#include "model/type/calendar.h"

enum { DIRECTORY_LANES = 2, BUCKET_LANES = 4, COROUTINE_LANES = 4 };

void task_init(backup_task *t, node *n, effort *e)
{
    *t = (backup_task){.node = n, .effort = e};
    arena_init_shared(&t->arena, 16 << 10);
}

void task_done(backup_task *t)
{
    t->destination = destination_close(t->destination);
    arena_done(&t->arena);
}

int task_check_stop(backup_task *t)
{
    return atomic_load(&t->effort->stop) ? err_set(&t->err, ERR_CANCELLED, "it was stopped") : 0;
}

int step_check_args(backup_task *t, const reader *args)
{
    return args->bad ? err_set(&t->err, ERR_PROTOCOL, "a malformed body: backup step") : 0;
}

void task_count(backup_task *t, uint64_t bytes)
{
    atomic_fetch_add(&t->effort->done, bytes);
    env_give_way(t->node->home, false);
}

/* ---- one function ---- */

typedef struct offloaded {
    backup_task *task;
    task_fn *fn;
    void *arg;
    int result;
} offloaded;

static void co_fn run_offloaded(void *arg)
{
    offloaded *o = arg;
    o->result = o->fn(o->task, o->arg);
}

int co_fn task_run_locally(backup_task *t, task_fn *fn, void *arg)
{
    offloaded o = {t, fn, arg};
    env_offload(t->node->home, POOL_STREAM, run_offloaded, &o);
    return o.result;
}

/* A task may last as long as the node, so each function gets the present keys. */
static void co_fn run_with_destination(void *arg)
{
    offloaded *o = arg;
    backup_task *t = o->task;
    o->result = task_check_stop(t);
    if (o->result == 0 && t->destination)
        o->result = t->keeps_keys ? 0 : destination_read_keys(t->destination, &t->err);
    else if (o->result == 0)
        o->result = destination_open(t->node->home, t->node->config, t->node->bucket_credentials,
                                     &t->effort->stop, &t->destination, &t->err);
    if (o->result == 0)
        run_offloaded(o);
}

int co_fn task_run(backup_task *t, task_fn *fn, void *arg)
{
    offloaded o = {t, fn, arg};
    t->ring = ring_ref(t->node->ring);
    t->cluster = t->node->cluster_id;
    env_offload(t->node->home, POOL_BACKUP, run_with_destination, &o);
    t->ring = ring_unref(t->ring);
    return o.result;
}

/* ---- lanes ---- */

typedef struct lanes {
    backup_task *task;
    task_item_fn *fn;
    void *arg;
    size_t n;
    bool blocks; /* the lanes run on pool threads */
    atomic_size_t next;
    int result;
} lanes;

static int co_fn run_items(backup_task *lane, void *arg)
{
    lanes *l = arg;
    int r = 0;
    for (size_t i; r == 0 && (i = atomic_fetch_add(&l->next, 1)) < l->n;) {
        arena_reset(&lane->arena);
        r = task_check_stop(lane);
        if (r == 0)
            r = l->fn(lane, l->arg, i);
    }
    return r;
}

static void co_fn run_lane(void *arg, unsigned number)
{
    lanes *l = arg;
    backup_task lane;
    (void)number;
    task_init(&lane, l->task->node, l->task->effort);
    int r = l->blocks ? task_run(&lane, run_items, l) : run_items(&lane, l);
    if (r < 0 && l->result == 0) {
        atomic_store(&l->next, l->n);
        l->result = r;
        l->task->err = lane.err;
    }
    task_done(&lane);
}

int co_fn task_each(backup_task *t, size_t n, task_item_fn *fn, void *arg)
{
    lanes l = {t, fn, arg, n, .blocks = true};
    unsigned most = t->node->config->backup->location.directory ? DIRECTORY_LANES : BUCKET_LANES;
    if (n)
        env_each(t->node->home, n < most ? (unsigned)n : most, most, run_lane, &l);
    return l.result;
}

int co_fn task_each_co(backup_task *t, size_t n, task_item_fn *fn, void *arg)
{
    lanes l = {t, fn, arg, n};
    env_each(t->node->home, COROUTINE_LANES, COROUTINE_LANES, run_lane, &l);
    return l.result;
}

/* ---- text ---- */

const char *time_text(int64_t ms, arena *a)
{
    buf b = {0};
    timestamp_print_iso(&b, ms, 'T');
    return buf_finish_str(&b, a);
}

const char *task_size_text(backup_task *t, uint64_t bytes)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB"};
    double size = (double)bytes / 1024;
    size_t i = 0;
    for (; size >= 1024 && i + 1 < sizeof units / sizeof *units; i++)
        size /= 1024;
    return arena_printf(&t->arena, "%.1f %s", size, units[i]);
}
