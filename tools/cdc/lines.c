/* lines.c: see lines.h. */
#include "tools/cdc/lines.h"

#include "model/cdc/log_row.h"
#include "model/type/calendar.h"
#include "model/type/json_write.h"

/* The JSON objects that are made of a row's columns. */
typedef enum part {
    PART_KEY,
    PART_ALL,
    PART_STATICS,
    PART_REGULARS,
    PART_KNOWN,
    PART_SET,
    PART_ADDED,
    PART_REMOVED
} part;

typedef struct row_printer {
    buf *out;
    arena *arena;
    const layout *layout;
    const bytes *row;
} row_printer;

void lines_init(lines *x, buf *out)
{
    *x = (lines){out};
    arena_init(&x->arena, 16 << 10);
    x->before = x->after = x->replaced = (map){.arena = &x->arena};
}

void lines_done(lines *x)
{
    arena_done(&x->arena);
    vec_done(&x->held);
    buf_done(&x->line);
    buf_done(&x->partition);
}

/* ---- columns ---- */

static bytes value_at(const row_printer *p, int index)
{
    return index < 0 ? BYTES_NULL : p->row[index];
}

static bool has_member(const row_printer *p, const layout_column *c, part which)
{
    bool value = value_at(p, c->value).p, deleted = value_at(p, c->deleted).p;
    bool has_elements = c->deleted_elements >= 0;
    switch (which) {
    case PART_KEY:
        return value;
    case PART_STATICS:
        return c->base.is_static;
    case PART_REGULARS:
        return !c->base.is_static;
    case PART_KNOWN:
        return value || deleted;
    case PART_SET:
        return deleted || (value && !has_elements);
    case PART_ADDED:
        return value && has_elements && !deleted;
    case PART_REMOVED:
        return value_at(p, c->deleted_elements).p;
    default:
        return true;
    }
}

/* Prints a list, which the log stores as a map from element ids to values. */
static void put_list(const row_printer *p, const type *map, bytes value)
{
    elements it;
    bytes id, item;
    elements_open(map, value, &it, NULL);
    buf_u8(p->out, '[');
    for (unsigned i = 0; elements_next(&it, &id) && elements_next(&it, &item); i++) {
        buf_str(p->out, i ? ", " : "");
        json_write(p->out, map->args[1], item, p->arena);
    }
    buf_u8(p->out, ']');
}

/* Prints the removed elements: field names for a user type, and keys for a collection. */
static void put_removed(const row_printer *p, const layout_column *c)
{
    const type *t = c->type, *key = t->kind == TYPE_UDT ? type_native(TYPE_SMALLINT) : t->args[0];
    elements it;
    bytes item;
    elements_open(type_set(p->arena, key, true), p->row[c->deleted_elements], &it, NULL);
    buf_u8(p->out, '[');
    for (unsigned i = 0; elements_next(&it, &item); i++) {
        buf_str(p->out, i ? ", " : "");
        if (t->kind == TYPE_UDT && item.n == 2 && get_be16(item.p) < t->n_args)
            json_write_name(p->out, t->fields[get_be16(item.p)]);
        else
            json_write(p->out, key, item, p->arena);
    }
    buf_u8(p->out, ']');
}

/* Prints the columns [from, to) as a JSON object. Returns the number of its members. */
static unsigned put_object(const row_printer *p, unsigned from, unsigned to, part which)
{
    unsigned n = 0;
    buf_u8(p->out, '{');
    for (const layout_column *c = p->layout->columns + from; c < p->layout->columns + to; c++) {
        if (!has_member(p, c, which))
            continue;
        buf_str(p->out, n++ ? ", " : "");
        buf_bytes(p->out, c->label);
        if (which == PART_REMOVED)
            put_removed(p, c);
        else if (c->base.is_list && which != PART_ADDED && p->row[c->value].p)
            put_list(p, c->type, p->row[c->value]);
        else
            json_write(p->out, c->type, p->row[c->value], p->arena);
    }
    buf_u8(p->out, '}');
    return n;
}

/* Prints a labeled object, unless it would be empty. */
static void put_part(const row_printer *p, const char *label, part which)
{
    size_t before = p->out->n;
    buf_str(p->out, label);
    if (!put_object(p, p->layout->n_key, p->layout->n, which))
        p->out->n = before;
}

static void put_bigint(const row_printer *p, const char *label, int index)
{
    if (!p->row[index].p)
        return;
    buf_str(p->out, label);
    json_write(p->out, type_native(TYPE_BIGINT), p->row[index], p->arena);
}

/* ---- lines ---- */

/* Moves what was printed into the arena. */
static bytes take(const row_printer *p)
{
    bytes kept = arena_copy(p->arena, buf_view(p->out));
    p->out->n = 0;
    return kept;
}

static void begin_line(const row_printer *p, const char *operation, bytes key)
{
    uuid time = {0};
    bytes value = p->row[p->layout->time];
    if (value.n == sizeof time.b)
        memcpy(time.b, value.p, sizeof time.b);
    buf_str(p->out, "{\"operation\": \"");
    buf_str(p->out, operation);
    buf_str(p->out, "\", \"time\": \"");
    timestamp_print_iso(p->out, uuid_unix_us(time) / 1000, 'T');
    buf_u8(p->out, '"');
    put_bigint(p, ", \"timestamp\": ", p->layout->timestamp);
    buf_str(p->out, ", \"key\": ");
    buf_bytes(p->out, key);
}

static void put_bound(const row_printer *p, const char *name, bool inclusive)
{
    buf_printf(p->out, ", \"%s\": ", name);
    put_object(p, p->layout->n_partition, p->layout->n_key, PART_KEY);
    buf_printf(p->out, ", \"%s_inclusive\": %s", name, inclusive ? "true" : "false");
}

static void put_image(buf *out, const char *label, const map *images, bytes key)
{
    const bytes *image = key.p && images->n ? map_get(images, key) : NULL;
    if (!image)
        return;
    buf_str(out, label);
    buf_bytes(out, *image);
}

static void end_change(lines *x)
{
    for (const held_line *h = x->held.p; h < x->held.p + x->held.n; h++) {
        buf_bytes(x->out, h->text);
        put_image(x->out, ", \"before\": ", &x->before, h->key);
        put_image(x->out, ", \"after\": ", &x->after, h->has_after ? h->key : BYTES_NULL);
        buf_str(x->out, "}\n");
    }
    x->held.n = 0;
    arena_reset(&x->arena);
    x->before = x->after = x->replaced = (map){.arena = &x->arena};
}

/* A pre-image may have only some of the columns. */
static void hold_image(lines *x, const row_printer *p, bytes key, bool after)
{
    bytes *image = arena_new(p->arena, bytes);
    put_object(p, p->layout->n_key, p->layout->n, after ? PART_ALL : PART_KNOWN);
    *image = take(p);
    map_put(after ? &x->after : &x->before, key, image);
}

/* A collection that is replaced with a TTL has its deletion in one row of the log, and its elements
 * in a later one. Returns the row with the deletion repeated beside the elements. */
static const bytes *join_replacements(lines *x, const row_printer *p, bytes key)
{
    const layout *l = p->layout;
    bytes *joined = NULL;
    for (const layout_column *c = l->columns + l->n_key; c < l->columns + l->n; c++) {
        if (c->deleted_elements < 0 || c->deleted < 0)
            continue;
        if (p->row[c->deleted].p && !p->row[c->value].p) {
            map_put(&x->replaced, arena_join(p->arena, key, c->label), x);
        } else if (p->row[c->value].p && x->replaced.n &&
                   map_del(&x->replaced, arena_join(p->arena, key, c->label))) {
            if (!joined)
                joined = memcpy(arena_array(p->arena, bytes, l->n_all), p->row,
                                l->n_all * sizeof *joined);
            joined[c->deleted] = BYTES_LIT("\1");
        }
    }
    return joined ? joined : p->row;
}

static void hold_write(lines *x, const row_printer *logged, bytes key, bool is_insert)
{
    const row_printer *p = &(row_printer){logged->out, logged->arena, logged->layout,
                                          join_replacements(x, logged, key)};
    begin_line(p, is_insert ? "insert" : "update", key);
    buf_str(p->out, ", \"columns\": ");
    put_object(p, p->layout->n_key, p->layout->n, PART_SET);
    put_part(p, ", \"added\": ", PART_ADDED);
    put_part(p, ", \"removed\": ", PART_REMOVED);
    put_bigint(p, ", \"ttl\": ", p->layout->ttl);
    vec_push(&x->held, ((held_line){take(p), key, true}));
}

static void hold_row(lines *x, const row_printer *p, cdc_operation operation)
{
    bool is_bound = operation >= CDC_START_INCLUSIVE && operation <= CDC_END_EXCLUSIVE;
    put_object(p, 0, is_bound ? p->layout->n_partition : p->layout->n_key, PART_KEY);
    bytes key = take(p);
    if (operation == CDC_PREIMAGE || operation == CDC_POSTIMAGE) {
        hold_image(x, p, key, operation == CDC_POSTIMAGE);
    } else if (operation == CDC_UPDATE || operation == CDC_INSERT) {
        hold_write(x, p, key, operation == CDC_INSERT);
    } else if (!is_bound) {
        bool of_row = operation == CDC_ROW_DELETE;
        begin_line(p, of_row ? "delete" : "delete_partition", key);
        vec_push(&x->held, ((held_line){take(p), key}));
    } else if (operation <= CDC_START_EXCLUSIVE) {
        begin_line(p, "delete_range", key);
        put_bound(p, "start", operation == CDC_START_INCLUSIVE);
        vec_push(&x->held, ((held_line){take(p)}));
    } else if (x->held.n) { /* the previous row has the start of the range */
        held_line *h = &x->held.p[x->held.n - 1];
        put_bound(p, "end", operation == CDC_END_INCLUSIVE);
        h->text = arena_join(p->arena, h->text, take(p));
    }
}

/* A user type that is not frozen is logged with null fields if a write sets none. Returns the row
 * with null for such values. */
static const bytes *without_empty_user_types(const layout *l, const bytes *row, arena *a)
{
    bytes *copy = NULL;
    for (const layout_column *c = l->columns + l->n_key; c < l->columns + l->n; c++) {
        if (c->deleted_elements < 0 || c->type->kind != TYPE_UDT)
            continue;
        size_t n = 0; /* a null field is a length of -1 */
        while (n < row[c->value].n && row[c->value].p[n] == 0xff)
            n++;
        if (!n || n < row[c->value].n)
            continue;
        if (!copy)
            copy = memcpy(arena_array(a, bytes, l->n_all), row, l->n_all * sizeof *copy);
        copy[c->value] = BYTES_NULL;
    }
    return copy ? copy : row;
}

void lines_add_log_row(lines *x, const layout *l, const bytes *logged)
{
    const bytes *row = without_empty_user_types(l, logged, &x->arena);
    if (row[l->operation].n)
        hold_row(x, &(row_printer){&x->line, &x->arena, l, row}, row[l->operation].p[0]);
    if (row[l->end_of_batch].p)
        end_change(x);
}

static void put_snapshot_line(const row_printer *p, unsigned n_key, part which)
{
    buf_str(p->out, "{\"operation\": \"snapshot\", \"key\": ");
    put_object(p, 0, n_key, PART_KEY);
    buf_str(p->out, ", \"columns\": ");
    put_object(p, p->layout->n_key, p->layout->n, which);
    buf_str(p->out, "}\n");
}

static bool has_static_value(const row_printer *p)
{
    for (const layout_column *c = p->layout->columns; c < p->layout->columns + p->layout->n; c++)
        if (c->base.is_static && p->row[c->value].p)
            return true;
    return false;
}

/* Whether the row is the first of its partition. */
static bool enter_partition(lines *x, const layout *l, const bytes *row)
{
    const row_printer p = {&x->line, &x->arena, l, row};
    put_object(&p, 0, l->n_partition, PART_KEY);
    bytes key = take(&p);
    if (bytes_eq(key, buf_view(&x->partition)))
        return false;
    x->partition.n = 0;
    buf_bytes(&x->partition, key);
    return true;
}

/* As in the log, the static columns have a line of their own. */
void lines_add_table_row(lines *x, const layout *l, const bytes *row)
{
    const row_printer p = {x->out, &x->arena, l, row};
    bool is_clustered = l->n_key > l->n_partition;
    if (is_clustered && has_static_value(&p) && enter_partition(x, l, row))
        put_snapshot_line(&p, l->n_partition, PART_STATICS);
    if (!is_clustered || row[l->columns[l->n_partition].value].p)
        put_snapshot_line(&p, l->n_key, is_clustered ? PART_REGULARS : PART_ALL);
    arena_reset(&x->arena);
}
