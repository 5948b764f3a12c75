/* layout.c: see layout.h. */
#include "tools/cdc/layout.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/hex.h"
#include "model/cdc/log_table.h"
#include "model/type/json_write.h"

#define DELETED "cdc$deleted_"
#define DELETED_ELEMENTS DELETED "elements_"
#define NOTHING "(int)null"

/* ---- the schema ---- */

enum { TABLE_NAME, NAME, KIND, POSITION, TYPE, ORDER, SCHEMA_COLUMNS };

typedef struct schema_reader {
    const source *source;
    arena *arena;
    map base;      /* name -> layout_column */
    map log_types; /* name -> text */
    layout found;  /* so far only the names of the log's columns */
} schema_reader;

static bool begins_with(const char *text, const char *prefix)
{
    return text && strncmp(text, prefix, strlen(prefix)) == 0;
}

static void take_base_column(schema_reader *to, const bytes *v)
{
    layout_column *c = arena_new(to->arena, layout_column);
    c->in_partition_key = bytes_eq_str(v[KIND], "partition_key");
    c->is_static = bytes_eq_str(v[KIND], "static");
    c->is_descending = bytes_eq_str(v[ORDER], "desc");
    c->position = (int)number_of(v[POSITION]);
    c->is_list = begins_with(arena_str(to->arena, v[TYPE]), "list<");
    map_put(&to->base, arena_copy(to->arena, v[NAME]), c);
}

static void take_log_column(schema_reader *to, const bytes *v)
{
    layout *l = &to->found;
    const char *name = arena_str(to->arena, v[NAME]);
    map_put(&to->log_types, bytes_str(name), arena_str(to->arena, v[TYPE]));
    if (begins_with(name, "cdc$"))
        return;
    l->columns = arena_grow(to->arena, l->columns, l->n, sizeof *l->columns);
    l->columns[l->n++].name = name;
}

static int take_columns(void *arg, const native_rows *page, err_info *e)
{
    schema_reader *to = arg;
    (void)e;
    for (size_t i = 0; i < page->n_rows; i++) {
        const bytes *v = page->values + i * SCHEMA_COLUMNS;
        (bytes_eq_str(v[TABLE_NAME], to->source->table) ? take_base_column : take_log_column)(to,
                                                                                              v);
    }
    return 0;
}

static const char *log_type(const schema_reader *x, const char *prefix, const char *name)
{
    return map_get(&x->log_types, bytes_str(arena_printf(x->arena, "%s%s", prefix, name)));
}

/* The schema omits the stored columns of a super column family. They are sorted last. */
static layout_column describe(const schema_reader *x, const char *name, bool has_undeclared)
{
    const layout_column *base = map_get(&x->base, bytes_str(name));
    layout_column c = base ? *base : (layout_column){.position = INT16_MAX};
    buf label = {0};
    json_write_string(&label, bytes_str(name));
    buf_str(&label, ": ");
    c.name = name;
    c.label = buf_finish(&label, x->arena);
    c.is_key = !log_type(x, DELETED, name);
    /* A boolean of that name is the deletion flag of a column elements_X. */
    c.has_elements = begins_with(log_type(x, DELETED_ELEMENTS, name), "frozen<");
    c.is_list &= c.has_elements;
    c.is_undeclared = has_undeclared && !c.in_partition_key && !c.is_static;
    return c;
}

static int by_place(const void *first, const void *second)
{
    const layout_column *a = first, *b = second;
    if (a->is_key != b->is_key)
        return b->is_key - a->is_key;
    if (a->in_partition_key != b->in_partition_key)
        return b->in_partition_key - a->in_partition_key;
    return a->is_key && a->position != b->position ? a->position - b->position
                                                   : strcmp(a->name, b->name);
}

/* ---- the queries ---- */

static void put_name(buf *out, const char *prefix, const char *name)
{
    buf_printf(out, "\"%s", prefix);
    for (const char *p = name; *p; p++)
        buf_put(out, *p == '"' ? "\"\"" : p, *p == '"' ? 2 : 1);
    buf_u8(out, '"');
}

typedef struct select_list {
    buf text;
    unsigned n;
} select_list;

/* Adds FUNCTION(PREFIXNAME), or a null if name is NULL. Returns its index. */
static unsigned add(select_list *to, const char *function, const char *prefix, const char *name)
{
    buf_str(&to->text, to->n ? ", " : "SELECT ");
    buf_printf(&to->text, "%s%s", name ? function : NOTHING, name && *function ? "(" : "");
    if (name)
        put_name(&to->text, prefix, name);
    buf_str(&to->text, name && *function ? ")" : "");
    return to->n++;
}

static selection_text finish(select_list *list, const source *s, const char *suffix, arena *a)
{
    buf_printf(&list->text, " FROM \"%s\".\"%s%s\"", s->keyspace, s->table, suffix);
    return (selection_text){buf_finish_str(&list->text, a), list->n};
}

static selection_text select_log(layout *l, const source *s, arena *a)
{
    static const char *const own[LOG_OWN] = {"stream_id", "time", "operation",
                                             "timestamp", "ttl",  "end_of_batch"};
    select_list list = {0};
    for (unsigned i = 0; i < l->n; i++)
        add(&list, "", "", l->columns[i].name);
    for (unsigned i = 0; i < LOG_OWN; i++)
        add(&list, "", "cdc$", own[i]);
    for (layout_column *c = l->columns + l->n_key; c < l->columns + l->n; c++) {
        c->deleted = add(&list, "", DELETED, c->name);
        if (c->has_elements)
            c->deleted_elements = add(&list, "", DELETED_ELEMENTS, c->name);
    }
    return finish(&list, s, CDC_LOG_SUFFIX, a);
}

static selection_text select_table(layout *l, const source *s, bool of_0_4, arena *a)
{
    select_list list = {0};
    for (const layout_column *c = l->columns; c < l->columns + l->n; c++)
        add(&list, "", "", of_0_4 && c->is_undeclared ? NULL : c->name);
    add(&list, "", "cdc$", of_0_4 ? NULL : "row_writetime");
    add(&list, "", "cdc$", of_0_4 ? NULL : "row_ttl");
    for (layout_column *c = l->columns + l->n_key; c < l->columns + l->n; c++) {
        const char *name = of_0_4 && c->is_undeclared ? NULL : c->name;
        c->times = add(&list, "writetime", "", name);
        c->ttls = add(&list, "ttl", "", name);
        if (c->is_list)
            c->ids = add(&list, "", "cdc$ids_", of_0_4 ? NULL : name);
    }
    return finish(&list, s, "", a);
}

static layout arrange(const schema_reader *x, const log_status *status)
{
    layout l = x->found;
    uint64_t hash[2];
    for (layout_column *c = l.columns; c < l.columns + l.n; c++) {
        *c = describe(x, c->name, status->has_undeclared);
        l.n_partition += c->in_partition_key;
        l.n_key += c->is_key;
    }
    qsort(l.columns, l.n, sizeof *l.columns, by_place);
    l.log = select_log(&l, x->source, x->arena);
    l.table_of_0_4 = select_table(&l, x->source, true, x->arena);
    l.table = select_table(&l, x->source, false, x->arena);
    hash_murmur3(arena_join(x->arena, bytes_str(l.log.text), bytes_str(l.table.text)), hash);
    l.hash = hash[0];
    return l;
}

int layout_read(source *s, const log_status *status, arena *a, layout *ret, err_info *e)
{
    schema_reader to = {s, a, {.arena = a}, {.arena = a}};
    const char *text =
        arena_printf(a,
                     "SELECT table_name, column_name, kind, position, type, clustering_order FROM "
                     "system_schema.columns WHERE keyspace_name = '%s' AND table_name IN ('%s', "
                     "'%s" CDC_LOG_SUFFIX "')",
                     s->keyspace, s->table, s->table);
    int r = source_read(s, &(paged_query){text, SCHEMA_COLUMNS, FROM_NODE, take_columns, &to}, e);
    if (r < 0)
        return r;
    if (!to.found.n || !to.base.n)
        return err_set(e, ERR_NOT_FOUND, "table %s.%s" CDC_LOG_SUFFIX " does not exist",
                       s->keyspace, s->table);
    *ret = arrange(&to, status);
    return 0;
}

/* ---- the history ---- */

enum { HISTORY_COLUMNS = 2 }; /* a name, and its kind or the time of its drop */

static int take_history(void *arg, const native_rows *page, err_info *e)
{
    uint32_t *sum = arg;
    (void)e;
    for (size_t i = 0; i < page->n_rows; i++) {
        const bytes *v = page->values + i * HISTORY_COLUMNS;
        if (!bytes_eq_str(v[1], "regular") && !bytes_eq_str(v[1], "static"))
            *sum = hash_crc32(hash_crc32(*sum, v[0]), v[1]);
    }
    return 0;
}

int layout_read_history(source *s, int64_t *ret, err_info *e)
{
    static const char *const parts[] = {"kind FROM system_schema.columns",
                                        "dropped_time FROM system_schema.dropped_columns"};
    uint32_t sum = 0;
    int r = 0;
    for (size_t i = 0; r == 0 && i < sizeof parts / sizeof *parts; i++) {
        autofree char *text =
            xprintf("SELECT column_name, %s WHERE keyspace_name = '%s' AND table_name = '%s'",
                    parts[i], s->keyspace, s->table);
        r = source_read(s, &(paged_query){text, HISTORY_COLUMNS, FROM_NODE, take_history, &sum}, e);
    }
    *ret = 1 + (int64_t)sum;
    return r;
}

/* ---- rows ---- */

int64_t page_row_time_us(const page_row *r)
{
    uuid time = {0};
    bytes value = page_row_own(r, LOG_TIME);
    if (value.n == sizeof time.b)
        memcpy(time.b, value.p, sizeof time.b);
    return uuid_unix_us(time);
}

void page_row_put_id(const page_row *r, unsigned n, buf *out)
{
    for (unsigned i = 0; i < n && r->values[i].p; i++) {
        buf_be32(out, (uint32_t)r->values[i].n);
        buf_bytes(out, r->values[i]);
    }
}

static void put_literal(buf *out, const type *t, bytes value, arena *a);

static void put_elements(buf *out, const type *t, bytes value, arena *a)
{
    const char *brackets = t->kind == TYPE_TUPLE                            ? "()"
                           : t->kind == TYPE_LIST || t->kind == TYPE_VECTOR ? "[]"
                                                                            : "{}";
    elements it;
    bytes item;
    elements_open(t, value, &it, NULL);
    buf_u8(out, (uint8_t)brackets[0]);
    for (unsigned i = 0; elements_next(&it, &item); i++) {
        buf_str(out, !i ? "" : t->kind == TYPE_MAP && i % 2 ? ": " : ", ");
        if (t->kind == TYPE_UDT) {
            put_name(out, "", t->fields[i]);
            buf_str(out, ": ");
        }
        put_literal(out, t->args[it.fields ? i : i % t->n_args], item, a);
    }
    buf_u8(out, (uint8_t)brackets[1]);
}

/* Values are written in hexadecimal, which is exact for all of them. */
static void put_literal(buf *out, const type *t, bytes value, arena *a)
{
    if (!value.p) {
        buf_str(out, "null");
    } else if (type_has_elements(t)) {
        put_elements(out, t, value, a);
    } else {
        const char *name = type_cql_name(a, t);
        bool is_converted = t->kind != TYPE_BLOB && name[0] != '\''; /* not a class's name */
        if (is_converted)
            buf_printf(out, "blobAs%s(", name);
        hex_put(out, "0x", value);
        buf_str(out, is_converted ? ")" : "");
    }
}

void page_row_put_where(const page_row *r, unsigned n, buf *out)
{
    arena a;
    arena_init(&a, 256);
    for (unsigned i = 0; i < n && r->values[i].p; i++) {
        buf_str(out, i ? " AND " : " WHERE ");
        put_name(out, "", r->layout->columns[i].name);
        buf_str(out, " = ");
        put_literal(out, r->specs[i].type, r->values[i], &a);
    }
    arena_done(&a);
}
