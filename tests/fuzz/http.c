/* Any bytes sent to the management port of a node that has passwords on, in a simulation.
 *
 * The first byte selects the caller: 'R' is another machine, anything else the node's own. Inputs
 * share a node until one of them stops it from serving, or INPUTS_MAX have run.
 */
#include <stdio.h>

#include "base/must.h"
#include "server/admin/admin.h"
#include "server/open.h"
#include "tests/sim/cluster.h"

enum { INPUTS_MAX = 500, PORT = 7199, QUIET_US = 200000, START_US = 60000000 };

static struct {
    sim *sim;
    sim_cluster *cluster;
    sim_node *remote;
    admin *admin;
    unsigned inputs;
    bool spent; /* the node must be replaced */
    bytes input;
} world;

typedef struct job {
    void co_fn (*fn)(env *e);
    env *env;
    bool done;
} job;

static void co_fn job_main(void *arg)
{
    job *j = arg;
    j->fn(j->env);
    j->done = true;
}

static void co_fn run_on(sim_node *host, void co_fn (*fn)(env *e))
{
    job j = {fn, sim_node_env(host)};
    sim_node_run(host, job_main, &j);
    while (!j.done)
        env_sleep_us(sim_env(world.sim), QUIET_US);
}

/* ---- on the node ---- */

static void on_stop(void *arg)
{
    (void)arg;
    world.spent = true;
}

static void co_fn open_port(env *e)
{
    static const char *const statements[] = {
        "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
        "CREATE TABLE k.t (a int, b text, v text, PRIMARY KEY ((a, b)))",
        "CREATE INDEX i ON k.t (v)", "INSERT INTO k.t (a, b, v) VALUES (1, 'x', 'y')",
        /* The password is 'a'. */
        "INSERT INTO system_auth.roles (role, can_login, is_superuser, salted_hash) VALUES ('r', "
        "true, false, '$2a$04$8hePBi4WAHRX69zZd3cXmumy0uoDQymEQeMag/3CzW6y/VBDpcSCe')",
        "INSERT INTO system_auth.role_permissions (role, resource, permissions) VALUES ('r', "
        "'mbean', {'SELECT', 'EXECUTE'})",
        "INSERT INTO system_auth.role_permissions (role, resource, permissions) VALUES ('r', "
        "'data/k/t', {'SELECT', 'MODIFY'})"};
    node *n = world.cluster->members->node;
    err_info err = {0};
    arena a;
    arena_init(&a, 4096);
    for (size_t i = 0; i < ARRAY_LEN(statements); i++) {
        query q = {.text = bytes_str(statements[i]), .cl = CL_ONE};
        cql_result result;
        int r = cql_query(n->cql, REQUEST(e, &a, &err), &(cql_client){0}, &q, &result);
        if (r < 0)
            fprintf(stderr, "%s: %s\n", statements[i], err.text);
        must(r == 0);
    }
    arena_done(&a);
    must(admin_start(n, on_stop, NULL, &world.admin, &err) == 0);
}

static void co_fn close_port(env *e)
{
    (void)e;
    node_interrupt(world.cluster->members->node);
    world.admin = admin_free(world.admin);
}

/* ---- the caller ---- */

static bool is_remote(void)
{
    return world.input.p[0] == 'R';
}

static unsigned count(bytes text, const char *part)
{
    unsigned n = 0;
    for (const uint8_t *at; (at = memmem(text.p, text.n, part, strlen(part))); n++)
        text = bytes_from(text, (size_t)(at - text.p) + 1);
    return n;
}

/* Without "Basic ", another machine gets metrics and the health check at most. */
static void check_answers(bytes answers)
{
    bool may_log_in = count(world.input, "c ") || count(world.input, "C ");
    unsigned monitoring = count(answers, "version=0.0.4") + count(answers, "\"status\": \"ok\"");
    must(answers.n < 9 || memcmp(answers.p, "HTTP/1.1 ", 9) == 0);
    if (is_remote() && !may_log_in)
        must(count(answers, "HTTP/1.1 200") <= monitoring + count(world.input, "HEAD"));
}

static void co_fn call(env *e)
{
    stream *s;
    must(env_connect(e, world.cluster->members->address, PORT, NO_DEADLINE, &s, NULL) == 0);
    buf_bytes(stream_output(s), bytes_from(world.input, 1));
    stream_kick(s);
    while (stream_wait(s, stream_input(s).n + 1, env_mono_us(e) + QUIET_US) == 0)
        ;
    if (stream_input(s).n)
        check_answers(stream_input(s));
    stream_close(s);
}

static void co_fn run_input(void *arg)
{
    sim_member *m = world.cluster->members;
    (void)arg;
    if (!world.inputs++) {
        must(sim_member_start(m, START_US) == 0);
        run_on(m->host, open_port);
    }
    run_on(is_remote() ? world.remote : sim_home(world.sim), call);
    must(!node_is_retired(m->node));
    world.spent |= world.inputs == INPUTS_MAX || node_get_state(m->node) != NODE_NORMAL;
    if (world.spent) {
        run_on(m->host, close_port);
        sim_member_stop(m);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const sim_cluster_options options = {
        .n = 1,
        .sync_ms = 10000,
        .memtable_mib = 2,
        .num_tokens = 1,
        .config = "authenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\n"
                  "auth_bcrypt_cost: 4\n"};
    if (n == 0)
        return 0;
    if (!world.sim) {
        world.sim = sim_new(1);
        world.cluster = sim_cluster_new(world.sim, &options);
        world.remote = sim_node_add(world.sim, "remote", "198.51.100.77");
    }
    world.input = bytes_of(data, n);
    must(sim_run_main(world.sim, run_input, NULL));
    if (world.spent) {
        sim_free(world.sim);
        sim_cluster_free(world.cluster);
        memset(&world, 0, sizeof world);
    }
    return 0;
}
