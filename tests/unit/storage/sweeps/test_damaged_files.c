/* A start on small files that are cut short or altered, and on commit log records that have a valid
 * checksum and no valid mutation. SSTables, segments and the manifest: tests/sim/storage/flip.c. */
#include "storage/format/segment.h"
#include "storage/offline/peek.h"
#include "storage/read/caches.h"
#include "storage/restore/restore.h"
#include "tests/sim/storage/rows.h"
#include "tests/unit/storage/sweeps/scene.h"
#include "tests/unit/test_main.h"

static bytes read_whole(scene *x, const char *path)
{
    bytes content;
    check(env_read_file(x->n.e, path, 1 << 20, &x->arena, &content, &x->n.err) == 0);
    return content;
}

static void write_whole(scene *x, const char *path, bytes content)
{
    check(env_write_file(x->n.e, path, content, &x->n.err) == 0);
}

static void expect_refused_start(scene *x, const char *file_name)
{
    check(scene_try_start(x) == ERR_CORRUPT && strstr(x->n.err.text, file_name));
}

/* ---- saved caches ---- */

#define KEY_CACHE "/n/caches/KeyCache.db"
#define ROW_CACHE "/n/caches/RowCache.db"

/* Returns the number of warnings. */
static unsigned start_with_row_cache(scene *x, bytes content, uint64_t rows)
{
    write_whole(x, ROW_CACHE, content);
    x->warnings = 0;
    scene_start(x);
    storage_start_caches(x->n.s);
    env_sleep_us(x->n.e, 1000000);
    cache_figures cached;
    storage_cache_figures(x->n.s, CACHE_ROWS, &cached);
    check((cached.entries == 0) == (x->warnings > 0) && scene_rows(x) == rows);
    scene_stop(x);
    return x->warnings;
}

static void saved_caches(void *arg)
{
    scene *x = arg;
    scene_use_caches(x);
    scene_fill(x);
    storage_start_caches(x->n.s);
    read_command c = {.table = TABLE, .key = partition_key(0), .limit = 3};
    check(scene_read(x, c, &x->answer) == 0); /* through the row cache */
    const clustering_slice one = slice_of_row(clustering_key(&x->arena, 9), &x->arena);
    c = (read_command){.table = TABLE, .key = partition_key(2), .n_slices = 1, .slices = &one};
    check(scene_read(x, c, &x->answer) == 0 && storage_drain(x->n.s, &x->n.err) == 0);
    uint64_t rows = scene_rows(x);
    scene_stop(x);
    bytes whole = read_whole(x, ROW_CACHE);
    check(start_with_row_cache(x, whole, rows) == 0);
    check(start_with_row_cache(x, read_whole(x, KEY_CACHE), rows) == 1);
    for (size_t i = 0; i < whole.n; i++) {
        uint8_t *altered = (uint8_t *)arena_copy(&x->arena, whole).p;
        altered[i] ^= 0x10;
        check(start_with_row_cache(x, bytes_of(altered, whole.n), rows) == 1);
        check(start_with_row_cache(x, bytes_of(whole.p, i), rows) == 1);
    }
}

/* ---- the notes of a restore ---- */

static void restore_notes(void *arg)
{
    static const char *const paths[] = {"/n/data/MANIFEST.restore", "/n/log/RESTORED"};
    scene *x = arg;
    scene_fill(x);
    uint64_t rows = scene_rows(x);
    scene_stop(x);
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        write_whole(x, paths[i], BYTES_LIT("12"));
        expect_refused_start(x, paths[i]);
        check(env_unlink(x->n.e, paths[i], NULL) == 0);
    }
    scene_start(x);
    check(scene_rows(x) == rows);
    scene_stop(x);
}

/* ---- the directory of hints ---- */

static void hint_directory(void *arg)
{
    static const char *const strays[] = {"notes", "07000000-0000-0000-0000-000000000000_1.hints",
                                         "0700000x-0000-0000-0000-000000000000-1.hints",
                                         "07000000-0000-0000-0000-000000000000-x.hints",
                                         "07000000-0000-0000-0000-000000000000-1.hints.bak"};
    scene *x = arg;
    const hint_owed *owed;
    err_info e = {0};
    hint_store *s;
    ok(hint_store_open(x->n.e, &SCENE_HINTS, &s, &e));
    check(hint_store_add(s, &OTHER, &(hint){1, BYTES_LIT("hint")}));
    ok(hint_store_flush(s, &e));
    ok(hint_store_note_truncated(s, &OTHER, 5, &e));
    ok(hint_store_note_truncated(s, &TABLE, 7, &e));
    hint_store_close(s);
    for (size_t i = 0; i < ARRAY_LEN(strays); i++)
        write_whole(x, arena_printf(&x->arena, "/n/hints/%s", strays[i]), BYTES_LIT("stray"));
    /* A damaged line is logged, and costs only its own table. */
    bytes whole = read_whole(x, "/n/hints/TRUNCATED");
    for (size_t i = 0; i + 1 < whole.n / 2; i++) {
        uint8_t *altered = (uint8_t *)arena_copy(&x->arena, whole).p;
        altered[i] = altered[i] == ' ' ? '\n' : '?';
        write_whole(x, "/n/hints/TRUNCATED", bytes_of(altered, whole.n));
        x->warnings = 0;
        ok(hint_store_open(x->n.e, &SCENE_HINTS, &s, &e));
        check(x->warnings > 0 && hint_store_truncated_us(s, &TABLE) == 7);
        check(hint_store_truncated_us(s, &OTHER) == INT64_MIN);
        check(hint_store_list(s, &x->arena, &owed) == 1 && owed->files == 1);
        hint_store_close(s);
    }
}

/* ---- commit log records ---- */

#define SEGMENT_NAME "CommitLog-1000.log"
enum { SEGMENT = 1000 };

static void write_segment(scene *x, const uuid *table, bytes content)
{
    buf file = {0};
    segment_put_header(&file, SEGMENT, 0, false);
    buf_put(&file, (uint8_t[RECORD_HEADER]){0}, RECORD_HEADER);
    buf_bytes(&file, uuid_bytes(table));
    buf_bytes(&file, content);
    record_frame(file.p + SEGMENT_HEADER, SEGMENT, SEGMENT_HEADER,
                 (uint32_t)(sizeof *table + content.n), SEGMENT_HEADER);
    write_whole(x, "/n/log/" SEGMENT_NAME, buf_view(&file));
    buf_done(&file);
}

static void expect_refused_record(scene *x, const uuid *table, bytes content)
{
    write_segment(x, table, content);
    expect_refused_start(x, SEGMENT_NAME);
    check(strstr(x->n.err.text, "offset"));
}

static void malformed_records(void *arg)
{
    scene *x = arg;
    storage *peeked;
    buf whole = {0};
    scene_fill(x);
    uint64_t rows = scene_rows(x);
    scene_stop(x);
    const change c = {.partition = 1, .deletion = {1, 1}}; /* older than all rows */
    mutation_encode(change_mutation(&c, &TABLE, &x->arena), &whole);
    for (size_t n = 1; n < whole.n; n++) {
        expect_refused_record(x, &TABLE, bytes_of(whole.p, n));
        check(peek_open(x->n.e, &(peek_options){"/n/data", "/n/log", &TABLE, 1}, &peeked,
                        &x->n.err) == ERR_CORRUPT);
    }
    expect_refused_record(x, &OTHER, buf_view(&whole));
    expect_refused_record(x, &TABLE, BYTES_LIT("\0\0\0\0\x7f a group that ends early"));

    x->n.o.archiving.restore_command = "cp %from %to"; /* it reads the records of truncations */
    expect_refused_record(x, &restore_truncations, bytes_of(whole.p, whole.n - 1));
    expect_refused_record(x, &restore_truncations, buf_view(&whole));
    x->n.o.archiving.restore_command = NULL;

    check(env_unlink(x->n.e, "/n/log/" SEGMENT_NAME, NULL) == 0);
    scene_start(x);
    check(scene_rows(x) == rows);
    scene_stop(x);
    buf_done(&whole);
}

static void run(void **state)
{
    scene x;
    scene_init(&x, 1);
    check(sim_run_main(x.n.sim, (void (*)(void *)) * state, &x));
    scene_done(&x);
}

#define SCENARIO(fn)                                                                               \
    {                                                                                              \
#fn, run, .initial_state = (void *)(fn)                                                    \
    }

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {SCENARIO(saved_caches), SCENARIO(restore_notes),
                                       SCENARIO(hint_directory), SCENARIO(malformed_records)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
