/* CQL statements, prepared and executed by a whole node over protocol version 5.
 *
 * Input: statements, one a line. After the first NUL follow the bytes that bound values, options
 * and changes to paging states are drawn from. A line "LOAD TABLE" draws a mutation for the bulk
 * load instead. Every request must get a well-formed answer that is no server error, and error
 * texts must be UTF-8. The heap must not grow by more than max_request_memory during a request. */
#include <stdio.h>

#include "base/must.h"
#include "base/unicode.h"
#include "model/row/row.h"
#include "proto/native/checked.h"
#include "proto/native/load.h"
#include "tests/fuzz/harness/heap_meter.h"
#include "tests/fuzz/harness/live_node.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { VERSION = 5, STATEMENTS_MAX = 8, PAGES_MAX = 4 };
enum {
    REQUEST_MAX = 8 << 20,
    /* A request notices its limit after its last chunk. The sockets and this client share the heap.
     */
    SLACK = 3 << 20,
    ANSWER_MAX = 128 << 10, /* a larger answer is skipped, so that this client stays small */
};

static const char CONFIG[] = "materialized_views_enabled: true\n"
                             "sasi_indexes_enabled: true\n"
                             "dynamic_data_masking_enabled: true\n"
                             "max_request_memory: 8MiB\n";

static const char *const schema_and_rows[] = {
    "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
    "USE ks",
    "CREATE TYPE point (x int, y text, z frozen<list<int>>)",
    ("CREATE TABLE every (k int PRIMARY KEY, a ascii, bi bigint, bl blob, bo boolean, da date, "
     "de decimal, db double, du duration, f float, ip inet, i int, si smallint, t text, ti time, "
     "ts timestamp, tu timeuuid, ty tinyint, u uuid, vi varint, l list<int>, s set<text>, "
     "m map<text, int>, p point, fp frozen<point>, tp tuple<int, text>, "
     "n map<frozen<set<int>>, frozen<list<point>>>)"),
    ("CREATE TABLE t (k int, j text, c int, d text, s int static, v int, w text, l list<int>, "
     "m map<text, int>, PRIMARY KEY ((k, j), c, d)) WITH CLUSTERING ORDER BY (c DESC, d ASC)"),
    ("CREATE TABLE keyed (k blob, a decimal, b varint, c timestamp, d frozen<point>, v int, "
     "PRIMARY KEY (k, a, b, c, d))"),
    "CREATE TABLE counts (k int, c int, n counter, PRIMARY KEY (k, c))",
    "CREATE TABLE dense (k int, c int, d int, v text, PRIMARY KEY (k, c, d)) WITH COMPACT STORAGE",
    "CREATE INDEX ON t (v)",
    "CREATE INDEX ON t (entries(m))",
    "CREATE INDEX ON every (s)",
    "CREATE CUSTOM INDEX ON every (t) USING 'org.apache.cassandra.index.sasi.SASIIndex'",
    ("CREATE MATERIALIZED VIEW by_w AS SELECT * FROM keyed WHERE v IS NOT NULL AND k IS NOT NULL "
     "AND a > 0 AND b IS NOT NULL AND c IS NOT NULL AND d IS NOT NULL "
     "PRIMARY KEY (v, k, a, b, c, d)"),
    ("CREATE FUNCTION plus(a int, b int) RETURNS NULL ON NULL INPUT RETURNS int LANGUAGE java "
     "AS 'return a + b;'"),
    "CREATE AGGREGATE total(int) SFUNC plus STYPE int INITCOND 0",
    ("INSERT INTO every JSON '{\"k\": 1, \"a\": \"a\", \"bi\": 1, \"bl\": \"0x01\", \"de\": 1.5, "
     "\"db\": 1e300, \"du\": \"1mo2d3h\", \"da\": \"2020-01-01\", \"ts\": 1, \"t\": \"abc\", "
     "\"i\": -2147483648, \"vi\": 12345678901234567890, \"l\": [1, 2], \"s\": [\"a\"], "
     "\"m\": {\"a\": 1}, \"p\": {\"x\": 1}, \"fp\": {\"z\": [1]}, \"tp\": [1, \"a\"]}'"),
    "INSERT INTO t (k, j, c, d, s, v, l, m) VALUES (1, 'a', 1, 'a', 1, 1, [1, 2], {'a': 1})",
    "INSERT INTO t (k, j, c, d, v, w) VALUES (1, 'a', 2, 'b', 1, 'x') USING TTL 1000",
    "INSERT INTO t (k, j, c, d, v) VALUES (1, 'a', 2, 'c', 2)",
    "INSERT INTO t (k, j, c, d, v) VALUES (2, 'a', 1, 'a', 1)",
    "INSERT INTO t (k, j, s) VALUES (3, 'a', 3)",
    "INSERT INTO keyed (k, a, b, c, d, v) VALUES (0x01, 1.0, 1, 1, {x: 1}, 1)",
    "INSERT INTO dense (k, c, d, v) VALUES (1, 1, 1, 'a')",
    "INSERT INTO dense (k, c, v) VALUES (1, 2, 'b')",
    "UPDATE counts SET n = n + 1 WHERE k = 1 AND c = 1",
};

/* ---- the connection ---- */

static size_t begin(live_client *c, native_opcode opcode)
{
    return native_begin(stream_output(c->stream),
                        &(native_header){.version = VERSION, .opcode = opcode});
}

static void co_fn greet(live_client *c)
{
    size_t at = begin(c, OP_STARTUP);
    native_put_startup(stream_output(c->stream), NATIVE_PLAIN);
    native_end(stream_output(c->stream), at);
    stream_kick(c->stream);
    live_wait(c, NATIVE_HEADER);
    stream_consume(c->stream, NATIVE_HEADER);
}

/* The body of the next answer; null if it is larger than ANSWER_MAX. */
static bytes co_fn receive(live_client *c, native_header *ret)
{
    buf in = {0};
    size_t skipped = 0;
    while (native_read_header(buf_view(&in), ret, NULL) < 0 ||
           skipped + in.n < NATIVE_HEADER + (size_t)ret->length) {
        checked_frame frame;
        if (in.n > ANSWER_MAX) {
            skipped += in.n - NATIVE_HEADER;
            in.n = NATIVE_HEADER;
        }
        int r = checked_read(stream_input(c->stream), false, &in, &frame, NULL);
        must(r == 0 || r == ERR_EOF);
        if (r == 0)
            stream_consume(c->stream, frame.bytes);
        else
            live_wait(c, frame.bytes);
    }
    bytes body =
        skipped ? BYTES_NULL : arena_copy(&c->arena, bytes_from(buf_view(&in), NATIVE_HEADER));
    buf_done(&in);
    return body;
}

static void check_peak(void)
{
    size_t peak = heap_meter_transient_bytes();
    if (peak > REQUEST_MAX + SLACK)
        fprintf(stderr, "a request took %zu bytes; max_request_memory is %d\n", peak, REQUEST_MAX);
    must(peak <= REQUEST_MAX + SLACK);
}

/* Sends the message that begins at `at`. False: the answer is an error, or was skipped. */
static bool co_fn exchange(live_client *c, size_t at, native_response *ret)
{
    buf scratch = {0};
    native_header h;
    native_end(stream_output(c->stream), at);
    checked_wrap(stream_output(c->stream), at, false, &scratch);
    buf_done(&scratch);
    heap_meter_start();
    stream_kick(c->stream);
    bytes body = receive(c, &h);
    check_peak();
    if (!body.p)
        return false;
    must(native_read_response(&h, body, &c->arena, ret, NULL) == 0);
    if (h.opcode != OP_ERROR)
        return true;
    reader r = reader_of(ret->body);
    uint32_t code = rd_be32(&r);
    must(unicode_is_valid(rd_take(&r, rd_be16(&r))));
    if (!code)
        fprintf(stderr, "server error: %s\n", ret->error.text);
    must(code);
    return false;
}

static void co_fn must_run(live_client *c, const char *text)
{
    native_params p = {.cl = CL_ONE, .serial_cl = CL_SERIAL, .timestamp_us = NO_TIMESTAMP};
    native_response answer;
    size_t at = begin(c, OP_QUERY);
    native_put_query(stream_output(c->stream), VERSION, bytes_str(text), &p);
    bool ok = exchange(c, at, &answer);
    if (!ok)
        fprintf(stderr, "%s: %s\n", text, answer.error.text);
    must(ok);
}

/* ---- what the input decides ---- */

/* The last lengths mean null, unset, and values at the limit of keys. */
static bytes draw_value(reader *r)
{
    static const uint8_t zeros[1 << 16];
    uint8_t n = rd_u8(r);
    return n == 0xff   ? BYTES_NULL
           : n == 0xfe ? BYTES_UNSET
           : n >= 0xf8 ? bytes_of(zeros, sizeof zeros - (size_t)(n - 0xf8))
                       : rd_take(r, n);
}

static native_params draw_params(reader *r, unsigned n_values, arena *a)
{
    uint8_t has = rd_u8(r);
    native_params p = {.serial_cl = CL_SERIAL, .page_size = has & 3, .n_values = n_values};
    p.values = arena_array(a, bytes, n_values);
    for (unsigned i = 0; i < n_values; i++)
        p.values[i] = draw_value(r);
    p.cl = has & 4 ? (consistency)(rd_u8(r) % 11) : CL_ONE;
    p.timestamp_us = has & 8 ? (int64_t)rd_be64(r) : NO_TIMESTAMP;
    p.has_now = has & 16;
    p.now_s = p.has_now ? (int32_t)rd_be32(r) : 0;
    p.paging_state = has & 32 ? draw_value(r) : BYTES_NULL;
    if (has & 64)
        p.page_size = (int32_t)rd_be32(r);
    return p;
}

static bytes draw_changed(reader *r, bytes state, arena *a)
{
    uint8_t *copy = (uint8_t *)arena_copy(a, state).p;
    for (unsigned n = rd_u8(r) % 4; n && state.n; n--) {
        size_t at = rd_u8(r) % state.n;
        copy[at] = rd_u8(r);
    }
    return bytes_of(copy, state.n);
}

static void co_fn run_statement(live_client *c, bytes text, reader *r)
{
    native_response prepared, answer;
    size_t at = begin(c, OP_PREPARE);
    native_put_prepare(stream_output(c->stream), VERSION, text, BYTES_NULL);
    if (!exchange(c, at, &prepared))
        return;
    native_params p = draw_params(r, prepared.prepared.n_markers, &c->arena);
    for (unsigned page = 0; page < PAGES_MAX; page++) {
        at = begin(c, OP_EXECUTE);
        native_put_execute(stream_output(c->stream), VERSION, prepared.prepared.id, BYTES_EMPTY,
                           &p);
        if (!exchange(c, at, &answer))
            return;
        c->schema_changes += answer.kind == RESULT_KIND_SCHEMA_CHANGE;
        c->dropped |= bytes_eq_str(answer.change, "DROPPED");
        if (!answer.rows.paging_state.p)
            return;
        p.paging_state = draw_changed(r, answer.rows.paging_state, &c->arena);
    }
}

/* The input has all of the mutation but its version and the table's id. */
static void co_fn run_load(live_client *c, bytes name, reader *r)
{
    native_params p = {.cl = CL_ONE,
                       .serial_cl = CL_SERIAL,
                       .n_values = 1,
                       .values = &name,
                       .timestamp_us = NO_TIMESTAMP};
    native_response answer;
    buf *out = stream_output(c->stream);
    size_t at = begin(c, OP_QUERY);
    native_put_query(out, VERSION,
                     BYTES_LIT("SELECT id FROM system_schema.tables WHERE keyspace_name = 'ks' "
                               "AND table_name = ?"),
                     &p);
    if (!exchange(c, at, &answer) || !answer.rows.n_rows)
        return;
    bytes rest = rd_take(r, rd_u8(r));
    at = begin(c, OP_LOAD);
    out = stream_output(c->stream);
    native_put_load_head(out,
                         &(native_load){.keyspace = "ks", .table = arena_str(&c->arena, name)});
    buf_be32(out, (uint32_t)(1 + sizeof(uuid) + rest.n));
    buf_u8(out, 1);
    buf_bytes(out, answer.rows.values[0]);
    buf_bytes(out, rest);
    exchange(c, at, &answer);
}

/* Takes what precedes the first separator out of *rest. */
static bytes take_until(bytes *rest, uint8_t separator)
{
    const uint8_t *at = memchr(rest->p, separator, rest->n);
    bytes first = bytes_of(rest->p, at ? (size_t)(at - rest->p) : rest->n);
    *rest = bytes_from(*rest, first.n + !!at);
    return first;
}

static void co_fn run(live_client *c)
{
    bytes rest = c->input, lines = take_until(&rest, 0);
    reader r = reader_of(rest);
    greet(c);
    must_run(c, "USE ks");
    for (unsigned i = 0; i < STATEMENTS_MAX && lines.n; i++) {
        bytes line = take_until(&lines, '\n');
        if (line.n > 5 && !memcmp(line.p, "LOAD ", 5))
            run_load(c, bytes_from(line, 5), &r);
        else
            run_statement(c, line, &r);
    }
}

static void co_fn set_up(live_client *c)
{
    greet(c);
    for (size_t i = 0; i < ARRAY_LEN(schema_and_rows); i++)
        must_run(c, schema_and_rows[i]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const live_target target = {
        .port = 9042, .set_up = set_up, .run = run, .config = CONFIG};
    live_node_run(&target, bytes_of(data, size));
    return 0;
}
