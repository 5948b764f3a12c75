/* Indexes and materialized views follow what else changes a table here: the schema, and rows that
 * come as files. */
#include "coordinator/index/index_waiting.h"
#include "storage/storage.h"

/* ---- files ---- */

/* A node that ends in between builds them at its next start. */
static void co_fn expect_import(coordinator *c, const uuid *id, const char *name)
{
    err_info err = {0};
    if (index_state_put(c, id, BYTES_NULL, &err) < 0)
        log_error(c->home->log, "%s may miss what is loaded: %s", name, err.text);
}

static void co_fn import_into(coordinator *c, const uuid *id, const char *name, bool done)
{
    if (done)
        index_waiting_add(c, id, true);
    else
        expect_import(c, id, name);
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
    co_signal(c->home, &c->indexes.wake);
}

static unsigned times_taken(const coordinator *c, const uuid *table)
{
    unsigned n = 0;
    for (size_t i = 0; i < c->indexes.taking.n; i++)
        n += uuid_eq(c->indexes.taking.p[i], *table);
    return n;
}

void indexes_expect_range(coordinator *c, const table *t)
{
    for (unsigned i = 0; i < t->n_indexes && !times_taken(c, &t->id); i++)
        if (t->indexes[i].column)
            expect_import(c, &t->indexes[i].id, t->indexes[i].name);
    vec_push(&c->indexes.taking, t->id);
}

static void co_fn note_taken(coordinator *c, const table *t)
{
    err_info ignored; /* it will be built once more */
    for (unsigned i = 0; i < t->n_indexes; i++)
        if (coordinator_has_built(c, &t->indexes[i]))
            index_state_put(c, &t->indexes[i].id, BYTES_EMPTY, &ignored);
}

int indexes_take_range(coordinator *c, const table *t, key_range k, err_info *err)
{
    err_info why;
    int r = 0;
    for (unsigned i = 0; i < t->n_indexes && r == 0; i++)
        if (t->indexes[i].column)
            r = index_build_range(c, &t->indexes[i].id, k, err ? err : &why);
    size_t at = 0;
    while (!uuid_eq(c->indexes.taking.p[at], t->id))
        at++;
    c->indexes.taking.p[at] = c->indexes.taking.p[--c->indexes.taking.n];
    if (r == 0 && !times_taken(c, &t->id))
        note_taken(c, t);
    return r;
}

/* ---- the schema changes ---- */

/* The rows of a node that joins come from others, who tell views of them. */
static bool is_joining(const coordinator *c)
{
    const ring *r = c->workers[c->home->worker].ring;
    return !r->endpoints[r->local].placed;
}

/* Unless it was built in an earlier run. */
static void co_fn expect(coordinator *c, const uuid *id)
{
    arena a;
    err_info ignored;
    bytes saved = BYTES_NULL;
    arena_init(&a, 1024);
    index_state_get(c, &a, id, &saved, &ignored);
    if (!saved.p || saved.n)
        index_waiting_add(c, id, false);
    if (saved.p || is_joining(c))
        index_waiting_follow(c, id);
    arena_done(&a);
}

static void co_fn expect_index(coordinator *c, const index_def *ix)
{
    if (index_state_forget_outdated(c, ix))
        index_waiting_add(c, &ix->id, false);
    else
        expect(c, &ix->id);
}

void co_fn indexes_expect(coordinator *c, const schema *old, const schema *new)
{
    for (unsigned i = 0; i < new->n_tables; i++) {
        const table *t = new->tables[i], *known;
        for (unsigned k = 0; k < t->n_indexes; k++)
            if (t->indexes[k].column &&
                !(old && coordinator_find_index(old, &t->indexes[k].id, &known)))
                expect_index(c, &t->indexes[k]);
        if (t->view && !(old && schema_table_by_id(old, &t->id)))
            expect(c, &t->id);
    }
}

static void co_fn drop_index(coordinator *c, const table *t, const index_def *ix)
{
    err_info err = {0};
    index_waiting_drop(c, &ix->id);
    int r = storage_drop_soon(c->storage, &ix->id, 1, &err);
    if (r == 0)
        r = index_state_put(c, &ix->id, BYTES_NULL, &err);
    if (r == 0)
        r = storage_drop(c->storage, &ix->id, &err);
    if (r < 0)
        log_error(c->home->log, "The dropped index %s.%s keeps its files: %s", t->keyspace,
                  ix->name, err.text);
}

/* Its rows go like any table's. */
static void co_fn forget_view(coordinator *c, const table *view)
{
    err_info err = {0};
    index_waiting_drop(c, &view->id);
    c->tell_view_status(c, view, NULL);
    if (index_state_put(c, &view->id, BYTES_NULL, &err) < 0)
        log_warn(c->home->log, "Whether %s was built stays noted: %s", view->name, err.text);
}

void co_fn indexes_follow(coordinator *c, const schema *old, const schema *new)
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
    if (atomic_load(&c->indexes.n_waiting))
        co_signal(c->home, &c->indexes.wake);
}
