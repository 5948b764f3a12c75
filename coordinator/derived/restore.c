/* restore.c: see restore.h.
 *
 * A build only adds rows. A view from after the backup has rows that the table lacks,
 * and tombstones that would hide the older rows that come back, so it is emptied first. */
#include "coordinator/restore.h"

#include "coordinator/derived/build_state.h"
#include "coordinator/derived/queue/build_queue.h"
#include "storage/restore/restore.h"
#include "storage/storage.h"

static int co_fn rebuild(coordinator *c, const uuid *id, bool empty, err_info *err)
{
    int r = empty ? storage_truncate(c->storage, id, err) : 0;
    if (r == 0)
        r = build_state_put(c, id, BYTES_NULL, err);
    if (r == 0) {
        build_queue_remove(c, id);
        build_queue_add(c, id, false);
        build_queue_enable_writes(c, id);
    }
    return r;
}

/* In a cluster, most of a view's local rows come from other nodes' rows of the table, so a view
 * that was restored together with its table is kept. */
static int co_fn restore_view(coordinator *c, const table *view, bool alone, err_info *err)
{
    unsigned own = storage_restored(c->storage, &view->id);
    unsigned base = storage_restored(c->storage, &view->view->base_id);
    if (!own && !base)
        return 0;
    bool apart = (own ^ base) & RESTORED_FOLDER;
    log_info(c->home->log, "Rebuilding materialized view %s.%s after the restore", view->keyspace,
             view->name);
    if (!alone)
        log_warn(c->home->log, "When all nodes are up, run: nodetool repair %s", view->keyspace);
    return rebuild(c, &view->id, alone || apart, err);
}

int co_fn coordinator_rebuild_restored(coordinator *c, bool alone, err_info *err)
{
    schema *s = coordinator_schema(c, c->home);
    int r = 0;
    for (unsigned i = 0; i < s->n_views && r == 0; i++)
        r = restore_view(c, s->views[i], alone, err);
    schema_unref(s);
    return r == 0 ? storage_sync(c->storage, err) : r;
}

bool coordinator_is_building(coordinator *c, const schema *s, const table *t)
{
    table_list views = schema_views(s, &t->id);
    bool building = false;
    for (unsigned i = 0; i < views.n; i++)
        building |= build_queue_has(c, &views.p[i]->id);
    return building;
}
