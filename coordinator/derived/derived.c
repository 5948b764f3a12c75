#include "coordinator/derived/derived.h"

#include "coordinator/cluster/versions.h"
#include "coordinator/derived/build_state.h"
#include "coordinator/derived/builder.h"
#include "coordinator/derived/conversion.h"
#include "coordinator/derived/queue/build_queue.h"
#include "coordinator/derived/view/views.h"

/* ---- imported SSTables ---- */

void co_fn coordinator_import_into_views(coordinator *c, const uuid *id, bool done)
{
    schema *s = coordinator_schema(c, c->home);
    table_list views = schema_views(s, id);
    for (unsigned i = 0; i < views.n; i++)
        if (done)
            build_queue_add(c, &views.p[i]->id, true);
        else
            build_state_invalidate(c, &views.p[i]->id, views.p[i]->name);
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

void co_fn derived_before_publish(coordinator *c, const schema *old, const schema *new)
{
    for (unsigned i = 0; i < new->n_tables; i++) {
        const table *t = new->tables[i];
        if (old && schema_table_by_id(old, &t->id))
            continue;
        for (unsigned k = 0; k < t->n_indexes; k++)
            conversion_drop_old_index(c, t, &t->indexes[k]);
        if (t->view)
            queue_build(c, &t->id);
    }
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
    for (unsigned i = 0; i < old->n_views; i++)
        if (!schema_table_by_id(new, &old->views[i]->id) &&
            !schema_sets_aside(new, &old->views[i]->id))
            forget_view(c, old->views[i]);
    uuid next;
    if (build_queue_first(c, &next))
        builder_wake(c);
}
