/* schema_rows.c: definitions as mutations of system_schema (docs/internals/formats.md, "schema").
 *
 * A definition is always written whole, with one timestamp: of two changes at once the later one
 * wins altogether, never a mixture. What the old definition had and the new one has not is deleted
 * with the same timestamp.
 */
#include "base/must.h"
#include "model/cdc/cdc_options.h"
#include "model/schema/dynamic_names.h"
#include "model/schema/options/rate_limits.h"
#include "model/schema/options/repair_options.h"
#include "model/schema/options/replication.h"
#include "model/schema/options/transactional_mode.h"
#include "model/schema/restoring.h"
#include "model/schema/schema_internal.h"

typedef schema_edit change;

static const table *schema_table_of(const change *c, const char *name)
{
    const table *t = schema_table(c->schema, "system_schema", name);
    must(t);
    return t;
}

static bytes text(const char *s)
{
    return bytes_str(s);
}

row_builder schema_edit_begin(const change *c, const char *name, const char *keyspace)
{
    row_builder b;
    bytes key = arena_copy(c->arena, text(keyspace));
    row_builder_init(&b, schema_table_of(c, name), c->arena, mutations_add(c->out, c->arena), &key,
                     c->timestamp);
    b.now_s = c->now_s;
    return b;
}

static deletion deletion_now(const change *c)
{
    return (deletion){c->timestamp, c->now_s};
}

static void delete_row(const change *c, row_builder *b, const bytes *clustering)
{
    row_builder_row(b, clustering);
    b->row->live = LIVENESS_NONE;
    b->row->deletion = deletion_now(c);
}

/* Everything with this first clustering value. */
static void delete_prefix(const change *c, const char *name, const char *keyspace,
                          const char *first)
{
    row_builder b = schema_edit_begin(c, name, keyspace);
    bytes value = text(first);
    buf start = {0}, end = {0};
    clustering_encode_bound(&b.table->clustering, &value, 1, CK_BEFORE, &start);
    clustering_encode_bound(&b.table->clustering, &value, 1, CK_AFTER, &end);
    range_tombstone *r = arena_new(c->arena, range_tombstone);
    *r = (range_tombstone){arena_copy(c->arena, buf_view(&start)),
                           arena_copy(c->arena, buf_view(&end)), deletion_now(c)};
    b.m->ranges = r;
    b.m->n_ranges = 1;
    buf_done(&start);
    buf_done(&end);
}

/* ---- values ---- */
static void set_options(row_builder *b, const char *name, options o)
{
    const type *t = table_column(b->table, bytes_str(name))->type;
    options sorted = options_sorted(b->arena, (option *)o.p, o.n);
    bytes *items = arena_array(b->arena, bytes, 2 * o.n);
    for (unsigned i = 0; i < o.n; i++) {
        items[2 * i] = text(sorted.p[i].name);
        items[2 * i + 1] = text(sorted.p[i].value);
    }
    row_builder_set(b, name, elements_build(b->arena, t, items, 2 * o.n));
}

/* Merges the binary extensions of CDC into the textual ones, and replaces those of their names. */
static void set_extensions(row_builder *b, options texts, const cdc_options *capture)
{
    cdc_extension binary[CDC_EXTENSIONS_MAX];
    unsigned n_binary = cdc_extensions_encode(capture, b->arena, binary), n = 0;
    texts = options_sorted(b->arena, (option *)texts.p, texts.n);
    bytes *items = arena_array(b->arena, bytes, 2 * (texts.n + n_binary));
    for (unsigned i = 0, k = 0; i < texts.n || k < n_binary; n += 2) {
        int order = i == texts.n    ? 1
                    : k == n_binary ? -1
                                    : bytes_cmp(text(texts.p[i].name), binary[k].name);
        items[n] = order < 0 ? text(texts.p[i].name) : binary[k].name;
        items[n + 1] = order < 0 ? text(texts.p[i].value) : binary[k].value;
        i += order <= 0;
        k += order >= 0;
    }
    const type *t = table_column(b->table, BYTES_LIT("extensions"))->type;
    row_builder_set(b, "extensions", elements_build(b->arena, t, items, n));
}

static void set_double(row_builder *b, const char *name, double v)
{
    row_builder_set(b, name, arena_double(b->arena, v));
}

/* Without a value: a tombstone if there may be an old one, or nothing. */
static void set_optional(row_builder *b, const char *name, const char *v, bool replaces)
{
    if (v || replaces)
        row_builder_set_text(b, name, v);
}

static void set_flags(row_builder *b, unsigned flags)
{
    static const struct {
        unsigned flag;
        const char *name;
    } names[] = {{TABLE_COMPOUND, "compound"},
                 {TABLE_COUNTER, "counter"},
                 {TABLE_DENSE, "dense"},
                 {TABLE_SUPER, "super"}};
    bytes items[ARRAY_LEN(names)];
    unsigned n = 0;
    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        if (flags & names[i].flag)
            items[n++] = text(names[i].name);
    const type *t = table_column(b->table, BYTES_LIT("flags"))->type;
    row_builder_set(b, "flags", elements_build(b->arena, t, items, n));
}

static void set_switch(row_builder *b, const char *name, option_switch v)
{
    if (v != SWITCH_DEFAULT)
        row_builder_set(b, name, v == SWITCH_ON ? BYTES_LIT("\1") : BYTES_LIT("\0"));
}

static void set_table_options(row_builder *b, const table_options *o, bool replaces)
{
    set_optional(b, "additional_write_policy", o->additional_write_policy, replaces);
    set_switch(b, "allow_auto_snapshot", o->allow_auto_snapshot);
    set_double(b, "bloom_filter_fp_chance", o->bloom_filter_fp_chance);
    set_options(b, "caching", o->caching);
    if (o->cdc || replaces) /* null for false, as in Cassandra: drivers show it otherwise */
        row_builder_set(b, "cdc", o->cdc ? BYTES_LIT("\1") : BYTES_NULL);
    set_optional(b, "comment", o->comment, replaces);
    set_options(b, "compaction", o->compaction);
    set_options(b, "compression", o->compression);
    set_double(b, "crc_check_chance", o->crc_check_chance);
    set_double(b, "dclocal_read_repair_chance", o->dclocal_read_repair_chance);
    row_builder_set_int(b, "default_time_to_live", o->default_time_to_live_s);
    options extensions = rate_limits_to_extensions(o, b->arena);
    extensions = repair_options_to_extensions(o, extensions, b->arena);
    set_extensions(b, transactional_mode_to_extensions(o->transactional_mode, extensions, b->arena),
                   &o->capture);
    row_builder_set_int(b, "gc_grace_seconds", o->gc_grace_s);
    set_switch(b, "incremental_backups", o->incremental_backups);
    row_builder_set_int(b, "max_index_interval", o->max_index_interval);
    set_optional(b, "memtable", o->memtable, replaces);
    row_builder_set_int(b, "memtable_flush_period_in_ms", o->memtable_flush_period_ms);
    row_builder_set_int(b, "min_index_interval", o->min_index_interval);
    set_optional(b, "read_repair", o->read_repair, replaces);
    set_double(b, "read_repair_chance", o->read_repair_chance);
    set_optional(b, "speculative_retry", o->speculative_retry, replaces);
}

/* ---- keyspaces ---- */
static void put_keyspace(const change *c, const keyspace_draft *ks)
{
    row_builder b = schema_edit_begin(c, "keyspaces", ks->name);
    row_builder_row(&b, NULL);
    row_builder_set_int(&b, "durable_writes", ks->durable_writes);
    if (ks->replication.n) /* otherwise the stored one stays */
        set_options(&b, "replication", ks->replication);
}

void schema_put_keyspace(const schema *s, const keyspace_draft *ks, int64_t ts, arena *a,
                         mutations *ret)
{
    put_keyspace(&(change){s, a, ret, ts, 0}, ks);
}

void schema_put_placed(const schema_edit *e, const char *keyspace, const replication *r,
                       placed_by how)
{
    buf value = {0};
    row_builder b = schema_edit_begin(e, "keyspaces", keyspace);
    row_builder_row(&b, NULL);
    b.row->live = LIVENESS_NONE;
    replication_encode(r, &value);
    if (how == PLACED_UNMOVED || how == PLACED_EMPTY)
        buf_u8(&value, (uint8_t)how);
    row_builder_set_column(&b, &(column){.id = PLACED_COLUMN}, buf_finish(&value, e->arena));
}

void schema_drop_keyspace(const schema *s, const char *name, int64_t ts, int32_t now_s, arena *a,
                          mutations *ret)
{
    change c = {s, a, ret, ts, now_s};
    for (unsigned i = 0; i < SCHEMA_TABLES; i++) {
        row_builder b = schema_edit_begin(&c, schema_table_names[i], name);
        b.m->deletion = deletion_now(&c);
    }
}

/* ---- tables ---- */
static void put_table_row(const change *c, const table_draft *t, bool replaces)
{
    row_builder b = schema_edit_begin(c, "tables", t->keyspace);
    bytes name = text(t->name);
    row_builder_row(&b, &name);
    row_builder_set(&b, "id", arena_copy(c->arena, uuid_bytes(&t->id)));
    set_flags(&b, t->flags);
    if (t->restore_command)
        restoring_write_mark(&b, &t->id, t->restore_command);
    set_table_options(&b, &t->options, replaces);
}

static void put_view_row(const change *c, const table_draft *t, bool replaces)
{
    const view_def *v = t->view;
    row_builder b = schema_edit_begin(c, "views", t->keyspace);
    bytes name = text(t->name);
    row_builder_row(&b, &name);
    row_builder_set(&b, "id", arena_copy(c->arena, uuid_bytes(&t->id)));
    row_builder_set(&b, "base_table_id", arena_copy(c->arena, uuid_bytes(&v->base_id)));
    row_builder_set_text(&b, "base_table_name", v->base_name);
    row_builder_set_int(&b, "include_all_columns", v->all_columns);
    row_builder_set_text(&b, "where_clause", v->where);
    set_table_options(&b, &t->options, replaces);
}

static const char *const kind_names[] = {"partition_key", "clustering", "static", "regular"};

/* Earlier releases named the rows of some columns by bytes that are no text. */
static void delete_former_column(const change *c, row_builder *b, const char *table, bytes name)
{
    if (!bytes_eq_str(name, column_text(c->arena, name)))
        delete_row(c, b, (bytes[]){text(table), name});
}

static void delete_column(const change *c, row_builder *b, const char *table, bytes name)
{
    delete_row(c, b, (bytes[]){text(table), text(column_text(c->arena, name))});
    delete_former_column(c, b, table, name);
}

static void put_columns(const change *c, const table_draft *t, const table *old)
{
    row_builder b = schema_edit_begin(c, "columns", t->keyspace);
    for (unsigned i = 0; i < t->n_columns; i++) {
        const column_draft *col = &t->columns[i];
        bool key = col->kind == COLUMN_PARTITION || col->kind == COLUMN_CLUSTERING;
        const char *order = col->kind != COLUMN_CLUSTERING ? "none" : col->desc ? "desc" : "asc";
        row_builder_row(&b, (bytes[]){text(t->name), text(column_text(c->arena, col->name))});
        row_builder_set_text(&b, "clustering_order", order);
        row_builder_set(&b, "column_name_bytes", arena_copy(c->arena, col->name));
        row_builder_set_text(&b, "kind", kind_names[col->kind]);
        row_builder_set_int(&b, "position", key ? col->position : -1);
        row_builder_set_text(&b, "type", type_cql_name(c->arena, col->type));
        if (old)
            delete_former_column(c, &b, t->name, col->name);
    }
    if (!old)
        return;
    map kept = table_draft_names(t, c->arena);
    for (unsigned i = 0; i < old->n_columns; i++)
        if (!map_get(&kept, old->columns[i].name_bytes))
            delete_column(c, &b, t->name, old->columns[i].name_bytes);
}

static void put_dropped(const change *c, const table_draft *t, const table *old)
{
    if (!t->n_dropped && !(old && old->n_dropped))
        return;
    row_builder b = schema_edit_begin(c, "dropped_columns", t->keyspace);
    map kept = {.arena = c->arena};
    for (unsigned i = 0; i < t->n_dropped; i++) {
        const dropped_column *d = &t->dropped[i];
        row_builder_row(&b, (bytes[]){text(t->name), text(d->name)});
        row_builder_set_int(&b, "dropped_time", d->dropped_us / 1000);
        row_builder_set_text(&b, "kind", d->is_static ? "static" : "regular");
        row_builder_set_text(&b, "type", type_cql_name(c->arena, d->type));
        map_put(&kept, text(d->name), (void *)d);
    }
    for (unsigned i = 0; old && i < old->n_dropped; i++) {
        if (!map_get(&kept, text(old->dropped[i].name)))
            delete_row(c, &b, (bytes[]){text(t->name), text(old->dropped[i].name)});
    }
}

static void put_indexes(const change *c, const table_draft *t, const table *old)
{
    if (!t->n_indexes && !(old && old->n_indexes))
        return;
    row_builder b = schema_edit_begin(c, "indexes", t->keyspace);
    for (unsigned i = 0; i < t->n_indexes; i++) {
        int64_t created = t->indexes[i].created_us;
        b.timestamp = created ? created : c->timestamp; /* a part of what it is */
        row_builder_row(&b, (bytes[]){text(t->name), text(t->indexes[i].name)});
        row_builder_set_text(&b, "kind", t->indexes[i].kind);
        set_options(&b, "options", t->indexes[i].options);
    }
    for (unsigned i = 0; old && i < old->n_indexes; i++) {
        bool kept = false;
        for (unsigned k = 0; k < t->n_indexes && !kept; k++)
            kept = !strcmp(t->indexes[k].name, old->indexes[i].name);
        if (!kept)
            delete_row(c, &b, (bytes[]){text(t->name), text(old->indexes[i].name)});
    }
}

static void put_table(const change *c, const table_draft *t, const table *old)
{
    table_draft whole = *t;
    table_draft_complete(&whole, c->arena);
    table_draft_write_ids(&whole, c->arena);
    table_draft_inherit_names(&whole, c->schema, old, c->arena);
    if (t->view)
        put_view_row(c, &whole, old);
    else
        put_table_row(c, &whole, old);
    put_columns(c, &whole, old);
    put_dropped(c, &whole, old);
    put_indexes(c, &whole, old);
}

void schema_put_table(const schema *s, const table_draft *t, const table *old, int64_t ts,
                      int32_t now_s, arena *a, mutations *ret)
{
    put_table(&(change){s, a, ret, ts, now_s}, t, old);
}

void schema_drop_table(const schema *s, const table *t, int64_t ts, int32_t now_s, arena *a,
                       mutations *ret)
{
    change c = {s, a, ret, ts, now_s};
    row_builder b = schema_edit_begin(&c, t->view ? "views" : "tables", t->keyspace);
    bytes name = text(t->name);
    delete_row(&c, &b, &name);
    static const char *const parts[] = {"columns", "dropped_columns", "indexes", "triggers"};
    for (unsigned i = 0; i < ARRAY_LEN(parts); i++)
        delete_prefix(&c, parts[i], t->keyspace, t->name);
}

/* ---- types ---- */
void schema_put_type(const schema *s, const char *keyspace, const type *udt, int64_t ts, arena *a,
                     mutations *ret)
{
    change c = {s, a, ret, ts, 0};
    row_builder b = schema_edit_begin(&c, "types", keyspace);
    bytes name = text(udt->name);
    bytes *names = arena_array(a, bytes, udt->n_args), *types = arena_array(a, bytes, udt->n_args);
    for (unsigned i = 0; i < udt->n_args; i++) {
        names[i] = text(udt->fields[i]);
        types[i] = text(type_cql_name(a, udt->args[i]));
    }
    const type *list = table_column(b.table, BYTES_LIT("field_names"))->type;
    row_builder_row(&b, &name);
    row_builder_set(&b, "field_names", elements_build(a, list, names, udt->n_args));
    row_builder_set(&b, "field_types", elements_build(a, list, types, udt->n_args));
}

void schema_drop_type(const schema *s, const char *keyspace, const char *name, int64_t ts,
                      int32_t now_s, arena *a, mutations *ret)
{
    change c = {s, a, ret, ts, now_s};
    row_builder b = schema_edit_begin(&c, "types", keyspace);
    bytes clustering = text(name);
    delete_row(&c, &b, &clustering);
}

/* ---- the system keyspaces' own rows ---- */

/* Of the mutations from `first` on, which have only rows of one key: leaves one for each table. */
static void join_by_table(mutations *ms, unsigned first, arena *a)
{
    unsigned n = first;
    for (unsigned i = first; i < ms->n; i++) {
        const mutation m = ms->p[i];
        mutation *to = ms->p + first;
        while (to < ms->p + n && !uuid_eq(to->table, m.table))
            to++;
        if (to == ms->p + n)
            ms->p[n++] = (mutation){.table = m.table, .key = m.key, .deletion = DELETION_NONE};
        for (uint32_t k = 0; k < m.n_rows; k++) {
            to->rows = arena_grow(a, to->rows, to->n_rows, sizeof *to->rows);
            to->rows[to->n_rows++] = m.rows[k];
        }
    }
    ms->n = n;
}

void schema_put_system(const schema *s, arena *a, mutations *ret)
{
    change c = {s, a, ret, SYSTEM_ROWS_US, 0};
    for (unsigned i = 0; i < STATIC_KEYSPACES; i++) {
        const static_keyspace *sk = &static_keyspaces[i];
        const keyspace *ks = schema_keyspace(s, sk->name);
        schema_drop_keyspace(s, sk->name, SYSTEM_ROWS_US - 1, 0, a, ret);
        put_keyspace(&c, &(keyspace_draft){sk->name, true, sk->replication});
        table_list tables = keyspace_tables(s, ks);
        unsigned first = ret->n;
        for (unsigned k = 0; k < tables.n; k++) {
            table_draft d;
            table_draft_of(tables.p[k], a, &d);
            put_table(&c, &d, NULL);
        }
        join_by_table(ret, first, a);
    }
}
