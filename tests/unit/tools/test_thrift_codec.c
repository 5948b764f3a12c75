/* The shells' codec (Apache Thrift's library) against the server's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "proto/thrift/table.h"
#include "tests/unit/test_main.h"
#include "tools/client/thrift_codec.h"

enum { SEQID = 7 };
static arena memory;

static void fill(const thrift_type *t, void *to);

/* Sets every field, so that every type of the IDL is covered. */
static void *fill_struct(const thrift_struct *st, char *to)
{
    for (const thrift_field *f = st->fields; f < st->fields + st->n_fields; f++) {
        void *value = to + f->offset;
        if (f->presence == THRIFT_BY_FLAG)
            *(bool *)(to + f->has_at) = true;
        if (f->presence == THRIFT_BY_POINTER) {
            void **pointer = value;
            value = *pointer = arena_zalloc(&memory, f->type->st->size);
        }
        fill(f->type, value);
    }
    return to;
}

static void fill(const thrift_type *t, void *to)
{
    static uint8_t counter;
    thrift_any_list *list = to;
    counter++;
    if (t->wire == WIRE_STRUCT) {
        fill_struct(t->st, to);
    } else if (t->wire == WIRE_BYTES) {
        *(bytes *)to = bytes_of("\xff\0b", counter % 4);
    } else if (t->elem) {
        *list = (thrift_any_list){2, arena_zalloc(&memory, 2 * (size_t)t->stride)};
        for (size_t at = 0; at < list->n * t->stride; at += t->stride) {
            if (t->key)
                fill(t->key, (char *)list->v + at);
            fill(t->elem, (char *)list->v + at + t->value_at);
        }
    } else {
        memset(to, t->wire == WIRE_BOOL ? counter % 2 : counter, t->size);
    }
}

static void *sample(const thrift_struct *st)
{
    return fill_struct(st, arena_zalloc(&memory, st->size));
}

static bytes encode_reply(enum thrift_method m, const void *reply)
{
    buf out = {0};
    thrift_encode_result(&out, &(thrift_call){.method = m, .seqid = SEQID}, reply);
    bytes message = arena_copy(&memory, buf_view(&out));
    buf_done(&out);
    return message;
}

/* Both codecs reject the message, or both decode the same values. Returns whether they accept. */
static bool decode_with_both(enum thrift_method m, bytes message)
{
    thrift_reply ours, theirs;
    err_info e;
    bool valid = thrift_decode_reply(message, &memory, &ours, &e) == 0 && ours.seqid == SEQID &&
                 (!ours.reply || ours.method == m);
    int r = thrift_codec_read_reply(message, m, SEQID, &memory, &theirs, &e);
    assert_int_equal(r, valid ? 0 : ERR_PROTOCOL);
    if (valid && ours.reply)
        assert_true(bytes_eq(encode_reply(m, ours.reply), encode_reply(m, theirs.reply)));
    else if (valid)
        assert_true(ours.app_error == theirs.app_error && bytes_eq(ours.app_text, theirs.app_text));
    return valid;
}

static void every_call_and_reply(void **state)
{
    (void)state;
    for (enum thrift_method m = THRIFT_METHOD_UNKNOWN + 1; m < THRIFT_METHOD_COUNT; m++) {
        buf ours = {0}, theirs = {0};
        const void *args = sample(thrift_methods[m].args);
        thrift_encode_call(&ours, m, SEQID, args);
        thrift_codec_write_call(&theirs, m, SEQID, args);
        assert_true(bytes_eq(buf_view(&ours), buf_view(&theirs)));
        assert_true(decode_with_both(m, encode_reply(m, sample(thrift_methods[m].result))));
        buf_done(&ours);
        buf_done(&theirs);
    }
}

static void damage(enum thrift_method m, bytes message)
{
    enum { UNUSED_BYTE = 2 }; /* of the header; only the server checks it */
    static const uint8_t values[] = {0, 1, 2, 3, 6, 11, 12, 13, 14, 15, 16, 0x7f, 0x80, 0xff};
    assert_true(decode_with_both(m, message));
    assert_false(decode_with_both(m, arena_join(&memory, message, BYTES_LIT("\0"))));
    for (size_t at = 0; at < message.n; at++) {
        assert_false(decode_with_both(m, bytes_of(message.p, at)));
        uint8_t *copy = memcpy(arena_alloc(&memory, message.n), message.p, message.n);
        for (size_t i = 0; i < sizeof values && at != UNUSED_BYTE; i++) {
            copy[at] = values[i];
            decode_with_both(m, bytes_of(copy, message.n));
        }
    }
}

static void truncated_and_altered_replies(void **state)
{
    static const enum thrift_method methods[] = {THRIFT_METHOD_EXECUTE_CQL3_QUERY,
                                                 THRIFT_METHOD_DESCRIBE_SCHEMA_VERSIONS,
                                                 THRIFT_METHOD_GET};
    buf exception = {0};
    (void)state;
    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
        damage(methods[i], encode_reply(methods[i], sample(thrift_methods[methods[i]].result)));
    thrift_encode_exception(&exception, BYTES_LIT("get"), SEQID, THRIFT_APP_INTERNAL_ERROR, "why");
    damage(THRIFT_METHOD_GET, buf_view(&exception));
    buf_done(&exception);
}

static bool decode_nested_unknown_field(unsigned depth)
{
    buf out = {0};
    buf_bytes(&out, encode_reply(THRIFT_METHOD_LOGIN, &(thrift_login_reply){0}));
    out.n--;
    for (unsigned i = 0; i < depth; i++)
        buf_bytes(&out, BYTES_LIT("\x0c\x00\x63"));
    for (unsigned i = 0; i <= depth; i++)
        buf_u8(&out, WIRE_STOP);
    bool valid = decode_with_both(THRIFT_METHOD_LOGIN, buf_view(&out));
    buf_done(&out);
    return valid;
}

static void nesting_is_limited(void **state)
{
    (void)state;
    assert_true(decode_nested_unknown_field(THRIFT_MAX_DEPTH - 1));
    assert_false(decode_nested_unknown_field(THRIFT_MAX_DEPTH));
    assert_false(decode_nested_unknown_field(1000000));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_call_and_reply),
                                       cmocka_unit_test(truncated_and_altered_replies),
                                       cmocka_unit_test(nesting_is_limited)};
    arena_init(&memory, 64 << 10);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_done(&memory);
    return failed;
}
