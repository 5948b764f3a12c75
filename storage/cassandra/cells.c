/* cells.c: the partitions of formats jb to lb: cells and range tombstones with composite names,
 * which only the table's definition divides into clustering, column and element. */
#include "storage/cassandra/cursor.h"

enum { MASK_DELETED = 0x01, MASK_EXPIRING = 0x02, MASK_COUNTER = 0x04, MASK_RANGE = 0x10 };
enum { STATIC_PREFIX = 0xffff };

typedef struct name {
    bool is_static;
    unsigned n;
    bytes *parts;
    int8_t end; /* of a bound: before (< 0) or after (> 0) the names that begin with the parts */
} name;

static void misfit(cursor *c)
{
    const table *t = c->piece.table;
    data_fail(&c->data, ERR_INVALID,
              "a cell's name does not fit table %s.%s; compare the primary key and COMPACT STORAGE "
              "with the source's",
              t->keyspace, t->name);
}

static bool has_composite_names(const table *t)
{
    return t->flags & (TABLE_COMPOUND | TABLE_SUPER);
}

static name read_name(cursor *c, size_t size)
{
    const table *t = c->piece.table;
    unsigned most = t->n_clustering + (table_is_compact(t) ? 0 : 2);
    name x = {.parts = arena_array(&c->item, bytes, most + 1)};
    bytes all = arena_copy(&c->item, data_take(&c->data, size));
    if (!all.n || !has_composite_names(t)) {
        x.parts[0] = all;
        x.n = all.n > 0;
        return x;
    }
    reader in = reader_of(all);
    x.is_static = all.n >= 2 && get_be16(all.p) == STATIC_PREFIX && !table_is_compact(t);
    rd_take(&in, x.is_static ? 2 : 0);
    while (rd_left(&in) && !in.bad && x.n < most) {
        x.parts[x.n++] = rd_take(&in, rd_be16(&in));
        x.end = (int8_t)rd_u8(&in);
    }
    if (in.bad || rd_left(&in))
        misfit(c);
    return x;
}

static void go_to_row(cursor *c, const name *x)
{
    if (x->is_static)
        piece_at_static(&c->piece);
    else
        piece_at_row(&c->piece, x->parts, c->piece.table->n_clustering);
}

/* ---- cells ---- */

static cell read_cell(cursor *c, unsigned mask)
{
    data_file *d = &c->data;
    uint64_t extra = mask == MASK_EXPIRING || mask == MASK_COUNTER ? data_number(d, 8) : 0;
    int64_t timestamp = (int64_t)data_number(d, 8);
    bytes value = data_take(d, data_number(d, 4));
    if (mask == MASK_DELETED && value.n == 4)
        return piece_dead_cell(piece_deletion(&c->piece, timestamp, get_be32(value.p)));
    if (mask == MASK_EXPIRING)
        return piece_live_cell(
            piece_expiring(&c->piece, timestamp, (uint32_t)(extra >> 32), (uint32_t)extra), value);
    if (mask && mask != MASK_COUNTER)
        data_fail(d, ERR_CORRUPT, "a cell is malformed");
    cell one = piece_live_cell(piece_lasting(timestamp), value);
    one.flags = mask == MASK_COUNTER ? CELL_COUNTER : 0;
    return one;
}

static void add_cell(cursor *c, const name *x, cell one)
{
    piece *p = &c->piece;
    unsigned n = p->table->n_clustering;
    if (table_is_compact(p->table)) {
        piece_named_cell(p, x->parts, x->n, one);
        return;
    }
    if (x->n <= n) {
        misfit(c);
        return;
    }
    go_to_row(c, x);
    one.path = x->parts[n + 1];
    if (x->parts[n].n) {
        piece_cell(p, piece_column(p, x->parts[n]), one);
        return;
    }
    if (one.value.n)
        piece_refuse(p, "a cell without a column name has a value");
    piece_marker_cell(p, one);
}

/* ---- range tombstones ---- */

static bool same_parts(const name *a, const name *b, unsigned n)
{
    bool same = a->is_static == b->is_static && a->n >= n && b->n >= n;
    for (unsigned i = 0; same && i < n; i++)
        same = bytes_eq(a->parts[i], b->parts[i]);
    return same;
}

/* Bounds include a name that equals them. A bound within a row moves outward to the row's edge. */
static range_bound bound_of(const table *t, const name *x, bool is_end)
{
    unsigned n = t->n_clustering;
    if (!x->n || x->n > n)
        return (range_bound){x->parts, x->n ? n : 0, is_end ? CK_AFTER : CK_BEFORE};
    bool is_name = is_end && !x->end && table_is_compact(t);
    if (is_name && x->n < n && !(t->flags & TABLE_SUPER)) /* longer names come after it */
        return (range_bound){x->parts, x->n, CK_END};
    return (range_bound){x->parts, x->n,
                         x->end > 0 || (is_name && x->n == n) ? CK_AFTER : CK_BEFORE};
}

/* A table of CQL's has deletions of whole rows and of whole collections. Where they overlap,
 * Cassandra cuts the older one at the edges of the newer one. So a range that is not within one
 * collection is a remainder of a deletion of rows, and may be widened to them again. Only Thrift
 * can make other bounds. */
static bool is_cql_bound(cursor *c, const name *x)
{
    unsigned n = c->piece.table->n_clustering;
    if (x->n <= n)
        return true;
    destination to = piece_column(&c->piece, x->parts[n]);
    return x->n == n + 1 &&
           (!to.column || to.dropped_us != NO_TIMESTAMP || type_is_multicell(to.column->type));
}

static void add_range(cursor *c, const name *from, const name *to, deletion d)
{
    piece *p = &c->piece;
    unsigned n = p->table->n_clustering;
    bool cql = !table_is_compact(p->table), whole = from->end <= 0 && to->end > 0;
    if (!is_cql_bound(c, from) || !is_cql_bound(c, to) ||
        (from->is_static && !same_parts(from, to, n)) || from->is_static != to->is_static) {
        piece_report(p, (refused_row){.clustering = from->parts,
                                      .n_clustering = from->is_static ? 0
                                                      : from->n < n   ? from->n
                                                                      : n,
                                      .cause = "a range deletion ends within a row, at a cell that "
                                               "is not a whole collection"});
    } else if (cql && same_parts(from, to, n + 1)) {
        go_to_row(c, from);
        if (whole) /* otherwise both bounds are on one side of the collection */
            piece_delete_column(p, piece_column(p, from->parts[n]), d);
    } else if (cql && same_parts(from, to, n) && (from->n > n || from->end <= 0) &&
               (to->n > n || to->end > 0 || !to->n)) {
        go_to_row(c, from);
        piece_delete_row(p, d);
    } else if (!from->is_static) { /* otherwise both bounds are on one side of the static row */
        piece_delete_range(p, bound_of(p->table, from, false), bound_of(p->table, to, true), d);
    }
}

bool cells_step(cursor *c)
{
    data_file *d = &c->data;
    size_t size = data_number(d, 2);
    if (!size)
        return false;
    arena_reset(&c->item);
    name x = read_name(c, size);
    unsigned mask = (unsigned)data_number(d, 1);
    if (mask != MASK_RANGE) {
        cell one = read_cell(c, mask);
        if (data_ok(d))
            add_cell(c, &x, one);
        return true;
    }
    name to = read_name(c, data_number(d, 2));
    uint32_t local_s = (uint32_t)data_number(d, 4);
    deletion when = piece_deletion(&c->piece, (int64_t)data_number(d, 8), local_s);
    if (data_ok(d))
        add_range(c, &x, &to, when);
    return true;
}
