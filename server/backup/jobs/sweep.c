#include "server/backup/jobs/sweep.h"

#include <sys/param.h>

#include "runtime/rare_path.h"
#include "server/backup/jobs/damage.h"

const char *sweep_list_of_node(const uuid *host, arena *a)
{
    return arena_printf(a, "unused/nodes/%s", uuid_text(*host, a));
}

/* Without a readable list, the grace period begins again. */
static int read_list(sweep *s)
{
    arena *a = &s->task->arena;
    bytes content = BYTES_EMPTY;
    int r = catalog_get(s->task, s->list, &content);
    for (reader in = reader_of(content); !in.bad && rd_left(&in);) {
        bytes object = rd_vbytes(&in);
        int64_t *since_ms = arena_new(a, int64_t);
        *since_ms = rd_time_ms(&in);
        if (!in.bad)
            map_put(&s->earlier, object, since_ms);
    }
    return is_object_fault(r) ? 0 : r;
}

int sweep_unused(sweep *s, const char *object)
{
    const int64_t *known_ms = map_get(&s->earlier, bytes_str(object));
    int64_t since_ms = known_ms ? MIN(*known_ms, s->now_ms) : s->now_ms;
    if (s->now_ms - since_ms >= s->grace_ms && !map_get(&s->held, bytes_str(object)))
        return object_remove(s->task->destination, object, &s->task->err);
    REACHED("an unused object waits for the grace period");
    buf_vbytes(&s->waiting, bytes_str(object));
    buf_vint(&s->waiting, (uint64_t)since_ms);
    return 0;
}

int sweep_run(backup_task *t, const char *list, bool skips_grace, sweep_fn *fn, void *arg)
{
    int64_t grace_ms = skips_grace ? 0 : t->node->config->backup_purge_grace_ms;
    sweep s = {t, list, task_now_ms(t), grace_ms, {.arena = &t->arena}, {.arena = &t->arena}};
    int r = read_list(&s);
    if (r == 0)
        r = fn(&s, arg);
    if (r == 0 && s.waiting.n)
        return catalog_put(t, list, &s.waiting);
    buf_done(&s.waiting);
    return r < 0 ? r : object_remove(t->destination, list, &t->err);
}
