/* Framed Thrift: insert or batch_mutate, and get, on a column family. */
#include "proto/thrift/thrift.h"
#include "tools/stress/stress.h"

enum { REPLY_MAX = 16 << 20 };

static size_t begin(stress_connection *c)
{
    return thrift_frame_begin(stream_output(c->stream));
}

static int co_fn ask(stress_connection *c, enum thrift_method m, const void *args,
                     thrift_reply *ret, err_info *e)
{
    thrift_transport replies = {.framed = true, .max_bytes = REPLY_MAX};
    buf *out = stream_output(c->stream);
    size_t at = begin(c);
    thrift_encode_call(out, m, 0, args);
    thrift_frame_end(out, at);
    stream_kick(c->stream);
    for (;;) {
        bytes in = stream_input(c->stream), message;
        size_t used;
        int r = thrift_next_message(&replies, in, &message, &used, e);
        if (r < 0)
            return r;
        if (r == 1) {
            r = thrift_decode_reply(arena_copy(&c->arena, message), &c->arena, ret, e);
            stream_consume(c->stream, used);
            return r < 0 ? r : thrift_reply_error(ret, e);
        }
        r = stream_wait(c->stream, in.n + 1, NO_DEADLINE);
        if (r < 0)
            return err_set(e, r, "the server closed the connection");
    }
}

static int co_fn query(stress_connection *c, const char *text, err_info *e)
{
    thrift_reply r;
    thrift_execute_cql3_query_args args = {bytes_str(text), THRIFT_COMPRESSION_NONE,
                                           THRIFT_CONSISTENCY_LEVEL_ONE};
    return ask(c, THRIFT_METHOD_EXECUTE_CQL3_QUERY, &args, &r, e);
}

static int co_fn setup(stress_run *run, stress_connection *c, err_info *e)
{
    int r = query(c,
                  arena_printf(&c->arena,
                               "CREATE KEYSPACE IF NOT EXISTS stress WITH replication = "
                               "{'class': 'SimpleStrategy', 'replication_factor': %d}",
                               run->o->replication_factor),
                  e);
    return r < 0
               ? r
               : query(
                     c,
                     "CREATE TABLE IF NOT EXISTS stress.dense (key blob, column1 blob, value blob, "
                     "PRIMARY KEY (key, column1)) WITH COMPACT STORAGE",
                     e);
}

static int co_fn open_connection(stress_connection *c, err_info *e)
{
    thrift_reply r;
    thrift_set_keyspace_args args = {BYTES_LIT("stress")};
    return ask(c, THRIFT_METHOD_SET_KEYSPACE, &args, &r, e);
}

static int32_t level(const stress_connection *c)
{
    static const int32_t numbers[] = {
#define X(name, native, thrift) [native] = thrift,
        CONSISTENCIES(X)
#undef X
    };
    return numbers[c->run->o->cl];
}

static thrift_column column_of(const stress_connection *c, bytes name)
{
    thrift_column one = thrift_column_default;
    one.name = name;
    one.value = stress_value(c);
    one.has_timestamp = true;
    one.timestamp = env_now_us(c->run->env);
    return one;
}

/* Columns c0, c1, ... */
static thrift_list_mutation mutations(stress_connection *c)
{
    unsigned n = c->run->o->columns;
    thrift_list_mutation all = {n, arena_array(&c->arena, thrift_mutation, n)};
    for (unsigned i = 0; i < n; i++) {
        all.v[i].column_or_supercolumn = arena_new(&c->arena, thrift_column_or_super_column);
        all.v[i].column_or_supercolumn->column = arena_new(&c->arena, thrift_column);
        *all.v[i].column_or_supercolumn->column =
            column_of(c, bytes_str(arena_printf(&c->arena, "c%u", i)));
    }
    return all;
}

static void put_batch(stress_connection *c, bytes key, uint16_t tag)
{
    thrift_pair_bytes_list_mutation family = {BYTES_LIT("dense"), mutations(c)};
    thrift_pair_bytes_map_bytes_list_mutation row = {key, {1, &family}};
    thrift_batch_mutate_args args = {.mutation_map = {1, &row}, .consistency_level = level(c)};
    thrift_encode_call(stream_output(c->stream), THRIFT_METHOD_BATCH_MUTATE, tag, &args);
}

static void put(stress_connection *c, bool write, uint64_t key, uint16_t tag)
{
    uint8_t text[STRESS_KEY];
    buf *out = stream_output(c->stream);
    size_t at = begin(c);
    stress_key(key, text);
    if (write && c->run->o->columns) {
        put_batch(c, bytes_of(text, sizeof text), tag);
    } else if (write) {
        thrift_insert_args args = {.key = bytes_of(text, sizeof text),
                                   .consistency_level = level(c)};
        args.column_parent.column_family = BYTES_LIT("dense");
        args.column = column_of(c, BYTES_LIT("c"));
        thrift_encode_call(out, THRIFT_METHOD_INSERT, tag, &args);
    } else {
        thrift_get_args args = {.key = bytes_of(text, sizeof text), .consistency_level = level(c)};
        args.column_path.column_family = BYTES_LIT("dense");
        args.column_path.column = BYTES_LIT("c");
        thrift_encode_call(out, THRIFT_METHOD_GET, tag, &args);
    }
    thrift_frame_end(out, at);
}

static int take(stress_connection *c, bytes in, size_t *ret_used, uint16_t *ret_tag,
                bool *ret_failed, err_info *e)
{
    bytes message;
    thrift_reply reply;
    thrift_transport replies = {.framed = true, .max_bytes = REPLY_MAX};
    int r = thrift_next_message(&replies, in, &message, ret_used, e);
    if (r <= 0)
        return r;
    r = thrift_decode_reply(message, &c->arena, &reply, e);
    if (r < 0)
        return r;
    *ret_tag = (uint16_t)reply.seqid;
    r = thrift_reply_error(&reply, e);
    *ret_failed = r < 0 && r != ERR_NOT_FOUND; /* a key that was never written */
    return 1;
}

const stress_wire stress_thrift = {"thrift", 9160, setup, open_connection, put, take};
