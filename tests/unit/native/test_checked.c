/* Checked frames: published values, every length at which a frame could go wrong, damage at every
 * bit, and messages cut anywhere. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "proto/native/checked.h"
#include "tests/unit/test_main.h"

/* Bytes that compress to about a half. */
static void put_text(buf *out, size_t n)
{
    uint32_t x = (uint32_t)n;
    for (size_t i = 0; i < n; i++) {
        x = x * 1664525 + 1013904223;
        buf_u8(out, (uint8_t)(i % 64 ? 'a' + i % 64 : x >> 24));
    }
}

static bytes wrap(buf *out, bytes message, bool lz4)
{
    buf scratch = {0};
    out->n = 0;
    buf_str(out, "before");
    buf_bytes(out, message);
    checked_wrap(out, 6, lz4, &scratch);
    assert_memory_equal(out->p, "before", 6);
    buf_done(&scratch);
    return bytes_of(out->p + 6, out->n - 6);
}

/* What Apache Cassandra's driver for Python writes for these bytes. */
static void known_frames(void **state)
{
    (void)state;
    const bytes plain = BYTES_LIT("\x05\x00\x02\x19\x99\x9a"
                                  "hello"
                                  "\x74\x80\x0e\xb6");
    const bytes lz4 = BYTES_LIT("\x05\x00\x00\x00\x04\xe4\xab\x8e"
                                "hello"
                                "\x74\x80\x0e\xb6");
    buf out = {0};
    assert_true(bytes_eq(wrap(&out, BYTES_LIT("hello"), false), plain));
    assert_true(bytes_eq(wrap(&out, BYTES_LIT("hello"), true), lz4));
    buf_done(&out);
}

/* Reads frames one after the other; each must ask for what it needs before it is all there. */
static unsigned read_all(bytes in, bool lz4, buf *ret)
{
    unsigned frames = 0;
    for (checked_frame f; in.n; frames++) {
        assert_int_equal(checked_read(bytes_of(in.p, 3), lz4, ret, &f, NULL), ERR_EOF);
        assert_int_equal(f.bytes, 8);
        assert_int_equal(checked_read(bytes_of(in.p, f.bytes), lz4, ret, &f, NULL), ERR_EOF);
        size_t bytes = f.bytes;
        assert_int_equal(checked_read(bytes_of(in.p, bytes - 1), lz4, ret, &f, NULL), ERR_EOF);
        assert_int_equal(checked_read(in, lz4, ret, &f, NULL), 0);
        assert_int_equal(f.bytes, bytes);
        assert_int_equal(f.whole, frames == 0 && in.n == bytes);
        in = bytes_of(in.p + bytes, in.n - bytes);
    }
    return frames;
}

static void check_length(size_t n, bool lz4)
{
    buf message = {0}, out = {0}, got = {0};
    put_text(&message, n);
    unsigned frames = read_all(wrap(&out, buf_view(&message), lz4), lz4, &got);
    assert_int_equal(frames, (n + CHECKED_PAYLOAD_MAX - 1) / CHECKED_PAYLOAD_MAX);
    assert_true(bytes_eq(buf_view(&got), buf_view(&message)));
    if (lz4 && n > 1000)
        assert_true(out.n < n * 3 / 4);
    buf_done(&message);
    buf_done(&out);
    buf_done(&got);
}

static void every_length(void **state)
{
    (void)state;
    for (int lz4 = 0; lz4 <= 1; lz4++) {
        for (size_t n = 1; n < 1500; n++)
            check_length(n, lz4);
        for (size_t frames = 1; frames <= 4; frames++)
            for (size_t n = frames * CHECKED_PAYLOAD_MAX - 2; n <= frames * CHECKED_PAYLOAD_MAX + 2;
                 n++)
                check_length(n, lz4);
    }
}

/* No bit may flip. One in the length may make the frame look longer: then it is waited for, unless
 * the header tells, which it does. */
static void damage(void **state)
{
    (void)state;
    for (int lz4 = 0; lz4 <= 1; lz4++) {
        buf message = {0}, out = {0}, got = {0};
        err_info e;
        checked_frame f;
        put_text(&message, 300);
        bytes in = wrap(&out, buf_view(&message), lz4);
        for (size_t bit = 0; bit < in.n * 8; bit++) {
            uint8_t *at = out.p + 6 + bit / 8;
            *at ^= (uint8_t)(1 << bit % 8);
            assert_int_equal(checked_read(in, lz4, &got, &f, &e), ERR_PROTOCOL);
            assert_non_null(strstr(e.text, "Damaged frame"));
            assert_int_equal(got.n, 0);
            *at ^= (uint8_t)(1 << bit % 8);
        }
        assert_int_equal(checked_read(in, lz4, &got, &f, &e), 0);
        buf_done(&message);
        buf_done(&out);
        buf_done(&got);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(known_frames),
        cmocka_unit_test(every_length),
        cmocka_unit_test(damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
