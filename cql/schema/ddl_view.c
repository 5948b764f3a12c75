/* CREATE, ALTER and DROP MATERIALIZED VIEW, and what ALTER TABLE changes in views. */
#include "coordinator/stream/readiness.h"
#include "cql/schema/ddl_foreign.h"
#include "cql/schema/schema_text.h"
#include "cql/terms/term.h"
#include "cql/where/restrictions.h"

typedef struct wanted_view {
    ddl_step *s;
    const ast_create_view *ast;
    const char *name;
    const table *base;
    table_draft draft;
    map columns; /* of the draft, by name */
    view_def def;
} wanted_view;

static int refuse(const ddl_step *s, const char *why)
{
    return err_set(s->rq->err, ERR_INVALID, "%s", why);
}

/* ---- columns ---- */

static bool is_key(const column *c)
{
    return c->kind == COLUMN_PARTITION || c->kind == COLUMN_CLUSTERING;
}

static int select_column(wanted_view *w, const column *c)
{
    if (c->kind == COLUMN_STATIC)
        return err_set(w->s->rq->err, ERR_INVALID,
                       "Cannot include static column '%s' in materialized view '%s'", c->name,
                       w->name);
    if (map_get(&w->columns, c->name_bytes))
        return 0;
    column_draft *d = &w->draft.columns[w->draft.n_columns++];
    *d = (column_draft){
        c->name_bytes, c->type, COLUMN_REGULAR, -1, false, column_draft_of(c).own_id};
    map_put(&w->columns, d->name, d);
    return 0;
}

static int select_named(wanted_view *w, const ast_selector *sel)
{
    arena *a = w->s->rq->arena;
    const ast_term *t = sel->term;
    const char *text = ast_term_text(t, a);
    if (sel->alias.name.p)
        return err_set(w->s->rq->err, ERR_INVALID,
                       "Cannot use aliases when defining a materialized view (got %s AS %s)", text,
                       ast_ident_text(sel->alias.name, a));
    if (t->kind != AST_COLUMN)
        return err_set(w->s->rq->err, ERR_INVALID,
                       "Can only select columns by name when defining a materialized view (got %s)",
                       text);
    const column *c = table_column(w->base, t->value);
    return c ? select_column(w, c)
             : err_set(w->s->rq->err, ERR_INVALID, "Undefined column name %s in table %s", text,
                       table_text(w->base, a));
}

static int select_columns(wanted_view *w)
{
    int r = 0;
    const table *t = w->base;
    w->def.all_columns = w->ast->all;
    w->columns.arena = w->s->rq->arena;
    w->draft.columns = arena_array(w->s->rq->arena, column_draft, t->n_columns + 1);
    for (unsigned i = 0; i < t->n_columns && w->ast->all && r == 0; i++)
        if (t->columns[i].kind != COLUMN_STATIC || !w->s->d->additions.skips_statics)
            r = select_column(w, &t->columns[i]);
    for (uint32_t i = 0; i < w->ast->selectors.n && r == 0; i++)
        r = select_named(w, &w->ast->selectors.at[i]);
    return r;
}

/* ---- the key ---- */

static int check_key_type(const wanted_view *w, const column_draft *c)
{
    arena *a = w->s->rq->arena;
    if (type_is_multicell(c->type))
        return err_set(w->s->rq->err, ERR_INVALID,
                       "Invalid non-frozen %s type '%s' for PRIMARY KEY column '%.*s'",
                       c->type->kind == TYPE_UDT ? "user-defined" : "collection",
                       type_cql_name(a, c->type), (int)c->name.n, c->name.p);
    if (type_mentions(c->type, TYPE_DURATION))
        return err_set(w->s->rq->err, ERR_INVALID,
                       "duration type is not supported for PRIMARY KEY column '%.*s'",
                       (int)c->name.n, c->name.p);
    return 0;
}

/* As in ScyllaDB, a column of the key need not be selected. */
static int key_columns(wanted_view *w, const ast_idents *names, column_kind kind)
{
    for (uint32_t i = 0; i < names->n; i++) {
        bytes name = names->at[i].name;
        const column *of_base = table_column(w->base, name);
        int r = of_base ? select_column(w, of_base) : 0;
        column_draft *c = map_get(&w->columns, name);
        if (r < 0)
            return r;
        if (!c)
            return err_set(w->s->rq->err, ERR_INVALID,
                           "Unknown column '%.*s' referenced in PRIMARY KEY for materialized view "
                           "'%s'",
                           (int)name.n, name.p, w->name);
        if (c->kind != COLUMN_REGULAR)
            return err_set(w->s->rq->err, ERR_INVALID,
                           "Duplicate column '%.*s' in PRIMARY KEY clause for materialized view "
                           "'%s'",
                           (int)name.n, name.p, w->name);
        if ((r = check_key_type(w, c)) < 0)
            return r;
        c->kind = kind;
        c->position = (int)i;
    }
    return 0;
}

/* Without a CLUSTERING ORDER of the view's own, each column is ordered as in the table. */
static void inherit_order(wanted_view *w)
{
    for (unsigned i = 0; i < w->draft.n_columns; i++) {
        column_draft *c = &w->draft.columns[i];
        c->desc = c->kind == COLUMN_CLUSTERING && table_column(w->base, c->name)->desc;
    }
}

/* As in ScyllaDB, the clause may leave out columns. */
static int order_columns(wanted_view *w)
{
    const ast_orders *o = &w->ast->clustering_order;
    const ast_idents *names = &w->ast->clustering;
    uint32_t found = 0;
    inherit_order(w);
    for (uint32_t i = 0; i < names->n && found < o->n; i++)
        if (bytes_eq(o->at[found].column.name, names->at[i].name))
            ((column_draft *)map_get(&w->columns, names->at[i].name))->desc = o->at[found++].desc;
    return found == o->n
               ? 0
               : refuse(w->s, "Clustering key columns must exactly match columns in CLUSTERING "
                              "ORDER BY directive");
}

static bool in_key(wanted_view *w, const column *c)
{
    const column_draft *d = map_get(&w->columns, c->name_bytes);
    return d && d->kind != COLUMN_REGULAR;
}

/* All of the table's key, or two rows could become one; and no more than one column besides, for a
 * row would have no time of its own. */
static int check_key(wanted_view *w)
{
    arena *a = w->s->rq->arena;
    const char *missing = "", *others = "";
    unsigned n_others = 0;
    for (unsigned i = 0; i < w->base->n_columns; i++) {
        const column *c = &w->base->columns[i];
        if (is_key(c) && !in_key(w, c))
            missing = arena_add_to_message(a, missing, c->name);
        if (!is_key(c) && in_key(w, c)) {
            others = arena_add_to_message(a, others, c->name);
            n_others++;
        }
    }
    if (*missing)
        return err_set(w->s->rq->err, ERR_INVALID,
                       "Cannot create materialized view '%s' without primary key columns %s from "
                       "base table '%s'",
                       w->name, missing, w->base->name);
    if (n_others > 1)
        return err_set(w->s->rq->err, ERR_INVALID,
                       "Cannot include more than one non-primary key column in materialized view "
                       "primary key (got %s)",
                       others);
    return 0;
}

/* ---- WHERE ---- */

/* ScyllaDB and DSE print no condition for a table's only partition key column, which cannot be
 * null. */
static bool is_implied_not_null(const wanted_view *w, bytes name)
{
    return w->base->n_partition == 1 && bytes_eq(w->base->partition_columns->name_bytes, name) &&
           foreign_is_described(&w->ast->properties);
}

/* Each column of the view's key needs a condition. An implied one is added to the stored clause. */
static int check_restricted(wanted_view *w)
{
    arena *a = w->s->rq->arena;
    const char *free = "";
    map restricted = {.arena = a};
    for (uint32_t i = 0; i < w->ast->where.n; i++)
        for (uint32_t k = 0; k < w->ast->where.at[i].columns.n; k++)
            map_put(&restricted, w->ast->where.at[i].columns.at[k].name, w);
    for (unsigned i = 0; i < w->draft.n_columns; i++) {
        const column_draft *c = &w->draft.columns[i];
        if (c->kind == COLUMN_REGULAR || map_get(&restricted, c->name))
            continue;
        if (is_implied_not_null(w, c->name))
            w->def.where = arena_printf(a, "%s%s%s IS NOT NULL", w->def.where,
                                        *w->def.where ? " AND " : "", ast_ident_text(c->name, a));
        else
            free = arena_add_to_message(a, free, arena_str(a, c->name));
    }
    return *free ? err_set(w->s->rq->err, ERR_INVALID,
                           "Primary key columns %s must be restricted with 'IS NOT NULL' or "
                           "otherwise",
                           free)
                 : 0;
}

/* A view can filter by the columns of its key, because a change of those moves or removes its row.
 */
static int check_relation(wanted_view *w, const ast_relation *r)
{
    if (r->kind == AST_REL_TOKEN)
        return refuse(w->s, "Cannot use token relation when defining a materialized view");
    if (r->kind == AST_REL_CUSTOM_INDEX)
        return err_set(w->s->rq->err, ERR_INVALID,
                       "WHERE clause for materialized view '%s' cannot contain custom index "
                       "expressions",
                       w->name);
    if (r->op == AST_OR || r->op == AST_IS || r->op == AST_MATCHES)
        return err_set(w->s->rq->err, ERR_INVALID,
                       "The WHERE clause of a materialized view cannot have %s",
                       ast_relation_text(r, w->s->rq->arena));
    if (r->kind == AST_REL_TUPLE)
        return err_set(
            w->s->rq->err, ERR_NOT_SUPPORTED,
            "The WHERE clause of a materialized view can only compare single columns: %s",
            ast_relation_text(r, w->s->rq->arena));
    for (uint32_t i = 0; i < r->columns.n; i++) {
        const column *c = table_column(w->base, r->columns.at[i].name);
        if (!c || is_key(c) || in_key(w, c))
            continue;
        if (r->op != AST_IS_NOT)
            return err_set(w->s->rq->err, ERR_INVALID,
                           "Non-primary key columns can only be restricted with 'IS NOT NULL' "
                           "(got: %s restricted illegally)",
                           c->name);
        ddl_warn(w->s->d,
                 "The view also has the rows in which %s is null: IS NOT NULL has no effect on a "
                 "column outside its primary key",
                 c->name);
    }
    return 0;
}

/* Native functions without arguments read the clock or are random. */
static bool is_constant(const term *t)
{
    bool pure = t->kind == TERM_CONST || t->kind == TERM_COLLECTION || t->kind == TERM_TOKEN ||
                t->kind == TERM_FROM_JSON || (t->kind == TERM_CALL && t->n_items);
    for (unsigned i = 0; i < t->n_items && pure; i++)
        pure = !t->items[i] || is_constant(t->items[i]);
    return pure;
}

/* Evaluated once: the view stores the value. */
static int co_fn constant(wanted_view *w, const restriction *r, unsigned i, bytes *ret)
{
    exec x = {.q = w->s->d->q, .rq = *w->s->rq};
    if (!is_constant(r->values[i]))
        return err_set(w->s->rq->err, ERR_NOT_SUPPORTED,
                       "The WHERE clause of a materialized view can only contain constants and "
                       "native functions of constants");
    int rc = term_value(r->values[i], &x, ret);
    if (rc == 0 && !ret->p)
        return err_set(w->s->rq->err, ERR_INVALID, "Invalid null value in condition for column %s",
                       r->columns[0]->name);
    return rc < 0 ? rc : ddl_reserve_constant(w->s, *ret);
}

/* != and NOT IN: the ranges around the values. Returns their number. */
static unsigned co_fn ranges_around(const restriction *r, bytes *values, view_range *ret)
{
    unsigned n = r->n_values > 1 ? restriction_sort(r, values, r->n_values) : r->n_values;
    for (unsigned i = 0; i <= n; i++)
        ret[i] = (view_range){i ? values[i - 1] : BYTES_NULL, i < n ? values[i] : BYTES_NULL, true,
                              true};
    return n + 1;
}

static int co_fn condition_of(wanted_view *w, const restriction *r, view_condition *ret)
{
    view_range *ranges = arena_array(w->s->rq->arena, view_range, r->n_values + 1);
    bytes *values = arena_array(w->s->rq->arena, bytes, r->n_values + 1);
    *ret = (view_condition){r->columns[0]->name_bytes, r->n_values, ranges};
    if (operator_tests_members(r->op))
        return err_set(w->s->rq->err, ERR_NOT_SUPPORTED,
                       "The WHERE clause of a materialized view cannot have %s",
                       ast_operator_text(r->op));
    for (unsigned i = 0; i < r->n_values; i++) {
        int rc = constant(w, r, i, &values[i]);
        if (rc < 0)
            return rc;
        bool from = r->op != AST_LT && r->op != AST_LE, to = r->op != AST_GT && r->op != AST_GE;
        ranges[i] = (view_range){from ? values[i] : BYTES_NULL, to ? values[i] : BYTES_NULL,
                                 r->op == AST_GT, r->op == AST_LT};
    }
    if (operator_is_exclusion(r->op))
        ret->n = ranges_around(r, values, ranges);
    return 0;
}

/* What is left when no column of a key is null. */
static int co_fn compile_conditions_of(wanted_view *w, const ast_relations *left)
{
    arena *a = w->s->rq->arena;
    compiler c = {.q = w->s->d->q,
                  .schema = w->s->now->schema,
                  .keyspace = w->base->keyspace,
                  .rq = *w->s->rq,
                  .table = w->base};
    const restriction *all;
    unsigned n;
    int r = compile_comparisons(&c, left, &n, &all);
    view_condition *conditions = arena_array(a, view_condition, n + 1);
    for (unsigned i = 0; i < n && r == 0; i++)
        r = condition_of(w, &all[i], &conditions[i]);
    w->def.conditions = conditions;
    w->def.n_conditions = n;
    return r;
}

static int co_fn read_where(wanted_view *w)
{
    arena *a = w->s->rq->arena;
    ast_relations left = {.at = arena_array(a, ast_relation, w->ast->where.n + 1)};
    int r = 0;
    for (uint32_t i = 0; i < w->ast->where.n && r == 0; i++) {
        r = check_relation(w, &w->ast->where.at[i]);
        if (w->ast->where.at[i].op != AST_IS_NOT)
            left.at[left.n++] = w->ast->where.at[i];
    }
    if (r == 0)
        r = compile_conditions_of(w, &left);
    w->def.where = relations_text(&w->ast->where, a);
    return r < 0 ? r : check_restricted(w);
}

/* ---- options ---- */

static void keep_conditions(ddl_step *s, table_draft *d)
{
    arena *a = s->rq->arena;
    options *o = &d->options.extensions;
    option *all = arena_array(a, option, o->n + 1);
    unsigned n = 0;
    for (unsigned i = 0; i < o->n; i++)
        if (strcmp(o->p[i].name, SCHEMA_VIEW_CONDITIONS) != 0)
            all[n++] = o->p[i];
    if (d->view->n_conditions)
        all[n++] = (option){SCHEMA_VIEW_CONDITIONS, view_conditions_text(d->view, a)};
    *o = (options){n, all};
}

static int check_rate_limits(ddl_step *s, const table_options *o)
{
    return o->rate_limits[RATE_WRITES].is_set
               ? refuse(s,
                        "Cannot set max_writes_per_second for a materialized view: set it for the "
                        "base table")
               : 0;
}

static int co_fn view_properties(ddl_step *s, const ast_properties *given, table_options *o,
                                 uuid *ret_id)
{
    int r = table_properties(s, given, o, ret_id);
    return r == 0 && o->capture.enabled
               ? refuse(s, "Cannot enable CDC on a materialized view; enable it on the base table")
               : r;
}

static int co_fn view_options(wanted_view *w)
{
    ddl_step *s = w->s;
    w->draft.options = table_options_default;
    int r = view_properties(s, &w->ast->properties, &w->draft.options, &w->draft.id);
    if (r == 0)
        r = check_rate_limits(s, &w->draft.options);
    if (r == 0 && w->ast->compact_storage)
        return err_set(s->rq->err, ERR_SYNTAX, "Materialized views cannot use COMPACT STORAGE");
    return r == 0 && w->draft.options.default_time_to_live_s
               ? refuse(s, "Cannot set default_time_to_live for a materialized view. Data in a "
                           "materialized view always expire at the same time than the "
                           "corresponding data in the parent table.")
               : r;
}

/* ---- CREATE ---- */

static int check_base(const wanted_view *w)
{
    const table *t = w->base;
    if (table_is_counter(t))
        return refuse(w->s, "Materialized views are not supported on counter tables");
    if (table_is_compact(t))
        return err_set(w->s->rq->err, ERR_NOT_SUPPORTED,
                       "Materialized views are not supported on COMPACT STORAGE tables");
    if (!t->options.gc_grace_s)
        return err_set(w->s->rq->err, ERR_INVALID,
                       "Cannot create materialized view '%s' for base table '%s' with "
                       "gc_grace_seconds of 0, since this value is used to TTL undelivered "
                       "updates. Setting gc_grace_seconds too low might cause undelivered updates "
                       "to expire before being replayed.",
                       w->name, t->name);
    return 0;
}

static int find_base(wanted_view *w, const keyspace *ks)
{
    const ast_name *name = &w->ast->table;
    const char *given = arena_str(w->s->rq->arena, name->name);
    if (name->keyspace.p && !bytes_eq_str(name->keyspace, ks->name))
        return refuse(w->s, "Cannot create a materialized view on a table in a different keyspace");
    w->base = schema_table(w->s->now->schema, ks->name, given);
    if (!w->base || w->base->view)
        return err_set(w->s->rq->err, ERR_INVALID, "Base table '%s' doesn't exist", given);
    w->def.base_id = w->base->id;
    w->def.base_name = w->base->name;
    return cdc_refuse_log(w->base, "create a materialized view on", w->s->rq->err);
}

/* 1: nothing is to be done. */
static int check_taken(const wanted_view *w, const keyspace *ks)
{
    const table *t = schema_table(w->s->now->schema, ks->name, w->name);
    if (!t)
        return 0;
    if (!t->view)
        return err_set(w->s->rq->err, ERR_INVALID,
                       "Cannot create materialized view '%s' - a table with the same name already "
                       "exists",
                       w->name);
    return w->ast->if_not_exists ? 1 : ddl_table_exists(w->s, ks->name, w->name);
}

int co_fn ddl_create_view(ddl_step *s)
{
    const keyspace *ks;
    wanted_view w = {.s = s, .ast = s->d->ast->create_view};
    int r = ddl_keyspace_of(s, &w.ast->name, &ks);
    if (r < 0)
        return r;
    w.name = arena_str(s->rq->arena, w.ast->name.name);
    if ((r = find_base(&w, ks)) < 0 || (r = check_taken(&w, ks)) != 0)
        return r > 0 ? 0 : r;
    w.draft = (table_draft){
        .keyspace = ks->name, .name = w.name, .flags = TABLE_COMPOUND, .view = &w.def};
    if ((r = check_base(&w)) < 0 || (r = select_columns(&w)) < 0 ||
        (r = key_columns(&w, &w.ast->partition_key, COLUMN_PARTITION)) < 0 ||
        (r = key_columns(&w, &w.ast->clustering, COLUMN_CLUSTERING)) < 0 ||
        (r = order_columns(&w)) < 0 || (r = check_key(&w)) < 0 || (r = read_where(&w)) < 0 ||
        (r = view_options(&w)) < 0 || (r = table_check(s, &w.draft)) < 0)
        return r;
    keep_conditions(s, &w.draft);
    if ((r = ddl_settle_table_id(s, &w.draft)) < 0)
        return r;
    schema_put_table(s->now->schema, &w.draft, NULL, s->now->timestamp_us, s->now->now_s,
                     s->rq->arena, s->out);
    const char *down = readiness_list_down(s->d->ring, s->rq->arena);
    if (down)
        ddl_warn(s->d,
                 "These nodes are down: %s. Until they have built their parts, materialized view "
                 "%s.%s may lack existing rows",
                 down, ks->name, w.name);
    ddl_report(s, "CREATED", "TABLE", ks->name, w.name);
    return 0;
}

/* ---- ALTER and DROP ---- */

/* NULL: there is none, and IF EXISTS was said. */
static int find_view(ddl_step *s, const ast_name *name, bool if_exists, const table **ret)
{
    arena *a = s->rq->arena;
    const char *ks = ast_keyspace_of(name, s->d->keyspace, a);
    const char *view = arena_str(a, name->name);
    const table *t = schema_table(s->now->schema, ks, view);
    *ret = t && t->view ? t : NULL;
    return *ret || if_exists ? 0
                             : err_set(s->rq->err, ERR_INVALID,
                                       "Materialized view '%s.%s' doesn't exist", ks, view);
}

int co_fn ddl_alter_view(ddl_step *s)
{
    const ast_alter *ast = s->d->ast->alter_view;
    const table *t;
    table_draft d;
    int r = find_view(s, &ast->name, ast->if_exists, &t);
    if (r < 0 || !t)
        return r;
    table_draft_of(t, s->rq->arena, &d);
    if ((r = view_properties(s, &ast->properties, &d.options, NULL)) < 0 ||
        (r = check_rate_limits(s, &d.options)) < 0 || (r = ddl_check_mode(s, &d)) < 0)
        return r;
    if (!d.options.gc_grace_s)
        return refuse(s, "Cannot alter gc_grace_seconds of a materialized view to 0, since this "
                         "value is used to TTL undelivered updates. Setting gc_grace_seconds too "
                         "low might cause undelivered updates to expire before being replayed.");
    if (d.options.default_time_to_live_s)
        return refuse(s, "Forbidden default_time_to_live detected for a materialized view. Data in "
                         "a materialized view always expire at the same time than the "
                         "corresponding data in the parent table. default_time_to_live must be set "
                         "to zero");
    keep_conditions(s, &d);
    schema_put_table(s->now->schema, &d, t, s->now->timestamp_us, s->now->now_s, s->rq->arena,
                     s->out);
    ddl_report(s, "UPDATED", "TABLE", t->keyspace, t->name);
    return 0;
}

int ddl_drop_view(ddl_step *s)
{
    const ast_drop *ast = s->d->ast->drop_view;
    const table *t;
    int r = find_view(s, &ast->name, ast->if_exists, &t);
    if (r < 0 || !t)
        return r;
    schema_drop_table(s->now->schema, t, s->now->timestamp_us, s->now->now_s, s->rq->arena, s->out);
    ddl_report(s, "DROPPED", "TABLE", t->keyspace, t->name);
    return 0;
}

/* ---- ALTER and DROP TABLE ---- */

const char *ddl_views_of(const ddl_step *s, const table *t)
{
    const char *names = "";
    table_list views = schema_views(s->now->schema, &t->id);
    for (unsigned i = 0; i < views.n; i++)
        names = arena_add_to_message(s->rq->arena, names, table_text(views.p[i], s->rq->arena));
    return views.n ? names : NULL;
}

static bytes renamed(const ast_alter *ast, bytes name)
{
    for (uint32_t i = 0; i < ast->renames.n; i++)
        if (bytes_eq(ast->renames.at[i].from.name, name))
            return ast->renames.at[i].to.name;
    return name;
}

/* The clause is read once more: names may stand anywhere in it. */
static int rename_where(ddl_step *s, const ast_alter *ast, view_def *v)
{
    arena *a = s->rq->arena;
    const ast_statement *read;
    const char *text = arena_printf(a, "SELECT * FROM t WHERE %s", v->where);
    int r = cql_parse(bytes_str(text), a, &read, s->rq->err);
    if (r < 0)
        return r;
    const ast_relations *all = &read->select->where;
    for (uint32_t i = 0; i < all->n; i++)
        for (uint32_t k = 0; k < all->at[i].columns.n; k++)
            all->at[i].columns.at[k].name = renamed(ast, all->at[i].columns.at[k].name);
    v->where = relations_text(all, a);
    return 0;
}

static int rename_columns(ddl_step *s, const ast_alter *ast, const table *view, table_draft *d)
{
    arena *a = s->rq->arena;
    view_def *v = arena_new(a, view_def);
    view_condition *conditions = arena_array(a, view_condition, d->view->n_conditions + 1);
    *v = *d->view;
    v->where = view_where_text(view, a);
    for (unsigned i = 0; i < d->n_columns; i++)
        d->columns[i].name = arena_copy(a, renamed(ast, d->columns[i].name));
    for (unsigned i = 0; i < v->n_conditions; i++) {
        conditions[i] = v->conditions[i];
        conditions[i].column = renamed(ast, conditions[i].column);
    }
    v->conditions = conditions;
    d->view = v;
    int r = rename_where(s, ast, v);
    keep_conditions(s, d);
    return r;
}

/* Adds the new columns of table t to a view, without their masks and constraints. */
static void add_columns(ddl_step *s, const table *t, const table_draft *changed, table_draft *d)
{
    column_draft *all = arena_array(s->rq->arena, column_draft, d->n_columns + changed->n_columns);
    memcpy(all, d->columns, d->n_columns * sizeof *all);
    d->columns = all;
    for (const column_draft *c = changed->columns; c < changed->columns + changed->n_columns; c++)
        if (c->kind == COLUMN_REGULAR && !table_column(t, c->name))
            all[d->n_columns++] =
                (column_draft){c->name, c->type, COLUMN_REGULAR, -1, .own_id = c->own_id};
}

/* False: the view does not have the column. */
static bool follow_type(const column *c, const table_draft *changed, const table *view,
                        table_draft *d)
{
    const column *own = table_column_of_bytes(view, c->name_bytes);
    if (own)
        d->columns[own->ordinal].type = changed->columns[c->ordinal].type;
    return own;
}

int ddl_alter_views(ddl_step *s, const ast_alter *ast, const table *t, const table_draft *changed)
{
    table_list views = schema_views(s->now->schema, &t->id);
    int r = 0;
    for (unsigned i = 0; i < views.n && r == 0; i++) {
        table_draft d;
        table_draft_of(views.p[i], s->rq->arena, &d);
        if (ast->what == AST_ALTER_RENAME)
            r = rename_columns(s, ast, views.p[i], &d);
        else if (ast->what == AST_ALTER_ADD && d.view->all_columns)
            add_columns(s, t, changed, &d);
        else if (ast->what != AST_ALTER_TYPE_OF ||
                 !follow_type(table_column(t, ast->columns.at->name.name), changed, views.p[i], &d))
            continue;
        schema_put_table(s->now->schema, &d, views.p[i], s->now->timestamp_us, s->now->now_s,
                         s->rq->arena, s->out);
    }
    return r;
}
