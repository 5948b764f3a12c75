#include "coordinator/backlog.h"

#include "coordinator/derived/queue/build_queue.h"
#include "coordinator/hints/hints_internal.h"
#include "storage/attached/attached.h"

static uint64_t hint_bytes_for(hints *h, const uuid *target)
{
    uuid host;
    uint64_t bytes;
    for (size_t i = 0; hint_store_owes(h->store, i, &host, &bytes); i++)
        if (uuid_eq(host, *target))
            return bytes;
    return 0;
}

unsigned backlog_list_hints(coordinator *c, const ring *r, arena *a, const hint_backlog **ret)
{
    hint_backlog *list = NULL;
    unsigned n = 0;
    bool has_hints = c->hints && hints_get_stats(c->hints).owed;
    for (const endpoint *e = r->endpoints; c->hints && e < r->endpoints + r->n_endpoints; e++) {
        uint64_t bytes = has_hints ? hint_bytes_for(c->hints, &e->host_id) : 0;
        if (e->alive && !bytes)
            continue;
        list = arena_grow(a, list, n, sizeof *list);
        list[n++] = (hint_backlog){e, bytes, hints_window_left_ms(c->hints, e)};
    }
    *ret = list;
    return n;
}

batch_backlog backlog_get_batches(const coordinator *c)
{
    return (batch_backlog){c->unreplayed.n, c->unreplayed.oldest_us};
}

bool backlog_find_build(coordinator *c, build_backlog *ret)
{
    attached_progress index;
    view_progress view;
    if (attached_find_build(c->storage, &index)) {
        *ret = (build_backlog){index.table, index.index, index.done_bytes};
        return true;
    }
    coordinator_get_view_progress(c, &view);
    *ret = (build_backlog){.done_bytes = view.done};
    return build_queue_first(c, &ret->table);
}
