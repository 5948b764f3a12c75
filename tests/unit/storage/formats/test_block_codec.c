/* Blocks of format 3: generated numbers and rows come back exactly, and similar ones are small. */
#include <math.h>

#include "model/key.h"
#include "model/row/row.h"
#include "storage/sstable/block/block_builder.h"
#include "storage/sstable/block/block_codec.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

enum { NUMBERS_MAX = 300, COLUMNS_MAX = 70, ROUNDS = 1500 };

static uint64_t seed;

static uint64_t any_bits(void)
{
    seed += 0x9e3779b97f4a7c15;
    uint64_t z = (seed ^ seed >> 30) * 0xbf58476d1ce4e5b9;
    return (z ^ z >> 27) * 0x94d049bb133111eb;
}

static uint64_t chance(uint64_t n)
{
    return (any_bits() >> 16) % n;
}

static uint64_t real_bits(double real, unsigned width)
{
    const float single = (float)real;
    int32_t low;
    uint64_t bits;
    memcpy(&low, &single, sizeof low);
    memcpy(&bits, &real, sizeof bits);
    return width == sizeof single ? (uint64_t)(int64_t)low : bits;
}

/* ---- numbers ---- */

typedef enum series_kind {
    CONSTANT,
    STEPS,
    WALK,
    NOISE,
    DECIMALS,
    SUMS,
    EXTREMES,
    KINDS
} series_kind;
typedef struct series {
    series_kind kind;
    unsigned width, bits;
    uint64_t last, factor;
} series;

static series draw_series(unsigned width)
{
    return (series){(series_kind)chance(KINDS), width, (unsigned)chance(64),
                    any_bits() >> chance(64), chance(2) ? 1 : 1 + chance(100000)};
}

static uint64_t next_number(series *s)
{
    static const double extremes[] = {0.0, -0.0, INFINITY, -INFINITY, NAN, 1e308, 5e-324, 0.1};
    const uint64_t noise = any_bits() >> s->bits;
    const double decimal = ((double)(noise % 200000) - 1000) / pow(10, s->bits % 8);
    uint64_t v = s->kind == CONSTANT   ? s->last
                 : s->kind == STEPS    ? (s->last += s->factor)
                 : s->kind == WALK     ? (s->last += (chance(2) ? noise : -noise) * s->factor)
                 : s->kind == NOISE    ? s->last + noise * s->factor
                 : s->kind == DECIMALS ? real_bits(decimal, s->width)
                 : s->kind == SUMS     ? real_bits(decimal + 0.1, s->width)
                                       : (uint64_t)INT64_MAX + chance(3);
    if (chance(100) == 0)
        v = chance(2) ? any_bits() : real_bits(extremes[chance(ARRAY_LEN(extremes))], s->width);
    return s->width == 4 ? (uint64_t)(int32_t)v : s->width == 2 ? (uint64_t)(int16_t)v : v;
}

/* Returns the size of the column. */
static size_t check_column(const uint64_t *values, size_t n, unsigned width)
{
    uint64_t work[2 * NUMBERS_MAX];
    buf stored = {0};
    memcpy(work, values, n * sizeof *values);
    number_column_encode(work, n, width, &stored);
    memset(buf_reserve(&stored, NUMBERS_PADDING), 0xff, NUMBERS_PADDING);
    reader r = reader_of(buf_view(&stored));
    number_column_decode(&r, work, n, width);
    check(!r.bad && rd_left(&r) == 0 && memcmp(work, values, n * sizeof *values) == 0);
    const size_t size = stored.n;
    buf_done(&stored);
    return size;
}

static void any_numbers_come_back(void **state)
{
    uint64_t values[NUMBERS_MAX];
    (void)state;
    for (uint64_t round = 0; round < 10 * (uint64_t)ROUNDS; round++) {
        seed = round << 32;
        series s = draw_series(2u << chance(3));
        const size_t n = 1 + chance(chance(2) ? 20 : NUMBERS_MAX);
        for (size_t i = 0; i < n; i++)
            values[i] = next_number(&s);
        check_column(values, n, s.width);
    }
}

static void regular_numbers_take_few_bits(void **state)
{
    enum { N = 256 };
    uint64_t times[N], doubles[N], floats[N], jumps[N];
    (void)state;
    for (uint64_t i = 0; i < N; i++) {
        times[i] = 1800000000000 + 60000 * i;
        doubles[i] = real_bits((double)(2000 + chance(250)) / 100, 8) + (i % 50 == 0);
        floats[i] = real_bits((double)(2000 + chance(250)) / 100, 4);
        jumps[i] = (i / 40 << 40) + 100 * i + chance(50);
    }
    check(check_column(times, N, 8) < N / 8);
    check(check_column(doubles, N, 8) < N * 3 / 2 && check_column(floats, N, 4) < N * 5 / 4);
    check(check_column(jumps, N, 8) < N * 3 / 2);
}

/* ---- rows ---- */

/* Values have the sizes of all CQL types: fixed ones of 1, 2, 4, 8 and 16 bytes, and any other. */
typedef struct generator {
    arena arena;
    partitioner partitioner;
    unsigned n_columns, rows_per_partition,
        oddity; /* one row in so many is unlike its neighbours */
    series columns[COLUMNS_MAX], clustering, timestamps;
    int32_t ttl_s;
    bytes prefix;
    buf key, last, value;
} generator;

static bytes some_text(arena *a, size_t n)
{
    uint8_t *p = arena_alloc(a, n);
    for (size_t i = 0; i < n; i++)
        p[i] = (uint8_t) "ab \0\1\x30\x38\xff"[chance(8)];
    return bytes_of(p, n);
}

static bytes next_value(generator *g, series *s)
{
    if (s->width > 8 || s->width < 2 || chance(g->oddity) == 0)
        return some_text(
            &g->arena, s->width == 1 || s->width == 16 ? s->width : chance(chance(20) ? 10 : 200));
    uint8_t *p = arena_alloc(&g->arena, 8);
    put_be64(p, next_number(s));
    return bytes_of(p + 8 - s->width, s->width);
}

static void next_row(generator *g)
{
    cell cells[COLUMNS_MAX];
    const int64_t timestamp = (int64_t)(next_number(&g->timestamps) / 2);
    const uint32_t expiry_s =
        g->ttl_s == NO_TTL ? NO_DELETION_TIME
                           : (uint32_t)(timestamp / 1000000 % 1000000) + 1 + (chance(5) == 0);
    row r = {.live = {timestamp, g->ttl_s, expiry_s}, .deletion = DELETION_NONE, .cells = cells};
    for (unsigned i = 0; i < g->n_columns; i++)
        if (chance(g->oddity))
            cells[r.n_cells++] = (cell){.column = i + 1,
                                        .flags = g->ttl_s == NO_TTL ? 0 : CELL_EXPIRING,
                                        .ttl_s = g->ttl_s,
                                        .local_s = expiry_s,
                                        .timestamp = timestamp ^ (chance(g->oddity) == 0),
                                        .value = next_value(g, &g->columns[i])};
    g->value.n = 0;
    row_encode(&r, &g->value);
    if (chance(g->oddity) == 0)
        g->value.p[chance(g->value.n)] ^= (uint8_t)(1 << chance(8));
    if (chance(g->oddity) == 0)
        g->value.n = chance(g->value.n);
}

/* The keys need not ascend, because a block only describes each by the one before. */
static void next_key(generator *g)
{
    if (!g->prefix.p || chance(g->rows_per_partition) == 0)
        g->prefix =
            key_partition_prefix(g->partitioner, some_text(&g->arena, 1 + chance(20)), &g->arena);
    g->key.n = 0;
    buf_bytes(&g->key, g->prefix);
    buf_u8(&g->key, chance(g->oddity) ? PART_ROW : PART_STATIC);
    if (g->rows_per_partition > 1)
        buf_bytes(&g->key, next_value(g, &g->clustering));
    buf_u8(&g->key, CK_END);
}

static void generator_init(generator *g)
{
    static const unsigned widths[] = {0, 0, 1, 2, 4, 4, 8, 8, 8, 16};
    *g = (generator){.partitioner = chance(3) ? PARTITIONER_MURMUR3 : (partitioner)chance(3),
                     .n_columns = (unsigned)chance(chance(10) ? 4 : COLUMNS_MAX),
                     .rows_per_partition = chance(3) ? 2 + (unsigned)chance(100) : 1,
                     .oddity = chance(2) ? 30 : 3000,
                     .clustering = draw_series(widths[chance(ARRAY_LEN(widths))]),
                     .timestamps = draw_series(8),
                     .ttl_s = chance(2) ? NO_TTL : 3600};
    arena_init(&g->arena, 4096);
    for (unsigned i = 0; i < g->n_columns; i++)
        g->columns[i] = draw_series(widths[chance(ARRAY_LEN(widths))]);
}

static void generator_done(generator *g)
{
    arena_done(&g->arena);
    buf_done(&g->key);
    buf_done(&g->last);
    buf_done(&g->value);
}

static bytes next_block(generator *g, block_builder *b)
{
    for (uint64_t n = 1 + chance(150); n > 0 && block_builder_size(b) < 60000; n--) {
        next_key(g);
        next_row(g);
        const bytes key = buf_view(&g->key), last = buf_view(&g->last);
        block_builder_add(b, last, bytes_common(last, key), key, buf_view(&g->value));
        g->last.n = 0;
        buf_bytes(&g->last, key);
    }
    return block_builder_finish(b);
}

static void check_split(block_splitter *s, bytes content)
{
    autofree uint8_t *joined = xmalloc(content.n + JOIN_PADDING);
    block_split(s, content);
    buf_reserve(&s->numbers, JOIN_PADDING);
    buf_reserve(&s->rest, JOIN_PADDING);
    const bytes numbers = buf_view(&s->numbers), rest = buf_view(&s->rest);
    check(block_join(numbers, rest, joined, content.n) &&
          memcmp(joined, content.p, content.n) == 0);
    check(!block_join(numbers, bytes_of(rest.p, rest.n - 1), joined, content.n));
    check(!block_join(bytes_of(numbers.p, numbers.n - 1), rest, joined, content.n));
}

static void any_rows_come_back(void **state)
{
    block_splitter s = {0};
    (void)state;
    for (uint64_t round = 0; round < ROUNDS; round++) {
        generator g;
        seed = round << 32;
        block_builder b = {.has_long_runs = chance(4) == 0};
        generator_init(&g);
        check_split(&s, next_block(&g, &b));
        check_split(&s, next_block(&g, &b));
        generator_done(&g);
        block_builder_done(&b);
    }
    block_splitter_done(&s);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_numbers_come_back),
        cmocka_unit_test(regular_numbers_take_few_bits),
        cmocka_unit_test(any_rows_come_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
