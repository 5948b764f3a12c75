/* Operations that build and read terms files. See scene.h. */
#include "storage/maintenance/maintenance.h"
#include "storage/sstable/sstable.h"
#include "tests/unit/storage/piece_indexer.h"
#include "tests/unit/storage/sweeps/scene.h"

enum { NUMBER = 1, TERM_BYTES = 2, RETRY_US = 70000000 };
static piece_indexer pieces = PIECE_INDEXER(NUMBER, 1, TERM_BYTES);

/* ---- searches ---- */

/* Values begin with hexadecimal digits, most of them zeros. */
static const term_search SEARCHES[] = {
    {&pieces.base, TERM_EQUAL, {(const uint8_t *)"00", 2}},
    {&pieces.base, TERM_RANGE, {(const uint8_t *)"1", 1}, {(const uint8_t *)"\xc0", 1}}};
/* For each search, the keys of the rows that match. No operation changes them. */
static buf matches[ARRAY_LEN(SEARCHES)];

static bool row_matches(const row *r, const term_search *s, arena *a)
{
    term_list terms = piece_indexer_terms(s->index, BYTES_NULL, r, a);
    for (uint32_t i = 0; i < terms.n; i++)
        if (search_takes_term(s, terms.p[i]))
            return true;
    return false;
}

static void note_partition(scene *x, const partition *p, const term_search *s, buf *out)
{
    arena *a = &x->arena;
    bytes rows = arena_join(a, key_partition_prefix(x->n.o.partitioner, p->key, a),
                            bytes_of(&(uint8_t){PART_ROW}, 1));
    for (uint32_t i = 0; i < p->n_rows; i++)
        if (row_matches(p->rows[i], s, a))
            buf_vbytes(out, arena_join(a, rows, p->rows[i]->clustering));
}

static void note_matches(scene *x)
{
    const read_command c = {
        .table = TABLE, .limit = UINT32_MAX, .partition_limit = UINT32_MAX, .now_s = 1};
    read_result *all;
    check(storage_read(x->n.s, &x->rq, &c, &all) == 0);
    for (size_t i = 0; i < ARRAY_LEN(SEARCHES); i++) {
        matches[i].n = 0;
        for (uint32_t k = 0; k < all->n_partitions; k++)
            note_partition(x, &all->partitions[k], &SEARCHES[i], &matches[i]);
        check(matches[i].n > 0);
    }
}

/* Stale candidates depend on the files, so it only checks that no match is missed. */
static int find_matches(scene *x, const term_search *s, reader left)
{
    index_cursor *c = NULL;
    bytes from = BYTES_EMPTY, wanted = rd_vbytes(&left), key;
    int r = index_cursor_open(x->n.s, &x->rq, &(index_lookup){TABLE, *s}, &c);
    while (r == 0 && (r = index_cursor_seek(c, from, &key)) == 0 && key.p) {
        if (wanted.p && bytes_eq(key, wanted))
            wanted = rd_left(&left) ? rd_vbytes(&left) : BYTES_NULL;
        from = arena_join(&x->arena, key, BYTES_LIT("\0"));
    }
    index_cursor_close(c);
    check(r < 0 || !wanted.p);
    return r;
}

static int search(scene *x)
{
    int r = 0;
    for (size_t i = 0; i < ARRAY_LEN(SEARCHES) && r == 0; i++)
        r = find_matches(x, &SEARCHES[i], reader_of(buf_view(&matches[i])));
    return r;
}

/* ---- operations ---- */

/* The first call after a start opens the files that exist. */
static void declare(scene *x)
{
    storage_set_indexers(x->n.s, &TABLE, &(indexer *){&pieces.base}, 1);
}

/* The index is right, and gets all its files by itself. Returns their number. */
static unsigned await_files(scene *x)
{
    storage_table_stats stats;
    const terms_file_info *files;
    declare(x);
    check(search(x) == 0);
    env_sleep_us(x->n.e, RETRY_US);
    storage_stats(x->n.s, &TABLE, &stats);
    unsigned n = storage_list_terms_files(x->n.s, &TABLE, &pieces.base.base, &x->arena, &files);
    check(n == stats.sstables && storage_has_built_index(x->n.s, &TABLE, NUMBER));
    return n;
}

/* An SSTable whose publication has failed keeps its files until the next start. */
static void check_index(scene *x)
{
    await_files(x);
    check(scene_count_files(x, ".idx" SSTABLE_UNNAMED) == 0);
    scene_stop(x);
    scene_start(x);
    x->warnings = 0;
    unsigned n = await_files(x);
    check(scene_count_files(x, "Terms") == n && x->warnings == 0);
}

static void build_files(scene *x)
{
    note_matches(x);
    await_files(x);
}

/* The next start replays these rows into a memtable that lacks the index. */
static void build_and_write(scene *x)
{
    build_files(x);
    scene_write(x, &TABLE, 5, 10);
    note_matches(x);
}

static int declare_and_search(scene *x)
{
    declare(x);
    return search(x);
}

static int build_in_background(scene *x)
{
    declare(x);
    env_sleep_us(x->n.e, 1000000);
    return search(x);
}

static int rebuild_and_search(scene *x)
{
    declare(x);
    int r = storage_rebuild_index(x->n.s, &TABLE, NUMBER, &x->n.err);
    return r < 0 ? r : search(x);
}

static int flush_and_search(scene *x)
{
    declare(x);
    int r = storage_flush(x->n.s, &TABLE, &x->n.err);
    return r < 0 ? r : search(x);
}

static int compact_and_search(scene *x)
{
    declare(x);
    int r = storage_compact(x->n.s, &TABLE, &x->n.err);
    return r < 0 ? r : search(x);
}

const operation index_operations[] = {
    {"build terms files", build_in_background, note_matches, check_index},
    {"open terms files and search", declare_and_search, build_files, check_index},
    {"rebuild terms files", rebuild_and_search, build_files, check_index},
    {"flush with an index", flush_and_search, build_and_write, check_index},
    {"compact with an index", compact_and_search, build_files, check_index},
    {0},
};
