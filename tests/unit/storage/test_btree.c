/* The ordered tree against a sorted array. */
#include "base/buf.h"
#include "storage/memtable/btree.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

enum { N = 20000 };

static uint64_t seed;

static uint64_t chance(uint64_t n)
{
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (seed >> 33) % n;
}

/* Kinds: 0 eight random bytes; 1 a long common prefix; 2 short keys with zeros; 3 ascending; 4 rows
 * of random partitions, mostly in order; 5 some wide partitions, some narrow ones, whose keys begin
 * alike for other lengths; 6 descending; 7 alike for longer than a node can share. */
static bytes some_key(arena *a, int kind, unsigned i)
{
    uint8_t k[64] = "common prefix..";
    size_t n = 20;
    switch (kind) {
    case 0:
        put_be64(k, chance(1 << 30) << 32);
        n = 8 + chance(4);
        break;
    case 1:
        put_be32(k + 16, (uint32_t)chance(50000));
        break;
    case 4:
        put_be64(k, i / 100 * 0x9e3779b97f4a7c15u);
        put_be32(k + 16, chance(10) ? i % 100 : (uint32_t)chance(100));
        break;
    case 5:
        put_be32(k, (uint32_t)(chance(4) ? chance(3) : chance(1000)));
        put_be32(k + 4 + chance(3) * 5, (uint32_t)chance(5000));
        n = 4 + chance(21);
        break;
    case 2:
        n = chance(6);
        for (size_t b = 0; b < n; b++)
            k[b] = (uint8_t)chance(3);
        break;
    case 6:
        put_be32(k + 16, N + 1 - i);
        break;
    case 7:
        n = 30 + chance(35);
        put_be16(k + n - 2, (uint16_t)chance(1000));
        break;
    default:
        put_be32(k + 16, i);
    }
    return arena_copy(a, bytes_of(k, n));
}

static int compare(const void *a, const void *b)
{
    return bytes_cmp(*(const bytes *)a, *(const bytes *)b);
}

static size_t count(const btree *t)
{
    static btree_entry *all[N + 1];
    return btree_forward(t, BYTES_EMPTY, false, all, N + 1);
}

static void check_walks(const btree *t, const bytes *sorted, size_t n, bytes from)
{
    btree_entry *found[100];
    size_t at = 0;
    while (at < n && bytes_cmp(sorted[at], from) < 0)
        at++;
    size_t got = btree_forward(t, from, false, found, 100);
    check(got == (n - at < 100 ? n - at : 100));
    for (size_t i = 0; i < got; i++)
        check(bytes_eq(btree_key(found[i]), sorted[at + i]));
    got = btree_backward(t, from, found, 100);
    check(got == (at < 100 ? at : 100));
    for (size_t i = 0; i < got; i++)
        check(bytes_eq(btree_key(found[i]), sorted[at - 1 - i]));
    if (at < n && bytes_eq(sorted[at], from)) {
        got = btree_forward(t, from, true, found, 1);
        check(got == (at + 1 < n) && (!got || bytes_eq(btree_key(found[0]), sorted[at + 1])));
    }
}

/* Whole stretches and single ones; then they come back. */
static void check_removal(btree *t, arena *a, const bytes *sorted, size_t n)
{
    bytes *left = xmalloc(n * sizeof *left);
    size_t kept = 0;
    btree_remove(t, bytes_str("not there"));
    for (size_t i = 0; i < n; i++)
        if (i / 500 % 2 || i % 3 == 0)
            btree_remove(t, sorted[i]);
        else
            left[kept++] = sorted[i];
    check(count(t) == kept);
    for (int i = 0; i < 200; i++)
        check_walks(t, left, kept, sorted[chance(n)]);
    for (size_t i = 0; i < n; i++)
        btree_insert(t, a, sorted[i])->value = (const uint8_t *)"";
    check(count(t) == n);
    for (int i = 0; i < 200; i++)
        check_walks(t, sorted, n, sorted[chance(n)]);
    free(left);
}

static void check_tree(int kind, unsigned size)
{
    arena a;
    btree t = {0};
    arena_init(&a, 4096);
    bytes *keys = xmalloc(size * sizeof *keys);
    seed = (uint64_t)kind;
    for (unsigned i = 0; i < size; i++) {
        keys[i] = some_key(&a, kind, i);
        btree_entry *e = btree_insert(&t, &a, keys[i]);
        check(bytes_eq(btree_key(e), keys[i]));
        e->value = (const uint8_t *)"";
    }
    qsort(keys, size, sizeof *keys, compare);
    size_t n = 0;
    for (size_t i = 0; i < size; i++)
        if (!n || !bytes_eq(keys[n - 1], keys[i]))
            keys[n++] = keys[i];
    check(count(&t) == n);
    for (size_t i = 0; i < n; i++) {
        const btree_entry *e = btree_find(&t, keys[i]);
        check(e && e->value && bytes_eq(btree_key(e), keys[i]));
    }
    for (int i = 0; i < 300; i++)
        check_walks(&t, keys, n, i % 2 ? keys[chance(n)] : some_key(&a, kind, N + 1));
    btree_entry *last;
    check(btree_backward(&t, BYTES_NULL, &last, 1) == 1);
    check(bytes_eq(btree_key(last), keys[n - 1]));
    check_removal(&t, &a, keys, n);
    free(keys);
    arena_done(&a);
}

/* Small ones have no node, or one that grows. */
static void against_array(void **state)
{
    (void)state;
    for (int kind = 0; kind < 8; kind++) {
        for (unsigned size = 1; size < 80; size++)
            check_tree(kind, size);
        check_tree(kind, N);
    }
}

enum { PARTITIONS = 40, ROWS = 300 };

static bytes row_key(uint8_t room[12], unsigned partition, unsigned row)
{
    put_be64(room, partition * 0x9e3779b97f4a7c15u);
    put_be32(room + 8, row);
    return bytes_of(room, 12);
}

static void check_rows(const btree *t, const bool *present, unsigned partition)
{
    uint8_t room[12];
    btree_entry *found[ROWS + 1];
    size_t n = btree_forward(t, row_key(room, partition, 0), false, found, ROWS + 1), at = 0;
    for (unsigned i = 0; i < ROWS; i++) {
        bytes key = row_key(room, partition, i);
        check(!btree_find(t, key) == !present[i]);
        if (present[i])
            check(at < n && bytes_eq(btree_key(found[at++]), key));
    }
}

/* Rows come and go in runs, here and there. */
static void runs(void **state)
{
    static bool present[PARTITIONS][ROWS];
    arena a;
    btree t = {0};
    uint8_t room[12];
    size_t n = 0;
    (void)state;
    seed = 7;
    arena_init(&a, 4096);
    for (unsigned i = 0; i < 4000; i++) {
        unsigned p = (unsigned)chance(PARTITIONS), from = (unsigned)chance(ROWS);
        unsigned to = from + (unsigned)chance(ROWS - from + 1), step = 1 + (unsigned)chance(3);
        bool put = chance(5) > 1;
        for (unsigned k = from; k < to; k += step) {
            if (put)
                btree_insert(&t, &a, row_key(room, p, k))->value = room;
            else
                btree_remove(&t, row_key(room, p, k));
            n += put - present[p][k];
            present[p][k] = put;
        }
        check(count(&t) == n);
        if (i % 8 == 0)
            check_rows(&t, present[p], p);
    }
    for (unsigned p = 0; p < PARTITIONS; p++)
        check_rows(&t, present[p], p);
    arena_done(&a);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(against_array), cmocka_unit_test(runs)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
