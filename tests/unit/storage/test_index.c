/* Index lookups against a model of the rows, through random histories and with damaged terms files.
 *
 * A lookup must list each live row that matches, also if it is intersected with a second search or
 * has been told of stale rows. After a full compaction it must list no other. A
 * lookup that distrusts a file scans the SSTable and still answers right, so warnings are checked
 * too. The arguments FIRST and COUNT choose other seeds. */
#include <sys/param.h>

#include "runtime/random.h"
#include "storage/files/files.h"
#include "storage/index/terms_file.h"
#include "storage/maintenance/maintenance.h"
#include "tests/unit/storage/piece_indexer.h"
#include "tests/unit/storage/sweeps/scene.h"
#include "tests/unit/test_main.h"

enum { COLUMNS = 2, INDEXES = 2, CELL_TERMS = 3, COMMON_TERMS = 3, SECOND_US = 1000000 };
enum { NARROW_BYTES = 2, WIDE_BYTES = TERMS_BOUND_BYTES + 8 };

/* Each index can be defined on either column. */
static piece_indexer indexers[INDEXES][COLUMNS] = {
    {PIECE_INDEXER(1, 1, NARROW_BYTES), PIECE_INDEXER(1, 2, WIDE_BYTES)},
    {PIECE_INDEXER(2, 1, NARROW_BYTES), PIECE_INDEXER(2, 2, WIDE_BYTES)}};
static uint64_t first_seed = 1, n_seeds = 1;

typedef struct shape {
    unsigned partitions, rows; /* the first row of each partition is the static row */
    unsigned terms, steps;
    uint64_t build_bytes;      /* storage_options.compaction_bytes, which limits a segment */
    unsigned segments, levels; /* that a terms file must reach */
    bool is_legacy;            /* the SSTables have format 2 */
} shape;

typedef struct model_cell {
    int64_t timestamp; /* of the newest write or deletion */
    unsigned n;
    uint16_t terms[CELL_TERMS];
} model_cell;

typedef struct model_row {
    bytes partition_key, prefix, key;
    int64_t changed_at; /* by the world's clock */
    model_cell cells[COLUMNS];
} model_row;

typedef struct world {
    scene x; /* its arena holds the model */
    shape shape;
    random_state random;
    int64_t clock; /* counts the mutations */
    unsigned n_rows;
    model_row *rows;                  /* by key */
    piece_indexer *declared[INDEXES]; /* NULL: dropped */
    bool is_compacted;                /* nothing was written since a full compaction */
    unsigned segments, levels;        /* the most that a terms file has had */
} world;

static unsigned below(world *w, unsigned n)
{
    return (unsigned)random_below(&w->random, n);
}

/* ---- the model ---- */

static int by_prefix(const void *a, const void *b)
{
    return bytes_cmp(((const model_row *)a)->prefix, ((const model_row *)b)->prefix);
}

/* The clustering of a row, or a bound before or after it. */
static bytes clustering_of(unsigned row, uint8_t end, arena *a)
{
    const uint8_t all[] = {CK_COMPONENT, (uint8_t)(row >> 8), (uint8_t)row, end};
    return arena_copy(a, bytes_of(all, sizeof all));
}

static void make_rows(world *w)
{
    arena *a = &w->x.arena;
    w->n_rows = w->shape.partitions * w->shape.rows;
    w->rows = arena_array(a, model_row, w->n_rows);
    for (unsigned i = 0; i < w->n_rows; i++) {
        const char *name = arena_printf(a, "p%u", i / w->shape.rows);
        bytes key = bytes_of(name, strlen(name));
        w->rows[i] = (model_row){key, key_partition_prefix(w->x.n.o.partitioner, key, a)};
    }
    qsort(w->rows, w->n_rows, sizeof *w->rows, by_prefix);
    for (unsigned i = 0; i < w->n_rows; i++) {
        unsigned row = i % w->shape.rows;
        const uint8_t part = row ? PART_ROW : PART_STATIC;
        w->rows[i].key = arena_join(a, arena_join(a, w->rows[i].prefix, bytes_of(&part, 1)),
                                    row ? clustering_of(row, CK_END, a) : BYTES_EMPTY);
    }
}

/* Terms ascend as their numbers do. A segment's bounds cut off the last byte of a wide one. */
static bytes encode_term(unsigned column, unsigned number, uint8_t *room)
{
    size_t n = indexers[0][column].term_bytes;
    memset(room, 0xff, n);
    room[0] = (uint8_t)(number >> 8);
    room[n - 1] = (uint8_t)number;
    return bytes_of(room, n);
}

static bool row_matches(const model_row *r, const term_search *s)
{
    unsigned column = ((const piece_indexer *)s->index)->column - 1;
    uint8_t room[WIDE_BYTES];
    for (unsigned i = 0; i < r->cells[column].n; i++)
        if (search_takes_term(s, encode_term(column, r->cells[column].terms[i], room)))
            return true;
    return false;
}

static void merge_cell(world *w, unsigned row, unsigned column, model_cell c)
{
    if (c.timestamp > w->rows[row].cells[column].timestamp)
        w->rows[row].cells[column] = c;
    w->rows[row].changed_at = w->clock;
}

/* ---- writes ---- */

/* Timestamps are unique. Some are old, so that the mutation may lose. */
static int64_t draw_timestamp(world *w)
{
    w->clock++;
    return (below(w, 8) ? w->clock : below(w, (unsigned)w->clock)) << 24 | w->clock;
}

static uint32_t now_s(const world *w)
{
    return (uint32_t)(env_now_us(w->x.n.e) / SECOND_US);
}

static unsigned common_term(const world *w, unsigned i)
{
    return i * w->shape.terms / COMMON_TERMS;
}

static unsigned draw_term(world *w)
{
    return below(w, 4) ? below(w, w->shape.terms) : common_term(w, below(w, COMMON_TERMS));
}

/* A value, a tombstone, or a value that has expired. */
static cell draw_cell(world *w, unsigned row, unsigned column, int64_t timestamp, arena *a)
{
    cell c = {column + 1, .local_s = NO_DELETION_TIME, .timestamp = timestamp};
    model_cell kept = {timestamp, 1 + below(w, CELL_TERMS)};
    uint8_t *value = arena_alloc(a, CELL_TERMS * WIDE_BYTES);
    c.value = bytes_of(value, 0);
    for (unsigned i = 0; i < kept.n; i++) {
        kept.terms[i] = (uint16_t)draw_term(w);
        c.value.n += encode_term(column, kept.terms[i], value + c.value.n).n;
    }
    unsigned kind = below(w, 20);
    if (kind == 0)
        c = (cell){c.column, CELL_TOMBSTONE, NO_TTL, now_s(w), timestamp};
    else if (kind == 1)
        c = (cell){c.column, CELL_EXPIRING, 1, now_s(w) - 1, timestamp, .value = c.value};
    kept.n = c.flags ? 0 : kept.n;
    merge_cell(w, row, column, kept);
    return c;
}

static void apply(world *w, unsigned row, mutation m)
{
    const mutation *list = &m;
    err_info e = {0};
    m.table = TABLE;
    m.key = w->rows[row].partition_key;
    ok(storage_apply(w->x.n.s, REQUEST(w->x.n.e, NULL, &e), &list, 1, WRITE_LOGGED));
    w->is_compacted = false;
}

/* Writes some columns of up to n rows of one partition. */
static void write_rows(world *w, unsigned first, unsigned n)
{
    arena a;
    arena_init(&a, 4096);
    int64_t timestamp = draw_timestamp(w);
    mutation m = {.deletion = DELETION_NONE, .rows = arena_array(&a, row, n)};
    for (unsigned i = first, at = i % w->shape.rows; i < first + n && at < w->shape.rows;
         i++, at++) {
        row *r = at ? &m.rows[m.n_rows++] : (m.static_row = arena_new(&a, row));
        *r = (row){at ? clustering_of(at, CK_END, &a) : BYTES_NULL, LIVENESS_NONE, DELETION_NONE,
                   .cells = arena_array(&a, cell, COLUMNS)};
        for (unsigned column = 0, omitted = below(w, 4 * COLUMNS); column < COLUMNS; column++)
            if (column != omitted)
                r->cells[r->n_cells++] = draw_cell(w, i, column, timestamp, &a);
    }
    apply(w, first, m);
    arena_done(&a);
}

/* Deletes a row or a range of rows; or the partition, if `first` is its static row. */
static void delete_rows(world *w, unsigned first)
{
    arena *a = &w->x.arena;
    deletion d = {draw_timestamp(w), now_s(w)};
    unsigned at = first % w->shape.rows, left = w->shape.rows - at;
    unsigned n = !at ? left : 1 + below(w, 2) * below(w, MIN(left, 20));
    row one = {clustering_of(at, CK_END, a), LIVENESS_NONE, d};
    range_tombstone range = {clustering_of(at, CK_BEFORE, a),
                             clustering_of(at + n - 1, CK_AFTER, a), d};
    for (unsigned i = 0; i < n * COLUMNS; i++)
        merge_cell(w, first + i / COLUMNS, i % COLUMNS, (model_cell){d.timestamp});
    if (!at)
        apply(w, first, (mutation){.deletion = d});
    else if (n == 1)
        apply(w, first, (mutation){.deletion = DELETION_NONE, .n_rows = 1, .rows = &one});
    else
        apply(w, first, (mutation){.deletion = DELETION_NONE, .n_ranges = 1, .ranges = &range});
}

/* The changes are close together, so that one memtable has several of the same row. */
static void change_rows(world *w)
{
    unsigned span = 1 + below(w, w->n_rows), first = below(w, w->n_rows - span + 1);
    for (unsigned left = 1 + below(w, 40); left > 0; left--) {
        unsigned row = first + below(w, span);
        if (below(w, 4))
            write_rows(w, row, 1 + below(w, 30));
        else
            delete_rows(w, below(w, 30) ? row : row - row % w->shape.rows);
    }
}

static void write_all_rows(world *w)
{
    enum { AT_ONCE = 50 };
    for (unsigned first = 0; first < w->n_rows; first += w->shape.rows)
        for (unsigned at = 0; at < w->shape.rows; at += AT_ONCE)
            write_rows(w, first + at, AT_ONCE);
}

/* ---- the storage ---- */

static void declare_indexes(world *w)
{
    indexer *all[INDEXES];
    unsigned n = 0;
    for (unsigned i = 0; i < INDEXES; i++)
        if (w->declared[i])
            all[n++] = &w->declared[i]->base;
    storage_set_indexers(w->x.n.s, &TABLE, all, n);
}

/* Adds, drops or redefines an index. */
static void change_index(world *w)
{
    unsigned i = below(w, INDEXES);
    w->declared[i] = w->declared[i] && below(w, 2) ? NULL : &indexers[i][below(w, COLUMNS)];
    declare_indexes(w);
}

static void start(world *w)
{
    scene_start(&w->x);
    files_set_format(w->x.n.s, w->shape.is_legacy ? SSTABLE_FORMAT_2 : SSTABLE_FORMAT_4);
    declare_indexes(w);
}

static void stop(world *w)
{
    scene_stop(&w->x);
    for (unsigned i = 0; i < INDEXES * COLUMNS; i++)
        check(indexers[i / COLUMNS][i % COLUMNS].base.base.refs == 1);
}

static void flush(world *w)
{
    check(storage_flush(w->x.n.s, &TABLE, &w->x.n.err) == 0);
}

static void compact(world *w)
{
    check(storage_compact(w->x.n.s, &TABLE, &w->x.n.err) == 0);
    w->is_compacted = true;
}

static void note_file_shapes(world *w, const piece_indexer *by)
{
    table_version *v = table_version_ref(table_find(w->x.n.s, &TABLE));
    for (unsigned i = 0; i < v->n_sstables; i++) {
        terms_file *f = (terms_file *)attached_find(v->sstables[i], &terms_kind, &by->base.base);
        check(f);
        w->segments = MAX(w->segments, (unsigned)f->segments.n);
        w->levels = MAX(w->levels, f->segments.n ? f->segments.p[0].levels : 0);
        attached_file_unref(&f->base);
    }
    table_version_leave(w->x.n.s, v);
}

static uint64_t count_live_terms(const world *w, const piece_indexer *by)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < w->n_rows; i++)
        sum += w->rows[i].cells[by->column - 1].n;
    return sum;
}

/* Waits for the background task. Each SSTable then has a file for each index, and no other. */
static void check_files(world *w)
{
    storage_table_stats stats;
    unsigned expected = 0;
    env_sleep_us(w->x.n.e, 30 * SECOND_US);
    storage_stats(w->x.n.s, &TABLE, &stats);
    for (unsigned i = 0; i < INDEXES; i++) {
        const piece_indexer *by = w->declared[i];
        check(storage_has_built_index(w->x.n.s, &TABLE, i + 1) == (by != NULL));
        if (!by)
            continue;
        const terms_file_info *all;
        uint64_t postings = 0;
        unsigned n = storage_list_terms_files(w->x.n.s, &TABLE, &by->base.base, &w->x.arena, &all);
        for (unsigned k = 0; k < n; k++)
            postings += all[k].postings;
        check(n == stats.sstables && (!w->is_compacted || postings == count_live_terms(w, by)));
        note_file_shapes(w, by);
        expected += n;
    }
    check(scene_count_files(&w->x, "Terms") == expected);
}

/* ---- lookups ---- */

/* A term, the beginning of one, or one that is followed by a further byte. */
static bytes draw_bound(world *w, unsigned column, unsigned number, arena *a)
{
    bytes term = encode_term(column, MIN(number, UINT16_MAX), arena_alloc(a, WIDE_BYTES));
    unsigned kind = below(w, 6);
    return kind == 0   ? bytes_of(term.p, below(w, (unsigned)term.n))
           : kind == 1 ? arena_join(a, term, below(w, 2) ? BYTES_LIT("\0") : BYTES_LIT("\xff"))
                       : term;
}

/* Some searches use an index that is not declared, as a query does while the schema changes. */
static term_search draw_search(world *w, arena *a)
{
    const piece_indexer *by = w->declared[below(w, INDEXES)];
    if (!by || !below(w, 20))
        by = &indexers[below(w, INDEXES)][below(w, COLUMNS)];
    unsigned column = by->column - 1, number = draw_term(w), kind = below(w, 16);
    if (kind < 6)
        return (term_search){&by->base, TERM_EQUAL,
                             encode_term(column, number, arena_alloc(a, WIDE_BYTES))};
    if (kind == 6)
        return (term_search){&by->base, TERM_ANY};
    unsigned end = number + below(w, 1 + (w->shape.terms >> below(w, 8)));
    return (term_search){&by->base, TERM_RANGE,
                         below(w, 5) ? draw_bound(w, column, number, a) : BYTES_EMPTY,
                         below(w, 5) ? draw_bound(w, column, end, a) : BYTES_NULL,
                         below(w, 4) ? NULL : accept_most_terms};
}

/* One cursor, which is asked for the rows from `next` up to `end`. */
typedef struct walk {
    index_lookup q;
    unsigned next, end;
    int64_t opened_at;
    bool is_exact; /* it must list only rows that match */
    bool skips;    /* it passes over rows */
    bool is_disturbed;
    term_search also;    /* without an index: there is no second search */
    bool is_intersected; /* the cursor has got that */
    bool reports_stale;  /* it tells the cursor of the rows that do not match */
    unsigned stale_from; /* the first of those before `next` */
} walk;

static walk draw_walk(world *w, arena *a)
{
    walk k = {{TABLE, draw_search(w, a)}, 0, w->n_rows, w->clock, .skips = !below(w, 4)};
    unsigned kind = below(w, 4);
    if (kind == 0) {
        k.next = below(w, w->shape.partitions) * w->shape.rows;
        k.end = k.next + w->shape.rows;
        k.q.partition = w->rows[k.next].prefix;
        k.q.end = arena_join(a, k.q.partition, BYTES_LIT("\xff"));
    }
    if (below(w, 2))
        k.next += below(w, k.end - k.next);
    if (kind <= 1 && below(w, 2)) {
        k.end = k.next + below(w, k.end - k.next);
        k.q.end = w->rows[k.end].key;
    }
    k.is_exact = w->is_compacted && k.q.terms.match != TERM_ANY;
    k.q.start = w->rows[k.next].prefix;
    k.q.now_s = now_s(w);
    k.stale_from = k.next;
    k.reports_stale = k.q.terms.match != TERM_ANY && !k.q.terms.accepts && !k.skips && below(w, 2);
    if (!k.reports_stale && below(w, 2)) {
        k.also = draw_search(w, a);
        k.also.is_static = !below(w, 4);
    }
    return k;
}

/* A key that lies after the previous row, and not after the next one. */
static bytes draw_position(world *w, const walk *k, arena *a)
{
    const model_row *r = &w->rows[k->next];
    bool is_static = k->next % w->shape.rows == 0;
    if (below(w, 2))
        return r->key;
    if (is_static && (k->q.partition.p || below(w, 2)))
        return r->prefix;
    return k->next ? arena_join(a, r[-1].key, BYTES_LIT("\0")) : BYTES_EMPTY;
}

/* Whether the cursor's second search lets it leave out the next row. */
static bool fails_intersection(const world *w, const walk *k)
{
    const model_row *r = &w->rows[k->next - (k->also.is_static ? k->next % w->shape.rows : 0)];
    return k->is_intersected && (r->changed_at > k->opened_at || !row_matches(r, &k->also));
}

/* Advances over the rows that the cursor has left out, and over its candidate. */
static void pass_candidate(const world *w, walk *k, bytes key)
{
    for (; k->next < k->end && !(key.p && bytes_eq(w->rows[k->next].key, key)); k->next++)
        check(w->rows[k->next].changed_at > k->opened_at ||
              !row_matches(&w->rows[k->next], &k->q.terms) || fails_intersection(w, k));
    if (!key.p)
        return;
    check(k->next < k->end);
    check(!k->is_exact || row_matches(&w->rows[k->next], &k->q.terms));
    k->next++;
}

static void look_up(world *w);

/* What may happen while a cursor is open. */
static void disturb(world *w, walk *k)
{
    static void (*const ways[])(world *) = {change_rows, change_rows, look_up,
                                            flush,       compact,     change_index};
    ways[below(w, ARRAY_LEN(ways))](w);
    k->is_exact = false;
    k->is_disturbed = below(w, 2);
}

/* After the candidate before `next`: reports the rows since the last match, as they are now. */
static void report_stale(world *w, walk *k, index_cursor *c, bytes key)
{
    unsigned end = k->stale_from;
    while (end < k->next && !row_matches(&w->rows[end], &k->q.terms))
        end++;
    if (key.p && end == k->next && below(w, 8))
        return;
    if (end > k->stale_from)
        index_cursor_mark_stale(c, w->rows[k->stale_from].key, w->rows[end - 1].key);
    k->stale_from = k->next;
}

/* The choice has a complete count, which is the lowest, in either order of the searches. */
static void compare_searches(world *w, const walk *k, const request *rq)
{
    index_lookup other = k->q;
    other.terms = k->also;
    index_estimate one_way[] = {{&k->q}, {&other}}, other_way[] = {{&other}, {&k->q}};
    int first = index_compare_lookups(w->x.n.s, rq, one_way, 2, 100);
    check(first >= 0 && !one_way[first].is_partial);
    check(one_way[first].candidates <= one_way[!first].candidates);
    int second = index_compare_lookups(w->x.n.s, rq, other_way, 2, 100);
    check(second >= 0 && other_way[second].candidates <= other_way[!second].candidates);
}

static void follow(world *w, walk k, arena *a)
{
    index_cursor *c;
    err_info e = {0};
    const request *rq = REQUEST(w->x.n.e, a, &e);
    if (k.also.index)
        compare_searches(w, &k, rq);
    ok(index_cursor_open(w->x.n.s, rq, &k.q, &c));
    while (k.next < k.end) {
        bytes key;
        if (k.also.index && !k.is_intersected && below(w, 2)) {
            index_cursor_intersect(c, &k.also);
            k.is_intersected = true;
        }
        if (k.is_disturbed && !below(w, 4))
            disturb(w, &k);
        ok(index_cursor_seek(c, draw_position(w, &k, a), &key));
        pass_candidate(w, &k, key);
        if (k.reports_stale)
            report_stale(w, &k, c, key);
        k.next += k.skips && !below(w, 4) ? below(w, 1 + w->n_rows / 8) : 0;
    }
    index_cursor_close(c);
}

static void look_up_once(world *w, bool is_disturbed)
{
    arena a;
    arena_init(&a, 4096);
    walk k = draw_walk(w, &a);
    k.is_disturbed = is_disturbed;
    follow(w, k, &a);
    arena_done(&a);
}

static void look_up(world *w)
{
    for (unsigned i = 0; i < 8; i++)
        look_up_once(w, false);
}

/* Lists all rows of a search in a compacted table, and returns how many entries that examined. */
static uint64_t look_up_all(world *w, term_search search)
{
    storage_table_stats before, after;
    arena a;
    arena_init(&a, 4096);
    storage_stats(w->x.n.s, &TABLE, &before);
    follow(w, (walk){{TABLE, search}, 0, w->n_rows, w->clock, .is_exact = true}, &a);
    storage_stats(w->x.n.s, &TABLE, &after);
    arena_done(&a);
    return after.entries_examined - before.entries_examined;
}

static uint64_t look_up_term(world *w, const piece_indexer *by, unsigned number)
{
    uint8_t room[WIDE_BYTES];
    return look_up_all(
        w, (term_search){&by->base, TERM_EQUAL, encode_term(by->column - 1, number, room)});
}

/* A rare term is found without a scan. */
static void check_files_are_used(world *w)
{
    for (unsigned i = 0; i < INDEXES; i++)
        check(look_up_term(w, w->declared[i], 1) < w->n_rows / 4);
}

/* A cursor begins at each row of the common terms, and so at each edge of a chunk or a segment. */
static void resume_at_each_row(world *w, const piece_indexer *by)
{
    uint8_t room[WIDE_BYTES];
    arena a;
    arena_init(&a, 4096);
    for (unsigned term = 0; term < COMMON_TERMS; term++) {
        term_search s = {&by->base, TERM_EQUAL,
                         encode_term(by->column - 1, common_term(w, term), room)};
        for (unsigned i = 0; i + 1 < w->n_rows; i++)
            if (row_matches(&w->rows[i], &s))
                follow(w, (walk){{TABLE, s, w->rows[i + 1].key}, i, i + 1, w->clock}, &a);
        arena_reset(&a);
    }
    arena_done(&a);
}

/* ---- random histories ---- */

static void restart(world *w)
{
    stop(w);
    start(w);
}

static void look_up_disturbed(world *w)
{
    for (unsigned i = 0; i < 4; i++)
        look_up_once(w, true);
}

static void rebuild(world *w)
{
    check(storage_rebuild_index(w->x.n.s, &TABLE, 1 + below(w, INDEXES), &w->x.n.err) == 0);
}

static void switch_compaction(world *w)
{
    storage_enable_compaction(w->x.n.s, &TABLE, !storage_compaction_enabled(w->x.n.s, &TABLE));
}

static void declare_both(world *w)
{
    for (unsigned i = 0; i < INDEXES; i++)
        w->declared[i] = &indexers[i][i];
    declare_indexes(w);
}

/* In a compacted table, an estimate is near the number of matching rows. Returns false if not. */
static bool is_estimate_near(world *w, term_search search, unsigned first)
{
    arena a;
    err_info e = {0};
    arena_init(&a, 4096);
    const index_lookup q = {TABLE, search, .start = w->rows[first].key};
    index_estimate found = {&q};
    uint64_t matches = 0;
    check(index_compare_lookups(w->x.n.s, REQUEST(w->x.n.e, &a, &e), &found, 1, 100) == 0);
    arena_done(&a);
    for (unsigned i = first; i < w->n_rows; i++)
        matches += row_matches(&w->rows[i], &search);
    return found.candidates <= 4 * matches + 40 && matches <= 4 * found.candidates + 40;
}

static void check_estimates(world *w, const piece_indexer *by)
{
    uint8_t low[WIDE_BYTES], high[WIDE_BYTES];
    for (unsigned i = 0; i < 40; i++) {
        const unsigned term = draw_term(w), first = below(w, 2) * below(w, w->n_rows / 2);
        const unsigned end = MIN(term + 1 + below(w, w->shape.terms >> below(w, 4)), UINT16_MAX);
        term_search s = {&by->base, TERM_EQUAL, encode_term(by->column - 1, term, low)};
        check(is_estimate_near(w, s, first));
        s = (term_search){s.index, TERM_RANGE, s.from, encode_term(by->column - 1, end, high)};
        check(is_estimate_near(w, s, first));
    }
}

static void fill_and_compact(world *w)
{
    declare_both(w);
    write_all_rows(w);
    look_up(w);
    flush(w);
    change_rows(w);
    compact(w);
    check_files(w);
    check_files_are_used(w);
}

static void search_full_table(world *w)
{
    w->x.n.s->o.large_value_bytes = 0; /* estimates take blocks to have equally many rows */
    fill_and_compact(w);
    for (unsigned i = 0; i < 10; i++)
        look_up(w);
    for (unsigned i = 0; i < INDEXES; i++) {
        check_estimates(w, w->declared[i]);
        resume_at_each_row(w, w->declared[i]);
        look_up_all(w, (term_search){&w->declared[i]->base, TERM_RANGE, BYTES_EMPTY,
                                     .accepts = accept_most_terms});
    }
}

static void live_history(void *arg)
{
    static void (*const steps[])(world *) = {
        change_rows, change_rows, change_rows,  change_rows,       change_rows,
        change_rows, flush,       flush,        compact,           restart,
        rebuild,     check_files, change_index, look_up_disturbed, switch_compaction};
    world *w = arg;
    start(w);
    for (unsigned i = 0; i < w->shape.steps; i++) {
        if (i == w->shape.steps / 3)
            search_full_table(w);
        steps[below(w, ARRAY_LEN(steps))](w);
        look_up(w);
    }
    compact(w);
    look_up(w);
    check_files(w);
    memset(w->declared, 0, sizeof w->declared);
    declare_indexes(w);
    check_files(w);
    stop(w);
    check(w->x.warnings == 0);
    check(w->segments >= w->shape.segments && w->levels >= w->shape.levels);
}

/* ---- damaged files ---- */

typedef enum damage { MISSING, TRUNCATED, FOREIGN, FLIPPED, FLIPPED_WHILE_OPEN } damage;

static const char *path_of_file(world *w, unsigned index)
{
    const terms_file_info *all;
    arena *a = &w->x.arena;
    check(storage_list_terms_files(w->x.n.s, &TABLE, &w->declared[index]->base.base, a, &all) == 1);
    int stem = (int)(strrchr(all->sstable_path, '-') - all->sstable_path);
    return arena_printf(a, "%.*s-%016x-Terms.idx", stem, all->sstable_path, index + 1);
}

static bytes read_whole(world *w, const char *path)
{
    bytes content;
    check(env_read_file(w->x.n.e, path, 1 << 20, &w->x.arena, &content, &w->x.n.err) == 0);
    return content;
}

/* Reads the filter and the lists of the first index's file. It stops at a new warning, so that no
 * later lookup asks for the rebuild. */
static void look_up_every_list(world *w)
{
    const piece_indexer *by = w->declared[0];
    unsigned warnings = w->x.warnings;
    look_up_all(w, (term_search){&by->base, TERM_RANGE, BYTES_EMPTY, .accepts = accept_most_terms});
    if (w->x.warnings == warnings)
        look_up_all(w, (term_search){&by->base, TERM_RANGE, BYTES_EMPTY});
    for (unsigned i = 0; i < COMMON_TERMS && w->x.warnings == warnings; i++)
        look_up_term(w, by, common_term(w, i));
}

/* The first index's file is damaged at this offset, or replaced by `foreign`. */
static void survive_damage(world *w, damage kind, size_t offset, bytes foreign)
{
    const char *path = path_of_file(w, 0);
    bytes sound = read_whole(w, path);
    w->x.warnings = 0;
    stop(w);
    if (kind == FLIPPED_WHILE_OPEN)
        start(w);
    if (kind == MISSING)
        check(env_unlink(w->x.n.e, path, NULL) == 0);
    else if (kind == TRUNCATED || kind == FOREIGN)
        check(env_write_file(w->x.n.e, path, kind == FOREIGN ? foreign : bytes_of(sound.p, offset),
                             NULL) == 0);
    else
        check(sim_corrupt(w->x.n.sim, path, offset, below(w, 8)) == 0);
    bytes damaged = kind == MISSING ? BYTES_EMPTY : read_whole(w, path);
    if (kind != FLIPPED_WHILE_OPEN)
        start(w);
    look_up_every_list(w);
    if (kind == FLIPPED_WHILE_OPEN && !w->x.warnings) { /* that part was in memory */
        restart(w);
        look_up_every_list(w);
    }
    check_files(w);
    check(w->x.warnings == (kind != MISSING) && !bytes_eq(read_whole(w, path), damaged));
    look_up_every_list(w);
    check_files_are_used(w);
    check(w->x.warnings == (kind != MISSING) && w->x.n.failures == 0);
}

static void damage_files(void *arg)
{
    enum { PLACES = 24 };
    world *w = arg;
    start(w);
    fill_and_compact(w);
    bytes of_other_sstable = read_whole(w, path_of_file(w, 0));
    fill_and_compact(w);
    survive_damage(w, MISSING, 0, BYTES_NULL);
    survive_damage(w, FOREIGN, 0, of_other_sstable);
    survive_damage(w, FOREIGN, 0, read_whole(w, path_of_file(w, 1)));
    size_t size = read_whole(w, path_of_file(w, 0)).n;
    for (size_t i = 0; i <= 4; i++)
        survive_damage(w, TRUNCATED, (size - 1) * i / 4, BYTES_NULL);
    for (size_t i = 0; i <= PLACES; i++)
        survive_damage(w, i % 2 ? FLIPPED_WHILE_OPEN : FLIPPED, (size - 1) * i / PLACES,
                       BYTES_NULL);
    stop(w);
}

/* ---- dropped indexes ---- */

typedef struct delayed_drop {
    world *w;
    int64_t delay_us;
    bool is_done;
} delayed_drop;

static void co_fn drop_later(void *arg)
{
    delayed_drop *d = arg;
    env_sleep_us(d->w->x.n.e, d->delay_us);
    memset(d->w->declared, 0, sizeof d->w->declared);
    declare_indexes(d->w);
    d->is_done = true;
}

/* A terms file without a descriptor cannot be read once it is deleted. That is no damage. */
static void verify_beside_drops(void *arg)
{
    world *w = arg;
    w->x.n.o.max_open_sstables = 1;
    start(w);
    fill_and_compact(w);
    for (int64_t delay_us = 1; delay_us < SECOND_US; delay_us += delay_us / 4 + 1) {
        delayed_drop d = {w, delay_us};
        storage_verified found;
        env_spawn(w->x.n.e, drop_later, &d);
        check(storage_verify_with(w->x.n.s, &w->x.rq, &TABLE, &(verify_options){0}, &found) == 0);
        check(found.n_faults == 0 && w->x.warnings == 0);
        while (!d.is_done)
            env_sleep_us(w->x.n.e, delay_us);
        declare_both(w);
        check_files(w);
    }
    stop(w);
}

/* ---- running ---- */

static void run_seeds(void (*fn)(void *), shape s)
{
    for (uint64_t seed = first_seed; seed < first_seed + n_seeds; seed++) {
        world w = {.shape = s};
        if (n_seeds > 1)
            fprintf(stderr, "seed %llu\n", (unsigned long long)seed);
        scene_init(&w.x, seed);
        random_seed(&w.random, seed);
        w.x.n.o.block_cache_bytes = seed % 2 << 20;
        w.x.n.o.memtable_bytes = 16 << 20; /* an open cursor holds its memtables */
        w.x.n.o.compaction_bytes = s.build_bytes;
        w.x.n.o.mutation_bytes = w.x.n.o.segment_bytes / 2;
        make_rows(&w);
        check(sim_run_main(w.x.n.sim, fn, &w));
        scene_done(&w.x);
    }
}

static void test_small_partitions(void **state)
{
    (void)state;
    run_seeds(live_history, (shape){150, 4, .terms = 40, .steps = 200});
}

static void test_format_1(void **state)
{
    (void)state;
    run_seeds(live_history, (shape){10, 80, .terms = 600, .steps = 60, .is_legacy = true});
}

static void test_segments(void **state)
{
    (void)state;
    run_seeds(live_history, (shape){5, 500, .terms = 1000, .steps = 60, .build_bytes = 200 << 10,
                                    .segments = 3, .levels = 1});
}

/* A search that tests each term has more lists than it may unite. */
static void test_many_terms(void **state)
{
    (void)state;
    run_seeds(live_history, (shape){8, 900, .terms = 30000, .steps = 15, .levels = 2});
}

static void test_damaged_files(void **state)
{
    (void)state;
    run_seeds(damage_files, (shape){4, 250, .terms = 1000});
}

static void test_verify_beside_drops(void **state)
{
    (void)state;
    run_seeds(verify_beside_drops, (shape){4, 50, .terms = 1000});
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_small_partitions), cmocka_unit_test(test_format_1),
        cmocka_unit_test(test_segments),         cmocka_unit_test(test_many_terms),
        cmocka_unit_test(test_damaged_files),    cmocka_unit_test(test_verify_beside_drops)};
    if (argc > 2) {
        first_seed = strtoull(argv[1], NULL, 10);
        n_seeds = strtoull(argv[2], NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
