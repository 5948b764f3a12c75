/* row_builder.c: rows by column name. */
#include "base/must.h"
#include "model/schema/schema.h"
#include "model/type/type_internal.h"

mutation *mutations_add(mutations *ms, arena *a)
{
    if (ms->n == ms->cap) {
        unsigned cap = ms->cap ? 2 * ms->cap : 4;
        mutation *p = arena_alloc(a, cap * sizeof *p);
        for (unsigned i = 0; i < ms->n; i++)
            p[i] = ms->p[i];
        ms->p = p;
        ms->cap = cap;
    }
    mutation *m = &ms->p[ms->n++];
    *m = (mutation){.deletion = DELETION_NONE};
    return m;
}

const mutation **mutations_list(const mutations *ms, arena *a)
{
    const mutation **list = arena_array(a, const mutation *, ms->n);
    for (unsigned i = 0; i < ms->n; i++)
        list[i] = &ms->p[i];
    return list;
}

void row_builder_init(row_builder *b, const table *t, arena *a, mutation *m,
                      const bytes *key_values, int64_t ts)
{
    *b = (row_builder){.table = t, .arena = a, .timestamp = ts, .m = m};
    *m = (mutation){.table = t->id, .deletion = DELETION_NONE};
    m->key = partition_key_join(a, key_values, t->n_partition);
}

/* Arrays of mutations grow at powers of two, so that no capacity need be kept. */
static row *add_row(row_builder *b)
{
    mutation *m = b->m;
    if ((m->n_rows & (m->n_rows - 1)) == 0) {
        row *rows = arena_array(b->arena, row, m->n_rows ? 2 * m->n_rows : 1);
        for (uint32_t i = 0; i < m->n_rows; i++)
            rows[i] = m->rows[i];
        m->rows = rows;
    }
    return &m->rows[m->n_rows++];
}

static void start_row(row_builder *b, row *r)
{
    *r = (row){.live = LIVENESS_NONE, .deletion = DELETION_NONE};
    b->row = r;
    b->cap = 0;
}

/* The TTL may be a table's gc_grace_seconds, which has no limit. */
static uint32_t expiry_of(const row_builder *b)
{
    int64_t s = (int64_t)b->now_s + b->ttl_s;
    return s < LATE_TIME_S ? (uint32_t)s : LATE_TIME_S - 1;
}

void row_builder_row(row_builder *b, const bytes *clustering_values)
{
    const table *t = b->table;
    buf encoded = {0};
    clustering_encode(&t->clustering, clustering_values, t->n_clustering, &encoded);
    start_row(b, add_row(b));
    b->row->clustering = arena_copy(b->arena, buf_view(&encoded));
    buf_done(&encoded);
    b->row->live.timestamp = b->timestamp;
    if (b->ttl_s) {
        b->row->live.ttl_s = b->ttl_s;
        b->row->live.expiry_s = expiry_of(b);
    }
}

static bool comes_before(const cell *a, const cell *b)
{
    return a->column != b->column ? a->column < b->column : bytes_cmp(a->path, b->path) < 0;
}

static void insert_cell(row_builder *b, cell c)
{
    row *r = b->row;
    if (r->n_cells == b->cap) {
        b->cap = b->cap ? 2 * b->cap : 8;
        cell *cells = arena_array(b->arena, cell, b->cap);
        for (uint32_t i = 0; i < r->n_cells; i++)
            cells[i] = r->cells[i];
        r->cells = cells;
    }
    uint32_t at = r->n_cells;
    for (; at && comes_before(&c, &r->cells[at - 1]); at--)
        r->cells[at] = r->cells[at - 1];
    must(at == 0 || comes_before(&r->cells[at - 1], &c));
    r->cells[at] = c;
    r->n_cells++;
}

static const column *settable(const row_builder *b, const char *name, bool multicell)
{
    const column *c = table_column(b->table, bytes_str(name));
    must(c && c->kind == (b->row == b->m->static_row ? COLUMN_STATIC : COLUMN_REGULAR));
    must(type_is_multicell(c->type) == multicell);
    return c;
}

static void put_cell(row_builder *b, const column *c, bytes path, bytes value)
{
    cell x = {.column = c->id,
              .timestamp = b->timestamp,
              .local_s = NO_DELETION_TIME,
              .path = path,
              .value = value};
    if (!value.p) {
        x.flags = CELL_TOMBSTONE;
        x.local_s = b->now_s;
    } else if (b->ttl_s) {
        x.flags = CELL_EXPIRING;
        x.ttl_s = b->ttl_s;
        x.local_s = expiry_of(b);
    }
    insert_cell(b, x);
}

void row_builder_set_column(row_builder *b, const column *c, bytes value)
{
    put_cell(b, c, BYTES_NULL, value);
}

void row_builder_set(row_builder *b, const char *name, bytes value)
{
    row_builder_set_column(b, settable(b, name, false), value);
}

void row_builder_add(row_builder *b, const char *name, bytes key, bytes value)
{
    const column *c = settable(b, name, true);
    must(type_is_collection(c->type) && c->type->kind != TYPE_LIST);
    put_cell(b, c, type_key_form(c->type->args[0], key, b->arena), value);
}

void row_builder_set_text(row_builder *b, const char *name, const char *text)
{
    row_builder_set(b, name, text ? arena_copy(b->arena, bytes_str(text)) : BYTES_NULL);
}

void row_builder_set_int(row_builder *b, const char *name, int64_t v)
{
    size_t size = type_infos[settable(b, name, false)->type->kind].size;
    must(size > 0 && size <= 8);
    row_builder_set(b, name, arena_be(b->arena, v, size));
}
