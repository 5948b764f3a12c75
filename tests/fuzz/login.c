/* The login exchange of both protocols, against a whole node that requires passwords.
 *
 * Input: the bytes that a client sends to the Thrift port, which also speaks the binary protocol.
 * Without the password they must not read a row. Afterwards, another client must be able to log in.
 */
#include <strings.h>

#include "base/must.h"
#include "model/consistency.h"
#include "proto/native/native.h"
#include "tests/fuzz/harness/live_node.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { PORT = 9160, VERSION = 4, QUIET_US = 50000 };

#define PASSWORD "sesame"
#define ROW "classified"

static void co_fn exchange(live_client *c, size_t at, native_opcode expected)
{
    native_header h;
    native_end(stream_output(c->stream), at);
    stream_kick(c->stream);
    live_wait(c, NATIVE_HEADER);
    must(native_read_header(stream_input(c->stream), &h, NULL) == 0 && h.opcode == expected);
    live_wait(c, NATIVE_HEADER + h.length);
    stream_consume(c->stream, NATIVE_HEADER + h.length);
}

static size_t begin(live_client *c, native_opcode opcode)
{
    return native_begin(stream_output(c->stream),
                        &(native_header){.version = VERSION, .opcode = opcode});
}

static void co_fn log_in_as_superuser(live_client *c)
{
    size_t at = begin(c, OP_STARTUP);
    buf_be16(stream_output(c->stream), 1);
    native_put_string(stream_output(c->stream), BYTES_LIT("CQL_VERSION"));
    native_put_string(stream_output(c->stream), BYTES_LIT("3.0.0"));
    exchange(c, at, OP_AUTHENTICATE);
    at = begin(c, OP_AUTH_RESPONSE);
    native_put_bytes(stream_output(c->stream), BYTES_LIT("\0cassandra\0not in the corpus"));
    exchange(c, at, OP_AUTH_SUCCESS);
}

static void co_fn set_up(live_client *c)
{
    static const char *const statements[] = {
        "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
        "CREATE TABLE k.t (v text PRIMARY KEY)",
        ("INSERT INTO k.t (v) VALUES ('" ROW "')"),
        ("CREATE ROLE anna WITH LOGIN = true AND PASSWORD = '" PASSWORD "'"),
        ("CREATE ROLE idle WITH PASSWORD = '" PASSWORD "'"),
        "CREATE ROLE open WITH LOGIN = true",
        "GRANT SELECT ON k.t TO anna",
        "GRANT SELECT ON k.t TO open"};
    log_in_as_superuser(c);
    for (size_t i = 0; i < ARRAY_LEN(statements); i++) {
        size_t at = begin(c, OP_QUERY);
        buf *out = stream_output(c->stream);
        native_put_bytes(out, bytes_str(statements[i]));
        buf_be16(out, CL_ONE);
        buf_u8(out, 0);
        exchange(c, at, OP_RESULT);
    }
}

static bool contains(bytes text, const char *part)
{
    const size_t n = strlen(part);
    for (size_t i = 0; i + n <= text.n; i++)
        if (strncasecmp((const char *)text.p + i, part, n) == 0)
            return true;
    return false;
}

/* Bytes 0xfe 0xfe are not sent: they make the client wait for the answers so far. */
static void co_fn send_input(live_client *c, buf *sent)
{
    for (bytes rest = c->input; rest.n;) {
        const uint8_t *pause = memmem(rest.p, rest.n, "\xfe\xfe", 2);
        const size_t n = pause ? (size_t)(pause - rest.p) : rest.n;
        buf_put(stream_output(c->stream), rest.p, n);
        buf_put(sent, rest.p, n);
        stream_kick(c->stream);
        rest = bytes_from(rest, pause ? n + 2 : n);
        while (stream_wait(c->stream, stream_input(c->stream).n + 1,
                           env_mono_us(c->env) + QUIET_US) == 0)
            continue;
    }
}

static void co_fn run(live_client *c)
{
    buf all = {0};
    send_input(c, &all);
    const bytes sent = buf_view(&all);
    if (contains(stream_input(c->stream), ROW) && !contains(sent, ROW))
        must(contains(sent, "anna") && contains(sent, PASSWORD));
    c->dropped = contains(sent, "alter"); /* it may have changed the password */
    buf_done(&all);
    live_client other = {.env = c->env};
    must(env_connect(c->env, stream_peer_ip(c->stream), PORT, NO_DEADLINE, &other.stream, NULL) ==
         0);
    log_in_as_superuser(&other);
    stream_close(other.stream);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const live_target target = {.port = PORT,
                                       .set_up = set_up,
                                       .run = run,
                                       .config = "authenticator: PasswordAuthenticator\n"
                                                 "authorizer: CassandraAuthorizer\n"
                                                 "network_authorizer: CassandraNetworkAuthorizer\n"
                                                 "initial_superuser_password: not in the corpus\n"
                                                 "auth_bcrypt_cost: 4\n"
                                                 "credentials_cache_max_entries: 2\n"};
    live_node_run(&target, bytes_of(data, size));
    return 0;
}
