/* The blocks of a compressed connection: any stream comes back whole, and damage is harmless. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/internode/blocks.h"
#include "runtime/random.h"
#include "tests/unit/test_main.h"

enum { SEEDS = 60, TURNS = 40 };

static size_t draw(random_state *dice, size_t below)
{
    return random_next(dice) % below;
}

/* Random bytes, runs, and copies from near and from beyond the history. */
static void append_some(buf *stream, size_t n, random_state *dice)
{
    size_t kind = draw(dice, 4), back = 1 + draw(dice, 2 * (size_t)BLOCK_HISTORY);
    for (size_t i = 0; i < n; i++) {
        bool copies = kind >= 2 && back <= stream->n && draw(dice, 50);
        buf_u8(stream, copies ? stream->p[stream->n - back] : kind ? (uint8_t)draw(dice, 256) : 7);
    }
}

static void write_turns(random_state *dice, unsigned turns, size_t most, buf *stream, buf *wire)
{
    block_window w = {0};
    for (unsigned i = 0; i < turns; i++) {
        size_t before = stream->n;
        append_some(stream, 1 + draw(dice, draw(dice, 8) ? 400 : most), dice);
        buf_bytes(&w.data, bytes_from(buf_view(stream), before));
        blocks_write(&w, wire);
        assert_int_equal(block_window_pending(&w).n, 0);
        assert_true(w.data.cap <= 4 * (size_t)BLOCK_HISTORY);
    }
    block_window_done(&w);
}

/* Consumes some of the pending bytes after each block. Returns the error that ends the input. */
static int read_all(bytes wire, random_state *dice, buf *ret)
{
    block_window w = {0};
    size_t size;
    int r;
    while ((r = blocks_read(&w, wire, &size, NULL)) == 0) {
        wire = bytes_from(wire, size);
        bytes taken = block_window_pending(&w);
        taken.n = draw(dice, 2) ? taken.n : draw(dice, taken.n);
        buf_bytes(ret, taken);
        w.pending_at += taken.n;
    }
    assert_true(r == ERR_CORRUPT || (r == ERR_EOF && size > wire.n));
    buf_bytes(ret, block_window_pending(&w));
    block_window_done(&w);
    return r;
}

static void streams_come_back_whole(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        random_state dice;
        buf stream = {0}, wire = {0}, got = {0};
        random_seed(&dice, seed);
        write_turns(&dice, TURNS, 3 * (size_t)BLOCK_CONTENT_MAX, &stream, &wire);
        assert_int_equal(read_all(buf_view(&wire), &dice, &got), ERR_EOF);
        assert_true(bytes_eq(buf_view(&got), buf_view(&stream)));
        assert_true(wire.n <= stream.n + (size_t)3 * TURNS * BLOCK_HEADER);
        buf_done(&stream);
        buf_done(&wire);
        buf_done(&got);
    }
}

static void a_small_block_refers_to_the_one_before(void **state)
{
    (void)state;
    random_state dice;
    block_window w = {0};
    buf frame = {0}, wire = {0};
    random_seed(&dice, 1);
    while (frame.n < 200)
        buf_be64(&frame, random_next(&dice));
    buf_bytes(&w.data, buf_view(&frame));
    blocks_write(&w, &wire);
    assert_int_equal(wire.n, BLOCK_HEADER + frame.n);
    buf_bytes(&w.data, buf_view(&frame));
    blocks_write(&w, &wire);
    assert_true(wire.n < frame.n + 30);
    block_window_done(&w);
    buf_done(&frame);
    buf_done(&wire);
}

/* Wrong content is for the frames' checksums to find. */
static void a_flipped_bit_stays_within_bounds(void **state)
{
    (void)state;
    random_state dice;
    buf stream = {0}, wire = {0}, got = {0};
    unsigned refused = 0;
    random_seed(&dice, 2);
    write_turns(&dice, 10, 400, &stream, &wire);
    for (size_t bit = 0; bit < 8 * wire.n; bit++) {
        got.n = 0;
        wire.p[bit / 8] ^= 1 << bit % 8;
        refused += read_all(buf_view(&wire), &dice, &got) == ERR_CORRUPT;
        wire.p[bit / 8] ^= 1 << bit % 8;
    }
    assert_true(refused > 0);
    buf_done(&stream);
    buf_done(&wire);
    buf_done(&got);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(streams_come_back_whole),
                                       cmocka_unit_test(a_small_block_refers_to_the_one_before),
                                       cmocka_unit_test(a_flipped_bit_stays_within_bounds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
