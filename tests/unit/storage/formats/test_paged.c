/* SSTable formats 2 and 3: what was written is read back through any cache, and damage is never
 * silent. */
#include <pthread.h>

#include "model/key.h"
#include "model/row/row.h"
#include "storage/sstable/paged_builder.h"
#include "storage/sstable/paged_dictionary.h"
#include "storage/sstable/table_cursor.h"
#include "tests/fuzz/harness/memory.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

enum { ENTRIES_MAX = 1500, ROUNDS = 50, CELLS_MAX = 4 };

static _Thread_local uint64_t seed;

static uint64_t chance(uint64_t n)
{
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (seed >> 33) % n;
}

/* ---- entries ---- */

typedef struct entries {
    arena arena;
    size_t n;
    bytes keys[ENTRIES_MAX], values[ENTRIES_MAX];
    size_t partition_sizes[ENTRIES_MAX];
} entries;

static bytes some_bytes(arena *a, size_t n)
{
    static const uint8_t letters[] = {0, 1, 0x30, 0x38, 0xff};
    uint8_t *p = arena_alloc(a, n);
    for (size_t i = 0; i < n; i++)
        p[i] = letters[chance(sizeof letters)];
    return bytes_of(p, n);
}

/* What neighbouring rows mostly share. */
typedef struct shape {
    unsigned cells;
    size_t lengths[CELLS_MAX];
    int32_t ttl_s;
    int64_t timestamp;
} shape;

static void drift(shape *s)
{
    static const int64_t steps[] = {0, 1, -70, 1500000, -9000000000, INT64_MAX / 3};
    if (chance(40) == 0)
        s->cells = (unsigned)chance(CELLS_MAX + 1);
    if (chance(40) == 0)
        s->ttl_s = chance(2) ? NO_TTL : 1 + (int32_t)chance(100000);
    if (chance(4) == 0)
        s->lengths[chance(CELLS_MAX)] = chance(chance(50) ? 6 : chance(5) ? 300 : 6000);
    s->timestamp = (int64_t)((uint64_t)s->timestamp + (uint64_t)steps[chance(chance(9) ? 4 : 6)]);
}

/* A row, sometimes with a changed byte or cut short: the format must keep any value. */
static bytes some_value(arena *a, shape *s)
{
    cell cells[CELLS_MAX];
    drift(s);
    uint32_t follows = (uint32_t)((uint64_t)s->timestamp / 1000000 % 1000000);
    uint32_t expiry_s = s->ttl_s == NO_TTL ? NO_DELETION_TIME : 9 + follows + (chance(5) == 0);
    for (unsigned i = 0; i < s->cells; i++)
        cells[i] = (cell){.column = i + 1,
                          .flags = s->ttl_s == NO_TTL ? 0 : CELL_EXPIRING,
                          .ttl_s = s->ttl_s,
                          .local_s = expiry_s,
                          .timestamp = s->timestamp ^ (chance(60) == 0),
                          .value = some_bytes(a, s->lengths[i])};
    row r = {.live = {s->timestamp, s->ttl_s, expiry_s},
             .deletion = DELETION_NONE,
             .n_cells = s->cells,
             .cells = cells};
    buf b = {0};
    row_encode(&r, &b);
    if (chance(12) == 0)
        b.p[chance(b.n)] ^= (uint8_t)(1 << chance(8));
    if (chance(50) == 0)
        b.n = chance(b.n);
    bytes value = arena_copy(a, buf_view(&b));
    buf_done(&b);
    return value;
}

static int compare(const void *a, const void *b)
{
    return bytes_cmp(*(const bytes *)a, *(const bytes *)b);
}

static void draw_entries(entries *all, size_t n)
{
    arena *a = &all->arena;
    partitioner p = (partitioner)chance(3);
    size_t rows = chance(2) ? 1 : 1 + chance(300), key_max = 1 + chance(40);
    bytes prefix = BYTES_NULL;
    arena_init(a, 1 << 16);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || chance(rows) == 0)
            prefix = key_partition_prefix(p, some_bytes(a, 1 + chance(key_max)), a);
        bytes clustering = some_bytes(a, rows == 1 ? 0 : chance(9) ? 5 : chance(50));
        bytes ending = chance(20) ? BYTES_LIT("\x38") : BYTES_EMPTY;
        bytes rest = arena_join(a, BYTES_LIT("\x30"), arena_join(a, clustering, ending));
        all->keys[i] = arena_join(a, prefix, rest);
    }
    qsort(all->keys, n, sizeof *all->keys, compare);
    shape s = {.cells = 1, .lengths = {8, 4}};
    all->n = 0;
    for (size_t i = 0; i < n; i++) {
        if (all->n && bytes_eq(all->keys[all->n - 1], all->keys[i]))
            continue;
        all->keys[all->n] = all->keys[i];
        all->partition_sizes[all->n] = key_partition_length(p, all->keys[i]);
        all->values[all->n++] = some_value(a, &s);
    }
}

static bytes prefix_of(const entries *all, size_t i)
{
    return bytes_of(all->keys[i].p, all->partition_sizes[i]);
}

/* ---- a file in memory ---- */

static void build(const entries *all, const table_layout *layout, buf *out)
{
    paged_builder b;
    paged_builder_init(&b, layout, out);
    for (size_t i = 0; i < all->n; i++) {
        bool first = i == 0 || !bytes_eq(prefix_of(all, i - 1), prefix_of(all, i));
        paged_builder_add(&b, all->keys[i], first ? all->partition_sizes[i] : 0, all->values[i]);
    }
    paged_builder_finish(&b, BYTES_LIT("statistics"), BYTES_LIT("columns"));
    paged_builder_done(&b);
}

typedef struct opened {
    bytes file;
    atomic_size_t bytes_read;
    lru_cache *blocks;
    page_cache *pages;
    paged_index *index;
    table_reader *table;
} opened;

static int read_counted(void *arg, uint64_t offset, void *p, size_t n, err_info *err)
{
    opened *o = arg;
    o->bytes_read += n;
    return read_memory(&o->file, offset, p, n, err);
}

/* The file and the caches are set. */
static int open_in_caches(opened *o)
{
    err_info e = {0};
    file_footer f;
    int r = footer_read(read_counted, o, o->file.n, &f, &e);
    if (r == 0 && f.format < SSTABLE_FORMAT_2)
        r = ERR_CORRUPT;
    if (r == 0)
        r = paged_index_open(&(page_source){read_counted, o, o->pages}, &f, &o->index, &e);
    table_input in = {.read = read_counted, .arg = o, .paged = o->index, .cache = o->blocks};
    return r < 0 ? r : table_reader_open(&in, &o->table, &e);
}

static int open_file(opened *o, bytes file, uint64_t block_bytes, uint64_t page_bytes)
{
    *o = (opened){.file = file, .blocks = lru_cache_new(block_bytes)};
    o->pages = page_cache_new(page_bytes, o->blocks);
    return open_in_caches(o);
}

/* Returns whether the filter is resident. */
static bool load_filter(opened *o, filter_rank rank)
{
    while (paged_index_facts(o->index)->filter_bytes && paged_load_filter(o->index, rank, 3))
        ;
    return paged_has_resident_filter(o->index);
}

static void close_index(opened *o)
{
    table_reader_free(o->table);
    paged_index_free(o->index);
}

static void close_file(opened *o)
{
    close_index(o);
    page_cache_free(o->pages);
    lru_cache_free(o->blocks);
}

static void check_at(const table_cursor *c, const entries *all, size_t i)
{
    check(c->valid == (i < all->n));
    check(!c->valid ||
          (bytes_eq(buf_view(&c->key), all->keys[i]) && bytes_eq(c->value, all->values[i])));
}

/* ---- reading back ---- */

static void check_seeks(table_cursor *c, const entries *all, bytes key)
{
    err_info e = {0};
    size_t i = 0;
    while (i < all->n && bytes_cmp(all->keys[i], key) < 0)
        i++;
    ok(table_cursor_seek(c, key, &e));
    check_at(c, all, i);
    ok(table_cursor_seek_before(c, key, &e));
    check_at(c, all, i - 1);
    for (size_t back = 2; c->valid && back < 40; back++) {
        ok(table_cursor_prev(c, &e));
        check_at(c, all, i - back);
    }
}

static void check_reading(opened *o, entries *all)
{
    err_info e = {0};
    table_cursor c;
    table_cursor_init(&c, o->table, chance(2));
    ok(table_cursor_seek(&c, BYTES_EMPTY, &e));
    for (size_t i = 0; i < all->n; i++) {
        check_at(&c, all, i);
        check(paged_may_contain(o->index, prefix_of(all, i)));
        ok(table_cursor_next(&c, &e));
    }
    check(!c.valid);
    for (size_t tries = 0; tries < 100; tries++) {
        bytes key = all->n && chance(4) ? all->keys[chance(all->n)] : some_bytes(&all->arena, 9);
        check_seeks(&c, all, chance(2) ? key : bytes_of(key.p, chance(key.n)));
    }
    for (uint32_t share = 0, before = 0; share <= 20 && all->n; share++) {
        ok(table_cursor_seek_share(&c, share / 20.0, &e));
        check(c.valid && c.number >= before);
        before = c.number;
    }
    table_cursor_done(&c);
}

static void what_is_written_is_read(void **state)
{
    static entries all;
    (void)state;
    for (uint64_t round = 0; round < ROUNDS; round++) {
        seed = round;
        draw_entries(&all, round < 3 ? round : chance(ENTRIES_MAX));
        table_layout layout = {{.kind = (compression_kind)(round % 5)},
                               1 + chance(chance(2) ? 200 : 5000),
                               1 + chance(400),
                               (unsigned)chance(12),
                               round % 3 ? SSTABLE_FORMAT_NEWEST : SSTABLE_FORMAT_2};
        layout.compression.dictionary = (dictionary_use)chance(3);
        buf file = {0};
        opened o;
        build(&all, &layout, &file);
        check(open_file(&o, buf_view(&file), chance(2) << 20, chance(3) * 1000) == 0);
        check(bytes_eq_str(paged_index_facts(o.index)->statistics, "statistics"));
        check(bytes_eq_str(paged_index_facts(o.index)->columns, "columns"));
        if (round % 2)
            load_filter(&o, (filter_rank){0});
        check_reading(&o, &all);
        close_file(&o);
        buf_done(&file);
        arena_done(&all.arena);
    }
}

/* ---- damage ---- */

/* Reads each entry as a point read does. Returns how many reads failed. */
static size_t read_each(opened *o, const entries *all)
{
    size_t failed = 0;
    for (size_t i = 0; i < all->n; i++) {
        table_cursor c;
        err_info e = {0};
        check(paged_may_contain(o->index, prefix_of(all, i)));
        table_cursor_init(&c, o->table, false);
        int r = table_cursor_seek(&c, all->keys[i], &e);
        check(r == 0 || (r == ERR_CORRUPT && strstr(e.text, "offset")));
        if (r == 0)
            check_at(&c, all, i);
        failed += r < 0;
        table_cursor_done(&c);
    }
    return failed;
}

static void flip_each_byte(unsigned format)
{
    static entries all;
    seed = 7;
    draw_entries(&all, 40);
    buf file = {0};
    build(&all, &(table_layout){{.kind = COMPRESSION_LZ4}, 200, 40, 10, format}, &file);
    for (size_t at = 0; at < file.n; at++) {
        opened o;
        uint8_t flip = (uint8_t)(1 << chance(8));
        file.p[at] ^= flip;
        int r = open_file(&o, buf_view(&file), 0, 1 << 20);
        if (r == 0 && at % 2)
            check(load_filter(&o, (filter_rank){0}));
        size_t failed = r == 0 ? read_each(&o, &all) : 0;
        if (r == 0 && failed == 0) /* a damaged filter fails no read */
            r = paged_check_redundant_parts(o.index, &(err_info){0});
        check(r == ERR_CORRUPT || (failed > 0 && failed < all.n));
        close_file(&o);
        file.p[at] ^= flip;
    }
    buf_done(&file);
    arena_done(&all.arena);
}

static void every_flip_is_an_error(void **state)
{
    (void)state;
    flip_each_byte(SSTABLE_FORMAT_2);
    flip_each_byte(SSTABLE_FORMAT_NEWEST);
}

/* ---- memory and size ---- */

static void put_row(buf *out, int64_t timestamp, int32_t ttl_s, bytes value)
{
    uint32_t expiry_s =
        ttl_s == NO_TTL ? NO_DELETION_TIME : (uint32_t)(timestamp / 1000000 + ttl_s);
    cell c = {.column = 1,
              .flags = ttl_s == NO_TTL ? 0 : CELL_EXPIRING,
              .ttl_s = ttl_s,
              .local_s = expiry_s,
              .timestamp = timestamp,
              .value = value};
    row r = {
        .live = {timestamp, ttl_s, expiry_s}, .deletion = DELETION_NONE, .n_cells = 1, .cells = &c};
    out->n = 0;
    row_encode(&r, out);
}

enum { MANY = 50000 };

static bytes numbered_prefix(uint8_t room[6], uint32_t i)
{
    put_be32(room, i);
    put_be16(room + 4, 1);
    return bytes_of(room, 6);
}

/* Partitions with the even numbers. */
static void build_many(buf *file)
{
    paged_builder b;
    uint8_t room[6];
    paged_builder_init(&b, &(table_layout){{.kind = COMPRESSION_NONE}, 1000, 1000, 10}, file);
    for (uint32_t i = 0; i < MANY; i++)
        paged_builder_add(&b, numbered_prefix(room, 2 * i), 6, BYTES_LIT("value"));
    paged_builder_finish(&b, BYTES_EMPTY, BYTES_EMPTY);
    paged_builder_done(&b);
}

static uint64_t block_capacity(opened *o)
{
    cache_figures f;
    lru_cache_get_figures(o->blocks, &f);
    return f.capacity;
}

static void pages_keep_to_their_budget(void **state)
{
    enum { BUDGET = 32 << 10, PAGES = 24 << 10 };
    buf file = {0};
    opened o;
    uint8_t room[6];
    (void)state;
    build_many(&file);
    check(open_file(&o, buf_view(&file), BUDGET, 0) == 0);
    check(o.bytes_read < 2000 && paged_index_facts(o.index)->filter_bytes > 2 * PAGES);
    unsigned wrong = 0;
    for (uint32_t i = 0; i < 2 * MANY; i++) {
        bool may = paged_may_contain(o.index, numbered_prefix(room, i));
        check((may || i % 2) && page_cache_bytes(o.pages) <= PAGES);
        wrong += may && i % 2;
    }
    check(wrong < MANY / 30 && o.bytes_read < file.n / 4);
    check(block_capacity(&o) < BUDGET / 3);
    o.index = paged_index_free(o.index);
    check(page_cache_bytes(o.pages) == 0 && block_capacity(&o) >= BUDGET - BUDGET / 64);
    close_file(&o);
    buf_done(&file);
}

static void a_raised_limit_is_used_before_the_block_cache_shrinks(void **state)
{
    enum { BUDGET = 16 << 10, LIMIT = 60 << 10 };
    buf file = {0};
    uint8_t room[6];
    (void)state;
    build_many(&file);
    opened o = {.file = buf_view(&file), .blocks = lru_cache_new(BUDGET)};
    o.pages = page_cache_new(0, o.blocks);
    page_cache_raise_limit(o.pages, LIMIT);
    check(open_in_caches(&o) == 0);
    for (uint32_t i = 0; i < MANY; i += 50) {
        check(paged_may_contain(o.index, numbered_prefix(room, 2 * i)));
        check(page_cache_bytes(o.pages) > LIMIT / 2 || block_capacity(&o) == BUDGET);
    }
    uint64_t taken = page_cache_bytes(o.pages) + paged_index_facts(o.index)->summary_bytes;
    check(taken > LIMIT - 2000 && taken <= LIMIT);
    check(block_capacity(&o) > BUDGET / 5 && block_capacity(&o) < BUDGET / 2);
    close_file(&o);
    buf_done(&file);
}

static void *probe_at_random(void *arg)
{
    static atomic_uint threads;
    opened *o = arg;
    uint8_t room[6];
    seed = ++threads;
    for (unsigned i = 0; i < 20000; i++)
        check(paged_may_contain(o->index, numbered_prefix(room, 2 * (uint32_t)chance(MANY / 10))));
    return NULL;
}

static void threads_share_a_cache_that_is_too_small(void **state)
{
    buf file = {0};
    opened o;
    pthread_t threads[4];
    (void)state;
    build_many(&file);
    check(open_file(&o, buf_view(&file), 4000, 0) == 0);
    for (size_t i = 0; i < ARRAY_LEN(threads); i++)
        check(pthread_create(&threads[i], NULL, probe_at_random, &o) == 0);
    for (size_t i = 0; i < ARRAY_LEN(threads); i++)
        check(pthread_join(threads[i], NULL) == 0);
    close_file(&o);
    buf_done(&file);
}

/* ---- resident filters ---- */

/* Returns the bytes that it has read. */
static size_t probe_all(opened *o)
{
    uint8_t room[6];
    size_t before = o->bytes_read;
    unsigned wrong = 0;
    for (uint32_t i = 0; i < 2 * MANY; i += 7) {
        bool may = paged_may_contain(o->index, numbered_prefix(room, i));
        check(may || i % 2);
        wrong += may && i % 2;
    }
    check(wrong < MANY / 7 / 30);
    return o->bytes_read - before;
}

/* Returns the bytes that it has read. */
static size_t find_blocks(opened *o, page_hold h, uint32_t from, uint32_t to)
{
    err_info e = {0};
    uint8_t room[6];
    size_t before = o->bytes_read;
    for (uint32_t i = from, number; i < to; i += 50)
        ok(paged_find_block(o->index, &h, numbered_prefix(room, 2 * i), &number, &e));
    page_release(h.page);
    return o->bytes_read - before;
}

enum { FILTER_MEMORY = 64 << 10 }; /* of the file of build_many */

static void a_filter_outlasts_the_pages(void **state)
{
    enum { LIMIT = FILTER_MEMORY + (10 << 10) };
    buf file = {0};
    opened o;
    (void)state;
    build_many(&file);
    check(open_file(&o, buf_view(&file), 0, LIMIT) == 0 && load_filter(&o, (filter_rank){0}));
    check(find_blocks(&o, (page_hold){0}, 0, MANY) > 0 && probe_all(&o) == 0);
    check(page_cache_bytes(o.pages) > FILTER_MEMORY && page_cache_bytes(o.pages) <= LIMIT);
    close_file(&o);
    buf_done(&file);
}

static void the_pages_of_a_loaded_filter_are_not_read_again(void **state)
{
    buf file = {0};
    opened o;
    (void)state;
    build_many(&file);
    check(open_file(&o, buf_view(&file), 2 * FILTER_MEMORY, 0) == 0);
    check(load_filter(&o, (filter_rank){0}));
    check(find_blocks(&o, (page_hold){0}, 0, MANY) == 0);
    close_file(&o);
    buf_done(&file);
}

static void loading_a_filter_evicts_no_page_that_reads_use(void **state)
{
    enum { LIMIT = FILTER_MEMORY + (10 << 10), HOT = MANY / 20 };
    buf file = {0};
    opened o;
    (void)state;
    build_many(&file);
    check(open_file(&o, buf_view(&file), 0, LIMIT) == 0);
    check(find_blocks(&o, (page_hold){0}, 0, HOT) > 0 && load_filter(&o, (filter_rank){0}));
    check(find_blocks(&o, (page_hold){0}, 0, HOT) == 0);
    check(find_blocks(&o, (page_hold){0}, HOT, MANY) > 0); /* not all pages fit */
    close_file(&o);
    buf_done(&file);
}

static void a_resident_filter_is_not_cached_twice(void **state)
{
    enum { BUDGET = 2 * FILTER_MEMORY, PRESSURE = 22 << 10 }; /* evicts pages, but no filter */
    buf file = {0};
    opened o;
    (void)state;
    build_many(&file);
    check(open_file(&o, buf_view(&file), BUDGET, 0) == 0 && load_filter(&o, (filter_rank){0}));
    page_cache_charge(o.pages, PRESSURE);
    page_cache_charge(o.pages, -PRESSURE);
    check(paged_has_resident_filter(o.index) && find_blocks(&o, (page_hold){0}, 0, MANY) > 0);
    check(find_blocks(&o, (page_hold){0}, 0, MANY) == 0);

    buf filter = {0};
    paged_copy_filter(o.index, 0, &filter);
    check(filter.n > 500 && memmem(file.p, file.n, filter.p, filter.n));
    buf_done(&filter);
    close_file(&o);
    buf_done(&file);
}

static void an_evicted_filter_is_cached_by_section(void **state)
{
    enum { BUDGET = 4 * FILTER_MEMORY, PRESSURE = BUDGET - FILTER_MEMORY };
    buf file = {0};
    opened o;
    (void)state;
    build_many(&file);
    check(open_file(&o, buf_view(&file), BUDGET, 0) == 0 && load_filter(&o, (filter_rank){0}));
    find_blocks(&o, (page_hold){0}, 0, MANY);
    page_cache_charge(o.pages, PRESSURE);
    page_cache_charge(o.pages, -PRESSURE);
    check(!paged_has_resident_filter(o.index) && find_blocks(&o, (page_hold){0}, 0, MANY) == 0);
    check(probe_all(&o) > 0);
    check(probe_all(&o) == 0);
    close_file(&o);
    buf_done(&file);
}

static void filters_of_large_and_old_runs_are_evicted_first(void **state)
{
    enum { BUDGET = 7 * FILTER_MEMORY / 2 }; /* two filters fit */
    buf file = {0};
    opened large, others[3], *old = &others[0], *recent = &others[1], *small = &others[2];
    (void)state;
    build_many(&file);
    check(open_file(&large, buf_view(&file), BUDGET + (32 << 10), 0) == 0);
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        others[i] = (opened){.file = large.file, .blocks = large.blocks, .pages = large.pages};
        check(open_in_caches(&others[i]) == 0);
    }
    check(load_filter(old, (filter_rank){2, 1}) && load_filter(&large, (filter_rank){3, 9}));
    check(block_capacity(&large) < BUDGET - 3 * FILTER_MEMORY / 2);
    check(!load_filter(recent, (filter_rank){3, 9})); /* it does not displace its equal */
    check(load_filter(recent, (filter_rank){2, 2}));
    check(probe_all(old) == 0 && probe_all(recent) == 0 && probe_all(&large) > 0);
    check(load_filter(small, (filter_rank){1, 0}));
    check(probe_all(small) == 0 && probe_all(recent) == 0 && probe_all(old) > 0);

    page_cache_charge(large.pages, BUDGET);
    check(page_cache_bytes(large.pages) < 32 << 10 && probe_all(small) > 0);
    page_cache_charge(large.pages, -BUDGET);
    check(load_filter(small, (filter_rank){1, 0}) && probe_all(small) == 0);
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        close_index(&others[i]);
    close_file(&large);
    buf_done(&file);
}

typedef struct prober {
    opened *file;
    atomic_bool is_done;
} prober;

static void *probe_until_done(void *arg)
{
    prober *p = arg;
    uint8_t room[6];
    while (!p->is_done)
        check(paged_may_contain(p->file->index, numbered_prefix(room, 2 * (uint32_t)chance(MANY))));
    return NULL;
}

static void a_probe_beside_loads_and_evictions_misses_no_key(void **state)
{
    enum { BUDGET = 2 * FILTER_MEMORY };
    buf file = {0};
    opened o;
    prober p = {&o};
    pthread_t thread;
    (void)state;
    build_many(&file);
    check(open_file(&o, buf_view(&file), BUDGET, 0) == 0);
    check(pthread_create(&thread, NULL, probe_until_done, &p) == 0);
    for (unsigned i = 0; i < 100; i++) {
        check(load_filter(&o, (filter_rank){0}));
        page_cache_charge(o.pages, BUDGET);
        check(!paged_has_resident_filter(o.index));
        page_cache_charge(o.pages, -BUDGET);
    }
    p.is_done = true;
    check(pthread_join(thread, NULL) == 0);
    close_file(&o);
    buf_done(&file);
}

/* ---- scans ---- */

static void scan_file(opened *o)
{
    err_info e = {0};
    table_cursor c;
    uint8_t room[6];
    table_cursor_init(&c, o->table, true);
    c.page.is_scan = true;
    for (uint32_t i = 0; i < MANY; i += 20) {
        check(paged_may_contain_for_scan(o->index, numbered_prefix(room, 2 * i)));
        ok(table_cursor_seek(&c, numbered_prefix(room, 2 * i), &e));
    }
    table_cursor_done(&c);
}

static void a_scan_evicts_no_page_that_other_reads_use(void **state)
{
    enum { LIMIT = 24 << 10, HOT = MANY / 4 * 3 };
    buf file = {0};
    opened o;
    (void)state;
    build_many(&file);
    check(open_file(&o, buf_view(&file), 0, LIMIT) == 0);
    check(find_blocks(&o, (page_hold){0}, 0, HOT) > LIMIT / 4);
    scan_file(&o);
    check(find_blocks(&o, (page_hold){0}, 0, HOT) == 0 && page_cache_bytes(o.pages) <= LIMIT);

    /* A page that a scan has brought in stays once another read uses it. */
    check(find_blocks(&o, (page_hold){0}, MANY - 2000, MANY) == 0);
    scan_file(&o);
    check(find_blocks(&o, (page_hold){0}, MANY - 2000, MANY) == 0);
    close_file(&o);
    buf_done(&file);
}

static void the_pages_of_a_scan_hardly_shrink_a_full_block_cache(void **state)
{
    enum { BUDGET = 256 << 10 };
    buf file = {0};
    opened o;
    (void)state;
    build_many(&file);
    check(open_file(&o, buf_view(&file), BUDGET, 0) == 0);
    scan_file(&o);
    check(lru_cache_is_full(o.blocks) && block_capacity(&o) > BUDGET / 8 * 7);
    close_file(&o);
    buf_done(&file);
}

/* ---- density ---- */

/* A reading of 8 bytes every 10 s with a ttl: 58 bytes as key and row. */
static void a_time_series_is_dense_without_compression(void **state)
{
    enum { ROWS = 10000 };
    paged_builder b;
    buf file = {0}, key = {0}, value = {0};
    (void)state;
    paged_builder_init(&b, &(table_layout){{.kind = COMPRESSION_NONE}, 4096, 8192, 10}, &file);
    for (int64_t i = 0, ms = 1800000000000; i < ROWS; i++, ms += 10000 + (int64_t)chance(50)) {
        key.n = 0;
        key_encode_partition(PARTITIONER_MURMUR3, BYTES_LIT("sensor"), &key);
        size_t partition_size = i ? 0 : key.n;
        buf_u8(&key, PART_ROW);
        buf_u8(&key, CK_COMPONENT);
        buf_be64(&key, (uint64_t)ms);
        buf_u8(&key, CK_END);
        put_row(&value, ms * 1000, 86400, BYTES_LIT("12345678"));
        paged_builder_add(&b, buf_view(&key), partition_size, buf_view(&value));
    }
    paged_builder_finish(&b, BYTES_EMPTY, BYTES_EMPTY);
    paged_builder_done(&b);
    check(file.n < 20 * ROWS);
    buf_done(&file);
    buf_done(&key);
    buf_done(&value);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_written_is_read),
        cmocka_unit_test(every_flip_is_an_error),
        cmocka_unit_test(pages_keep_to_their_budget),
        cmocka_unit_test(a_raised_limit_is_used_before_the_block_cache_shrinks),
        cmocka_unit_test(threads_share_a_cache_that_is_too_small),
        cmocka_unit_test(a_filter_outlasts_the_pages),
        cmocka_unit_test(the_pages_of_a_loaded_filter_are_not_read_again),
        cmocka_unit_test(loading_a_filter_evicts_no_page_that_reads_use),
        cmocka_unit_test(a_resident_filter_is_not_cached_twice),
        cmocka_unit_test(an_evicted_filter_is_cached_by_section),
        cmocka_unit_test(filters_of_large_and_old_runs_are_evicted_first),
        cmocka_unit_test(a_probe_beside_loads_and_evictions_misses_no_key),
        cmocka_unit_test(a_scan_evicts_no_page_that_other_reads_use),
        cmocka_unit_test(the_pages_of_a_scan_hardly_shrink_a_full_block_cache),
        cmocka_unit_test(a_time_series_is_dense_without_compression),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
