/* lines.c: see lines.h. */
#include "tools/cdc/lines.h"

#include "model/cdc/log_row.h"
#include "model/type/json_write.h"
#include "tools/cdc/printer.h"

void lines_init(lines *x, tracker *t)
{
    *x = (lines){t};
    arena_init(&x->arena, 16 << 10);
    x->before = x->after = x->replaced = (map){.arena = &x->arena};
}

void lines_done(lines *x)
{
    arena_done(&x->arena);
    vec_done(&x->held);
    vec_done(&x->doubtful);
    buf_done(&x->line);
    buf_done(&x->whole);
}

/* ---- parts of lines ---- */

/* Moves what was printed into the arena. */
static bytes take(const row_printer *p)
{
    bytes kept = arena_copy(p->arena, buf_view(p->out));
    p->out->n = 0;
    return kept;
}

static void put_bigint(const row_printer *p, const char *label, unsigned which)
{
    bytes value = page_row_own(&p->row, which);
    if (!value.p)
        return;
    buf_str(p->out, label);
    print_value(p, type_native(TYPE_BIGINT), value);
}

static void begin_line(const row_printer *p, const char *operation, bytes key)
{
    print_start(p->out, operation, page_row_time_us(&p->row) / 1000);
    put_bigint(p, ", \"timestamp\": ", LOG_TIMESTAMP);
    buf_str(p->out, ", \"key\": ");
    buf_bytes(p->out, key);
}

static void put_bound(const row_printer *p, const char *name, bool inclusive)
{
    buf_printf(p->out, ", \"%s\": ", name);
    print_object(p, p->row.layout->n_partition, p->row.layout->n_key, PART_KEY);
    buf_printf(p->out, ", \"%s_inclusive\": %s", name, inclusive ? "true" : "false");
}

static void put_descending(const row_printer *p)
{
    const layout *l = p->row.layout;
    unsigned n = 0;
    for (unsigned i = l->n_partition; i < l->n_key; i++)
        if (l->columns[i].is_descending) {
            buf_str(p->out, n++ ? ", " : ", \"descending\": [");
            json_write_string(p->out, bytes_str(l->columns[i].name));
        }
    buf_str(p->out, n ? "]" : "");
}

static void put_image(buf *out, const char *label, const map *images, bytes key)
{
    const bytes *image = key.p && images->n ? map_get(images, key) : NULL;
    if (!image)
        return;
    buf_str(out, label);
    buf_bytes(out, *image);
}

/* ---- the current change ---- */

/* A pre-image may have only some of the columns. */
static void hold_image(lines *x, const row_printer *p, bytes key, bool after)
{
    bytes *image = arena_new(p->arena, bytes);
    print_object(p, p->row.layout->n_key, p->row.layout->n, after ? PART_ALL : PART_KNOWN);
    *image = take(p);
    map_put(after ? &x->after : &x->before, key, image);
}

/* Replaces a value of the row, in a copy of its values. */
static void set_value(lines *x, page_row *r, const bytes *logged, unsigned i, bytes value)
{
    size_t size = r->layout->log.n_columns * sizeof *logged;
    bytes *copy = r->values == logged ? memcpy(arena_alloc(&x->arena, size), logged, size)
                                      : (bytes *)r->values;
    copy[i] = value;
    r->values = copy;
}

/* A write that sets no field of a user type may be logged as a value whose fields are all null. */
static void drop_empty_user_types(lines *x, page_row *r, const bytes *logged)
{
    for (unsigned i = r->layout->n_key; i < r->layout->n; i++)
        if (r->layout->columns[i].has_elements && r->specs[i].type->kind == TYPE_UDT &&
            r->values[i].p && !hash_column(r, i))
            set_value(x, r, logged, i, BYTES_NULL);
}

/* A collection that is replaced with a TTL has its deletion in one row of the log, and its elements
 * in a later one. Repeats the deletion beside the elements. */
static void join_replacements(lines *x, page_row *r, const bytes *logged, bytes key)
{
    for (unsigned i = r->layout->n_key; i < r->layout->n; i++) {
        const layout_column *c = &r->layout->columns[i];
        if (!c->has_elements)
            continue;
        if (r->values[c->deleted].p && !r->values[i].p)
            map_put(&x->replaced, arena_join(&x->arena, key, c->label), x);
        else if (r->values[i].p && x->replaced.n &&
                 map_del(&x->replaced, arena_join(&x->arena, key, c->label)))
            set_value(x, r, logged, c->deleted, BYTES_LIT("\1"));
    }
}

static void put_write(const row_printer *p, bytes key, bool is_insert)
{
    begin_line(p, is_insert ? "insert" : "update", key);
    buf_str(p->out, ", \"columns\": ");
    print_object(p, p->row.layout->n_key, p->row.layout->n, PART_SET);
    print_part(p, ", \"element_ids\": ", PART_IDS);
    print_part(p, ", \"added\": ", PART_ADDED);
    print_part(p, ", \"removed\": ", PART_REMOVED);
    put_bigint(p, ", \"ttl\": ", LOG_TTL);
}

static void hold_row(lines *x, row_printer *p, cdc_operation operation)
{
    const layout *l = p->row.layout;
    bool is_bound = operation >= CDC_START_INCLUSIVE && operation <= CDC_END_EXCLUSIVE;
    bool is_write = operation == CDC_UPDATE || operation == CDC_INSERT;
    print_object(p, 0, is_bound ? l->n_partition : l->n_key, PART_KEY);
    bytes key = take(p);
    if (is_write) {
        const bytes *logged = p->row.values;
        drop_empty_user_types(x, &p->row, logged);
        join_replacements(x, &p->row, logged, key);
    }
    const tracked_row *row = tracker_add(x->tracker, &p->row);
    if (operation == CDC_PREIMAGE || operation == CDC_POSTIMAGE) {
        hold_image(x, p, key, operation == CDC_POSTIMAGE);
    } else if (is_write) {
        put_write(p, key, operation == CDC_INSERT);
        vec_push(&x->held, ((held_line){take(p), row, key, true}));
    } else if (!is_bound) {
        bool of_row = operation == CDC_ROW_DELETE;
        begin_line(p, of_row ? "delete" : "delete_partition", key);
        vec_push(&x->held, ((held_line){take(p), row, key}));
    } else if (operation <= CDC_START_EXCLUSIVE) {
        begin_line(p, "delete_range", key);
        put_bound(p, "start", operation == CDC_START_INCLUSIVE);
        vec_push(&x->held, ((held_line){take(p), row}));
    } else if (x->held.n) { /* the previous row has the start of the range */
        held_line *h = &x->held.p[x->held.n - 1];
        put_bound(p, "end", operation == CDC_END_INCLUSIVE);
        put_descending(p);
        h->text = arena_join(p->arena, h->text, take(p));
    }
}

static void forget_change(lines *x, const page_row *last)
{
    tracker_end_change(x->tracker, last);
    x->held.n = 0;
    arena_reset(&x->arena);
    x->before = x->after = x->replaced = (map){.arena = &x->arena};
}

static void end_change(lines *x, const page_row *last)
{
    for (const held_line *h = x->held.p; h < x->held.p + x->held.n; h++) {
        buf_bytes(&x->whole, h->text);
        put_image(&x->whole, ", \"before\": ", &x->before, h->key);
        put_image(&x->whole, ", \"after\": ", &x->after, h->has_after ? h->key : BYTES_NULL);
        if (h->row && h->row->is_doubted)
            vec_push(&x->doubtful, ((doubtful_line){x->whole.n, h->row}));
        buf_str(&x->whole, "}\n");
    }
    forget_change(x, last);
}

void lines_add(lines *x, const page_row *r)
{
    bytes operation = page_row_own(r, LOG_OPERATION);
    if (operation.n && operation.p[0] <= CDC_POSTIMAGE)
        hold_row(x, &(row_printer){&x->line, &x->arena, *r}, operation.p[0]);
    if (page_row_own(r, LOG_END_OF_BATCH).p)
        end_change(x, r);
}

/* ---- whole changes ---- */

void lines_release(lines *x, buf *out)
{
    static const char *const marks[] = {[ROW_AGREES] = "",
                                        [ROW_DIFFERS] = ", \"stale\": true",
                                        [ROW_UNREADABLE] = ", \"unverified\": true"};
    size_t at = 0;
    for (const doubtful_line *d = x->doubtful.p; out && d < x->doubtful.p + x->doubtful.n; d++) {
        buf_put(out, x->whole.p + at, d->end - at);
        buf_str(out, marks[d->row->verdict]);
        at = d->end;
    }
    if (out && at < x->whole.n)
        buf_put(out, x->whole.p + at, x->whole.n - at);
    x->whole.n = x->doubtful.n = 0;
}

void lines_drop(lines *x)
{
    forget_change(x, NULL);
    lines_release(x, NULL);
}
