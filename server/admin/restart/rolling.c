/* rolling.c: restarts all nodes, one at a time.
 *
 * The state of a run is the answer of GET cluster/restart, and is stored before each node's turn.
 */
#include <stdlib.h>

#include "base/alloc.h"
#include "base/unicode.h"
#include "cql/auth/login.h"
#include "server/admin/request/relay.h"
#include "server/admin/restart/restart.h"
#include "server/core/state.h"

enum { POLL_US = 250000, PATIENCE_US = 600000000, PAUSE_S = 10, PAUSE_MAX_S = 3600 };
static const char STATE_KEY[] = "rolling restart";

typedef struct run {
    admin *admin;
    operation op; /* its effort counts the nodes */
    json_t *state;
    user *user; /* the caller; NULL: anonymous, or the run continues after this node's restart */
    char *client;
    peer_standing standing;
} run;

static bool text_is(const json_t *object, const char *key, const char *text)
{
    const char *found = json_string_value(json_object_get(object, key));
    return found && strcmp(found, text) == 0;
}

static void set_text(json_t *object, const char *key, const char *text)
{
    json_t *value = text ? json_string(text) : NULL;
    json_object_set_new(object, key, value ? value : json_null());
}

static int64_t get_number(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

/* The run goes on if this fails. Only its record is at stake. */
static void co_fn store(const run *r)
{
    err_info err = {0};
    char *text autofree = json_dumps(r->state, JSON_COMPACT);
    if (state_put(r->admin->node, STATE_KEY, bytes_str(text), &err) < 0)
        log_warn(r->admin->home->log, "Failed to save the progress of the rolling restart: %s",
                 err.text);
}

/* Sleeps for the given time. Returns ERR_CANCELLED as soon as the run is cancelled or this node
 * stops. */
static int co_fn pause_for(const run *r, int64_t us)
{
    admin *a = r->admin;
    int64_t until = env_mono_us(a->home) + us;
    while (!a->stopping && !r->op.cancelled && background_await(&a->restart.tasks, until))
        ;
    return a->stopping || r->op.cancelled ? ERR_CANCELLED : 0;
}

/* NULL: the run waits for no node. */
static void set_waiting(run *r, const char *reason)
{
    set_text(r->state, "waiting_for", reason);
    unicode_fit_string(r->op.lease.status, sizeof r->op.lease.status, reason ? reason : "");
}

/* ---- one node's turn ---- */

static int co_fn request_restart(const run *r, admin_request *q, const char *address)
{
    static const admin_endpoint restart = {"POST", "/api/v1/restart"};
    admin *a = r->admin;
    if (strcmp(address, a->node->config->broadcast_address) == 0) {
        int result = admin_restart(q);
        if (q->stop_process)
            env_post(a->home, a->stop, a->stop_arg);
        return result;
    }
    q->endpoint = &restart;
    q->rq.user = r->user;
    q->rq.client = r->client;
    q->standing = r->standing;
    return relay_call(q, address);
}

/* Looks at the node, and asks it to restart unless it has. Returns 1 when it is back, and 0 with
 * the reason in q->err while the run has to wait. The start time tells a new process from the old
 * one, so a request whose answer is lost does not restart the node twice. */
static int co_fn advance(const run *r, admin_request *q, json_t *entry)
{
    const char *address = json_string_value(json_object_get(entry, "address"));
    readiness now;
    if (readiness_ask(q, address, &now) < 0)
        return 0;
    if (now.started_us != get_number(entry, "started_us")) {
        err_set(&q->err, ERR_EXISTS, "%s", now.obstacle ? now.obstacle : "");
        return !now.obstacle;
    }
    int result = now.restarts ? 0 : request_restart(r, q, address);
    if (result == 0)
        err_set(&q->err, ERR_EXISTS, "Node %s is stopping", address);
    bool passes = result == ERR_EXISTS || result == ERR_TIMEOUT || result == ERR_UNAVAILABLE ||
                  result == ERR_OVERLOADED;
    return passes ? 0 : result;
}

static int co_fn restart_node(run *r, json_t *entry, err_info *err)
{
    admin *a = r->admin;
    int64_t until = env_mono_us(a->home) + PATIENCE_US;
    int result = 0;
    while (result == 0) {
        admin_request q;
        request_init(&q, a);
        result = advance(r, &q, entry);
        *err = q.err;
        request_done(&q);
        set_waiting(r, result == 0 ? err->text : NULL);
        if (result == 0)
            result = env_mono_us(a->home) < until ? pause_for(r, POLL_US) : ERR_TIMEOUT;
    }
    return result < 0 ? result : 0;
}

/* ---- the run ---- */

static int co_fn take_turns(run *r, err_info *err)
{
    size_t i;
    json_t *entry;
    int64_t pause_us = 0;
    json_t *nodes = json_object_get(r->state, "nodes");
    r->op.effort.total = json_array_size(nodes);
    json_array_foreach(nodes, i, entry)
    {
        r->op.effort.done = i;
        if (text_is(entry, "state", "done"))
            continue;
        int result = pause_for(r, pause_us); /* drivers reconnect to the previous node */
        if (result < 0)
            return result;
        set_text(entry, "state", "restarting");
        store(r);
        result = restart_node(r, entry, err);
        if (result < 0 && result != ERR_CANCELLED)
            set_text(entry, "state", "failed");
        if (result < 0)
            return result;
        set_text(entry, "state", "done");
        pause_us = get_number(r->state, "pause_s") * 1000000;
    }
    return 0;
}

static void co_fn end_run(const run *r, const char *outcome, const char *error)
{
    admin *a = r->admin;
    set_text(r->state, "state", outcome);
    set_text(r->state, "error", error);
    set_text(r->state, "waiting_for", NULL);
    json_object_set_new(r->state, "ended_ms", json_integer(env_now_us(a->home) / 1000));
    if (error)
        log_warn(a->home->log, "Rolling restart failed: %s", error);
    else
        log_info(a->home->log, "Rolling restart %s", outcome);
    store(r);
}

static run *co_fn run_new(admin *a)
{
    run *r = xzalloc(sizeof *r);
    r->admin = a;
    operation_begin(&r->op, a->node, OPERATION_ROLLING_RESTART);
    a->restart.rolling = &r->op;
    return r;
}

static void co_fn run_free(run *r)
{
    operation_end(&r->op);
    r->admin->restart.rolling = NULL;
    user_unref(r->user);
    free(r->client);
    free(r);
}

/* If this node is stopping, its next start decides the outcome. */
static void co_fn run_main(void *arg)
{
    run *r = arg;
    err_info err = {0};
    account_enter(NULL); /* the run outlives its request */
    int result = take_turns(r, &err);
    if (result == 0)
        end_run(r, "completed", NULL);
    else if (result != ERR_CANCELLED)
        end_run(r, "failed", err.text);
    else if (r->op.cancelled)
        end_run(r, "cancelled", NULL);
    run_free(r);
}

/* Continues a->restart.run. */
static void start_run(run *r)
{
    r->state = r->admin->restart.run;
    background_spawn(&r->admin->restart.tasks, run_main, r);
}

/* The caller's login is not stored, so no other node can be asked after a restart of this one. */
void co_fn rolling_restart_load(admin *a)
{
    arena mem;
    bytes stored;
    err_info ignored = {0};
    arena_init(&mem, 1024);
    if (state_get(a->node, STATE_KEY, &mem, &stored, &ignored) == 0 && stored.n)
        a->restart.run = json_loadb((const char *)stored.p, stored.n, 0, NULL);
    arena_done(&mem);
    run r = {.admin = a, .state = a->restart.run};
    if (!text_is(r.state, "state", "running"))
        return;
    const json_t *nodes = json_object_get(r.state, "nodes");
    const json_t *last = json_array_get(nodes, json_array_size(nodes) - 1);
    if (text_is(last, "state", "restarting") &&
        text_is(last, "address", a->node->config->broadcast_address))
        start_run(run_new(a));
    else
        end_run(&r, "failed", "The node that led the restart was stopped before its own turn");
}

/* ---- endpoints ---- */

/* Fills `nodes` with an entry for each, or fails if one is not ready. */
static int co_fn survey(admin_request *q, json_t *nodes)
{
    unsigned n;
    const char **addresses = restart_list_nodes(q, &n);
    for (unsigned i = 0; i < n; i++) {
        readiness other;
        int r = readiness_ask(q, addresses[i], &other);
        if (r < 0)
            return r;
        if (other.leads && i < n - 1)
            return err_set(&q->err, ERR_EXISTS, "Node %s already leads a rolling restart",
                           addresses[i]);
        if (other.obstacle)
            return err_set(&q->err, ERR_EXISTS,
                           "%s. A rolling restart needs all nodes up and normal", other.obstacle);
        json_array_append_new(nodes,
                              json_pack("{s:s, s:s, s:I}", "address", addresses[i], "state",
                                        "waiting", "started_us", (json_int_t)other.started_us));
    }
    return 0;
}

int co_fn admin_restart_cluster(admin_request *q)
{
    admin *a = q->admin;
    long pause_s = PAUSE_S;
    int r = request_number(q, "pause_s", 0, PAUSE_MAX_S, &pause_s);
    if (r == 0)
        r = restart_check_process(q);
    if (r < 0)
        return r;
    if (a->restart.rolling)
        return err_set(&q->err, ERR_EXISTS, "Node %s already leads a rolling restart",
                       q->node->config->broadcast_address);
    json_t *nodes = json_array();
    run *started = run_new(a); /* before it asks, so that two nodes never both lead */
    r = survey(q, nodes);
    if (r == 0)
        r = operation_claim(&started->op, &q->err);
    if (r == 0 && a->stopping)
        r = err_set(&q->err, ERR_OVERLOADED, "the node is stopping");
    if (r < 0) {
        run_free(started);
        json_decref(nodes);
        return r;
    }
    log_info(a->home->log, "Starting a rolling restart of %zu nodes", json_array_size(nodes));
    json_decref(a->restart.run);
    a->restart.run = json_pack("{s:s, s:I, s:n, s:i, s:n, s:n, s:o}", "state", "running",
                               "began_ms", (json_int_t)(env_now_us(a->home) / 1000), "ended_ms",
                               "pause_s", (int)pause_s, "waiting_for", "error", "nodes", nodes);
    started->user = q->rq.user ? user_ref(q->rq.user) : NULL;
    started->client = xstrdup(q->rq.client);
    started->standing = q->standing;
    start_run(started);
    return admin_cluster_restart_status(q);
}

int co_fn admin_cluster_restart_status(admin_request *q)
{
    const json_t *state = q->admin->restart.run;
    q->json = state ? json_deep_copy(state) : json_pack("{s:s}", "state", "none");
    return 0;
}

int co_fn admin_cancel_cluster_restart(admin_request *q)
{
    admin *a = q->admin;
    if (!a->restart.rolling || !text_is(a->restart.run, "state", "running"))
        return err_set(&q->err, ERR_NOT_FOUND, "Node %s leads no rolling restart",
                       q->node->config->broadcast_address);
    operation_cancel(a->restart.rolling);
    return 0;
}
