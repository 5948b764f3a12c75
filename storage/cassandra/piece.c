/* piece.c: see piece.h. */
#include "storage/cassandra/piece.h"

#include <inttypes.h>
#include <stdio.h>

#include "model/row/raw_clustering.h"
#include "model/row/spelling.h"
#include "model/schema/names.h"
#include "storage/cassandra/counters.h"
#include "storage/cassandra/source_table.h"

void piece_init(piece *p, data_file *d, const table *t)
{
    *p = (piece){.data = d, .table = t};
    arena_init(&p->values_arena, 256);
}

void piece_done(piece *p)
{
    buf_done(&p->place);
    buf_done(&p->scratch);
    arena_done(&p->values_arena);
}

/* ---- refusals ---- */

void piece_refuse(piece *p, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    if (!*p->cause)
        vsnprintf(p->cause, sizeof p->cause, format, ap);
    va_end(ap);
}

void piece_report(piece *p, refused_row r)
{
    r.path = p->data->source->path;
    r.table = p->table;
    r.key = p->m->key;
    if (!data_ok(p->data))
        return;
    if (p->refusals.report)
        p->refusals.report(p->refusals.arg, &r);
    else
        data_fail(p->data, ERR_INVALID, "cannot load %s.%s WHERE %.200s: %s", r.table->keyspace,
                  r.table->name, refused_row_key(&r, p->arena), r.cause);
}

static bool fits_column(piece *p, const column *c, const type *t, bytes value, err_info *err)
{
    err_info why;
    return type_validate(t, value, &why) == 0 ||
           err_set(err, ERR_INVALID, "a value does not fit column %s %s: %s", c->name,
                   type_cql_name(p->arena, c->type), why.text) == 0;
}

/* Refuses the place unless the value is valid. */
static bool check_value(piece *p, const column *c, const type *t, bytes value)
{
    err_info why;
    bool valid = fits_column(p, c, t, value, &why);
    if (!valid)
        piece_refuse(p, "%s", why.text);
    return valid;
}

bool piece_check_clustering(piece *p, const bytes *values, unsigned n, err_info *why)
{
    const table *t = p->table;
    if (n > t->n_clustering)
        data_fail(p->data, ERR_INVALID, "a row has more clustering columns than table %s.%s",
                  t->keyspace, t->name);
    bool valid = data_ok(p->data);
    *why->text = 0;
    for (unsigned i = 0; i < n && valid; i++)
        valid = fits_column(p, &t->clustering_columns[i], t->clustering.types[i], values[i], why);
    return valid;
}

/* ---- times ---- */

/* Before format oa the times are signed. A negative one is an expiry that overflowed in 2038, and
 * Cassandra takes it for long past. */
static int64_t cassandra_seconds(piece *p, uint32_t s)
{
    if (p->data->format < FORMAT_O)
        return s > INT32_MAX ? 0 : s - (s == INT32_MAX);
    if ((int64_t)s >= (int64_t)NO_DELETION_TIME)
        data_fail(p->data, ERR_NOT_SUPPORTED, "the expiry or deletion time %u is too late", s);
    return s;
}

deletion piece_deletion(piece *p, int64_t timestamp, uint32_t local_s)
{
    return timestamp == NO_TIMESTAMP ? DELETION_NONE
                                     : (deletion){timestamp, cassandra_seconds(p, local_s)};
}

liveness piece_expiring(piece *p, int64_t timestamp, uint32_t ttl_s, uint32_t expiry_s)
{
    if (ttl_s == 0 || ttl_s > INT32_MAX)
        data_fail(p->data, ERR_CORRUPT, "a TTL is not positive");
    /* Thrift once took any TTL. Only the expiry decides how long a cell lives. */
    int32_t kept = ttl_s < MAX_TTL_S ? (int32_t)ttl_s : MAX_TTL_S;
    return (liveness){timestamp, kept, cassandra_seconds(p, expiry_s)};
}

cell piece_live_cell(liveness l, bytes value)
{
    return (cell){.flags = l.ttl_s == NO_TTL ? 0 : CELL_EXPIRING,
                  .ttl_s = l.ttl_s,
                  .local_s = l.expiry_s,
                  .timestamp = l.timestamp,
                  .value = value};
}

cell piece_dead_cell(deletion d)
{
    return (cell){.flags = CELL_TOMBSTONE, .local_s = d.local_s, .timestamp = d.timestamp};
}

/* ---- rows ---- */

/* The latest timestamp and the latest expiry of what lives in the row. What has expired must not
 * count: it would hide the clustering of an older write that still lives. */
static liveness longest_life(const row *r, int64_t now_s)
{
    liveness l = liveness_is_live(r->live, now_s) ? r->live : LIVENESS_NONE;
    for (const cell *c = r->cells; c < r->cells + r->n_cells; c++) {
        if (!cell_is_live(c, now_s))
            continue;
        if (l.timestamp == NO_TIMESTAMP || c->local_s > l.expiry_s)
            l = (liveness){l.timestamp, c->ttl_s, c->local_s};
        l.timestamp = c->timestamp > l.timestamp ? c->timestamp : l.timestamp;
    }
    return l;
}

static void settle_row(piece *p, row *r)
{
    if (p->keep_contexts)
        return;
    row_sort(r, p->arena);
    row_normalize(r);
}

/* Takes the row of the place out of the mutation and reports it. */
static void end_refused_row(piece *p, const row *r)
{
    refused_row x = {
        .clustering = p->values, .n_clustering = p->n_values, .row = r, .cause = p->cause};
    if (p->place.n && !p->n_values) {
        bytes *values = arena_array(p->arena, bytes, p->table->n_clustering);
        x.n_clustering =
            (unsigned)clustering_decode(&p->table->clustering, r->clustering, p->arena, values);
        x.clustering = values;
    }
    piece_report(p, x);
    if (p->place.n)
        p->m->n_rows--;
    else
        p->m->static_row = NULL;
    p->rows -= p->counted;
    p->counted = false;
}

static void end_row(piece *p)
{
    row *r = p->row;
    p->row = NULL;
    if (r && *p->cause)
        end_refused_row(p, r);
    if (!r || *p->cause || r == p->m->static_row)
        return;
    settle_row(p, r);
    if (p->table->clustering.exact)
        return;
    liveness written = longest_life(r, env_now_us(p->data->env) / 1000000);
    if (written.timestamp != NO_TIMESTAMP)
        row_keep_clustering(r, &p->table->clustering, p->values, p->n_values, written, p->arena);
}

void piece_begin(piece *p, bytes key, arena *a, mutation *m)
{
    *m = (mutation){.table = p->table->id, .key = arena_copy(a, key), .deletion = DELETION_NONE};
    p->arena = a;
    p->m = m;
    p->size = 0;
}

void piece_end(piece *p)
{
    end_row(p);
    if (p->m->static_row)
        settle_row(p, p->m->static_row);
}

static row *open_row(piece *p)
{
    mutation *m = p->m;
    const row empty = {.live = LIVENESS_NONE, .deletion = DELETION_NONE};
    if (p->row)
        return p->row;
    p->size += sizeof empty + p->place.n;
    if (!p->place.n) {
        if (!m->static_row)
            *(m->static_row = arena_new(p->arena, row)) = empty;
        return p->row = m->static_row;
    }
    m->rows = arena_grow(p->arena, m->rows, m->n_rows, sizeof *m->rows);
    p->row = &m->rows[m->n_rows++];
    *p->row = empty;
    p->row->clustering = arena_copy(p->arena, buf_view(&p->place));
    p->rows += !p->counted;
    p->counted = true;
    return p->row;
}

static void leave_place(piece *p)
{
    end_row(p);
    p->place.n = p->n_values = 0;
    p->counted = false;
    if (!p->key_refused)
        *p->cause = 0;
}

void piece_begin_partition(piece *p, deletion d)
{
    const table *t = p->table;
    bytes *parts = arena_array(p->arena, bytes, t->n_partition);
    p->key_refused = false;
    leave_place(p);
    if (!p->m->key.n || partition_key_split(p->m->key, t->n_partition, parts) < 0)
        piece_refuse(p, "the partition key does not fit the table");
    for (unsigned i = 0; i < t->n_partition && !*p->cause; i++)
        check_value(p, &t->partition_columns[i], t->partition_columns[i].type, parts[i]);
    p->key_refused = *p->cause;
    if (!p->key_refused)
        p->m->deletion = d;
    else if (!deletion_is_none(d))
        piece_report(p,
                     (refused_row){.cause = arena_printf(
                                       p->arena, "partition deletion at timestamp %" PRId64 ": %s",
                                       d.timestamp, p->cause)});
}

void piece_at_static(piece *p)
{
    if (p->place.n)
        leave_place(p);
}

/* Invalid values have no encoding. This one only tells such places from each other. */
static void encode_invalid(const bytes *values, unsigned n, buf *out)
{
    buf_u8(out, 0xff);
    for (unsigned i = 0; i < n; i++)
        buf_nullable(out, values[i]);
}

void piece_at_row(piece *p, const bytes *values, unsigned n)
{
    err_info why;
    while (n && !values[n - 1].p) /* rows of compact tables may have only the first values */
        n--;
    bool valid = piece_check_clustering(p, values, n, &why);
    p->scratch.n = 0;
    if (valid)
        clustering_encode(&p->table->clustering, values, n, &p->scratch);
    else
        encode_invalid(values, n, &p->scratch);
    if (!data_ok(p->data) || bytes_eq(buf_view(&p->scratch), buf_view(&p->place)))
        return;
    leave_place(p);
    buf_bytes(&p->place, buf_view(&p->scratch));
    if (!valid)
        piece_refuse(p, "%s", why.text);
    else if (p->table->clustering.exact)
        return;
    arena_reset(&p->values_arena);
    p->values = arena_array(&p->values_arena, bytes, n);
    for (; p->n_values < n; p->n_values++)
        p->values[p->n_values] = arena_copy(&p->values_arena, values[p->n_values]);
}

void piece_marker(piece *p, liveness l)
{
    if (l.timestamp != NO_TIMESTAMP && p->place.n)
        open_row(p)->live = l;
}

static void check_timestamp(piece *p, const cell *c)
{
    if (c->timestamp != NO_TIMESTAMP)
        return;
    piece_refuse(p, "the timestamp %" PRId64 " is reserved", c->timestamp);
    open_row(p);
}

/* A compaction turns a marker that has expired into a tombstone. */
void piece_marker_cell(piece *p, cell c)
{
    check_timestamp(p, &c);
    if (!p->row || p->row->live.timestamp == NO_TIMESTAMP || c.local_s > p->row->live.expiry_s)
        piece_marker(p, (liveness){c.timestamp, c.flags & CELL_TOMBSTONE ? 1 : c.ttl_s, c.local_s});
}

void piece_delete_row(piece *p, deletion d)
{
    if (deletion_is_none(d))
        return;
    row *r = open_row(p);
    r->deletion = deletion_max(r->deletion, d);
}

/* ---- cells ---- */

/* The source's drops decide which cells are dead, if they are known; otherwise the table's. */
destination piece_column(piece *p, bytes name)
{
    const table *t = p->table;
    const source_table *source = p->data->source->source;
    destination to = {table_column_of_bytes(t, name), NO_TIMESTAMP, NO_TIMESTAMP};
    if (to.column && to.column->kind < COLUMN_STATIC) {
        to.column = NULL;
        to.names_key = p->data->format < FORMAT_M;
    }
    for (unsigned i = 0; i < t->n_dropped; i++)
        if (bytes_eq_str(name, t->dropped[i].name))
            to.dropped_us = to.hidden_us = t->dropped[i].dropped_us;
    int64_t source_us = source ? source_dropped_us(source, column_id_of(name)) : NO_TIMESTAMP;
    to.source_dropped = source && (to.column || source_us != NO_TIMESTAMP);
    if (to.source_dropped)
        to.dropped_us = source_us;
    if (!to.column && !to.names_key && !p->lenient && to.hidden_us == NO_TIMESTAMP &&
        (source_us == NO_TIMESTAMP || source_has_column(source, name)))
        data_fail(
            p->data, ERR_INVALID,
            "table %s.%s has no column %s. Add the column; if it was dropped, add and drop it",
            t->keyspace, t->name, column_text(&p->values_arena, name));
    return to;
}

const column *compact_value(const table *t)
{
    const column *c = t->columns;
    while (c->kind != COLUMN_REGULAR)
        c++;
    return c;
}

static bool is_dropped(destination to, int64_t timestamp)
{
    return to.dropped_us != NO_TIMESTAMP && timestamp <= to.dropped_us;
}

/* Refuses the place unless the column has cells of this kind. */
static bool check_kind(piece *p, const column *c, bool multicell)
{
    bool fits =
        (c->kind == COLUMN_STATIC) == !p->place.n && type_is_multicell(c->type) == multicell;
    if (!fits)
        piece_refuse(p, "a cell does not fit column %s %s%s", c->name,
                     type_cql_name(p->arena, c->type), c->kind == COLUMN_STATIC ? " static" : "");
    return fits;
}

void piece_delete_column(piece *p, destination to, deletion d)
{
    if (!to.column || deletion_is_none(d) || is_dropped(to, d.timestamp))
        return;
    check_kind(p, to.column, true);
    row *r = open_row(p);
    column_deletion one = {to.column->id, d};
    r->column_deletions =
        arena_grow(p->arena, r->column_deletions, r->n_column_deletions, sizeof one);
    r->column_deletions[r->n_column_deletions++] = one;
    p->size += sizeof one;
}

static void add_cell(piece *p, cell c)
{
    row *r = open_row(p);
    r->cells = arena_grow(p->arena, r->cells, r->n_cells, sizeof c);
    r->cells[r->n_cells++] = c;
    p->size += sizeof c + c.path.n + c.value.n;
}

/* For the report of a refused row. */
static void add_raw(piece *p, cell c)
{
    c.flags |= CELL_RAW_PATH;
    c.path = arena_copy(p->arena, c.path);
    c.value = arena_copy(p->arena, c.value);
    add_cell(p, c);
}

static void add_counter(piece *p, const column *col, cell c)
{
    if (col->type->kind != TYPE_COUNTER || (c.flags & CELL_EXPIRING) ||
        !context_is_valid(c.value)) {
        piece_refuse(p, "column %s and its cell in the file are not both counters", col->name);
        add_raw(p, c);
        return;
    }
    c.flags = CELL_COUNTER;
    c.value =
        p->keep_contexts ? arena_copy(p->arena, c.value) : contexts_merge(&c.value, 1, p->arena);
    add_cell(p, c);
}

static void add_value(piece *p, const column *col, const type *t, cell c)
{
    check_timestamp(p, &c);
    if (c.flags & CELL_TOMBSTONE) {
        add_cell(p, c);
    } else if (t->kind == TYPE_COUNTER || (c.flags & CELL_COUNTER)) {
        add_counter(p, col, c);
    } else {
        check_value(p, col, t, c.value);
        c.value = arena_copy(p->arena, c.value);
        add_cell(p, c);
    }
}

static void add_field(piece *p, const column *col, cell c)
{
    if (c.path.n != 2 || get_be16(c.path.p) >= col->type->n_args) {
        piece_refuse(p, "the type of column %s lacks a field", col->name);
        add_raw(p, c);
        return;
    }
    c.path = arena_copy(p->arena, c.path);
    add_value(p, col, col->type->args[get_be16(c.path.p)], c);
}

static void add_element(piece *p, const column *col, cell c)
{
    const type *t = col->type;
    const type *key_type = t->kind == TYPE_LIST ? type_native(TYPE_TIMEUUID) : t->args[0];
    bytes key = c.path;
    if (t->kind == TYPE_SET && c.value.n)
        piece_refuse(p, "column %s is a set, but its element in the file has a value", col->name);
    if (!check_value(p, col, key_type, key) || *p->cause) {
        add_raw(p, c);
        return;
    }
    c.path = type_key_form(key_type, key, p->arena);
    bool spelled = c.value.p && path_loses_bytes(key_type, c.path, key, p->arena);
    if (t->kind == TYPE_SET && c.value.p)
        c.value = spelled ? key : BYTES_EMPTY;
    add_value(p, col, t->args[t->n_args - 1], c);
    if (spelled && t->kind == TYPE_MAP)
        add_cell(p, spelling_of(&c, key, p->arena));
}

/* A cell that has no place in the table. It is counted unless the source hides it too. */
static void leave_out(piece *p, destination to, cell c)
{
    bool dropped = is_dropped(to, c.timestamp), live = !(c.flags & CELL_TOMBSTONE);
    if (to.names_key && !dropped) {
        piece_marker_cell(p, c);
        p->key_cells += live;
    } else {
        p->dropped_cells += live && !(dropped && to.source_dropped);
    }
}

void piece_cell(piece *p, destination to, cell c)
{
    if (!to.column || is_dropped(to, c.timestamp)) {
        leave_out(p, to, c);
        return;
    }
    c.column = to.column->id;
    if (c.value.p && to.hidden_us != NO_TIMESTAMP && c.timestamp <= to.hidden_us)
        piece_refuse(p, CAUSE_HIDDEN, to.column->name);
    if (!check_kind(p, to.column, c.path.p))
        add_raw(p, c);
    else if (!c.path.p)
        add_value(p, to.column, to.column->type, c);
    else if (to.column->type->kind == TYPE_UDT)
        add_field(p, to.column, c);
    else
        add_element(p, to.column, c);
}

void piece_named_cell(piece *p, const bytes *name, unsigned n, cell c)
{
    const table *t = p->table, *declaring = t->pivot ? t->pivot : t;
    if (!n || !name[n - 1].p || ((t->flags & TABLE_SUPER) && n != 2))
        data_fail(p->data, ERR_INVALID, "a cell's name does not fit table %s.%s", t->keyspace,
                  t->name);
    if (!data_ok(p->data))
        return;
    const column *declared = table_column_of_bytes(declaring, name[n - 1]);
    if (declared && declared->kind == COLUMN_STATIC) {
        piece_at_static(p);
        piece_cell(p, (destination){declared, NO_TIMESTAMP, NO_TIMESTAMP}, c);
        return;
    }
    const column *value = compact_value(t);
    bool typed = t->pivot && declared && declared->kind == COLUMN_REGULAR;
    c.column = value->id;
    piece_at_row(p, name, n);
    add_value(p, value, (typed ? declared : value)->type, c);
}
