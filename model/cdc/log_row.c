/* log_row.c: see log_row.h. */
#include "model/cdc/log_row.h"

#include "model/cdc/log_table.h"
#include "model/row/spelling.h"

#define TRUE_VALUE BYTES_LIT("\1")

enum { FIRST_CELLS = 8, SORTED_CELLS = 32 };

/* ---- clustering ---- */

static const clustering_type *log_clustering(const type *types[2], clustering_type *room)
{
    static const bool ascending[2];
    types[0] = type_native(TYPE_TIMEUUID);
    types[1] = type_native(TYPE_INT);
    *room = (clustering_type){2, types, ascending, true};
    return room;
}

static bytes encode_clustering(const bytes values[2], arena *a)
{
    const type *types[2];
    buf out = {0};
    clustering_encode(log_clustering(types, &(clustering_type){0}), values, 2, &out);
    return buf_finish(&out, a);
}

/* ---- rows and cells ---- */

static row *last_row(const log_writer *w)
{
    return &w->out->rows[w->out->n_rows - 1];
}

/* Skips a null value, so the log has no tombstones. Keeps up to SORTED_CELLS cells in order; a
 * longer row is sorted when the change ends. */
static void put_cell(log_writer *w, column_id id, bytes value)
{
    row *r = last_row(w);
    if (!value.p)
        return;
    if (r->n_cells >= FIRST_CELLS)
        r->cells = arena_grow(w->arena, r->cells, r->n_cells, sizeof *r->cells);
    cell *at = &r->cells[r->n_cells++];
    for (; r->n_cells <= SORTED_CELLS && at > r->cells && at[-1].column > id; at--)
        *at = at[-1];
    *at = (cell){.column = id,
                 .flags = r->live.ttl_s ? CELL_EXPIRING : 0,
                 .ttl_s = r->live.ttl_s,
                 .local_s = r->live.expiry_s,
                 .timestamp = r->live.timestamp,
                 .value = value};
}

void log_begin_change(log_writer *w, int64_t time_us, uint64_t random, int64_t timestamp)
{
    w->time = uuid_time(time_us, 0, random);
    w->time_us = time_us;
    w->timestamp = arena_be(w->arena, timestamp, 8);
    w->n_rows = 0;
}

void log_end_change(log_writer *w)
{
    put_cell(w, CDC_END_OF_BATCH, TRUE_VALUE);
    for (row *r = last_row(w) + 1 - w->n_rows; r <= last_row(w); r++)
        row_sort(r, w->arena);
}

/* A row never expires before its cdc$time plus the TTL, in whole seconds. Readers rely on that. */
static liveness marker_of(const log_writer *w)
{
    int32_t ttl_s = w->base->options.capture.ttl_s;
    int64_t time_s = w->time_us / 1000000, from_s = time_s > w->now_s ? time_s : w->now_s;
    return (liveness){w->time_us, ttl_s, ttl_s ? (uint32_t)(from_s + ttl_s) : NO_DELETION_TIME};
}

static void begin_row_with(log_writer *w, bytes operation)
{
    mutation *m = w->out;
    uint8_t number[4];
    put_be32(number, w->n_rows++);
    m->rows = arena_grow(w->arena, m->rows, m->n_rows, sizeof *m->rows);
    m->rows[m->n_rows++] = (row){
        encode_clustering((bytes[]){uuid_bytes(&w->time), bytes_of(number, 4)}, w->arena),
        marker_of(w), DELETION_NONE, .cells = arena_alloc(w->arena, FIRST_CELLS * sizeof(cell))};
    put_cell(w, CDC_OPERATION, operation);
    put_cell(w, CDC_TIMESTAMP, w->timestamp);
    for (unsigned i = 0; i < w->base->n_partition + w->base->n_clustering; i++)
        put_cell(w, CDC_FIRST_KEY + i, w->key[i]);
}

void log_begin_row(log_writer *w, cdc_operation operation)
{
    static const uint8_t operations[] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9};
    begin_row_with(w, bytes_of(&operations[operation], 1));
}

void log_put_ttl(log_writer *w, int32_t ttl_s)
{
    put_cell(w, CDC_TTL, arena_be(w->arena, ttl_s, 8));
}

void log_put_deleted(log_writer *w, const column *c)
{
    put_cell(w, cdc_deleted_id(c->id), TRUE_VALUE);
}

/* ---- collections and user types ---- */

/* The cells of one column. */
typedef struct cell_span {
    const cell *first, *end;
} cell_span;

static cell_span span_from(const row *r, const cell *first)
{
    const cell *end = first;
    while (end < r->cells + r->n_cells && end->column == first->column)
        end++;
    return (cell_span){first, end};
}

static const cell *next_element(const cell *element, const cell *end)
{
    const cell *c = element + 1;
    while (c < end && cell_spells(c, element))
        c++;
    return c;
}

/* A field's number, a list element's time UUID, a set's element or a map's key. */
static bytes key_of(const type *t, const cell *element, const cell *end, arena *a)
{
    reader path = reader_of(element->path);
    return t->kind == TYPE_UDT    ? element->path
           : t->kind == TYPE_LIST ? type_key_decode(type_native(TYPE_TIMEUUID), &path, false, a)
                                  : element_key(t, element, end, a);
}

static bytes value_of(const cell *c)
{
    return c->value.p ? c->value : BYTES_EMPTY;
}

/* The fields that are live at now_s. Null: there are none, unless or_nulls. */
static bytes live_fields(const type *t, cell_span cells, int64_t now_s, bool or_nulls, arena *a)
{
    bytes *fields = arena_array(a, bytes, t->n_args);
    bool any = or_nulls;
    for (const cell *c = cells.first; c < cells.end; c++)
        if (cell_is_live(c, now_s) && c->path.n == 2 && get_be16(c->path.p) < t->n_args) {
            fields[get_be16(c->path.p)] = value_of(c);
            any = true;
        }
    return any ? elements_build(a, t, fields, t->n_args) : BYTES_NULL;
}

static void put_item(buf *out, bytes item)
{
    buf_be32(out, (uint32_t)item.n);
    buf_bytes(out, item);
}

/* The elements that are live at now_s, as a value of the log's column. Null: there are none. They
 * are written as they come, because a list of them would be larger than the value. */
static bytes live_elements(const type *t, cell_span cells, int64_t now_s, arena *a)
{
    buf out = {0};
    uint32_t n = 0;
    for (const cell *c = cells.first; c < cells.end; c = next_element(c, cells.end)) {
        if (!cell_is_live(c, now_s))
            continue;
        if (!n++)
            buf_be32(&out, 0);
        put_item(&out, key_of(t, c, cells.end, a));
        if (t->kind != TYPE_SET)
            put_item(&out, value_of(c));
    }
    if (!n)
        return BYTES_NULL;
    put_be32(out.p, n);
    return buf_finish(&out, a);
}

static bytes deleted_elements(const type *t, cell_span cells, arena *a)
{
    bytes *keys = arena_array(a, bytes, cells.end - cells.first);
    size_t n = 0;
    for (const cell *c = cells.first; c < cells.end; c = next_element(c, cells.end))
        if (c->flags & CELL_TOMBSTONE)
            keys[n++] = key_of(t, c, cells.end, a);
    return n ? elements_build(a, &(type){.kind = TYPE_SET}, keys, n) : BYTES_NULL;
}

/* ---- deltas and images ---- */

/* NULL: the log has no such column. */
static const column *logged_column(const log_writer *w, column_id id)
{
    const column *c = table_column_by_id(w->base, id);
    return c && c->kind > COLUMN_CLUSTERING && c->type->kind != TYPE_EMPTY ? c : NULL;
}

/* Expired elements count too. As in ScyllaDB, a user type that the delta touches is never null. */
static void put_written(log_writer *w, const column *c, cell_span cells)
{
    if (type_is_multicell(c->type)) {
        put_cell(w, c->id,
                 c->type->kind == TYPE_UDT ? live_fields(c->type, cells, 0, true, w->arena)
                                           : live_elements(c->type, cells, 0, w->arena));
        put_cell(w, cdc_deleted_elements_id(c->id), deleted_elements(c->type, cells, w->arena));
    } else if (cells.first->flags & CELL_TOMBSTONE) {
        log_put_deleted(w, c);
    } else {
        put_cell(w, c->id, value_of(cells.first));
    }
}

void log_put_delta(log_writer *w, const row *part)
{
    for (uint32_t i = 0; i < part->n_cells;) {
        cell_span cells = span_from(part, &part->cells[i]);
        const column *c = logged_column(w, cells.first->column);
        if (c)
            put_written(w, c, cells);
        i = (uint32_t)(cells.end - part->cells);
    }
    for (uint32_t i = 0; i < part->n_column_deletions; i++) {
        const column *c = logged_column(w, part->column_deletions[i].column);
        if (c)
            log_put_deleted(w, c);
        if (c && c->type->kind == TYPE_UDT && !row_find(part, c->id))
            put_cell(w, c->id, live_fields(c->type, (cell_span){0}, 0, true, w->arena));
    }
}

bool log_put_image(log_writer *w, const row *r, const column *c)
{
    const cell *first = r ? row_find(r, c->id) : NULL;
    bytes value = BYTES_NULL;
    if (first && type_is_multicell(c->type))
        value = c->type->kind == TYPE_UDT
                    ? live_fields(c->type, span_from(r, first), w->now_s, false, w->arena)
                    : live_elements(c->type, span_from(r, first), w->now_s, w->arena);
    else if (first && cell_is_live(first, w->now_s))
        value = value_of(first);
    put_cell(w, c->id, value);
    return value.p;
}

/* ---- resets ---- */

mutation *log_reset(const table *base, cdc_reset_cause cause, int64_t time_us, uint64_t random,
                    arena *a)
{
    mutation *m = arena_new(a, mutation);
    bytes *no_key = arena_array(a, bytes, base->n_partition + base->n_clustering);
    log_writer w = {base, a, time_us / 1000000, no_key, m};
    *m = (mutation){base->options.capture.log_id, CDC_RESETS_KEY, DELETION_NONE};
    log_begin_change(&w, time_us, random, time_us);
    begin_row_with(&w, arena_be(a, cause, 1));
    log_end_change(&w);
    return m;
}

/* ---- a later time ---- */

static bool postpone_row(row *r, int64_t by_us, arena *a)
{
    const type *types[2];
    bytes values[2];
    const clustering_type *clustering = log_clustering(types, &(clustering_type){0});
    if (clustering_decode(clustering, r->clustering, a, values) != 2 ||
        values[0].n != sizeof(uuid) ||
        __builtin_add_overflow(r->live.timestamp, by_us, &r->live.timestamp))
        return false;
    if (r->live.ttl_s)
        r->live.expiry_s += (uint32_t)(by_us / 1000000 + 1);
    uuid time = uuid_time(r->live.timestamp, 0, get_be64(values[0].p + 8));
    values[0] = uuid_bytes(&time);
    r->clustering = encode_clustering(values, a);
    for (cell *c = r->cells; c < r->cells + r->n_cells; c++) {
        c->timestamp = r->live.timestamp;
        c->local_s = r->live.expiry_s;
    }
    return true;
}

mutation *log_postpone(const mutation *m, int64_t time_us, arena *a)
{
    mutation *copy = arena_new(a, mutation);
    *copy = *m;
    copy->rows = arena_array(a, row, m->n_rows);
    for (uint32_t i = 0; i < m->n_rows; i++) {
        copy->rows[i] = *row_copy(&m->rows[i], a);
        if (log_time_us(m) < 0 || !postpone_row(&copy->rows[i], time_us - log_time_us(m), a))
            return NULL;
    }
    return copy;
}
