#include "tests/unit/coordinator/small_ring.h"

#include "coordinator/coordinator.h"
#include "tests/unit/test_main.h"

enum { STARTED = 3, PATIENCE_US = 60000000, POLL_MS = 100, SELECT_TRIES = 300 };

void co_fn small_ring_sleep_ms(small_ring *r, int64_t ms)
{
    env_sleep_us(sim_env(r->sim), ms * 1000);
}

void small_ring_fix_tokens(small_ring *r, unsigned n)
{
    static const char *tokens[] = {"1000000000000000000", "3000000000000000000",
                                   "7000000000000000000", "5000000000000000000"};
    check(n <= ARRAY_LEN(tokens));
    for (unsigned i = 0; i < n; i++) {
        r->members[i].config->num_tokens = 1;
        r->members[i].config->initial_token = (config_list){&tokens[i], 1};
    }
}

void co_fn small_ring_start(small_ring *r, unsigned member)
{
    check(sim_member_start(&r->members[member], PATIENCE_US) == 0);
}

/* ---- statements ---- */

static void disconnect(small_ring *r)
{
    if (r->client.s)
        client_close(&r->client);
    r->client = (client){0};
}

/* The default role may not exist yet. */
void co_fn small_ring_connect(small_ring *r, unsigned member, client *ret)
{
    err_info err = {0};
    for (unsigned i = 0;; i++) {
        check(client_open(ret, sim_env(r->sim), r->members[member].address, 9042, PATIENCE_US,
                          &err) == 0);
        if (!r->logs_in || client_log_in(ret, PATIENCE_US, &err) == 0)
            return;
        check(i < SELECT_TRIES);
        client_close(ret);
        small_ring_sleep_ms(r, POLL_MS);
    }
}

int co_fn small_ring_query(small_ring *r, unsigned member, consistency cl, const char *text)
{
    const native_params p = client_params(cl);
    int id;
    disconnect(r);
    if (!r->logs_in)
        return client_run(&r->client, sim_env(r->sim), r->members[member].address, text, cl,
                          PATIENCE_US, &r->last);
    small_ring_connect(r, member, &r->client);
    client_ask(&r->client, text, &p);
    check(client_receive(&r->client, NO_DEADLINE, &id, &r->last, &(err_info){0}) == 0);
    return r->last.opcode == OP_ERROR ? r->last.error.code : 0;
}

void co_fn small_ring_set_level(small_ring *r, const char *options)
{
    autofree char *alter = xprintf("ALTER SERVICE LEVEL own WITH %s", options);
    check(small_ring_query(r, 0, CL_ONE, "CREATE SERVICE LEVEL IF NOT EXISTS own") == 0);
    check(small_ring_query(r, 0, CL_ONE, alter) == 0);
    check(small_ring_query(r, 0, CL_ONE, "ATTACH SERVICE LEVEL own TO cassandra") == 0);
}

size_t co_fn small_ring_select(small_ring *r, unsigned member, consistency cl, const char *text)
{
    for (unsigned i = 0; small_ring_query(r, member, cl, text) < 0; i++) {
        check(i < SELECT_TRIES);
        small_ring_sleep_ms(r, POLL_MS);
    }
    return r->last.rows.n_rows;
}

int32_t small_ring_int(const small_ring *r, size_t i)
{
    check(r->last.rows.n_rows && r->last.rows.values[i].n == sizeof(int32_t));
    return (int32_t)get_be32(r->last.rows.values[i].p);
}

/* ---- calls ---- */

typedef struct member_call {
    node *node;
    member_fn *fn;
    const void *arg;
    int result;
    bool done;
} member_call;

static void co_fn call_main(void *arg)
{
    member_call *x = arg;
    arena a;
    err_info err = {0};
    arena_init(&a, 4096);
    request *rq = REQUEST(x->node->home, &a, &err);
    schema *s = coordinator_schema(x->node->coordinator, rq->env);
    rq->deadline = env_mono_us(rq->env) + PATIENCE_US;
    x->result = x->fn(x->node->coordinator, rq, schema_table(s, "ks", "t"), x->arg);
    schema_unref(s);
    arena_done(&a);
    x->done = true;
}

int co_fn small_ring_call(small_ring *r, unsigned member, member_fn *fn, const void *arg)
{
    member_call x = {r->members[member].node, fn, arg};
    sim_node_run(r->members[member].host, call_main, &x);
    while (!x.done)
        small_ring_sleep_ms(r, 1);
    return x.result;
}

/* ---- a test ---- */

typedef struct ring_test {
    small_ring ring;
    void co_fn (*test)(small_ring *r);
    bool is_prepared;
} ring_test;

static void co_fn prepare(small_ring *r)
{
    for (unsigned i = 0; i < STARTED; i++)
        small_ring_start(r, i);
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE KEYSPACE ks WITH replication = "
                           "{'class': 'SimpleStrategy', 'replication_factor': 3}") == 0);
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE TABLE ks.t (k int, c int, v int, PRIMARY KEY (k, c))") == 0);
    for (unsigned i = 0; i < STARTED; i++)
        small_ring_select(r, i, CL_ALL, "SELECT * FROM ks.t");
}

static void co_fn test_main(void *arg)
{
    ring_test *x = arg;
    if (x->is_prepared)
        prepare(&x->ring);
    x->test(&x->ring);
    disconnect(&x->ring);
}

static void run_on_cluster(sim_cluster_options o, uint64_t seed, ring_test x)
{
    test_allow_leaks();
    o.memtable_mib = 8;
    o.ring = true;
    sim *s = sim_new(seed);
    sim_cluster *c = sim_cluster_new(s, &o);
    x.ring = (small_ring){s, c->members};
    x.ring.logs_in = x.is_prepared && o.config &&
                     strncmp(o.config, SMALL_RING_LOGINS, strlen(SMALL_RING_LOGINS)) == 0;
    assert_true(sim_run_main(s, test_main, &x));
    sim_free(s);
    sim_cluster_free(c);
}

void small_ring_run(const char *config, void co_fn (*test)(small_ring *r))
{
    run_on_cluster((sim_cluster_options){.n = STARTED + 1, .num_tokens = 4, .config = config}, 1,
                   (ring_test){.test = test, .is_prepared = true});
}

void small_ring_run_unstarted(sim_cluster_options o, void co_fn (*test)(small_ring *r))
{
    small_ring_run_seeded(o, 1, test);
}

void small_ring_run_seeded(sim_cluster_options o, uint64_t seed, void co_fn (*test)(small_ring *r))
{
    run_on_cluster(o, seed, (ring_test){.test = test});
}
