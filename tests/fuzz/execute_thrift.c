/* Thrift calls and CQL 2 statements, executed by a whole node.
 *
 * Input: unframed calls, one after the other; or, if it does not begin like a call, CQL 2
 * statements, one a line. Every call must get a well-formed reply, and error texts must be UTF-8.
 */
#include <stdio.h>

#include "base/must.h"
#include "base/unicode.h"
#include "proto/thrift/thrift.h"
#include "tests/fuzz/harness/live_node.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { CALLS_MAX = 8 };

static const struct {
    const char *name, *comparator, *subcomparator, *values;
} families[] = {
    {"bytes", "BytesType", NULL, "BytesType"},
    {"back", "ReversedType(Int32Type)", NULL, "BytesType"},
    {"pairs", "CompositeType(Int32Type,UTF8Type)", NULL, "BytesType"},
    {"dynamic", "DynamicCompositeType(s=>UTF8Type,i=>Int32Type)", NULL, "BytesType"},
    {"supers", "Int32Type", "UTF8Type", "BytesType"},
    {"counts", "BytesType", NULL, "CounterColumnType"},
    {"superc", "Int32Type", "UTF8Type", "CounterColumnType"},
};

static const char *const cql2_schema[] = {
    "CREATE COLUMNFAMILY declared (KEY blob PRIMARY KEY, b text, c blob) WITH comparator = text",
    "CREATE INDEX ON declared (b)",
};

static const char *const cql3_schema[] = {
    ("CREATE TABLE elements (k blob, c int, v blob, m map<text, blob>, s set<text>, l list<int>, "
     "PRIMARY KEY (k, c)) WITH CLUSTERING ORDER BY (c DESC)"),
    "CREATE TABLE statics (k blob, c int, v blob, z blob static, PRIMARY KEY (k, c))",
};

/* 0, or the error that the node answers. */
static int co_fn exchange(live_client *c, bytes message, err_info *err)
{
    thrift_reply reply;
    buf_be32(stream_output(c->stream), (uint32_t)message.n);
    buf_bytes(stream_output(c->stream), message);
    stream_kick(c->stream);
    live_wait(c, 4);
    size_t n = get_be32(stream_input(c->stream).p);
    live_wait(c, 4 + n);
    bytes answer = arena_copy(&c->arena, bytes_of(stream_input(c->stream).p + 4, n));
    stream_consume(c->stream, 4 + n);
    must(thrift_decode_reply(answer, &c->arena, &reply, NULL) == 0);
    must(unicode_is_valid(reply.app_text));
    return thrift_reply_error(&reply, err);
}

static int co_fn call(live_client *c, enum thrift_method method, const void *args, err_info *err)
{
    buf message = {0};
    thrift_encode_call(&message, method, 1, args);
    int r = exchange(c, buf_view(&message), err);
    buf_done(&message);
    return r;
}

static void co_fn must_call(live_client *c, enum thrift_method method, const void *args)
{
    err_info err = {0};
    if (call(c, method, args, &err) < 0)
        fprintf(stderr, "%s: %s\n", thrift_method_name(method), err.text);
    must(!err.code);
}

static void co_fn use_keyspace(live_client *c)
{
    must_call(c, THRIFT_METHOD_SET_KEYSPACE, &(thrift_set_keyspace_args){BYTES_LIT("ks")});
}

static void co_fn must_run_cql2(live_client *c, const char *text)
{
    must_call(c, THRIFT_METHOD_EXECUTE_CQL_QUERY,
              &(thrift_execute_cql_query_args){bytes_str(text), THRIFT_COMPRESSION_NONE});
}

static void co_fn add_family(live_client *c, size_t i)
{
    thrift_system_add_column_family_args args = {thrift_cf_def_default};
    args.cf_def.keyspace = BYTES_LIT("ks");
    args.cf_def.name = bytes_str(families[i].name);
    args.cf_def.comparator_type = bytes_str(families[i].comparator);
    args.cf_def.default_validation_class = bytes_str(families[i].values);
    if (families[i].subcomparator) {
        args.cf_def.column_type = BYTES_LIT("Super");
        args.cf_def.subcomparator_type = bytes_str(families[i].subcomparator);
    }
    must_call(c, THRIFT_METHOD_SYSTEM_ADD_COLUMN_FAMILY, &args);
}

static void co_fn set_up(live_client *c)
{
    must_run_cql2(c, "CREATE KEYSPACE ks WITH strategy_class = SimpleStrategy "
                     "AND strategy_options:replication_factor = 1");
    use_keyspace(c);
    for (size_t i = 0; i < ARRAY_LEN(families); i++)
        add_family(c, i);
    for (size_t i = 0; i < ARRAY_LEN(cql2_schema); i++)
        must_run_cql2(c, cql2_schema[i]);
    for (size_t i = 0; i < ARRAY_LEN(cql3_schema); i++)
        must_call(c, THRIFT_METHOD_EXECUTE_CQL3_QUERY,
                  &(thrift_execute_cql3_query_args){bytes_str(cql3_schema[i]),
                                                    THRIFT_COMPRESSION_NONE, 1});
}

/* Replies do not say whether the schema has changed; the words of the request do. */
static void note_success(live_client *c, bytes request)
{
    const char *text = arena_str(&c->arena, request);
    for (size_t i = 0; i < request.n; i++) {
        c->dropped |= !strncasecmp(text + i, "drop", 4);
        c->schema_changes += !strncasecmp(text + i, "system_", 7) ||
                             !strncasecmp(text + i, "create", 6) ||
                             !strncasecmp(text + i, "alter", 5);
    }
}

static void co_fn run_calls(live_client *c, bytes rest)
{
    for (unsigned i = 0; i < CALLS_MAX; i++) {
        thrift_transport t = {.max_bytes = 1 << 20};
        thrift_call decoded;
        bytes message;
        size_t used;
        if (thrift_next_message(&t, rest, &message, &used, NULL) != 1 ||
            thrift_decode_call(message, &c->arena, &decoded, NULL) < 0)
            return;
        if (exchange(c, message, NULL) == 0)
            note_success(c, message);
        rest = bytes_from(rest, used);
    }
}

static void co_fn run_cql2(live_client *c, bytes rest)
{
    for (unsigned i = 0; i < CALLS_MAX && rest.n; i++) {
        const uint8_t *end = memchr(rest.p, '\n', rest.n);
        bytes line = bytes_of(rest.p, end ? (size_t)(end - rest.p) : rest.n);
        thrift_execute_cql_query_args args = {line, THRIFT_COMPRESSION_NONE};
        if (call(c, THRIFT_METHOD_EXECUTE_CQL_QUERY, &args, NULL) == 0)
            note_success(c, line);
        rest = bytes_from(rest, line.n + !!end);
    }
}

static void co_fn run(live_client *c)
{
    use_keyspace(c);
    if (c->input.n && c->input.p[0] == 0x80)
        run_calls(c, c->input);
    else
        run_cql2(c, c->input);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const live_target target = {.port = 9160, .set_up = set_up, .run = run};
    live_node_run(&target, bytes_of(data, size));
    return 0;
}
