/* rows.c: the partitions of formats ma and later: rows, and markers where range tombstones begin
 * and end. A row is read one cell at a time, since its collections may be of any size. */
#include "model/type/type_match.h"
#include "storage/cassandra/cursor.h"
#include "storage/cassandra/source_table.h"

enum row_flags {
    END_OF_PARTITION = 0x01,
    IS_MARKER = 0x02,
    HAS_TIMESTAMP = 0x04,
    HAS_TTL = 0x08,
    HAS_DELETION = 0x10,
    HAS_ALL_COLUMNS = 0x20,
    HAS_COLUMN_DELETIONS = 0x40,
    HAS_MORE_FLAGS = 0x80,
};
enum { MORE_STATIC = 0x01, MORE_SHADOWABLE = 0x02 };
enum { IS_DELETED = 0x01, IS_EXPIRING = 0x02, IS_EMPTY = 0x04, ROWS_TIME = 0x08, ROWS_TTL = 0x10 };
enum { BITMAP_COLUMNS = 64, VALUES_PER_HEAD = 32 };

/* One of the header's columns. */
typedef struct source {
    const stored_column *stored;
    destination to;
    bool multicell;
    bool doubtful; /* whether it is multicell */
    bool misfit;   /* it has the type from before it was dropped and added again */
    bool present;  /* in the current row */
} source;

typedef struct sources {
    unsigned n;
    source *p;
} sources;

typedef struct row_parser {
    sources statics, regulars;
    bool in_doubt;
    deletion open_range; /* from range_start on */
    range_bound range_start;
    /* The current row: */
    bool in_row, is_static, has_doubtful;
    unsigned flags;
    uint64_t end;
    bytes *clustering; /* with room for the name of a super column's column */
    liveness live;
    source *column, *next, *last; /* `last` is behind them */
    uint64_t cells_left;          /* of `column` */
} row_parser;

/* ---- the header and the table ---- */

/* The header has the names that fields had when the file was written. They count only without the
 * source's schema, which has the current ones. */
static bool same_type(cursor *c, const type *stored, const column *col)
{
    const source_table *schema = c->data.source->source;
    return type_holds_values(stored, col->type, &c->arena) &&
           ((schema && source_knows_type(schema, col)) || !type_moves_fields(stored, col->type));
}

static void refuse_type(cursor *c, const char *what, const type *stored, const type *wanted)
{
    const table *t = c->piece.table;
    type_contrast types = type_contrast_of(stored, wanted, &c->arena);
    data_refuse(&c->data, ERR_INVALID, "%s is %s in the file, but %s in table %s.%s%s", what,
                types.from, types.to, t->keyspace, t->name, types.fields);
}

static void check_type(cursor *c, const column *col, const type *stored)
{
    if (!same_type(c, stored, col))
        refuse_type(c, arena_printf(&c->arena, "column %s", col->name), stored, col->type);
}

static void check_primary_key(cursor *c)
{
    const table *t = c->piece.table;
    const statistics *s = &c->statistics;
    /* A further field would change the bytes of a partition key, and so its token. */
    if (!type_holds_values(s->key.type, t->key_type, &c->arena) ||
        (type_mentions(t->key_type, TYPE_UDT) &&
         !type_holds_values(t->key_type, s->key.type, &c->arena)))
        refuse_type(c, "the partition key", s->key.type, t->key_type);
    for (unsigned i = 0; i < t->n_partition && data_ok(&c->data); i++)
        check_type(c, &t->partition_columns[i],
                   t->n_partition > 1 ? s->key.type->args[i] : s->key.type);
    if (s->clustering.n + !!(t->flags & TABLE_SUPER) != t->n_clustering)
        data_refuse(&c->data, ERR_INVALID,
                    "the file has %u clustering columns, but table %s.%s has %u; compare the "
                    "primary key and COMPACT STORAGE with the source's",
                    s->clustering.n, t->keyspace, t->name, t->n_clustering);
    for (unsigned i = 0; i < s->clustering.n && data_ok(&c->data); i++) {
        const column *col = &t->clustering_columns[i];
        check_type(c, col, s->clustering.p[i].as.type);
        if (s->clustering.p[i].as.desc != col->desc)
            data_refuse(&c->data, ERR_INVALID,
                        "column %s has another clustering order in the file than in table %s.%s",
                        col->name, t->keyspace, t->name);
    }
}

/* The regular columns of a compact table hold what Thrift names by clustering values. A super
 * column is a row, with its declared columns beside a map of the others. */
static void match_compact(cursor *c, source *s)
{
    const table *t = c->piece.table;
    const type *stored = s->stored->as.type;
    bool super = t->flags & TABLE_SUPER;
    if (s->multicell && (!super || stored->kind != TYPE_MAP)) {
        refuse_type(c, "the value", stored, compact_value(t)->type);
    } else if (s->multicell) {
        check_type(c, &t->clustering_columns[1], stored->args[0]);
        check_type(c, compact_value(t), stored->args[1]);
    } else if (!super && c->statistics.regulars.n > 1) {
        data_refuse(&c->data, ERR_INVALID, "table %s.%s has COMPACT STORAGE, but the file has not",
                    t->keyspace, t->name);
    } else if (!super && stored->kind != TYPE_EMPTY) {
        check_type(c, compact_value(t), stored);
    }
}

static void match_column(cursor *c, source *s, bool is_static)
{
    const type *stored = s->stored->as.type;
    s->to = piece_column(&c->piece, s->stored->name);
    const column *col = s->to.column;
    if (c->data.format == FORMAT_M && s->multicell && stored->kind == TYPE_UDT) {
        s->doubtful = !col || s->to.dropped_us != NO_TIMESTAMP;
        s->multicell = !s->doubtful && type_is_multicell(col->type);
        c->rows->in_doubt |= s->doubtful;
    }
    if (!col)
        return;
    s->misfit = !same_type(c, stored, col) ||
                (!s->doubtful && s->multicell != type_is_multicell(col->type));
    if (s->to.dropped_us != NO_TIMESTAMP)
        return;
    if (s->misfit)
        refuse_type(c, arena_printf(&c->arena, "column %s", col->name), stored, col->type);
    if (is_static != (col->kind == COLUMN_STATIC))
        data_refuse(&c->data, ERR_INVALID, "column %s is static in %s, but not in %s", col->name,
                    is_static ? "the file" : "the table", is_static ? "the table" : "the file");
}

static sources match_columns(cursor *c, stored_columns stored, bool is_static)
{
    sources all = {stored.n, arena_array(&c->arena, source, stored.n)};
    for (unsigned i = 0; i < all.n && data_ok(&c->data); i++) {
        source *s = &all.p[i];
        *s = (source){&stored.p[i], .multicell = type_is_multicell(stored.p[i].as.type)};
        if (!is_static && table_is_compact(c->piece.table))
            match_compact(c, s);
        else
            match_column(c, s, is_static);
    }
    return all;
}

void rows_open(cursor *c)
{
    row_parser *r = c->rows = arena_new(&c->arena, row_parser);
    r->open_range = DELETION_NONE;
    r->clustering = arena_array(&c->arena, bytes, c->statistics.clustering.n + 1);
    check_primary_key(c);
    r->statics = match_columns(c, c->statistics.statics, true);
    r->regulars = match_columns(c, c->statistics.regulars, false);
}

bool rows_in_doubt(const cursor *c)
{
    return c->rows && c->rows->in_doubt;
}

void rows_assume_unfrozen(cursor *c)
{
    const sources both[] = {c->rows->statics, c->rows->regulars};
    for (const sources *all = both; all < both + 2; all++)
        for (unsigned i = 0; i < all->n; i++)
            all->p[i].multicell |= all->p[i].doubtful;
}

/* ---- numbers and values ---- times are differences to the header's, and wrap */

static int64_t read_timestamp(cursor *c)
{
    return (int64_t)(data_vint(&c->data) + c->statistics.timestamp_base);
}

static uint32_t read_time(cursor *c)
{
    return (uint32_t)(data_vint(&c->data) + c->statistics.time_base);
}

static uint32_t read_ttl(cursor *c)
{
    return (uint32_t)(data_vint(&c->data) + c->statistics.ttl_base);
}

static deletion read_deletion(cursor *c)
{
    int64_t timestamp = read_timestamp(c);
    return piece_deletion(&c->piece, timestamp, read_time(c));
}

static bytes read_value(data_file *d, int size)
{
    return data_take(d, size >= 0 ? (uint64_t)size : data_vint(d));
}

static void read_clustering(cursor *c, unsigned n)
{
    uint64_t head = 0;
    arena_reset(&c->item);
    for (unsigned i = 0; i < n; i++, head >>= 2) {
        if (i % VALUES_PER_HEAD == 0)
            head = data_vint(&c->data);
        int size = c->statistics.clustering.p[i].as.size;
        bytes value = head & 2 ? BYTES_NULL : head & 1 ? BYTES_EMPTY : read_value(&c->data, size);
        if (value.n > UINT16_MAX)
            data_fail(&c->data, ERR_CORRUPT, "a clustering value is too long");
        else
            c->rows->clustering[i] = arena_copy(&c->item, value);
    }
}

/* Returns where the row or marker ends. */
static uint64_t read_sizes(data_file *d)
{
    uint64_t size = data_vint(d), end = data_offset(d) + size;
    data_vint(d); /* of the item before */
    return end;
}

static void check_end(data_file *d, uint64_t end)
{
    if (data_offset(d) != end)
        data_fail(d, ERR_CORRUPT, "a row does not have the size that it states");
}

/* ---- range tombstones ---- */

static void read_marker(cursor *c)
{
    static const struct {
        bool closes, opens;
        uint8_t side;
    } kinds[] = {{true, false, CK_BEFORE},     {false, true, CK_BEFORE}, {true, true, CK_BEFORE},
                 [5] = {true, true, CK_AFTER}, {true, false, CK_AFTER},  {false, true, CK_AFTER}};
    row_parser *r = c->rows;
    uint64_t kind = data_number(&c->data, 1), n = data_number(&c->data, 2);
    if (kind >= sizeof kinds / sizeof *kinds || !kinds[kind].side ||
        n > c->statistics.clustering.n || kinds[kind].closes == deletion_is_none(r->open_range)) {
        data_fail(&c->data, ERR_CORRUPT, "a range tombstone is malformed");
        return;
    }
    read_clustering(c, (unsigned)n);
    uint64_t end = read_sizes(&c->data);
    range_bound bound = {r->clustering, (unsigned)n, kinds[kind].side};
    if (kinds[kind].closes)
        piece_delete_range(&c->piece, r->range_start, bound, read_deletion(c));
    r->open_range = kinds[kind].opens ? read_deletion(c) : DELETION_NONE;
    arena_reset(&c->range);
    bytes *kept = arena_array(&c->range, bytes, n);
    for (unsigned i = 0; i < n; i++)
        kept[i] = arena_copy(&c->range, r->clustering[i]);
    r->range_start = (range_bound){kept, bound.n, bound.side};
    check_end(&c->data, end);
}

/* ---- rows ---- */

static void read_subset(cursor *c, sources all)
{
    uint64_t missing = c->rows->flags & HAS_ALL_COLUMNS ? 0 : data_vint(&c->data);
    bool bitmap = all.n < BITMAP_COLUMNS;
    bool lists_present = !bitmap && all.n - missing < all.n / 2;
    bool valid = bitmap ? !(missing >> all.n) : missing <= all.n;
    for (unsigned i = 0; i < all.n; i++)
        all.p[i].present = bitmap ? !(missing >> i & 1) : !lists_present;
    for (uint64_t left = bitmap          ? 0
                         : lists_present ? all.n - missing
                                         : missing;
         left && valid; left--) {
        uint64_t i = data_vint(&c->data);
        if ((valid = i < all.n))
            all.p[i].present = lists_present;
    }
    if (!valid)
        data_fail(&c->data, ERR_CORRUPT, "a row has a column that the header lacks");
    c->rows->next = all.p;
    c->rows->last = all.p + all.n;
}

static void delete_super_column(cursor *c, deletion d)
{
    const bytes *name = c->rows->clustering;
    piece_delete_range(&c->piece, (range_bound){name, 1, CK_BEFORE},
                       (range_bound){name, 1, CK_AFTER}, d);
}

static bool in_super_column(const cursor *c)
{
    return (c->piece.table->flags & TABLE_SUPER) && !c->rows->is_static;
}

static void begin_row(cursor *c, unsigned flags)
{
    row_parser *r = c->rows;
    uint64_t more = flags & HAS_MORE_FLAGS ? data_number(&c->data, 1) : 0;
    if (more > (MORE_STATIC | MORE_SHADOWABLE))
        data_fail(&c->data, ERR_CORRUPT, "a row has unknown flags");
    r->in_row = true;
    r->flags = flags;
    r->is_static = more & MORE_STATIC;
    read_clustering(c, r->is_static ? 0 : c->statistics.clustering.n);
    r->end = read_sizes(&c->data);
    r->live = piece_lasting(flags & HAS_TIMESTAMP ? read_timestamp(c) : NO_TIMESTAMP);
    if (flags & HAS_TTL) {
        uint32_t ttl_s = read_ttl(c);
        r->live = piece_expiring(&c->piece, r->live.timestamp, ttl_s, read_time(c));
    }
    deletion deleted = flags & HAS_DELETION ? read_deletion(c) : DELETION_NONE;
    read_subset(c, r->is_static ? r->statics : r->regulars);
    if (in_super_column(c)) {
        delete_super_column(c, deleted);
        return;
    }
    if (r->is_static)
        piece_at_static(&c->piece);
    else
        piece_at_row(&c->piece, r->clustering, c->statistics.clustering.n);
    piece_marker(&c->piece, r->live);
    piece_delete_row(&c->piece, deleted);
}

/* Goes to the next column of the row, or ends the row. */
static void begin_column(cursor *c)
{
    row_parser *r = c->rows;
    while (r->next < r->last && !r->next->present)
        r->next++;
    if (r->next == r->last) {
        check_end(&c->data, r->end);
        r->in_doubt &= !(r->has_doubtful && data_ok(&c->data));
        r->in_row = false;
        return;
    }
    const source *s = r->column = r->next++;
    r->has_doubtful |= s->doubtful;
    bool deletes = s->multicell && (r->flags & HAS_COLUMN_DELETIONS);
    if (deletes && in_super_column(c))
        delete_super_column(c, read_deletion(c));
    else if (deletes)
        piece_delete_column(&c->piece, s->to, read_deletion(c));
    r->cells_left = s->multicell ? data_vint(&c->data) : 1;
}

/* Without its path and value. */
static cell read_cell_times(cursor *c, unsigned flags)
{
    liveness of_row = c->rows->live;
    int64_t timestamp = flags & ROWS_TIME ? of_row.timestamp : read_timestamp(c);
    if (flags >= 2 * ROWS_TTL || ((flags & IS_DELETED) && (flags & (IS_EXPIRING | ROWS_TTL))))
        data_fail(&c->data, ERR_CORRUPT, "a cell has unknown flags");
    if (flags & IS_DELETED)
        return piece_dead_cell(piece_deletion(&c->piece, timestamp, read_time(c)));
    if (flags & ROWS_TTL)
        return piece_live_cell((liveness){timestamp, of_row.ttl_s, of_row.expiry_s}, BYTES_EMPTY);
    if (!(flags & IS_EXPIRING))
        return piece_live_cell(piece_lasting(timestamp), BYTES_EMPTY);
    uint32_t expiry_s = read_time(c);
    return piece_live_cell(piece_expiring(&c->piece, timestamp, read_ttl(c), expiry_s),
                           BYTES_EMPTY);
}

static void add_cell(cursor *c, const source *s, cell one)
{
    row_parser *r = c->rows;
    unsigned n = c->statistics.clustering.n;
    if (s->misfit && one.timestamp > s->to.dropped_us) {
        refuse_type(c, arena_printf(&c->arena, "column %s", s->to.column->name), s->stored->as.type,
                    s->to.column->type);
    } else if (r->is_static || !table_is_compact(c->piece.table)) {
        piece_cell(&c->piece, s->to, one);
    } else {
        if (in_super_column(c))
            r->clustering[n++] = s->multicell ? one.path : s->stored->name;
        while (n && !r->clustering[n - 1].p)
            n--;
        one.path = BYTES_NULL;
        piece_named_cell(&c->piece, r->clustering, n, one);
    }
}

static void read_cell(cursor *c)
{
    data_file *d = &c->data;
    const source *s = c->rows->column;
    unsigned flags = (unsigned)data_number(d, 1);
    cell one = read_cell_times(c, flags);
    if (s->multicell) {
        c->path.n = 0;
        buf_bytes(&c->path, read_value(d, -1));
        one.path = buf_view(&c->path);
    }
    if (!(flags & IS_EMPTY)) {
        bytes value = read_value(d, s->multicell ? -1 : s->stored->as.size);
        one.value = flags & IS_DELETED ? BYTES_NULL : value;
    }
    c->rows->cells_left--;
    if (data_offset(d) > c->rows->end)
        check_end(d, c->rows->end);
    if (data_ok(d))
        add_cell(c, s, one);
}

bool rows_step(cursor *c)
{
    row_parser *r = c->rows;
    if (r->in_row) {
        if (r->cells_left)
            read_cell(c);
        else
            begin_column(c);
        return true;
    }
    unsigned flags = (unsigned)data_number(&c->data, 1);
    if (flags == IS_MARKER)
        read_marker(c);
    else if (!(flags & (IS_MARKER | END_OF_PARTITION)))
        begin_row(c, flags);
    else if (flags != END_OF_PARTITION || !deletion_is_none(r->open_range))
        data_fail(&c->data, ERR_CORRUPT, "the end of a partition is malformed");
    return flags != END_OF_PARTITION;
}
