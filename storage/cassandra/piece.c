/* piece.c: see piece.h. */
#include "storage/cassandra/piece.h"

#include "model/row/raw_clustering.h"
#include "model/row/spelling.h"
#include "model/schema/names.h"
#include "storage/cassandra/counters.h"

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

static bool is_valid(piece *p, const column *c, const type *t, bytes value)
{
    err_info why;
    if (data_ok(p->data) && type_validate(t, value, &why) < 0)
        data_fail(p->data, ERR_INVALID, "a value does not fit column %s %s of table %s.%s: %s",
                  c->name, type_cql_name(p->arena, c->type), p->table->keyspace, p->table->name,
                  why.text);
    return data_ok(p->data);
}

void piece_check_key(piece *p, bytes key)
{
    const table *t = p->table;
    bytes *parts = arena_array(p->arena, bytes, t->n_partition);
    p->counted = false;
    if (!key.n || partition_key_split(key, t->n_partition, parts) < 0)
        data_fail(p->data, ERR_INVALID, "a partition key does not fit table %s.%s", t->keyspace,
                  t->name);
    for (unsigned i = 0; i < t->n_partition; i++)
        is_valid(p, &t->partition_columns[i], t->partition_columns[i].type, parts[i]);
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

static void end_row(piece *p)
{
    row *r = p->row;
    p->row = NULL;
    if (!r || r == p->m->static_row)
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

void piece_at_static(piece *p)
{
    end_row(p);
    p->place.n = 0;
}

bytes piece_bound(piece *p, const bytes *values, unsigned n, uint8_t end)
{
    const table *t = p->table;
    if (n > t->n_clustering)
        data_fail(p->data, ERR_INVALID, "a row has more clustering columns than table %s.%s",
                  t->keyspace, t->name);
    for (unsigned i = 0; i < n && data_ok(p->data); i++)
        if (values[i].p)
            is_valid(p, &t->clustering_columns[i], t->clustering.types[i], values[i]);
    p->scratch.n = 0;
    if (data_ok(p->data) && end == CK_END)
        clustering_encode(&t->clustering, values, n, &p->scratch);
    else if (data_ok(p->data))
        clustering_encode_bound(&t->clustering, values, n, end, &p->scratch);
    return buf_view(&p->scratch);
}

void piece_at_row(piece *p, const bytes *values, unsigned n)
{
    while (n && !values[n - 1].p) /* rows of compact tables may have only the first values */
        n--;
    bytes place = piece_bound(p, values, n, CK_END);
    if (!data_ok(p->data) || bytes_eq(place, buf_view(&p->place)))
        return;
    piece_at_static(p);
    buf_bytes(&p->place, place);
    p->counted = false;
    if (p->table->clustering.exact)
        return;
    arena_reset(&p->values_arena);
    p->values = arena_array(&p->values_arena, bytes, n);
    for (p->n_values = 0; p->n_values < n; p->n_values++)
        p->values[p->n_values] = arena_copy(&p->values_arena, values[p->n_values]);
}

void piece_marker(piece *p, liveness l)
{
    if (l.timestamp != NO_TIMESTAMP && p->place.n)
        open_row(p)->live = l;
}

void piece_delete_row(piece *p, deletion d)
{
    if (deletion_is_none(d))
        return;
    row *r = open_row(p);
    r->deletion = deletion_max(r->deletion, d);
}

void piece_delete_range(piece *p, bytes start, bytes end, deletion d)
{
    mutation *m = p->m;
    if (deletion_is_none(d) || bytes_cmp(start, end) >= 0)
        return;
    m->ranges = arena_grow(p->arena, m->ranges, m->n_ranges, sizeof *m->ranges);
    m->ranges[m->n_ranges++] =
        (range_tombstone){arena_copy(p->arena, start), arena_copy(p->arena, end), d};
    p->size += sizeof *m->ranges + start.n + end.n;
}

/* ---- cells ---- */

destination piece_column(piece *p, bytes name)
{
    const table *t = p->table;
    destination to = {table_column_of_bytes(t, name), NO_TIMESTAMP};
    if (to.column && to.column->kind < COLUMN_STATIC) {
        to.column = NULL;
        if (p->data->format < FORMAT_M) /* 2.x may keep such cells, and never shows them */
            return to;
    }
    for (unsigned i = 0; i < t->n_dropped; i++)
        if (bytes_eq_str(name, t->dropped[i].name))
            to.dropped_us = t->dropped[i].dropped_us;
    if (!to.column && to.dropped_us == NO_TIMESTAMP && !p->lenient)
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

/* Whether something of that timestamp is to be added to the place. */
static bool is_wanted(piece *p, destination to, int64_t timestamp, bool multicell)
{
    const column *c = to.column;
    if (!c || timestamp <= to.dropped_us)
        return false;
    if ((c->kind == COLUMN_STATIC) != !p->place.n || type_is_multicell(c->type) != multicell)
        data_fail(p->data, ERR_INVALID, "a cell does not fit column %s %s%s of table %s.%s",
                  c->name, type_cql_name(p->arena, c->type),
                  c->kind == COLUMN_STATIC ? " static" : "", p->table->keyspace, p->table->name);
    return data_ok(p->data);
}

void piece_delete_column(piece *p, destination to, deletion d)
{
    if (!is_wanted(p, to, d.timestamp, true))
        return;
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

static void add_counter(piece *p, const column *col, cell c)
{
    if (col->type->kind != TYPE_COUNTER || (c.flags & CELL_EXPIRING) ||
        !context_is_valid(c.value)) {
        data_fail(p->data, ERR_INVALID,
                  "column %s of table %s.%s and its cell in the file are not both counters",
                  col->name, p->table->keyspace, p->table->name);
        return;
    }
    c.flags = CELL_COUNTER;
    c.value =
        p->keep_contexts ? arena_copy(p->arena, c.value) : contexts_merge(&c.value, 1, p->arena);
    add_cell(p, c);
}

static void add_value(piece *p, const column *col, const type *t, cell c)
{
    if (c.flags & CELL_TOMBSTONE) {
        add_cell(p, c);
    } else if (t->kind == TYPE_COUNTER || (c.flags & CELL_COUNTER)) {
        add_counter(p, col, c);
    } else if (is_valid(p, col, t, c.value)) {
        c.value = arena_copy(p->arena, c.value);
        add_cell(p, c);
    }
}

static void add_field(piece *p, const column *col, cell c)
{
    if (c.path.n != 2 || get_be16(c.path.p) >= col->type->n_args) {
        data_fail(p->data, ERR_INVALID, "the type of column %s lacks a field", col->name);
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
    if (!is_valid(p, col, key_type, key))
        return;
    c.path = type_key_form(key_type, key, p->arena);
    bool spelled = c.value.p && path_loses_bytes(key_type, c.path, key, p->arena);
    if (t->kind == TYPE_SET && c.value.p)
        c.value = spelled ? key : BYTES_EMPTY;
    add_value(p, col, t->args[t->n_args - 1], c);
    if (spelled && t->kind == TYPE_MAP)
        add_cell(p, spelling_of(&c, key, p->arena));
}

void piece_cell(piece *p, destination to, cell c)
{
    if (!is_wanted(p, to, c.timestamp, c.path.p))
        return;
    c.column = to.column->id;
    if (!c.path.p)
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
    if (!data_ok(p->data) || c.timestamp == NO_TIMESTAMP)
        return;
    const column *declared = table_column_of_bytes(declaring, name[n - 1]);
    if (declared && declared->kind == COLUMN_STATIC) {
        piece_at_static(p);
        piece_cell(p, (destination){declared, NO_TIMESTAMP}, c);
        return;
    }
    const column *value = compact_value(t);
    bool typed = t->pivot && declared && declared->kind == COLUMN_REGULAR;
    c.column = value->id;
    piece_at_row(p, name, n);
    add_value(p, value, (typed ? declared : value)->type, c);
}
