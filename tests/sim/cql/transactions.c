#include "tests/sim/cql/transactions.h"

#include <stdio.h>

enum {
    NODES_MAX = 6,
    CLIENTS = 6,
    CROWD = 12,
    RUN_US = 8000000,
    CALM_RUN_US = 1000000,
    REQUEST_US = 20000000,
    SETTLE_US = 90000000,
    POLL_US = 200000,
    DISTANCE_US = 20000,
    CALM_DISTANCE_US = 1000,
    REST_US = 300000, /* of a client between two statements, at most */
    BLACKOUT_US = 3000000,
    PERIOD_MS = 2000,
    MODE_US = 4000000,
    STALL_US = 600000
};

static int64_t now(const transactions *w)
{
    return env_mono_us(sim_env(w->s));
}

static void co_fn rest(const transactions *w, uint64_t most_us)
{
    env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, most_us));
}

const char *key_table(unsigned key)
{
    return key % 2 ? "other.b" : "sim.a";
}

void key_where(unsigned key, buf *out)
{
    buf_printf(out, " WHERE k = %u%s", key, key % 2 ? " AND c = 0" : "");
}

/* ---- requests ---- */

static serial_outcome outcome_of_error(transactions *w, const exchange *x)
{
    const err_info *err = &x->response.error;
    bool refused = err->code == ERR_INVALID || err->code == ERR_SYNTAX;
    if (err->code == ERR_SERVER || err->code == ERR_PROTOCOL ||
        (w->until_us && (refused || w->kind == RING_CALM)))
        report_failure(w->report, "%s failed: %s", (const char *)x->text.p, err->text);
    bool not_applied = err->code == ERR_UNAVAILABLE || strstr(err->text, "was not applied");
    return not_applied ? SERIAL_FAILED : SERIAL_UNKNOWN;
}

serial_outcome co_fn exchange_run(transactions *w, exchange *x)
{
    int stream;
    err_info err = {0};
    const sim_member *m = x->through ? x->through : &w->c->members[sim_choose(w->s, w->nodes)];
    native_params p = client_params(x->cl);
    p.serial_cl = sim_choose(w->s, 2) ? CL_SERIAL : CL_LOCAL_SERIAL;
    buf_u8(&x->text, 0);
    x->begin_us = x->end_us = now(w);
    w->report->operations++;
    if (client_open(&x->client, sim_env(w->s), m->address, 9042, REQUEST_US, &err) < 0)
        return SERIAL_FAILED;
    client_ask(&x->client, (const char *)x->text.p, &p);
    int r = client_receive(&x->client, now(w) + REQUEST_US, &stream, &x->response, &err);
    x->end_us = now(w);
    if (r < 0)
        return SERIAL_UNKNOWN;
    if (x->response.opcode == OP_ERROR)
        return outcome_of_error(w, x);
    w->report->acknowledged++;
    return SERIAL_DONE;
}

void exchange_done(exchange *x)
{
    if (x->client.s)
        client_close(&x->client);
    buf_done(&x->text);
}

/* ---- the run ---- */

static void co_fn must_run(transactions *w, const char *text)
{
    serial_outcome outcome = SERIAL_FAILED;
    for (int64_t until_us = now(w) + REQUEST_US; outcome != SERIAL_DONE && now(w) < until_us;) {
        exchange x = {&w->c->members[0], CL_ALL};
        buf_str(&x.text, text);
        outcome = exchange_run(w, &x);
        exchange_done(&x);
        rest(w, outcome == SERIAL_DONE ? 1 : POLL_US);
    }
    if (outcome != SERIAL_DONE)
        report_failure(w->report, "%s failed", text);
}

static void co_fn make_tables(transactions *w)
{
    char text[200];
    for (unsigned i = 0; i < 2; i++) {
        snprintf(text, sizeof text, "CREATE KEYSPACE %s WITH replication = %s", i ? "other" : "sim",
                 w->replication);
        must_run(w, text);
    }
    if (w->kind == RING_BLACKOUT && sim_choose(w->s, 4) == 0)
        must_run(w, "ALTER KEYSPACE other WITH durable_writes = false");
    must_run(w, "CREATE TABLE sim.a (k int PRIMARY KEY, n int, l list<int>) "
                "WITH transactional_mode = 'full'");
    must_run(w, "CREATE TABLE other.b (k int, c int, n int, l list<int>, PRIMARY KEY (k, c)) "
                "WITH transactional_mode = 'mixed_reads'");
    for (unsigned k = 0; k < SERIAL_KEYS; k++) {
        snprintf(text, sizeof text, "UPDATE %s SET n = %d WHERE k = %u%s", key_table(k),
                 FIRST_BALANCE, k, k % 2 ? " AND c = 0" : "");
        must_run(w, text);
    }
}

static void co_fn read_through_all(transactions *w)
{
    for (unsigned i = 0; i < w->nodes; i++) {
        const sim_member *m = &w->c->members[i];
        int64_t until_us = now(w) + SETTLE_US;
        while (!w->report->failure[0] && !w->read_all(w, m)) {
            if (now(w) > until_us)
                report_failure(w->report, "%s runs no transaction", sim_node_name(m->host));
            rest(w, POLL_US);
        }
    }
}

static bool goes_on(const transactions *w)
{
    return now(w) < w->until_us && !w->report->failure[0];
}

static void co_fn client_main(void *arg)
{
    transactions *w = arg;
    uint64_t rest_us = w->kind == RING_CALM ? 1 : REST_US;
    while (goes_on(w)) {
        w->step(w);
        rest(w, rest_us);
    }
    w->running--;
}

/* Each change pauses the transactions. */
static void co_fn change_modes(void *arg)
{
    transactions *w = arg;
    for (unsigned i = 0; goes_on(w); i++) {
        exchange x = {.cl = CL_ONE};
        rest(w, MODE_US);
        buf_printf(&x.text, "ALTER TABLE other.b WITH transactional_mode = '%s'",
                   i % 2 ? "mixed_reads" : "full");
        exchange_run(w, &x);
        exchange_done(&x);
    }
    w->running--;
}

/* Delays one node's messages for longer than replicas wait for a commit. Others then recover its
 * transactions while it goes on with them. */
static void co_fn stall_nodes(void *arg)
{
    transactions *w = arg;
    while (goes_on(w)) {
        int64_t before_us[NODES_MAX];
        unsigned n = w->nodes;
        const sim_member *all = w->c->members, *from = &all[sim_choose(w->s, n)];
        for (unsigned i = 0; i < n; i++) {
            sim_link *link = sim_link_get(from->host, all[i].host);
            before_us[i] = link->delay_us;
            link->delay_us += from == &all[i] ? 0 : (int64_t)sim_choose(w->s, STALL_US);
        }
        rest(w, STALL_US / 4);
        for (unsigned i = 0; i < n; i++)
            sim_link_get(from->host, all[i].host)->delay_us = before_us[i];
        rest(w, STALL_US / 2);
    }
    w->running--;
}

/* The nemesis starts the nodes again, until it is over. */
static void co_fn cut_power(void *arg)
{
    transactions *w = arg;
    for (rest(w, BLACKOUT_US); goes_on(w) && !w->nemesis->over; rest(w, BLACKOUT_US)) {
        for (unsigned i = 0; i < w->nodes; i++) {
            sim_member *m = &w->c->members[i];
            if (!sim_member_serves(m))
                continue;
            sim_member_excuse(m, 0);
            sim_member_crash(m, SIM_LOSE_UNSYNCED);
        }
    }
    w->running--;
}

static void set_distances(transactions *w)
{
    uint64_t most_us = w->kind == RING_CALM ? CALM_DISTANCE_US : 1 + sim_choose(w->s, DISTANCE_US);
    for (unsigned i = 0; i < w->nodes; i++)
        for (unsigned k = 0; k < w->nodes; k++)
            if (i != k)
                sim_link_get(w->c->members[i].host, w->c->members[k].host)->delay_us =
                    (int64_t)sim_choose(w->s, most_us);
}

static void co_fn go(void *arg, nemesis *n)
{
    transactions *w = arg;
    bool changes_modes = sim_choose(w->s, 4) == 0;
    bool stalls = w->kind != RING_CALM && sim_choose(w->s, 3);
    unsigned clients = w->kind == RING_CALM ? CROWD : CLIENTS;
    w->c = n->c;
    w->nemesis = n;
    set_distances(w);
    make_tables(w);
    read_through_all(w);
    w->until_us = INT64_MAX;
    w->running = clients + changes_modes + stalls + (w->kind == RING_BLACKOUT);
    for (unsigned i = 0; i < clients; i++)
        env_spawn(sim_env(w->s), client_main, w);
    if (changes_modes)
        env_spawn(sim_env(w->s), change_modes, w);
    if (stalls)
        env_spawn(sim_env(w->s), stall_nodes, w);
    if (w->kind == RING_BLACKOUT)
        env_spawn(sim_env(w->s), cut_power, w);
    w->until_us = now(w) + (w->kind == RING_CALM ? CALM_RUN_US : RUN_US);
    if (w->kind != RING_CALM)
        nemesis_haunt(n, w->until_us, &w->running, w->report);
    while (w->running && w->kind == RING_CALM)
        rest(w, POLL_US);
    read_through_all(w);
}

/* One node is the only replica, so it may lose nothing. A write that fails on a full disk can be
 * visible until a restart. */
static void draw_faulty_ring(transactions *w, ring_plan *p)
{
    unsigned shape = (unsigned)sim_choose(w->s, 8);
    p->nodes = shape == 0 ? 1 : shape == 1 ? NODES_MAX : 3 + shape % 3;
    if (shape == 0) {
        w->replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}";
        p->kinds =
            (FAULTS_NO_DEATH & ~(1u << FAULT_FULL_DISK)) | 1u << FAULT_KILL | 1u << FAULT_STOP;
    } else if (shape == 1) {
        w->replication = "{'class': 'NetworkTopologyStrategy', '0': 3, '1': 2}";
        p->regions = 2;
    }
}

void co_fn transactions_run(transactions *w, uint64_t seed, ring_kind kind)
{
    ring_plan p = {.nodes = 3, RING_USUAL_FAULTS, .go = go, .arg = w};
    w->kind = kind;
    w->replication = "{'class': 'SimpleStrategy', 'replication_factor': 3}";
    if (kind == RING_FAULTY || kind == RING_BLACKOUT)
        draw_faulty_ring(w, &p);
    if (kind == RING_BLACKOUT) {
        p.period_ms = 1 + (unsigned)sim_choose(w->s, PERIOD_MS);
        p.kinds = 1u << FAULT_POWER | 1u << FAULT_SLOW | 1u << FAULT_RESET;
        p.length_us = 300000;
    }
    w->nodes = p.nodes;
    ring_run(w->s, seed, &p, w->report);
}
