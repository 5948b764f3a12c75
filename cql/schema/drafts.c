/* The same changes for drafts, as Thrift's system_* calls make them. */
#include "cql/auth/auth.h"
#include "cql/schema/ddl.h"
#include "model/schema/dynamic_names.h"

typedef struct draft_ddl {
    ddl base;
    const keyspace_draft *ks;
    const table_draft *tables;
    unsigned n;
    const char *keyspace, *name;
} draft_ddl;

/* Indexes are found by their names alone. */
static int check_index_names(const ddl_step *s, const table_draft *d)
{
    const keyspace *in = schema_keyspace(s->now->schema, d->keyspace);
    table_list all = in ? keyspace_tables(s->now->schema, in) : (table_list){0};
    map taken = {.arena = s->rq->arena};
    for (unsigned t = 0; d->n_indexes && t < all.n; t++)
        for (unsigned k = 0; strcmp(all.p[t]->name, d->name) && k < all.p[t]->n_indexes; k++)
            map_put(&taken, bytes_str(all.p[t]->indexes[k].name), (void *)all.p[t]);
    for (unsigned i = 0; i < d->n_indexes; i++) {
        const char *name = d->indexes[i].name;
        if (map_put(&taken, bytes_str(name), (void *)d))
            return err_set(s->rq->err, ERR_CONFIG, "Duplicate index name %s", name);
    }
    return 0;
}

static int put_draft(ddl_step *s, const table_draft *t)
{
    static const uuid none;
    table_draft with_id = *t;
    if (uuid_eq(t->id, none))
        with_id.id = ddl_new_table_id(s, t);
    table_draft_unify_names(&with_id, s->now->reach.all, s->rq->arena);
    int r = table_check(s, &with_id);
    if (r == 0)
        r = check_index_names(s, &with_id);
    if (r == 0)
        schema_put_table(s->now->schema, &with_id, NULL, s->now->timestamp_us, s->now->now_s,
                         s->rq->arena, s->out);
    return r;
}

static int decide_keyspace_draft(ddl_step *s)
{
    draft_ddl *d = (draft_ddl *)s->d;
    keyspace_draft ks = *d->ks;
    int r = ddl_check_writable(ks.name, s->rq->err);
    if (r == 0 && schema_keyspace(s->now->schema, ks.name))
        r = ddl_keyspace_exists(s, ks.name);
    if (r == 0)
        r = keyspace_settle(s, &ks, (options){0});
    if (r < 0)
        return r;
    schema_put_keyspace(s->now->schema, &ks, s->now->timestamp_us, s->rq->arena, s->out);
    for (unsigned i = 0; i < d->n && r == 0; i++)
        r = put_draft(s, &d->tables[i]);
    return r;
}

static int decide_table_draft(ddl_step *s)
{
    draft_ddl *d = (draft_ddl *)s->d;
    const table_draft *t = d->tables;
    const keyspace *ks;
    int r = ddl_check_writable(t->keyspace, s->rq->err);
    if (r < 0 || (r = ddl_find_keyspace(s, t->keyspace, false, &ks)) < 0)
        return r;
    if (schema_table(s->now->schema, t->keyspace, t->name))
        return ddl_table_exists(s, t->keyspace, t->name);
    return put_draft(s, t);
}

static int decide_drop_keyspace(ddl_step *s)
{
    return ddl_remove_keyspace(s, ((draft_ddl *)s->d)->keyspace, false);
}

static int decide_drop_table(ddl_step *s)
{
    draft_ddl *d = (draft_ddl *)s->d;
    const table *t = NULL;
    int r = ddl_check_writable(d->keyspace, s->rq->err);
    if (r == 0)
        r = ddl_find_table(s, d->keyspace, d->name, false, &t);
    return r < 0 ? r : ddl_remove_table(s, t);
}

static int co_fn decide_alter_keyspace(ddl_step *s)
{
    keyspace_draft ks = *((draft_ddl *)s->d)->ks;
    const keyspace *old = NULL;
    int r = ddl_check_writable(ks.name, s->rq->err);
    if (r == 0)
        r = ddl_find_keyspace(s, ks.name, false, &old);
    if (r == 0)
        r = keyspace_settle(s, &ks, old->replication);
    return r < 0 ? r : keyspace_put_altered(s, old, &ks);
}

static unsigned count_masks(const table_draft *d)
{
    unsigned n = 0;
    for (unsigned i = 0; i < d->n_columns; i++)
        n += d->columns[i].mask.call != NULL;
    return n;
}

/* Thrift's definitions have no annotations, so the table and its remaining columns keep theirs. */
static void keep_annotations(const table *t, table_draft *d)
{
    d->annotations = t->annotations;
    for (column_draft *c = d->columns; c < d->columns + d->n_columns; c++) {
        const column *old = table_column_of_bytes(t, c->name);
        c->annotations = old ? old->annotations : (annotations){0};
    }
}

static int decide_alter_table(ddl_step *s)
{
    table_draft draft = *((draft_ddl *)s->d)->tables;
    const table *t = NULL;
    int r = ddl_check_writable(draft.keyspace, s->rq->err);
    if (r == 0)
        r = ddl_find_table(s, draft.keyspace, draft.name, false, &t);
    if (r == 0 && (t->view || ddl_views_of(s, t)))
        r = err_set(
            s->rq->err, ERR_INVALID,
            "Table '%s.%s' is a materialized view or the base table of one; use CQL to change it",
            draft.keyspace, draft.name);
    if (r == 0 && t->n_checked)
        r = err_set(s->rq->err, ERR_INVALID,
                    "Table '%s.%s' has constraints; use CQL 3 to change it", draft.keyspace,
                    draft.name);
    if (r == 0)
        r = cdc_refuse_log(t, "alter", s->rq->err);
    if (r == 0 && count_masks(&draft) < t->n_masked)
        r = err_set(s->rq->err, ERR_INVALID,
                    "Columns of '%s.%s' were masked during this change; use CQL 3", draft.keyspace,
                    draft.name);
    if (r < 0)
        return r;
    draft.id = t->id;
    draft.options.capture = t->options.capture; /* Thrift has no such option */
    keep_annotations(t, &draft);
    r = table_check(s, &draft);
    if (r == 0)
        r = check_index_names(s, &draft);
    return r < 0 ? r : ddl_put_table(s, &draft, t);
}

int co_fn cql_alter_keyspace(cql *q, request *rq, const keyspace_draft *ks)
{
    draft_ddl d = {.ks = ks};
    return ddl_run(q, rq, &d.base, decide_alter_keyspace);
}

int co_fn cql_alter_table(cql *q, request *rq, const table_draft *t)
{
    draft_ddl d = {.tables = t};
    return ddl_run(q, rq, &d.base, decide_alter_table);
}

int co_fn cql_create_keyspace(cql *q, request *rq, const keyspace_draft *ks,
                              const table_draft *tables, unsigned n)
{
    draft_ddl d = {.ks = ks, .tables = tables, .n = n};
    int r = ddl_run(q, rq, &d.base, decide_keyspace_draft);
    return r < 0 ? r : auth_follow(q, rq, true, &(resource){ON_DATA, ks->name, NULL});
}

int co_fn cql_drop_keyspace(cql *q, request *rq, const char *name)
{
    draft_ddl d = {.keyspace = name};
    int r = ddl_run(q, rq, &d.base, decide_drop_keyspace);
    return r < 0 ? r : auth_follow(q, rq, false, &(resource){ON_DATA, name, NULL});
}

int co_fn cql_create_table(cql *q, request *rq, const table_draft *t)
{
    draft_ddl d = {.tables = t, .n = 1};
    int r = ddl_run(q, rq, &d.base, decide_table_draft);
    return r < 0 ? r : auth_follow(q, rq, true, &(resource){ON_DATA, t->keyspace, t->name});
}

int co_fn cql_drop_table(cql *q, request *rq, const char *ks, const char *name)
{
    draft_ddl d = {.keyspace = ks, .name = name};
    int r = ddl_run(q, rq, &d.base, decide_drop_table);
    return r < 0 ? r : auth_follow(q, rq, false, &(resource){ON_DATA, ks, name});
}
