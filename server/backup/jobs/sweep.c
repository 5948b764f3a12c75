#include "server/backup/jobs/sweep.h"

#include <sys/param.h>

#include "runtime/rare_path.h"
#include "server/backup/jobs/damage.h"

const char *sweep_list_of_node(const uuid *host, arena *a)
{
    return arena_printf(a, "unused/nodes/%s", uuid_text(*host, a));
}

/* Without a readable list, the grace period begins again. */
int sweep_open(sweep *s, backup_task *t, const char *list, bool skips_grace)
{
    arena *a = &t->arena;
    int64_t grace_ms = skips_grace ? 0 : t->node->config->backup_purge_grace_ms;
    *s = (sweep){t, list, task_now_ms(t), grace_ms, {.arena = a}, {.arena = a}};
    bytes content = BYTES_EMPTY;
    int r = catalog_get(t, list, &content);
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

int sweep_close(sweep *s, int result)
{
    if (result == 0 && s->waiting.n)
        return catalog_put(s->task, s->list, &s->waiting);
    buf_done(&s->waiting);
    return result < 0 ? result : object_remove(s->task->destination, s->list, &s->task->err);
}
