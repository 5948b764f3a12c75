#include "coordinator/derived/derived.h"

#include "coordinator/cluster/versions.h"
#include "coordinator/derived/build_state.h"
#include "coordinator/derived/builder.h"
#include "coordinator/derived/queue/build_queue.h"
#include "coordinator/derived/view/views.h"

/* ---- imported SSTables ---- */

static void co_fn import_into(coordinator *c, const uuid *id, const char *name, bool done)
{
    if (done)
        build_queue_add(c, id, true);
    else
        build_state_invalidate(c, id, name);
}

void coordinator_index_import(coordinator *c, const uuid *id, bool done)
{
    schema *s = coordinator_schema(c, c->home);
    const table *t = schema_table_by_id(s, id);
    table_list views = schema_views(s, id);
    for (unsigned i = 0; t && i < t->n_indexes; i++)
        if (t->indexes[i].column)
            import_into(c, &t->indexes[i].id, t->indexes[i].name, done);
    for (unsigned i = 0; i < views.n; i++)
        import_into(c, &views.p[i]->id, views.p[i]->name, done);
    schema_unref(s);
    builder_wake(c);
}

void co_fn coordinator_build_views_again(coordinator *c, const char *keyspace)
{
    schema *s = coordinator_schema(c, c->home);
    for (unsigned i = 0; i < s->n_views; i++) {
        const table *view = s->views[i];
        if (keyspace && strcmp(keyspace, view->keyspace) != 0)
            continue;
        build_state_invalidate(c, &view->id, view->name);
        build_queue_add(c, &view->id, true);
    }
    schema_unref(s);
    builder_wake(c);
}

/* ---- schema changes ---- */

/* A joining node streams its rows from other nodes, which have already updated the views. */
static bool is_joining(const coordinator *c)
{
    const ring *r = current_ring(c, c->home);
    return !r->endpoints[r->local].placed;
}

/* Does not queue what an earlier run has built. */
static void co_fn queue_build(coordinator *c, const uuid *id)
{
    arena a;
    err_info ignored;
    bytes saved = BYTES_NULL;
    arena_init(&a, 1024);
    build_state_get(c, &a, id, &saved, &ignored);
    if (!saved.p || saved.n)
        build_queue_add(c, id, false);
    if (saved.p || is_joining(c))
        build_queue_enable_writes(c, id);
    arena_done(&a);
}

static void co_fn queue_index_build(coordinator *c, const table *t, const index_def *ix)
{
    if (build_state_reset_outdated(c, t, ix))
        build_queue_add(c, &ix->id, false);
    else
        queue_build(c, &ix->id);
}

void co_fn derived_before_publish(coordinator *c, const schema *old, const schema *new)
{
    for (unsigned i = 0; i < new->n_tables; i++) {
        const table *t = new->tables[i], *known;
        for (unsigned k = 0; k < t->n_indexes; k++)
            if (t->indexes[k].column &&
                !(old && coordinator_find_index(old, &t->indexes[k].id, &known)))
                queue_index_build(c, t, &t->indexes[k]);
        if (t->view && !(old && schema_table_by_id(old, &t->id)))
            queue_build(c, &t->id);
    }
}

static void co_fn drop_index(coordinator *c, const table *t, const index_def *ix)
{
    err_info err = {0};
    build_queue_remove(c, &ix->id);
    int r = storage_drop_soon(c->storage, &ix->id, 1, &err);
    if (r == 0)
        r = build_state_put(c, &ix->id, BYTES_NULL, &err);
    if (r == 0)
        r = storage_drop(c->storage, &ix->id, &err);
    if (r < 0)
        log_error(c->home->log, "Failed to delete the files of the dropped index %s.%s: %s",
                  t->keyspace, ix->name, err.text);
}

/* The view's rows are dropped like those of any table. */
static void co_fn forget_view(coordinator *c, const table *view)
{
    err_info err = {0};
    build_queue_remove(c, &view->id);
    view_status_write(c, view, NULL);
    if (build_state_put(c, &view->id, BYTES_NULL, &err) < 0)
        log_warn(c->home->log, "Failed to clear the build status of %s: %s", view->name, err.text);
}

void co_fn derived_after_publish(coordinator *c, const schema *old, const schema *new)
{
    const table *t;
    for (unsigned i = 0; i < old->n_views; i++)
        if (!schema_table_by_id(new, &old->views[i]->id) &&
            !schema_sets_aside(new, &old->views[i]->id))
            forget_view(c, old->views[i]);
    for (unsigned i = 0; i < old->n_tables; i++)
        for (unsigned k = 0; k < old->tables[i]->n_indexes; k++)
            if (!coordinator_find_index(new, &old->tables[i]->indexes[k].id, &t) &&
                !schema_sets_aside(new, &old->tables[i]->id))
                drop_index(c, old->tables[i], &old->tables[i]->indexes[k]);
    uuid next;
    if (build_queue_first(c, &next))
        builder_wake(c);
}
