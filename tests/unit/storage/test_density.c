/* SSTable format 3 in a storage: when a file is dense, what damage to the new parts does,
 * which files a read opens, and how blocks with a dictionary are streamed. */
#include "model/key.h"
#include "storage/compaction/compactor_internal.h"
#include "storage/compaction/merge.h"
#include "storage/files/files.h"
#include "storage/flush/space.h"
#include "storage/maintenance/intake.h"
#include "storage/maintenance/maintenance.h"
#include "storage/maintenance/staging.h"
#include "storage/sstable/block/block_run.h"
#include "storage/sstable/sstable_internal.h"
#include "storage/table/table.h"
#include "tests/fuzz/harness/memory.h"
#include "tests/unit/storage/files_read.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

enum { ROWS = 3000, VALUE_BYTES = 160, WINDOWS = 6, WINDOW = 100 };
static const key_range ALL = {{(const uint8_t *)"", 0}, {NULL, 0}};

typedef struct scene {
    node n;
    arena arena;
    unsigned alphabet; /* the values are random, with so many different bytes; 0: sentences */
} scene;

static void open_with(scene *x, compression_params compression)
{
    storage_table_options o = storage_table_defaults();
    o.compaction.enabled = false;
    o.compression = compression;
    storage_set_table(x->n.s, &TABLE, &o);
    storage_set_table(x->n.s, &OTHER, &o);
}

static uint64_t next_draw(uint64_t *state)
{
    *state = *state * 6364136223846793005u + 1442695040888963407u;
    return *state >> 33;
}

/* Words from a vocabulary that is much larger than a block. */
static bytes value_of(const scene *x, uint32_t number, uint8_t room[VALUE_BYTES])
{
    enum { WORD_BYTES = 10, WORDS = 1000 };
    uint64_t row_state = number, word_state = 0;
    for (size_t i = 0; i < VALUE_BYTES; i++) {
        if (i % WORD_BYTES == 0)
            word_state = next_draw(&row_state) % WORDS;
        room[i] = (uint8_t)(x->alphabet ? next_draw(&row_state) % x->alphabet
                                        : 'a' + next_draw(&word_state) % 26);
    }
    return bytes_of(room, VALUE_BYTES);
}

static void apply(scene *x, mutation m, uint32_t partition)
{
    const mutation *list = &m;
    m.table = TABLE;
    m.key = bytes_of(&partition, sizeof partition);
    check(storage_apply(x->n.s, REQUEST(x->n.e, NULL, &x->n.err), &list, 1, WRITE_VOLATILE) == 0);
}

static void put_row(scene *x, uint32_t partition, bytes clustering, int64_t timestamp)
{
    uint8_t room[VALUE_BYTES];
    cell c = {1, .local_s = NO_DELETION_TIME, .timestamp = timestamp,
              .value = value_of(x, partition, room)};
    row r = {clustering,
             {timestamp, NO_TTL, NO_DELETION_TIME},
             DELETION_NONE,
             .n_cells = 1,
             .cells = &c};
    apply(x, (mutation){.deletion = DELETION_NONE, .n_rows = 1, .rows = &r}, partition);
}

static sstable *newest_file(scene *x, const uuid *table)
{
    return table_find(x->n.s, table)->version->sstables[0];
}

static sstable *flush_rows(scene *x, uint32_t rows, int64_t timestamp)
{
    for (uint32_t i = 0; i < rows; i++)
        put_row(x, i, CLUSTERING_EMPTY, timestamp);
    check(storage_flush(x->n.s, &TABLE, &x->n.err) == 0);
    return newest_file(x, &TABLE);
}

static sstable *compact(scene *x)
{
    check(storage_compact(x->n.s, &TABLE, &x->n.err) == 0);
    return newest_file(x, &TABLE);
}

/* The table's only file, as dense as its values allow. */
static sstable *compact_rows(scene *x, uint32_t rows)
{
    flush_rows(x, rows, 1);
    return compact(x);
}

static bool is_dense(const sstable *t)
{
    return sstable_get_encoding(t).compression == COMPRESSION_ZSTD;
}

/* Each row is right, or its read fails as corrupt. Returns how many failed. */
static unsigned read_rows(scene *x, const uuid *table)
{
    unsigned failed = 0;
    for (uint32_t i = 0; i < ROWS; i += 7) {
        uint8_t room[VALUE_BYTES];
        read_result *got;
        read_command c = {*table, bytes_of(&i, sizeof i), .limit = 1, .partition_limit = 1};
        const int r = storage_read(x->n.s, REQUEST(x->n.e, &x->arena, &x->n.err), &c, &got);
        check(r == ERR_CORRUPT ||
              (r == 0 && got->live_rows == 1 &&
               bytes_eq(got->partitions->rows[0]->cells->value, value_of(x, i, room))));
        failed += r < 0;
    }
    return failed;
}

static unsigned count_faults(scene *x, const uuid *table)
{
    storage_verified v;
    check(storage_verify_with(x->n.s, REQUEST(x->n.e, &x->arena, &x->n.err), table,
                              &(verify_options){0}, &v) == 0);
    return v.n_faults;
}

/* Rewrites the table as one file, and checks its rows. */
static sstable *rewrite_as(scene *x, unsigned format)
{
    files_set_format(x->n.s, format);
    check(storage_upgrade_until(x->n.s, &TABLE, true, 0, &x->n.err) == 0);
    check(read_rows(x, &TABLE) == 0 && sstable_format(newest_file(x, &TABLE)) == format);
    return newest_file(x, &TABLE);
}

/* ---- sizes ---- */

static void text_gets_a_dictionary_main(scene *x)
{
    const sstable *t = compact_rows(x, ROWS);
    const uint64_t size = sstable_size(t);
    check(sstable_get_encoding(t).dictionary_bytes && read_rows(x, &TABLE) == 0);
    check(sstable_get_encoding(t).compression == COMPRESSION_ZSTD && count_faults(x, &TABLE) == 0);
    check(2 * size < sstable_size(rewrite_as(x, SSTABLE_FORMAT_2)));
    check(sstable_size(rewrite_as(x, SSTABLE_FORMAT_3)) == size);
}

static void random_values_get_none_main(scene *x)
{
    x->alphabet = 256;
    const sstable *t = compact_rows(x, ROWS);
    const uint64_t size = sstable_size(t);
    check(!sstable_get_encoding(t).dictionary_bytes);
    check(1000 * size <= 1001 * sstable_size(rewrite_as(x, SSTABLE_FORMAT_2)));
}

static void a_dictionary_must_beat_plain_zstandard_main(scene *x)
{
    x->alphabet = 16;
    const uint64_t size = sstable_size(flush_rows(x, ROWS, 1));
    const sstable *t = compact(x);
    check(is_dense(t) && !sstable_get_encoding(t).dictionary_bytes);
    check(sstable_size(t) < size / 10 * 7 && read_rows(x, &TABLE) == 0);
    open_with(x, (compression_params){COMPRESSION_LZ4, 16 << 10});
    check(storage_recompress(x->n.s, &TABLE, &x->n.err) == 0 && !is_dense(newest_file(x, &TABLE)));
}

/* Leaves the free space that writes need, but reserves most of it. */
static void make_tight(scene *x)
{
    x->n.s->o.reserve_bytes = 90 << 20;
    sim_disk_space(x->n.sim, 100 << 20);
    check(space_measure(x->n.s) && space_slack_share(x->n.s) < SPACE_TIGHT);
}

static void a_small_saving_counts_only_on_a_tight_disk_main(scene *x)
{
    x->alphabet = 64;
    check(!is_dense(compact_rows(x, ROWS)));
    make_tight(x);
    check(is_dense(compact(x)) && !sstable_get_encoding(newest_file(x, &TABLE)).dictionary_bytes);
}

/* ---- which files are dense ---- */

/* Merges the n newest files as the compactor would, and returns the newest output. */
static sstable *merge_newest(scene *x, unsigned n, unsigned level)
{
    storage_table *t = table_find(x->n.s, &TABLE);
    unsigned *files = arena_array(&x->arena, unsigned, n);
    for (unsigned i = 0; i < n; i++)
        files[i] = i;
    const compaction_plan p =
        compactor_plan(t->version, &(strategy_choice){n, files, level}, &x->arena);
    compactor_hold(x->n.s, t);
    check(merge_run(x->n.s, t, &p, &x->n.err) == 0);
    compactor_release(x->n.s, t);
    check(read_rows(x, &TABLE) == 0);
    return newest_file(x, &TABLE);
}

static sstable *merge_all(scene *x)
{
    return merge_newest(x, table_find(x->n.s, &TABLE)->version->n_sstables, 0);
}

/* The data of a few flushes exceeds it. */
static void shrink_memory(scene *x)
{
    x->n.s->o.memory_bytes = 1 << 20;
}

static void data_that_fits_in_memory_gets_lz4_main(scene *x)
{
    storage_scrubbed told;
    check(!is_dense(flush_rows(x, ROWS, 1)) && !is_dense(flush_rows(x, ROWS, 2)));
    check(!is_dense(merge_newest(x, 2, 0)));
    check(storage_scrub(x->n.s, &TABLE, false, &told, &x->n.err) == 0);
    check(!is_dense(newest_file(x, &TABLE)) && is_dense(compact(x)));
}

static void large_runs_are_dense_beyond_the_memory_main(scene *x)
{
    shrink_memory(x);
    check(!is_dense(flush_rows(x, 4 * ROWS, 1)));
    check(is_dense(flush_rows(x, 30 * ROWS, 2)));
    check(!is_dense(flush_rows(x, ROWS, 3)) && !is_dense(flush_rows(x, ROWS, 4)));
    check(!is_dense(merge_newest(x, 2, 0)));
    check(!is_dense(flush_rows(x, 2 * ROWS, 5)) && is_dense(merge_newest(x, 2, 0)));
}

static void all_shards_of_a_large_merge_are_dense_main(scene *x)
{
    x->n.s->o.shard_bytes = 384 << 10;
    flush_rows(x, 32 * ROWS, 1);
    shrink_memory(x);
    merge_all(x);
    const storage_table *t = table_find(x->n.s, &TABLE);
    check(t->version->n_sstables > 16);
    for (unsigned i = 0; i < t->version->n_sstables; i++)
        check(is_dense(t->version->sstables[i]));
}

/* Returns how many compactions have ended when the table has nothing left to do. */
static uint64_t let_compactions_run(scene *x)
{
    compaction_totals totals;
    storage_enable_compaction(x->n.s, &TABLE, true);
    env_sleep_us(x->n.e, 200000000);
    storage_enable_compaction(x->n.s, &TABLE, false);
    storage_compaction_totals(x->n.s, &totals);
    return totals.completed;
}

/* Random values stay in LZ4, and are not tried again. */
static void an_outgrown_run_is_rewritten_once_main(scene *x)
{
    const storage_table *t = table_find(x->n.s, &TABLE);
    x->n.s->o.memory_bytes = 8 << 20;
    flush_rows(x, 8 * ROWS, 1);
    x->alphabet = 256;
    flush_rows(x, 3 * ROWS, 2);
    check(let_compactions_run(x) == 0);
    x->n.s->o.memory_bytes /= 2;
    check(let_compactions_run(x) == 0);
    x->n.s->o.memory_bytes /= 2;
    check(let_compactions_run(x) == 2 && t->version->n_sstables == 2);
    check(is_dense(t->version->sstables[0]) + is_dense(t->version->sstables[1]) == 1);
}

static void a_large_level_is_dense_main(scene *x)
{
    sstable_set_level(flush_rows(x, 20 * ROWS, 1), 2);
    shrink_memory(x);
    flush_rows(x, ROWS, 2);
    check(!is_dense(merge_newest(x, 1, 1)) && is_dense(merge_newest(x, 1, 2)));
}

static void use_time_windows(scene *x)
{
    storage_table_options o = storage_table_defaults();
    o.compaction.strategy = STRATEGY_TIME_WINDOW;
    o.compaction.enabled = false;
    o.compaction.window = WINDOW;
    storage_set_table(x->n.s, &TABLE, &o);
}

static void a_whole_time_window_is_dense_main(scene *x)
{
    use_time_windows(x);
    check(!is_dense(flush_rows(x, 40 * ROWS, 1)));
    shrink_memory(x);
    check(!is_dense(flush_rows(x, ROWS, WINDOW)) && is_dense(merge_newest(x, 1, 0)));
    check(is_dense(flush_rows(x, ROWS, 2 * WINDOW))); /* it may be the only flush */
    flush_rows(x, 3 * ROWS, 2 * WINDOW + 1);
    check(!is_dense(flush_rows(x, ROWS, 2 * WINDOW + 2)));
}

static void a_tight_disk_makes_every_file_dense_main(scene *x)
{
    flush_rows(x, ROWS, 1);
    flush_rows(x, ROWS, 2);
    make_tight(x);
    check(is_dense(merge_newest(x, 2, 0)) && is_dense(flush_rows(x, ROWS, 3)));
}

static void other_programs_can_make_the_disk_tight_main(scene *x)
{
    const uint64_t size = sstable_size(flush_rows(x, 8 * ROWS, 1));
    x->n.s->o.disk_bytes = 1000 * size;
    sim_disk_space(x->n.sim, 100 * size);
    check(space_measure(x->n.s) && !is_dense(flush_rows(x, ROWS, 2)));
    sim_disk_space(x->n.sim, 7 * size);
    check(space_measure(x->n.s) && space_slack_share(x->n.s) > 2 * SPACE_TIGHT);
    check(is_dense(flush_rows(x, ROWS, 3)));
}

/* As after an upgrade from 0.7.0, all files are dense. The disk is not tight, but LZ4 would make it
 * so. */
static void dense_files_grow_only_into_ample_space_main(scene *x)
{
    const uint64_t size = sstable_size(compact_rows(x, 8 * ROWS));
    flush_rows(x, 10, 2);
    sim_disk_space(x->n.sim, size / 2 * 3);
    check(space_measure(x->n.s) && space_slack_share(x->n.s) > 2 * SPACE_TIGHT);
    merge_all(x);
    check(table_find(x->n.s, &TABLE)->version->bytes < size / 10 * 11);
    sim_disk_space(x->n.sim, 1000 * size);
    flush_rows(x, 10, 3);
    check(!is_dense(merge_all(x)));
}

static void a_rewrite_of_one_file_keeps_its_method_main(scene *x)
{
    const uint64_t size = sstable_size(compact_rows(x, ROWS));
    const key_range most = {BYTES_LIT("\x08"), BYTES_NULL};
    storage_scrubbed told;
    check(storage_scrub(x->n.s, &TABLE, false, &told, &x->n.err) == 0);
    check(storage_collect_garbage(x->n.s, &TABLE, true, &x->n.err) == 0);
    check(sstable_size(newest_file(x, &TABLE)) <= size);
    check(storage_cleanup(x->n.s, &TABLE, &most, 1, &x->n.err) == 0);
    check(sstable_size(newest_file(x, &TABLE)) < size);
}

static sstable_encoding recompress(scene *x, compression_params p)
{
    p.chunk_bytes = compression_params_default.chunk_bytes;
    open_with(x, p);
    check(storage_recompress(x->n.s, &TABLE, &x->n.err) == 0 && read_rows(x, &TABLE) == 0);
    return sstable_get_encoding(newest_file(x, &TABLE));
}

static void a_named_method_is_used_main(scene *x)
{
    flush_rows(x, ROWS, 1);
    sstable_encoding e =
        recompress(x, (compression_params){COMPRESSION_LZ4, .dictionary = DICTIONARY_ALWAYS});
    check(e.compression == COMPRESSION_LZ4 && e.dictionary_bytes > 4096);
    e = recompress(x, (compression_params){COMPRESSION_LZ4, .dictionary = DICTIONARY_NEVER});
    check(e.compression == COMPRESSION_LZ4 && e.dictionary_bytes == 0);
    e = recompress(x, (compression_params){COMPRESSION_ZSTD, .dictionary = DICTIONARY_ALWAYS,
                                           .dictionary_bytes = 4096});
    check(e.compression == COMPRESSION_ZSTD && e.dictionary_bytes && e.dictionary_bytes <= 4096);
    e = recompress(x,
                   (compression_params){COMPRESSION_DEFLATE, .dictionary = DICTIONARY_IF_SMALLER});
    check(e.compression == COMPRESSION_DEFLATE && e.dictionary_bytes == 0);
}

static uint64_t reads_of_first_row(scene *x, sstable *t)
{
    const uint64_t before = sim_disk_ops(x->n.sim);
    sstable_iter *it = sstable_iter_new(t);
    check(sstable_iter_seek(it, BYTES_EMPTY, false, &x->n.err) == 0 && sstable_iter_valid(it));
    sstable_iter_free(it);
    return sim_disk_ops(x->n.sim) - before;
}

static void dictionaries_keep_to_the_cache_main(scene *x)
{
    enum { FILES = 10000, LIMIT = 4 << 20 };
    static sstable *files[FILES];
    page_cache *pages = page_cache_new(LIMIT, NULL);
    const char *path = sstable_path(compact_rows(x, ROWS));
    for (unsigned i = 0; i < FILES; i++) {
        check(sstable_open(x->n.e, &(sstable_source){path, .pages = pages}, &files[i], NULL) == 0);
        check(sstable_get_encoding(files[i]).dictionary_bytes);
        reads_of_first_row(x, files[i]);
        check(page_cache_bytes(pages) <= LIMIT);
    }
    check(page_cache_bytes(pages) > LIMIT / 2);
    for (unsigned i = 0; i < FILES; i++)
        sstable_unref(files[i]);
    page_cache_free(pages);
}

static void dictionaries_come_before_filters_and_pages_main(scene *x)
{
    enum { FILES = 16, LIMIT = 2 << 20, PAGES = 1000, PAGE_BYTES = 8192 };
    static page_slot slots[PAGES];
    sstable *files[FILES];
    static resident_filter filter;
    page_cache *pages = page_cache_new(LIMIT, NULL);
    const char *path = sstable_path(compact_rows(x, ROWS));
    check(page_cache_begin_filter(pages, &filter, LIMIT / 8 * 7 - (64 << 10), (filter_rank){0}));
    page_cache_end_filter(pages, &filter);
    for (unsigned i = 0; i < FILES; i++) {
        check(sstable_open(x->n.e, &(sstable_source){path, .pages = pages}, &files[i], NULL) == 0);
        reads_of_first_row(x, files[i]);
    }
    check(!resident_filter_is_on(&filter));
    for (unsigned i = 0; i < PAGES; i++) {
        page *p = page_new(PAGE_BYTES, true);
        page_cache_put(pages, &slots[i], p, false);
        page_release(p);
    }
    for (unsigned i = 0; i < FILES; i++) {
        const uint64_t with_page = reads_of_first_row(x, files[i]);
        check(with_page == reads_of_first_row(x, files[i]) + 1);
        sstable_unref(files[i]);
    }
    for (unsigned i = 0; i < PAGES; i++)
        page_cache_forget(pages, &slots[i]);
    page_cache_forget_filter(pages, &filter);
    page_cache_free(pages);
}

/* Each time window is one file. */
static void a_node_makes_no_more_dictionaries_than_fit_main(scene *x)
{
    const uint64_t most = files_max_dictionaries(x->n.s);
    unsigned n = 0;
    use_time_windows(x);
    for (int64_t window = 0; window < (int64_t)most + 3; window++)
        flush_rows(x, ROWS, window * WINDOW);
    for (int round = 0; round < 2; round++, n = 0) {
        compact(x);
        const table_version *v = table_find(x->n.s, &TABLE)->version;
        for (unsigned i = 0; i < v->n_sstables; i++)
            n += sstable_get_encoding(v->sstables[i]).dictionary_bytes > 0;
        check(v->n_sstables == most + 3 && n == most);
    }
}

/* ---- damage ---- */

/* Flips a bit near the start of a copy of the dictionary, and restarts the storage. */
static void damage_near_copy(scene *x, unsigned copy, int64_t distance)
{
    const size_t size = sstable_get_encoding(newest_file(x, &TABLE)).dictionary_bytes;
    const char *path = arena_strdup(&x->arena, sstable_path(newest_file(x, &TABLE)));
    file_footer footer;
    bytes content;
    close_main(&x->n);
    check(env_read_file(x->n.e, path, SIZE_MAX, &x->arena, &content, &x->n.err) == 0);
    check(footer_read(read_memory, &content, content.n, &footer, &x->n.err) == 0);
    const uint8_t *last = content.p + footer.index_at - CHUNK_CHECK - size;
    const uint8_t *first = memmem(content.p, content.n, last, 64);
    check(last - first > (ptrdiff_t)size + CHUNK_CHECK);
    const int64_t offset = (copy ? last : first) - content.p + distance;
    check(sim_corrupt(x->n.sim, path, (uint64_t)offset, 0) == 0);
    open_main(&x->n);
    check(x->n.result == 0);
}

static void a_dictionary_outlasts_the_damage_of_one_copy_main(scene *x)
{
    compact_rows(x, ROWS);
    damage_near_copy(x, 0, 100);
    check(read_rows(x, &TABLE) == 0 && count_faults(x, &TABLE) == 1);
    damage_near_copy(x, 1, 100);
    check(read_rows(x, &TABLE) == (ROWS + 6) / 7 && strstr(x->n.err.text, "dictionary"));
    check(sstable_damages(newest_file(x, &TABLE), NULL, NULL) == 1 && count_faults(x, &TABLE) == 1);
}

static void a_damaged_filter_loses_no_row_main(scene *x)
{
    compact_rows(x, ROWS);
    damage_near_copy(x, 1, -100);
    check(read_rows(x, &TABLE) == 0 && count_faults(x, &TABLE) == 1);
    storage_scrubbed told;
    check(storage_scrub(x->n.s, &TABLE, false, &told, &x->n.err) == 0);
    check(read_rows(x, &TABLE) == 0 && count_faults(x, &TABLE) == 0);
}

/* ---- partition deletions and static rows ---- */

/* Each file has a row of partition 0, the deletion of another partition and a static row of a
 * third.
 */
static void write_windows(scene *x)
{
    for (uint32_t window = 1; window <= WINDOWS; window++) {
        cell c = {2, .local_s = NO_DELETION_TIME, .timestamp = window, .value = BYTES_LIT("s")};
        row r = {.live = LIVENESS_NONE, DELETION_NONE, .n_cells = 1, .cells = &c};
        const uint8_t clustering[] = {(uint8_t)window, CK_END};
        put_row(x, 0, bytes_of(clustering, 2), window);
        put_row(x, 101, bytes_of(clustering, 2), window);
        apply(x, (mutation){.deletion = {WINDOWS + 1, INT32_MAX - 1}}, 100 + window);
        apply(x, (mutation){.deletion = DELETION_NONE, .static_row = &r}, 200 + window);
        put_row(x, 201, bytes_of(clustering, 2), window);
        check(storage_flush(x->n.s, &TABLE, &x->n.err) == 0);
    }
}

/* Reads the latest row, by a slice or by its key. Returns the number of files that it opened. */
static unsigned read_latest(scene *x, uint32_t partition, bool by_key, read_result **ret)
{
    const uint8_t clustering[] = {WINDOWS, CK_END, 0};
    const clustering_slice row = {bytes_of(clustering, 2), bytes_of(clustering, 3)};
    const read_command c = {TABLE,
                            bytes_of(&partition, sizeof partition),
                            .n_slices = by_key,
                            .slices = &row,
                            .reversed = !by_key,
                            .with_static = true,
                            .limit = 1,
                            .partition_limit = UINT32_MAX};
    return files_read(x->n.s, x->n.e, &c, &x->arena, ret);
}

static void other_partitions_open_no_file_main(scene *x)
{
    read_result *got;
    write_windows(x);
    for (int by_key = 0; by_key <= 1; by_key++) {
        check(read_latest(x, 0, by_key, &got) <= 2u - by_key && got->live_rows == 1);
        check(read_latest(x, 201, by_key, &got) <= 3 && got->partitions->static_row);
        read_latest(x, 101, by_key, &got);
        check(got->live_rows == 0);
    }
}

static void format_2_opens_them_all_main(scene *x)
{
    read_result *got;
    files_set_format(x->n.s, SSTABLE_FORMAT_2);
    write_windows(x);
    check(read_latest(x, 0, false, &got) == WINDOWS && got->live_rows == 1);
}

/* ---- streaming ---- */

/* Copies the table to the other one, with blocks up to this format. Returns the bytes sent. */
static size_t copy_table_as(scene *x, unsigned format)
{
    const export_order order = {TABLE, &ALL, 1, .format = format};
    intake *in = intake_new(x->n.s, &OTHER, 1);
    export_window *w;
    buf page = {0};
    check(export_window_open(x->n.s, &order, UINT32_MAX, &w, &x->n.err) == 0);
    check(export_window_read(w, UINT32_MAX, &page, &x->n.err) == 0);
    check(intake_put_items(in, buf_view(&page), &x->n.err) == 0);
    check(intake_publish(in, &x->n.err) == 0);
    check(read_rows(x, &OTHER) == 0 && count_faults(x, &OTHER) == 0);
    const size_t sent = page.n;
    buf_done(&page);
    export_window_close(w);
    intake_free(in);
    return sent;
}

static void blocks_are_streamed_with_their_dictionary_main(scene *x)
{
    const sstable *t = compact_rows(x, 4 * ROWS);
    check(copy_table_as(x, SSTABLE_FORMAT_3) < sstable_size(t) / 10 * 11);
    check(sstable_size(newest_file(x, &OTHER)) < sstable_size(t) / 100 * 101);
}

static bytes dictionary_of(scene *x, sstable *t)
{
    buf packed = {0};
    check(inner_blocks_read_dictionary(t, &packed, &x->n.err) == 0 && packed.n);
    return buf_finish(&packed, &x->arena);
}

/* The sender's dictionary quotes rows of the half that stays behind. */
static void a_streamed_dictionary_is_replaced_main(scene *x)
{
    const key_range half = {BYTES_LIT("\x80"), BYTES_NULL};
    const bytes senders = dictionary_of(x, compact_rows(x, 16 * ROWS));
    intake *in = intake_new(x->n.s, &OTHER, 1);
    export_window *w;
    buf page = {0};
    check(export_window_open(x->n.s, &(export_order){TABLE, &half, 1, .format = SSTABLE_FORMAT_3},
                             UINT32_MAX, &w, &x->n.err) == 0);
    check(export_window_read(w, UINT32_MAX, &page, &x->n.err) == 0);
    check(intake_put_items(in, buf_view(&page), &x->n.err) == 0);
    check(intake_publish(in, &x->n.err) == 0);
    buf_done(&page);
    export_window_close(w);
    intake_free(in);
    check(bytes_eq(dictionary_of(x, newest_file(x, &OTHER)), senders));
    const uint64_t run = compactor_run_of(newest_file(x, &OTHER));

    close_main(&x->n);
    open_main(&x->n);
    open_with(x, compression_params_default);
    storage_enable_compaction(x->n.s, &OTHER, true);
    check(let_compactions_run(x) == 1 && count_faults(x, &OTHER) == 0);
    check(!bytes_eq(dictionary_of(x, newest_file(x, &OTHER)), senders));
    check(compactor_run_of(newest_file(x, &OTHER)) == run);
}

static void a_receiver_of_format_2_gets_entries_main(scene *x)
{
    const sstable *t = compact_rows(x, ROWS);
    files_set_format(x->n.s, SSTABLE_FORMAT_2);
    check(copy_table_as(x, SSTABLE_FORMAT_2) > 2 * sstable_size(t));
    check(sstable_format(newest_file(x, &OTHER)) == SSTABLE_FORMAT_2);
}

static void streamed_entries_are_dense_on_a_tight_disk_main(scene *x)
{
    files_set_format(x->n.s, SSTABLE_FORMAT_2);
    flush_rows(x, ROWS, 1);
    for (int is_tight = 0; is_tight <= 1; is_tight++) {
        files_set_format(x->n.s, SSTABLE_FORMAT_3);
        if (is_tight)
            make_tight(x);
        copy_table_as(x, SSTABLE_FORMAT_1);
        check(is_dense(newest_file(x, &OTHER)) == is_tight);
        check(storage_truncate(x->n.s, &OTHER, &x->n.err) == 0);
    }
}

static void a_restore_trims_a_file_by_its_own_method_main(scene *x)
{
    const key_range most = {BYTES_LIT("\x08"), BYTES_NULL};
    const atomic_bool never = false;
    const staging s = {x->n.e, x->n.o.partitioner, {0.1, compression_params_default}, &most, 1,
                       &never};
    for (int dense = 0; dense <= 1; dense++) {
        sstable *t = dense ? compact(x) : flush_rows(x, ROWS, 1);
        const char *path = dense ? "/dense-Data.ldb" : "/light-Data.ldb";
        check(staging_trim(&s, sstable_path(t), path, &x->n.err) == 0);
        check(sstable_open(x->n.e, &(sstable_source){path}, &t, &x->n.err) == 0);
        check(is_dense(t) == dense);
        sstable_unref(t);
    }
}

/* ---- running ---- */

typedef struct story {
    void (*fn)(scene *x);
    scene scene;
} story;

static void tell(void *arg)
{
    story *s = arg;
    open_main(&s->scene.n);
    check(s->scene.n.result == 0);
    open_with(&s->scene, compression_params_default);
    s->fn(&s->scene);
    close_main(&s->scene.n);
}

static void run(void **state)
{
    story *s = *state;
    node_init(&s->scene.n, 1);
    s->scene.n.o.memtable_bytes = 64 << 20;
    s->scene.n.o.memory_bytes = UINT64_C(1) << 30;
    arena_init(&s->scene.arena, 4096);
    check(sim_run_main(s->scene.n.sim, tell, s));
    arena_done(&s->scene.arena);
    sim_free(s->scene.n.sim);
}

#define STORY(name)                                                                                \
    {                                                                                              \
#name, run, NULL, NULL, &(story)                                                           \
        {                                                                                          \
            name##_main                                                                            \
        }                                                                                          \
    }

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        STORY(text_gets_a_dictionary),
        STORY(random_values_get_none),
        STORY(a_dictionary_must_beat_plain_zstandard),
        STORY(a_small_saving_counts_only_on_a_tight_disk),
        STORY(data_that_fits_in_memory_gets_lz4),
        STORY(large_runs_are_dense_beyond_the_memory),
        STORY(all_shards_of_a_large_merge_are_dense),
        STORY(an_outgrown_run_is_rewritten_once),
        STORY(a_large_level_is_dense),
        STORY(a_whole_time_window_is_dense),
        STORY(a_tight_disk_makes_every_file_dense),
        STORY(other_programs_can_make_the_disk_tight),
        STORY(dense_files_grow_only_into_ample_space),
        STORY(a_rewrite_of_one_file_keeps_its_method),
        STORY(a_named_method_is_used),
        STORY(dictionaries_keep_to_the_cache),
        STORY(dictionaries_come_before_filters_and_pages),
        STORY(a_node_makes_no_more_dictionaries_than_fit),
        STORY(a_dictionary_outlasts_the_damage_of_one_copy),
        STORY(a_damaged_filter_loses_no_row),
        STORY(other_partitions_open_no_file),
        STORY(format_2_opens_them_all),
        STORY(blocks_are_streamed_with_their_dictionary),
        STORY(a_streamed_dictionary_is_replaced),
        STORY(a_receiver_of_format_2_gets_entries),
        STORY(streamed_entries_are_dense_on_a_tight_disk),
        STORY(a_restore_trims_a_file_by_its_own_method),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
