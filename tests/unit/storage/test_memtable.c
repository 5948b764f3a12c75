/* What a memtable tells of its contents without being read. */
#include "runtime/random.h"
#include "storage/memtable/memtable.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

typedef struct table {
    memtable_budget budget;
    memtable *m;
    memtable_scratch scratch;
} table;

static void table_init(table *t, unsigned stripes)
{
    memset(t, 0, sizeof *t);
    t->m = memtable_new(stripes, 1, &t->budget);
    memtable_scratch_init(&t->scratch, 0);
}

static void table_done(table *t)
{
    memtable_unref(t->m);
    check(t->budget.used == 0);
    memtable_scratch_done(&t->scratch);
}

static void put(table *t, const mutation *m)
{
    err_info e;
    check(memtable_apply(t->m, PARTITIONER_MURMUR3, m, &t->scratch, &e) == 0);
}

static mutation of_key(uint32_t *key)
{
    return (mutation){.key = bytes_of(key, sizeof *key), .deletion = DELETION_NONE};
}

static void least_timestamp(void **state)
{
    (void)state;
    table t;
    table_init(&t, 1);
    check(memtable_min_timestamp(t.m) == INT64_MAX);
    uint32_t key = 1;
    mutation m = of_key(&key);
    m.deletion = (deletion){100, 1};
    put(&t, &m);
    check(memtable_min_timestamp(t.m) == 100);
    cell c = {.column = 1, .timestamp = 90, .local_s = NO_DELETION_TIME, .value = bytes_str("x")};
    row r = {.clustering = CLUSTERING_EMPTY,
             .live = {95, NO_TTL, NO_DELETION_TIME},
             .deletion = DELETION_NONE,
             .n_cells = 1,
             .cells = &c};
    m = of_key(&key);
    m.n_rows = 1;
    m.rows = &r;
    put(&t, &m); /* shadowed, and yet it was put in */
    check(memtable_min_timestamp(t.m) == 90);
    r.clustering = BYTES_NULL;
    r.live = LIVENESS_NONE;
    c.timestamp = 80;
    m = of_key(&key);
    m.static_row = &r;
    put(&t, &m);
    check(memtable_min_timestamp(t.m) == 80);
    column_deletion d = {2, {70, 1}};
    r.column_deletions = &d;
    r.n_column_deletions = 1;
    put(&t, &m);
    check(memtable_min_timestamp(t.m) == 70);
    r.deletion = (deletion){60, 1};
    put(&t, &m);
    check(memtable_min_timestamp(t.m) == 60);
    range_tombstone range = {bytes_str("\x20"), bytes_str("\x60"), {-50, 1}};
    m = of_key(&key);
    m.n_ranges = 1;
    m.ranges = &range;
    put(&t, &m);
    check(memtable_min_timestamp(t.m) == -50);
    table_done(&t);
}

static void partitions(void **state)
{
    (void)state;
    for (unsigned stripes = 1; stripes <= 16; stripes += 15) {
        table t;
        table_init(&t, stripes);
        for (uint32_t key = 0; key < 400; key += 2) {
            mutation m = of_key(&key);
            m.deletion = (deletion){1, 1};
            put(&t, &m);
        }
        for (uint32_t key = 0; key < 400; key++) {
            buf prefix = {0};
            key_encode_partition(PARTITIONER_MURMUR3, bytes_of(&key, sizeof key), &prefix);
            check(memtable_has_partition(t.m, buf_view(&prefix)) == (key % 2 == 0));
            buf_done(&prefix);
        }
        table_done(&t);
    }
}

/* ---- walks ---- */

static int by_bytes(const void *a, const void *b)
{
    return bytes_cmp(*(const bytes *)a, *(const bytes *)b);
}

/* Returns its storage key. */
static bytes put_numbered_row(table *t, uint32_t key, uint32_t number, arena *a)
{
    uint8_t rest[300] = {PART_ROW};
    put_be32(rest + 1, number);
    bytes own = bytes_of(rest, number % 50 ? 5 : sizeof rest);
    row r = {bytes_from(own, 1), {1, NO_TTL, NO_DELETION_TIME}, DELETION_NONE};
    mutation m = of_key(&key);
    m.n_rows = 1;
    m.rows = &r;
    put(t, &m);
    return arena_join(a, key_partition_prefix(PARTITIONER_MURMUR3, m.key, a), own);
}

static void check_walk(memtable_iter *it, const bytes *sorted, size_t n, bytes from, bool backward)
{
    size_t at = from.p || !backward ? 0 : n;
    while (from.p && at < n && bytes_cmp(sorted[at], from) < 0)
        at++;
    for (memtable_iter_seek(it, from, backward); at != (backward ? 0 : n); memtable_iter_next(it))
        check(memtable_iter_valid(it) &&
              bytes_eq(memtable_iter_key(it), sorted[backward ? --at : at++]));
    check(!memtable_iter_valid(it));
}

/* Over narrow and wide partitions, from keys, parts of keys, and what lies behind these. */
static void walks_from_anywhere(void **state)
{
    enum { ROWS = 1500 };
    static bytes keys[ROWS];
    (void)state;
    for (unsigned stripes = 1; stripes <= 16; stripes += 5) {
        table t;
        arena a;
        random_state r;
        random_seed(&r, stripes);
        arena_init(&a, 4096);
        table_init(&t, stripes);
        for (uint32_t i = 0; i < ROWS; i++)
            keys[i] = put_numbered_row(&t, (uint32_t)(random_next(&r) % (i % 2 ? 5 : 600)), i, &a);
        qsort(keys, ROWS, sizeof *keys, by_bytes);
        check(memtable_count(t.m).rows == ROWS);
        memtable_iter *it = memtable_iter_new(t.m, &a);
        for (int i = 0; i < 600; i++) {
            bytes from = keys[random_next(&r) % ROWS];
            from.n = random_next(&r) % (from.n + 1);
            if (i % 3 == 0)
                from = arena_join(&a, from, BYTES_LIT("\xff"));
            check_walk(it, keys, ROWS, i < 2 ? BYTES_NULL : from, i % 2);
        }
        table_done(&t);
        arena_done(&a);
    }
}

/* ---- range tombstones ---- */

enum { POSITIONS = 40 };

static bytes bound(arena *a, unsigned i)
{
    uint8_t *p = arena_alloc(a, 3);
    p[0] = CK_COMPONENT;
    p[1] = (uint8_t)i;
    p[2] = CK_BEFORE;
    return bytes_of(p, 3);
}

/* Either way from a position, in small batches; fills what is covered at every position. */
static unsigned walk(table *t, bytes prefix, bool backward, deletion *covered)
{
    range_tombstone got[3];
    bytes at = backward ? BYTES_NULL : BYTES_EMPTY, last = at;
    unsigned n, all = 0;
    while ((n = memtable_ranges(t->m, &(ranges_from){prefix, at, backward}, got, 3)) > 0)
        for (unsigned i = 0; i < n; i++, all++) {
            check(bytes_cmp(got[i].start, got[i].end) < 0);
            if (last.p && last.n)
                check(backward ? bytes_cmp(got[i].end, last) <= 0
                               : bytes_cmp(got[i].start, last) >= 0);
            for (unsigned k = got[i].start.p[1]; k < got[i].end.p[1]; k++)
                covered[k] = got[i].deletion;
            at = last = backward ? got[i].start : got[i].end;
        }
    return all;
}

static void check_covered(table *t, bytes prefix, const deletion *want)
{
    deletion forward[POSITIONS], backward[POSITIONS];
    for (unsigned k = 0; k < POSITIONS; k++)
        forward[k] = backward[k] = DELETION_NONE;
    unsigned n = walk(t, prefix, false, forward);
    check(walk(t, prefix, true, backward) == n && n <= POSITIONS);
    for (unsigned k = 0; k < POSITIONS; k++) {
        check(forward[k].timestamp == want[k].timestamp && forward[k].local_s == want[k].local_s);
        check(backward[k].timestamp == want[k].timestamp);
    }
}

/* Whatever is put in, they never overlap and cover what they should. */
static void ranges_stay_disjoint(void **state)
{
    (void)state;
    uint64_t seed = 1;
    for (int run = 0; run < 60; run++) {
        table t;
        arena a;
        deletion want[POSITIONS];
        uint32_t key = 7, other = 8;
        buf prefix = {0};
        arena_init(&a, 4096);
        table_init(&t, run % 2 ? 1 : 16);
        for (unsigned k = 0; k < POSITIONS; k++)
            want[k] = DELETION_NONE;
        key_encode_partition(PARTITIONER_MURMUR3, bytes_of(&key, sizeof key), &prefix);
        for (int i = 0; i < 60; i++) {
            seed = seed * 6364136223846793005u + 1442695040888963407u;
            unsigned from = (unsigned)(seed >> 33) % POSITIONS,
                     to = (unsigned)(seed >> 43) % POSITIONS;
            deletion d = {(int64_t)(seed >> 53) % 9, (int32_t)(seed >> 60) % 3};
            range_tombstone r = {bound(&a, from), bound(&a, to), d};
            mutation m = of_key(i % 7 ? &key : &other);
            m.n_ranges = 1;
            m.ranges = &r;
            put(&t, &m);
            for (unsigned k = from; i % 7 && k < to; k++)
                want[k] = deletion_max(want[k], d);
            check_covered(&t, buf_view(&prefix), want);
        }
        buf_done(&prefix);
        table_done(&t);
        arena_done(&a);
    }
}

static void empty_ranges_leave_nothing(void **state)
{
    (void)state;
    table t;
    uint32_t key = 1;
    mutation m = of_key(&key);
    m.n_ranges = 1;
    m.ranges = &(range_tombstone){bytes_str("\x60"), bytes_str("\x20"), {1, 1}};
    table_init(&t, 1);
    put(&t, &m);
    check(memtable_is_empty(t.m));
    table_done(&t);
}

/* A queue that forgets its head again and again: one tombstone, whatever the number of deletes. */
static void newer_ranges_take_the_place_of_older(void **state)
{
    (void)state;
    table t;
    arena a;
    uint32_t key = 1;
    buf prefix = {0};
    range_tombstone got[4];
    arena_init(&a, 4096);
    table_init(&t, 1);
    key_encode_partition(PARTITIONER_MURMUR3, bytes_of(&key, sizeof key), &prefix);
    for (unsigned i = 1; i < 200; i++) {
        range_tombstone r = {bytes_str("\x20"), bound(&a, i), {i, 1}};
        mutation m = of_key(&key);
        m.n_ranges = 1;
        m.ranges = &r;
        put(&t, &m);
        check(memtable_ranges(t.m, &(ranges_from){buf_view(&prefix), BYTES_EMPTY, false}, got, 4) ==
              1);
        check(got[0].deletion.timestamp == i);
    }
    check(memtable_count(t.m).rows == 1);
    buf_done(&prefix);
    table_done(&t);
    arena_done(&a);
}

/* A change of a row that grows: an element more, or less, or one that is large. */
static cell some_cell(uint64_t *seed, uint8_t path[4], unsigned i)
{
    static const uint8_t text[3000];
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    uint64_t draw = *seed >> 33;
    put_be32(path, draw % 5 ? i : (uint32_t)(draw % (i + 1)));
    size_t n = draw % 50 ? draw % 60 : draw % sizeof text;
    cell c = {.column = 1, .timestamp = (int64_t)(draw % 1000)};
    c.path = bytes_of(path, 4);
    c.local_s = NO_DELETION_TIME;
    if (draw % 7)
        c.value = bytes_of(text, n);
    else
        c = (cell){.column = 1, .flags = CELL_TOMBSTONE, .path = c.path, .local_s = 5};
    return c;
}

static void check_value(table *t, bytes key, bytes want)
{
    err_info e = {0};
    arena a;
    bytes found;
    bytes prefix = bytes_of(key.p, key_partition_length(PARTITIONER_MURMUR3, key));
    arena_init(&a, 1024);
    ok(memtable_get(t->m, prefix, bytes_from(key, prefix.n), &(memtable_answer){&a, &found, NULL},
                    &e));
    check(bytes_eq(found, want));
    memtable_iter *it = memtable_iter_new(t->m, &a);
    memtable_iter_seek(it, key, false);
    ok(memtable_iter_value(it, &a, &found, &e));
    check(bytes_eq(found, want));
    arena_done(&a);
}

/* Element by element; what it takes grows with what it holds, and not with the square of that. */
static void large_rows_grow_in_parts(void **state)
{
    enum { CHANGES = 6000 };
    (void)state;
    err_info e = {0};
    table t;
    buf key = {0}, all[2] = {{0}, {0}};
    uint32_t partition = 1;
    uint64_t seed = 3, put_in = 0;
    unsigned in = 0;
    arena room;
    arena_init(&room, 1024);
    table_init(&t, 1);
    key_encode_partition(PARTITIONER_MURMUR3, bytes_of(&partition, 4), &key);
    buf_u8(&key, PART_ROW);
    buf_bytes(&key, CLUSTERING_EMPTY);
    for (unsigned i = 0; i < CHANGES; i++) {
        uint8_t path[4];
        cell c = some_cell(&seed, path, i);
        row r = {.clustering = CLUSTERING_EMPTY,
                 .live = LIVENESS_NONE,
                 .deletion = DELETION_NONE,
                 .n_cells = 1,
                 .cells = &c};
        mutation m = of_key(&partition);
        m.n_rows = 1;
        m.rows = &r;
        put(&t, &m);
        put_in += c.value.n + 30;
        buf one = {0};
        row_encode(&r, &one);
        all[!in].n = 0;
        if (i)
            ok(entry_merge(PART_ROW, buf_view(&all[in]), buf_view(&one),
                           &(merge_room){&room, &all[!in], &e}));
        else
            buf_bytes(&all[!in], buf_view(&one));
        in = !in;
        buf_done(&one);
        arena_reset(&room);
        arena_reset(&t.scratch.arena);
        if (i % 97 == 0)
            check_value(&t, buf_view(&key), buf_view(&all[in]));
    }
    check_value(&t, buf_view(&key), buf_view(&all[in]));
    check(t.budget.used < 40 * put_in);
    for (unsigned i = 0; i < 2; i++)
        buf_done(&all[i]);
    buf_done(&key);
    arena_done(&room);
    table_done(&t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(least_timestamp),
        cmocka_unit_test(partitions),
        cmocka_unit_test(walks_from_anywhere),
        cmocka_unit_test(empty_ranges_leave_nothing),
        cmocka_unit_test(ranges_stay_disjoint),
        cmocka_unit_test(newer_ranges_take_the_place_of_older),
        cmocka_unit_test(large_rows_grow_in_parts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
