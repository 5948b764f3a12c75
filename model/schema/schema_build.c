/* schema_build.c: a snapshot from the static definitions, the virtual tables and the rows.
 *
 * Keyspaces come first, then types (each resolves those it needs, whatever their order), then
 * tables: rows of tables, columns, dropped_columns and indexes are gathered into one draft per
 * table, and every draft, static, virtual or read, becomes a table in the same way. Rows that
 * belong to nothing (what a concurrent DROP left) are passed over.
 */
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "model/cdc/cdc_options.h"
#include "model/schema/dynamic_names.h"
#include "model/schema/options/rate_limits.h"
#include "model/schema/options/repair_options.h"
#include "model/schema/options/replication.h"
#include "model/schema/options/table_params.h"
#include "model/schema/options/transactional_mode.h"
#include "model/schema/restoring.h"
#include "model/schema/schema_build.h"
#include "model/type/foreign.h"

const char *const schema_sources[SCHEMA_SOURCES] = {"tables",  "columns",   "dropped_columns",
                                                    "indexes", "views",     "keyspaces",
                                                    "types",   "functions", "aggregates"};

/* ---- keyspaces ---- */
static keyspace_build *add_keyspace(build *b, const char *name)
{
    keyspace_build *k = arena_new(b->arena, keyspace_build);
    k->ks = arena_new(b->arena, keyspace);
    k->ks->name = arena_strdup(b->arena, name);
    k->ks->durable_writes = true;
    k->ks->placed_by = PLACED_BY_STATEMENT;
    k->ks->type_annotations.arena = b->arena;
    vec_push(&b->keyspaces, k);
    map_put(&b->keyspace_by_name, bytes_str(k->ks->name), k);
    return k;
}

/* What users made. Of the system keyspaces that is a changed replication only, wanted or placed. */
static bool counts_for_version(const keyspace *ks)
{
    replication first;
    for (unsigned i = 0; i < STATIC_KEYSPACES; i++) {
        const options *o = &static_keyspaces[i].replication;
        if (!strcmp(static_keyspaces[i].name, ks->name))
            return !options_equal(ks->replication, *o) ||
                   (ks->placed && replication_parse(o, &first, NULL) == 0 &&
                    !replication_equal(ks->placed, &first));
    }
    return true;
}

/* A malformed cell is ignored, so that the keyspace stays usable with its wanted replication. */
static void read_placed(schema_row *r, keyspace *ks)
{
    const column *c = table_column(r->table, BYTES_LIT("replication"));
    const cell *wanted = row_find(r->row, c->id), *placed = row_find(r->row, PLACED_COLUMN);
    ks->wanted_us = ks->placed_us = wanted ? wanted->timestamp : 0;
    ks->placed_by = PLACED_BY_STATEMENT;
    if (!placed || !cell_is_live(placed, 0))
        return;
    replication *rep = arena_new(r->arena, replication);
    reader in = reader_of(arena_copy(r->arena, placed->value));
    replication_decode(&in, rep);
    if (in.bad)
        return;
    ks->placed = rep;
    ks->placed_us = placed->timestamp;
    const uint8_t how = rd_u8(&in);
    ks->placed_by = how == PLACED_UNMOVED || how == PLACED_EMPTY ? how : PLACED_BY_CHANGE;
}

static int read_keyspace(void *arg, schema_row *r, err_info *e)
{
    build *b = arg;
    if (keyspace_is_local(r->keyspace))
        return 0;
    keyspace_build *k = find_keyspace(b, r->keyspace);
    if (!k)
        k = add_keyspace(b, r->keyspace);
    k->ks->durable_writes = row_get_int(r, "durable_writes", 1);
    k->ks->replication = row_get_options(r, "replication", k->ks->replication);
    k->ks->virtual_ = false;
    k->ks->annotations = row_get_annotations(r);
    k->ks->dropped_us = r->dropped_us;
    read_placed(r, k->ks);
    if (counts_for_version(k->ks))
        rows_sum_add(&b->d->rows, r);
    if (r->bad)
        return row_corrupt_value(r, e);
    if (!options_get(k->ks->replication, "class"))
        return row_corrupt(r, e, "replication without a class");
    return 0;
}

static void add_static_keyspaces(build *b)
{
    for (unsigned i = 0; i < STATIC_KEYSPACES; i++) {
        keyspace_build *k = add_keyspace(b, static_keyspaces[i].name);
        k->is_static = true;
        k->ks->replication = static_keyspaces[i].replication;
        k->ks->wanted_us = k->ks->placed_us = SYSTEM_ROWS_US;
    }
}

/* ---- tables ---- */
static unsigned read_flags(schema_row *r)
{
    unsigned n, flags = 0;
    bytes *items = row_get_items(r, "flags", &n);
    for (unsigned i = 0; i < n; i++) {
        flags |= bytes_eq_str(items[i], "compound") ? TABLE_COMPOUND : 0;
        flags |= bytes_eq_str(items[i], "dense") ? TABLE_DENSE : 0;
        flags |= bytes_eq_str(items[i], "super") ? TABLE_SUPER : 0;
        flags |= bytes_eq_str(items[i], "counter") ? TABLE_COUNTER : 0;
    }
    return flags;
}

static option_switch read_switch(schema_row *r, const char *column)
{
    return !row_get(r, column).p       ? SWITCH_DEFAULT
           : row_get_int(r, column, 1) ? SWITCH_ON
                                       : SWITCH_OFF;
}

static void read_extensions(schema_row *r, table_options *to)
{
    unsigned n, n_texts = 0;
    bytes *items = row_get_items(r, "extensions", &n);
    option *texts = arena_array(r->arena, option, n / 2);
    for (unsigned i = 0; i + 1 < n; i += 2)
        if (!cdc_extension_decode((cdc_extension){items[i], items[i + 1]}, r->arena, &to->capture))
            texts[n_texts++] =
                (option){arena_str(r->arena, items[i]), arena_str(r->arena, items[i + 1])};
    to->extensions = options_sorted(r->arena, texts, n_texts);
}

static table_options read_options(schema_row *r)
{
    const table_options *d = &table_options_default;
    table_options o = {
        .comment = row_get_text(r, "comment", d->comment),
        .bloom_filter_fp_chance =
            row_get_double(r, "bloom_filter_fp_chance", d->bloom_filter_fp_chance),
        .crc_check_chance = row_get_double(r, "crc_check_chance", d->crc_check_chance),
        .read_repair_chance = row_get_double(r, "read_repair_chance", d->read_repair_chance),
        .dclocal_read_repair_chance =
            row_get_double(r, "dclocal_read_repair_chance", d->dclocal_read_repair_chance),
        .default_time_to_live_s = (int)row_get_int(r, "default_time_to_live", 0),
        .gc_grace_s = (int)row_get_int(r, "gc_grace_seconds", d->gc_grace_s),
        .min_index_interval = (int)row_get_int(r, "min_index_interval", d->min_index_interval),
        .max_index_interval = (int)row_get_int(r, "max_index_interval", d->max_index_interval),
        .memtable_flush_period_ms = (int)row_get_int(r, "memtable_flush_period_in_ms", 0),
        .speculative_retry = row_get_text(r, "speculative_retry", d->speculative_retry),
        .additional_write_policy =
            row_get_text(r, "additional_write_policy", d->additional_write_policy),
        .read_repair = row_get_text(r, "read_repair", d->read_repair),
        .memtable = row_get_text(r, "memtable", NULL),
        .cdc = row_get_int(r, "cdc", 0),
        .allow_auto_snapshot = read_switch(r, "allow_auto_snapshot"),
        .incremental_backups = read_switch(r, "incremental_backups"),
        .caching = row_get_options(r, "caching", d->caching),
        .compaction =
            compaction_options_of_stored(r->arena, row_get_options(r, "compaction", d->compaction)),
        .compression = row_get_options(r, "compression", d->compression),
    };
    read_extensions(r, &o);
    return o;
}

static bool read_id(const schema_row *r, const char *column, uuid *ret)
{
    bytes id = row_get(r, column);
    if (id.n == sizeof ret->b)
        memcpy(ret->b, id.p, sizeof ret->b);
    return id.n == sizeof ret->b;
}

/* What tables and views have in common. *ret NULL: it is of no interest. */
static int begin_table(build *b, schema_row *r, table_build **ret, err_info *e)
{
    keyspace_build *k = find_keyspace(b, r->keyspace);
    uuid id;
    *ret = NULL;
    if (!k || k->is_static)
        return 0;
    if (!read_id(r, "id", &id)) {
        rows_sum_add(&b->d->rows, r);
        return row_corrupt(r, e, "no id");
    }
    table_build *t = *ret = arena_new(b->arena, table_build);
    t->written_us = r->row->live.timestamp;
    t->draft.id = id;
    t->draft.keyspace = k->ks->name;
    t->draft.name = arena_str(b->arena, r->clustering[0]);
    t->draft.flags = TABLE_COMPOUND;
    t->draft.options = read_options(r);
    rate_limits_from_extensions(&t->draft.options, b->arena);
    repair_options_from_extensions(&t->draft.options, b->arena);
    transactional_mode_from_extensions(&t->draft.options, b->arena);
    rows_sum_add(&t->rows, r);
    vec_push(&b->tables, t);
    map_put(&b->table_by_name, build_pair(b->arena, k->ks->name, bytes_str(t->draft.name)), t);
    return 0;
}

static int read_table(void *arg, schema_row *r, err_info *e)
{
    table_build *t;
    int err = begin_table(arg, r, &t, e);
    if (!t)
        return err;
    t->draft.flags = read_flags(r);
    t->restore = restoring_read_mark(r, &t->draft.id);
    return r->bad ? row_corrupt_value(r, e) : 0;
}

static int read_view(void *arg, schema_row *r, err_info *e)
{
    build *b = arg;
    table_build *t;
    int err = begin_table(b, r, &t, e);
    if (!t)
        return err;
    view_def *v = arena_new(b->arena, view_def);
    v->base_name = row_get_text(r, "base_table_name", "");
    v->all_columns = row_get_int(r, "include_all_columns", 0);
    v->where = row_get_text(r, "where_clause", "");
    t->draft.view = v;
    const char *conditions = options_get(t->draft.options.extensions, SCHEMA_VIEW_CONDITIONS);
    if (!read_id(r, "base_table_id", &v->base_id))
        return row_corrupt(r, e, "no base_table_id");
    if (conditions && view_conditions_parse(conditions, b->arena, v) < 0)
        return row_corrupt(r, e, "malformed conditions");
    return r->bad ? row_corrupt_value(r, e) : 0;
}

static bool kind_of_name(const char *name, column_kind *ret)
{
    static const char *const names[] = {"partition_key", "clustering", "static", "regular"};
    for (unsigned i = 0; name && i < ARRAY_LEN(names); i++)
        if (!strcmp(name, names[i])) {
            *ret = (column_kind)i;
            return true;
        }
    return false;
}

static int read_type_of(build *b, schema_row *r, const type **ret, err_info *e)
{
    err_info why = {0};
    bytes text = row_get(r, "type");
    if (!text.p)
        return row_corrupt(r, e, "a column without a type");
    if (build_parse_type(b, r->keyspace, text, ret, &why) < 0)
        return row_corrupt(r, e, why.text);
    return 0;
}

static int read_column(void *arg, schema_row *r, err_info *e)
{
    build *b = arg;
    table_build *t = build_find_pair(&b->table_by_name, r->keyspace, r->clustering[0]);
    if (!t)
        return 0;
    column_draft c = {.name = row_get(r, "column_name_bytes")};
    c.name = arena_copy(b->arena, c.name.p ? c.name : r->clustering[1]);
    t->has_columns = true;
    rows_sum_add(&t->rows, r);
    if (!kind_of_name(row_get_text(r, "kind", NULL), &c.kind))
        return row_corrupt(r, e, "a column of unknown kind");
    c.position = (int)row_get_int(r, "position", -1);
    c.desc = bytes_eq_str(row_get(r, "clustering_order"), "desc");
    int err = r->bad ? row_corrupt_value(r, e) : read_type_of(b, r, &c.type, e);
    if (err == 0 && c.type->kind == TYPE_COMPOSITE && c.kind == COLUMN_CLUSTERING &&
        options_get(t->draft.options.extensions, SCHEMA_COMPOSITES))
        err = foreign_composite(b->arena, row_get(r, "type"), &c.type, e);
    if (err == 0 && c.kind == COLUMN_CLUSTERING &&
        options_get(t->draft.options.extensions, SCHEMA_DYNAMIC_NAMES))
        c.type = foreign_unify(b->arena, c.type);
    if (err == 0)
        vec_push(&t->columns, c);
    return err;
}

/* Its cells stay hidden even when nobody knows any more of which type they were. */
static int read_dropped(void *arg, schema_row *r, err_info *e)
{
    build *b = arg;
    table_build *t = build_find_pair(&b->table_by_name, r->keyspace, r->clustering[0]);
    if (!t)
        return 0;
    dropped_column d = {.name = arena_str(b->arena, r->clustering[1])};
    d.id = column_id_of(r->clustering[1]);
    d.dropped_us = row_get_int(r, "dropped_time", 0) * 1000;
    d.is_static = bytes_eq_str(row_get(r, "kind"), "static");
    rows_sum_add(&t->rows, r);
    int err = r->bad ? row_corrupt_value(r, e) : read_type_of(b, r, &d.type, e);
    d.type = err == 0 ? type_without_names(b->arena, d.type) : type_native(TYPE_EMPTY);
    vec_push(&t->dropped, d);
    return err;
}

static int read_index(void *arg, schema_row *r, err_info *e)
{
    build *b = arg;
    table_build *t = build_find_pair(&b->table_by_name, r->keyspace, r->clustering[0]);
    if (!t)
        return 0;
    index_def d = {.name = arena_str(b->arena, r->clustering[1]),
                   .kind = row_get_text(r, "kind", "COMPOSITES"),
                   .options = row_get_options(r, "options", (options){0}),
                   .created_us = r->row->live.timestamp};
    rows_sum_add(&t->rows, r);
    vec_push(&t->indexes, d);
    return r->bad ? row_corrupt_value(r, e) : 0;
}

static table *add_table(build *b, const table_draft *d, rows_sum rows)
{
    table *t = table_of_draft(b->arena, d);
    t->in = find_keyspace(b, d->keyspace)->ks;
    if (t->pivot)
        t->pivot->in = t->in;
    t->rows = rows;
    vec_push(&b->d->made, t);
    vec_push(&b->made, t);
    return t;
}

#define MOVE(to, n_to, v)                                                                          \
    do {                                                                                           \
        (to) = arena_alloc(b->arena, sizeof *(v).p * (v).n);                                       \
        (n_to) = (unsigned)(v).n;                                                                  \
        if ((v).n)                                                                                 \
            memcpy((to), (v).p, sizeof *(v).p *(v).n);                                             \
    } while (0)

static int set_aside(build *b, const table_build *t, const err_info *why)
{
    vec_push(&b->d->aside, t->draft.id);
    b->d->rows.a += t->rows.a;
    b->d->rows.b += t->rows.b;
    return build_refuse(b, why);
}

static int finish_table(build *b, table_build *t)
{
    table_draft *d = &t->draft;
    MOVE(d->columns, d->n_columns, t->columns);
    MOVE(d->dropped, d->n_dropped, t->dropped);
    MOVE(d->indexes, d->n_indexes, t->indexes);
    if (!t->has_columns)
        return 0; /* a table that was dropped while it was altered */
    err_info what = {0}, why;
    table_draft_read_ids(d, b->arena);
    table_draft_complete(d, b->arena);
    if (schema_check_table(d, &what) < 0) {
        err_set(&why, ERR_CORRUPT, "system_schema.columns, table %s.%s: %s", d->keyspace, d->name,
                what.text);
        return set_aside(b, t, &why);
    }
    table *made = add_table(b, d, t->rows);
    made->written_us = t->written_us;
    made->restore = t->restore;
    return 0;
}

int build_refuse(build *b, const err_info *why)
{
    b->d->incomplete = true;
    if (b->rows->aside)
        b->rows->aside(b->rows->arg, why->text);
    else if (b->e)
        *b->e = *why;
    return b->rows->aside ? 0 : ERR_CORRUPT;
}

static int refuse_row(void *arg, const err_info *why)
{
    return build_refuse(arg, why);
}

static int read_each(build *b, const char *name, int (*each)(void *, schema_row *, err_info *))
{
    return schema_rows_each(b->rows, name, b->arena, &(row_reader){each, refuse_row, b});
}

int build_tables(build *b)
{
    int err = read_each(b, "tables", read_table);
    if (err == 0)
        err = read_each(b, "views", read_view);
    if (err == 0)
        err = read_each(b, "columns", read_column);
    if (err == 0)
        err = read_each(b, "dropped_columns", read_dropped);
    if (err == 0)
        err = read_each(b, "indexes", read_index);
    for (size_t i = 0; i < b->tables.n && err == 0; i++)
        err = finish_table(b, b->tables.p[i]);
    return err;
}

int build_rows(build *b)
{
    int err = read_each(b, "keyspaces", read_keyspace);
    if (err == 0)
        err = read_each(b, "types", build_read_type);
    if (err == 0)
        err = build_resolve_types(b);
    if (err == 0)
        err = read_each(b, "functions", build_read_function);
    if (err == 0)
        err = read_each(b, "aggregates", build_read_aggregate);
    return err < 0 ? err : build_tables(b);
}

static void add_static_tables(build *b, const table_draft *virtuals, unsigned n_virtuals)
{
    unsigned n;
    table_draft *drafts = static_tables(b->arena, &n);
    for (unsigned i = 0; i < n; i++)
        add_table(b, &drafts[i], (rows_sum){0});
    for (unsigned i = 0; i < n_virtuals; i++) {
        table_draft d;
        table_draft_copy(b->arena, &virtuals[i], &d);
        d.flags |= TABLE_VIRTUAL;
        if (uuid_eq(d.id, (uuid){{0}}))
            d.id = static_table_id(d.keyspace, d.name);
        keyspace_build *k = find_keyspace(b, d.keyspace);
        if (!k) {
            k = add_keyspace(b, d.keyspace);
            k->is_static = k->ks->virtual_ = true;
        }
        add_table(b, &d, (rows_sum){0});
    }
}

/* ---- the snapshot ---- */
static int by_type_name(const void *a, const void *b)
{
    return strcmp((*(const type *const *)a)->name, (*(const type *const *)b)->name);
}

static int by_keyspace_name(const void *a, const void *b)
{
    return strcmp((*(const keyspace *const *)a)->name, (*(const keyspace *const *)b)->name);
}

static const replication *parse_wanted(build *b, const keyspace *ks)
{
    replication *r = arena_new(b->arena, replication);
    return replication_parse(&ks->replication, r, NULL) == 0 ? r : NULL;
}

static void finish_keyspaces(build *b)
{
    keyspace **all = arena_array(b->arena, keyspace *, b->keyspaces.n);
    for (size_t i = 0; i < b->keyspaces.n; i++) {
        keyspace_build *k = b->keyspaces.p[i];
        const type **types;
        MOVE(types, k->ks->n_types, k->types);
        qsort(types, k->ks->n_types, sizeof *types, by_type_name);
        k->ks->types = types;
        const function_def **functions;
        MOVE(functions, k->ks->n_functions, k->functions);
        k->ks->functions = functions;
        const aggregate_def **aggregates;
        MOVE(aggregates, k->ks->n_aggregates, k->aggregates);
        k->ks->aggregates = aggregates;
        k->ks->wanted = parse_wanted(b, k->ks);
        k->ks->placed = k->ks->placed ? k->ks->placed : k->ks->wanted;
        all[i] = k->ks;
        map_put(&b->d->by_name, bytes_str(k->ks->name), k->ks);
    }
    qsort(all, b->keyspaces.n, sizeof *all, by_keyspace_name);
    for (unsigned i = 0; i < b->keyspaces.n; i++)
        all[i]->ordinal = i;
    b->d->keyspaces = (const keyspace *const *)all;
    b->d->n_keyspaces = (unsigned)b->keyspaces.n;
}

static int build_all(build *b, const table_draft *virtuals, unsigned n_virtuals)
{
    add_static_keyspaces(b);
    add_static_tables(b, virtuals, n_virtuals);
    int err = build_rows(b);
    if (err == 0)
        finish_keyspaces(b);
    return err;
}

void build_done(build *b)
{
    for (size_t i = 0; i < b->keyspaces.n; i++) {
        vec_done(&b->keyspaces.p[i]->types);
        vec_done(&b->keyspaces.p[i]->functions);
        vec_done(&b->keyspaces.p[i]->aggregates);
    }
    for (size_t i = 0; i < b->tables.n; i++) {
        vec_done(&b->tables.p[i]->columns);
        vec_done(&b->tables.p[i]->dropped);
        vec_done(&b->tables.p[i]->indexes);
    }
    vec_done(&b->keyspaces);
    vec_done(&b->tables);
    vec_done(&b->udts);
    vec_done(&b->made);
    map_done(&b->keyspace_by_name);
    map_done(&b->table_by_name);
    map_done(&b->udt_by_name);
}

int schema_build(partitioner p, const schema_rows *rows, const table_draft *virtuals,
                 unsigned n_virtuals, schema **ret, err_info *e)
{
    (void)p; /* partitions are sorted by key here, whatever their order on the ring */
    schema_memory *d = xzalloc(sizeof *d);
    atomic_init(&d->refs, 1);
    arena_init_shared(&d->arena, 1 << 17);
    build b = {.d = d, .arena = &d->arena, .rows = rows, .e = e};
    int err = build_all(&b, virtuals, n_virtuals);
    d->whole_size = d->arena.used;
    if (err == 0)
        *ret = schema_new(d, b.made.p, b.made.n);
    build_done(&b);
    schema_memory_unref(d);
    return err;
}

schema *schema_system(partitioner p)
{
    schema *s;
    must(schema_build(p, NULL, NULL, 0, &s, NULL) == 0);
    return s;
}
