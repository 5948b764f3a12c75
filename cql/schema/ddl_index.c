/* CREATE and DROP INDEX. */
#include "cql/schema/ddl_index_class.h"
#include "cql/schema/schema_text.h"
#include "model/index/index_options.h"
#include "model/index/named_analyzers.h"
#include "model/index/vector_options.h"

typedef struct wanted_index {
    const table *table;
    const column *column;
    index_target target;
    const char *name; /* NULL: to be made */
    options options;  /* of a custom one; its class among them */
    bool local;       /* a legacy index in ScyllaDB's form, ON t((p), v) */
} wanted_index;

static int refuse(const ddl_step *s, const char *why)
{
    return err_set(s->rq->err, ERR_INVALID, "%s", why);
}

/* ---- what may be indexed ---- */

static const char *target_word(ast_index_target_kind k)
{
    return k == AST_INDEX_KEYS ? "keys" : k == AST_INDEX_ENTRIES ? "entries" : "values";
}

static const char *duration_of(const type *t)
{
    if (t->kind == TYPE_DURATION)
        return "duration columns";
    for (unsigned i = 0; i < t->n_args; i++)
        if (duration_of(t->args[i]))
            return t->kind == TYPE_TUPLE ? "tuples containing durations"
                   : t->kind == TYPE_UDT ? "UDTs containing durations"
                                         : "collections containing durations";
    return NULL;
}

static int check_place(const ddl_step *s, const wanted_index *w)
{
    const column *c = w->column;
    bool primary = c->kind == COLUMN_PARTITION || c->kind == COLUMN_CLUSTERING;
    const char *duration = duration_of(c->type);
    if (duration)
        return err_set(s->rq->err, ERR_INVALID, "Secondary indexes are not supported on %s",
                       duration);
    if (table_is_compact(w->table) && primary)
        return refuse(s, "Secondary indexes are not supported on PRIMARY KEY columns in COMPACT "
                         "STORAGE tables");
    if (table_is_compact(w->table) && !table_is_static_compact(w->table))
        return refuse(s, "Secondary indexes are not supported on compact value column of COMPACT "
                         "STORAGE tables");
    if (c->kind == COLUMN_PARTITION && w->table->n_partition == 1)
        return err_set(s->rq->err, ERR_INVALID,
                       "Cannot create secondary index on the only partition key column %s",
                       c->name);
    return 0;
}

/* kind: as it was written, a collection alone meaning its values. */
static int check_target(const ddl_step *s, const wanted_index *w, ast_index_target_kind kind)
{
    const column *c = w->column;
    bool frozen = type_is_collection(c->type) && !type_is_multicell(c->type);
    if (frozen && kind != AST_INDEX_FULL && !index_options_are_sai(w->options))
        return err_set(s->rq->err, ERR_INVALID,
                       "Cannot create %s() index on frozen column %s. Frozen collections are "
                       "immutable and must be fully indexed by using the 'full(%s)' modifier",
                       target_word(kind), c->name, c->name);
    if (!frozen && kind == AST_INDEX_FULL)
        return refuse(s, "full() indexes can only be created on frozen collections");
    if (!type_is_collection(c->type) && kind != AST_INDEX_SIMPLE)
        return err_set(s->rq->err, ERR_INVALID,
                       "Cannot create %s() index on %s. Non-collection columns only support "
                       "simple indexes",
                       target_word(kind), c->name);
    if ((kind == AST_INDEX_KEYS || kind == AST_INDEX_ENTRIES) && c->type->kind != TYPE_MAP)
        return err_set(s->rq->err, ERR_INVALID,
                       "Cannot create index on %s of column %s with non-map type",
                       target_word(kind), c->name);
    if (kind == AST_INDEX_ENTRIES && c->kind == COLUMN_CLUSTERING)
        return err_set(s->rq->err, ERR_INVALID,
                       "Cannot create ENTRIES index on frozen map clustering column '%s'. Map "
                       "entry predicates (column[key] = value) are not supported on clustering "
                       "columns. Use FULL, KEYS, or VALUES index instead.",
                       c->name);
    if (type_is_multicell(c->type) && c->type->kind == TYPE_UDT)
        return err_set(s->rq->err, ERR_INVALID, "Cannot create index on non-frozen UDT column %s",
                       c->name);
    return 0;
}

static index_target target_of(const column *c, ast_index_target_kind kind)
{
    return kind == AST_INDEX_KEYS                                  ? INDEX_KEYS
           : kind == AST_INDEX_ENTRIES                             ? INDEX_ENTRIES
           : kind != AST_INDEX_FULL && type_is_collection(c->type) ? INDEX_VALUES
                                                                   : INDEX_VALUE;
}

static int find_column(const ddl_step *s, const table *t, bytes name, const column **ret)
{
    *ret = table_column(t, name);
    if (*ret && !column_is_hidden(t, *ret))
        return 0;
    return err_set(s->rq->err, ERR_INVALID, "Undefined column name %s in table %s.%s",
                   ast_ident_text(name, s->rq->arena), t->keyspace, t->name);
}

static int refuse_targets(const ddl_step *s, const ast_create_index *ast, const wanted_index *w)
{
    bool *seen = arena_array(s->rq->arena, bool, w->table->n_columns);
    buf names = {0};
    if (!w->options.n)
        return refuse(s, "Only CUSTOM indexes support multiple columns");
    for (uint32_t i = 0; i < ast->targets.n; i++) {
        const column *c;
        if (find_column(s, w->table, ast->targets.at[i].column.name, &c) < 0)
            return ERR_INVALID;
        if (seen[c->ordinal])
            return err_set(s->rq->err, ERR_INVALID, "Duplicate column '%s' in index target list",
                           c->name);
        seen[c->ordinal] = true;
    }
    for (uint32_t i = 0; i < ast->targets.n; i++) {
        buf_str(&names, i ? ", " : "");
        buf_bytes(&names, ast->targets.at[i].column.name);
    }
    const char *list = buf_finish_str(&names, s->rq->arena);
    return err_set(s->rq->err, ERR_INVALID,
                   "A %s index cannot be created over multiple columns: %s",
                   index_options_are_sai(w->options) ? "storage-attached" : "SASI", list);
}

static int read_target(ddl_step *s, const ast_create_index *ast, wanted_index *w)
{
    if (!ast->targets.n)
        return refuse(
            s, w->options.n
                   ? "Failed to retrieve target column for: "
                   : "Only CUSTOM indexes can be created without specifying a target column");
    if (ast->targets.n > 1)
        return refuse_targets(s, ast, w);
    const ast_index_target *t = &ast->targets.at[0];
    if (find_column(s, w->table, t->column.name, &w->column) < 0)
        return ERR_INVALID;
    w->target = target_of(w->column, t->kind);
    int r = check_place(s, w);
    return r < 0 ? r : check_target(s, w, t->kind);
}

/* The list in ON t((p1, p2), v), if there is one, must be the table's partition key. */
static int check_local_key(const ddl_step *s, const ast_idents *key, const table *t)
{
    bool same = key->n == t->n_partition;
    for (uint32_t i = 0; i < key->n && same; i++)
        same = bytes_eq_str(key->at[i].name, t->partition_columns[i].name);
    if (same || !key->n)
        return 0;
    buf names = {0};
    for (unsigned i = 0; i < t->n_partition; i++)
        buf_printf(&names, "%s%s", i ? ", " : "", t->partition_columns[i].name);
    const char *list = buf_finish_str(&names, s->rq->arena);
    return err_set(
        s->rq->err, ERR_INVALID,
        "Local index definition must contain full partition key only, in its order: (%s)", list);
}

/* ---- names ---- */

static const table *table_of_index(const ddl_step *s, const char *ks, const char *name)
{
    return keyspace_table_of_index(s->now->schema, schema_keyspace(s->now->schema, ks), name);
}

/* With a number when the default name is taken. */
static const char *make_name(const ddl_step *s, const wanted_index *w)
{
    arena *a = s->rq->arena;
    const char *base = index_default_name(w->table->name, w->column->name, a), *name = base;
    for (unsigned i = 1; table_of_index(s, w->table->keyspace, name); i++)
        name = arena_printf(a, "%s_%u", base, i);
    return name;
}

/* ---- CREATE ---- */

/* As in ScyllaDB, a local index is no duplicate of one that was created without the partition key.
 */
static const index_def *find_equal(const wanted_index *w, bool local)
{
    for (unsigned i = 0; i < w->table->n_indexes; i++) {
        const index_def *d = &w->table->indexes[i];
        if (d->column == w->column && d->target == w->target && d->ordered == !!w->options.n &&
            index_is_local(d) == local)
            return d;
    }
    return NULL;
}

static const char *target_text(arena *a, const wanted_index *w)
{
    const char *name = ast_ident_text(bytes_str(w->column->name), a);
    return type_is_collection(w->column->type) ? index_target_text(w->target, name, a) : name;
}

static void put_index(ddl_step *s, const wanted_index *w)
{
    arena *a = s->rq->arena;
    table_draft d;
    table_draft_of(w->table, a, &d);
    index_def *all = arena_array(a, index_def, d.n_indexes + 1);
    option *o = arena_array(a, option, w->options.n + 2);
    unsigned n = w->options.n;
    const char *kind = w->options.n ? "CUSTOM" : "COMPOSITES";
    for (unsigned i = 0; i < w->options.n; i++)
        o[i] = w->options.p[i];
    if (d.n_indexes)
        memcpy(all, d.indexes, d.n_indexes * sizeof *all);
    if (w->local)
        o[n++] = (option){INDEX_OPTION_LOCAL, "true"};
    o[n++] = (option){"target", target_text(a, w)};
    all[d.n_indexes++] = (index_def){.name = w->name, .kind = kind, .options = {n, o}};
    d.indexes = all;
    schema_put_table(s->now->schema, &d, w->table, s->now->timestamp_us, s->now->now_s, a, s->out);
    ddl_report(s, "UPDATED", "TABLE", w->table->keyspace, w->table->name);
}

/* Checks the options against the column, and warns of all that has no effect. */
static int check_options(ddl_step *s, const wanted_index *w, const index_class *class)
{
    index_def ix = {.options = w->options, .target = w->target, .column = w->column};
    const char *warning = NULL;
    if (class->only_vectors && !index_is_vector(&ix))
        return err_set(s->rq->err, ERR_INVALID,
                       "vector_index needs a vector column, which %s is not", w->column->name);
    int r = w->options.n ? index_options_check(&ix, s->rq->arena, &warning, s->rq->err) : 0;
    if (r == 0 && index_is_vector(&ix))
        r = vector_index_check(w->table, &ix, s->rq->err);
    const char *of_vectors = vector_index_warning(w->table, &ix);
    if (of_vectors)
        ddl_warn(s->d, "%s", of_vectors);
    if (warning)
        ddl_warn(s->d, "%s", warning);
    return r;
}

static void warn_of_twin(ddl_step *s, const wanted_index *w)
{
    const index_def *twin = find_equal(w, !w->local);
    if (twin)
        ddl_warn(s->d,
                 "Index %s answers the same queries as %s, because every index is "
                 "local in Ilion. Drop one of them to save writes and space.",
                 w->name, twin->name);
}

static bool are_both_sai(const wanted_index *w, const index_def *equal)
{
    return index_options_are_sai(w->options) && index_options_are_sai(equal->options);
}

/* SAI's class has several names. */
static bool has_other_options(const wanted_index *w, const index_def *equal)
{
    bool same = !w->options.n || w->options.n + 1 == equal->options.n;
    for (const option *o = w->options.p; o < w->options.p + w->options.n && same; o++) {
        const char *value = options_get(equal->options, o->name);
        same = value && (!strcmp(value, o->value) ||
                         (!strcmp(o->name, "class_name") && are_both_sai(w, equal)));
    }
    return !same;
}

/* For a column that already has an index which answers the same queries. */
static int judge_duplicate(ddl_step *s, const wanted_index *w, const index_def *equal)
{
    const bool differs = has_other_options(w, equal);
    if (differs && are_both_sai(w, equal))
        return err_set(s->rq->err, ERR_INVALID,
                       "Cannot create more than one storage-attached index on the same column: %s",
                       w->column->name);
    if (!s->d->ast->create_index->if_not_exists)
        return err_set(s->rq->err, ERR_INVALID, "Index %s is a duplicate of existing index %s",
                       w->name, equal->name);
    if (differs)
        ddl_warn(s->d,
                 "No index was created, because column %s already has the index %s, with "
                 "another class or other options. Drop that one first.",
                 w->column->name, equal->name);
    return 0;
}

int co_fn ddl_create_index(ddl_step *s)
{
    const ast_create_index *ast = s->d->ast->create_index;
    const keyspace *ks;
    index_class class;
    int r = ddl_read_index_class(s, ast, &class);
    if (r < 0 || (r = ddl_keyspace_of(s, &ast->table, &ks)) < 0)
        return r;
    wanted_index w = {.options = class.options, .local = ast->partition_key.n && !class.options.n};
    const char *name = arena_str(s->rq->arena, ast->table.name);
    w.table = schema_table(s->now->schema, ks->name, name);
    if (!w.table)
        return err_set(s->rq->err, ERR_INVALID, "Table '%s' doesn't exist", name);
    if (ast->name.name.p)
        w.name = arena_str(s->rq->arena, ast->name.name);
    if (w.name && table_of_index(s, ks->name, w.name))
        return ast->if_not_exists
                   ? 0
                   : err_set(s->rq->err, ERR_INVALID, "Index '%s' already exists", w.name);
    if (w.table->view)
        return refuse(s, "Secondary indexes on materialized views aren't supported");
    if ((r = cdc_refuse_log(w.table, "create an index on", s->rq->err)) < 0)
        return r;
    if (table_is_counter(w.table))
        return refuse(s, "Secondary indexes on counter tables aren't supported");
    if ((r = check_local_key(s, &ast->partition_key, w.table)) < 0 ||
        (r = read_target(s, ast, &w)) < 0)
        return r;
    if (!w.name)
        w.name = make_name(s, &w);
    if ((r = index_check_name(w.name, s->rq->err)) < 0)
        return r;
    const index_def *equal = find_equal(&w, w.local);
    if (equal)
        return judge_duplicate(s, &w, equal);
    if ((r = check_options(s, &w, &class)) < 0)
        return r;
    warn_of_twin(s, &w);
    put_index(s, &w);
    return 0;
}

/* ---- DROP ---- */

int ddl_drop_index(ddl_step *s)
{
    const ast_drop *ast = s->d->ast->drop_index;
    arena *a = s->rq->arena;
    const char *ks = ast_keyspace_of(&ast->name, s->d->keyspace, a);
    const char *name = arena_str(a, ast->name.name);
    const table *t = table_of_index(s, ks, name);
    table_draft d;
    unsigned n = 0;
    if (!*ks)
        return refuse(s, "No keyspace has been specified. USE a keyspace, or explicitly specify "
                         "keyspace.tablename");
    if (!t)
        return ast->if_exists
                   ? 0
                   : err_set(s->rq->err, ERR_INVALID, "Index '%s.%s' doesn't exist'", ks, name);
    table_draft_of(t, a, &d);
    for (unsigned i = 0; i < d.n_indexes; i++)
        if (strcmp(d.indexes[i].name, name) != 0)
            d.indexes[n++] = d.indexes[i];
    d.n_indexes = n;
    schema_put_table(s->now->schema, &d, t, s->now->timestamp_us, s->now->now_s, a, s->out);
    ddl_report(s, "UPDATED", "TABLE", t->keyspace, t->name);
    return 0;
}

/* ---- ALTER TABLE ---- */

int ddl_check_unindexed(const ddl_step *s, const table *t, const char *column, const char *what)
{
    const char *names = NULL;
    for (unsigned i = 0; i < t->n_indexes; i++)
        if (t->indexes[i].column && !strcmp(t->indexes[i].column->name, column))
            names = names ? arena_printf(s->rq->arena, "%s, %s", names, t->indexes[i].name)
                          : t->indexes[i].name;
    return names ? err_set(s->rq->err, ERR_INVALID,
                           "%s column %s because it has dependent secondary indexes (%s)", what,
                           column, names)
                 : 0;
}
