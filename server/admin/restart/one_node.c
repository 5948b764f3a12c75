/* one_node.c: a node checks that it may stop or restart, and asks main to restart it. */
#include <sys/stat.h>

#include "server/admin/restart/preflight.h"
#include "server/admin/restart/restart.h"

const char **restart_list_nodes(admin_request *q, unsigned *ret_n)
{
    const ring *r = q->node->ring;
    const char **addresses = arena_array(&q->arena, const char *, r->n_endpoints);
    unsigned n = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local && r->endpoints[i].placed)
            addresses[n++] = arena_strdup(&q->arena, r->endpoints[i].address);
    addresses[n++] = arena_strdup(&q->arena, r->endpoints[r->local].address);
    *ret_n = n;
    return addresses;
}

/* ---- this process ---- */

typedef struct config_trial {
    const config_source *source;
    config *loaded;
    int result;
    err_info err;
} config_trial;

static void try_config(void *arg)
{
    config_trial *t = arg;
    t->result = config_load(t->source, &t->loaded, &t->err);
}

static bool is_same_directory(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* Names a setting that must equal what the node has stored, and does not; NULL: there is none. */
static const char *changed_identity(const config *c, const config *next)
{
    return strcmp(next->cluster_name, c->cluster_name) != 0 ? "cluster_name"
           : strcmp(next->partitioner, c->partitioner) != 0 ? "partitioner"
           : next->num_tokens != c->num_tokens              ? "num_tokens"
           : strcmp(next->dc, c->dc) != 0                   ? "data center"
           : strcmp(next->rack, c->rack) != 0               ? "rack"
           : !is_same_directory(next->data_file_directories.p[0], c->data_file_directories.p[0])
               ? "data directory"
               : NULL;
}

static int co_fn check_against_running(const node *n, const config *next, err_info *err)
{
    const char *changed = changed_identity(n->config, next);
    return changed ? err_set(err, ERR_CONFIG, "its %s has changed", changed)
                   : preflight_check(n->home, next, n->config, err);
}

/* The process keeps its command line, and some options are good for one start only. */
static const char *spent_option(const node *n)
{
    if (n->config->replace_address)
        return "replace_address";
    return !n->config->join_ring && node_get_state(n) == NODE_NORMAL ? "join_ring=false" : NULL;
}

int co_fn restart_check_process(admin_request *q)
{
    const char *self = q->node->config->broadcast_address, *option = spent_option(q->node);
    config_trial trial = {.source = q->admin->restart.source};
    if (!trial.source)
        return err_set(&q->err, ERR_INVALID, "A temporary node cannot restart");
    if (option)
        return err_set(&q->err, ERR_INVALID,
                       "Node %s was started with -Dcassandra.%s. Remove the option, and restart "
                       "the node on its machine",
                       self, option);
    env_offload(q->admin->home, POOL_NAMES, try_config, &trial);
    if (trial.result == 0)
        trial.result = check_against_running(q->node, trial.loaded, &trial.err);
    config_free(trial.loaded);
    if (trial.result < 0)
        return err_set(&q->err, ERR_INVALID, "Node %s would not start again: %s", self,
                       trial.err.text);
    return 0;
}

/* ---- the other nodes ---- */

static bool gossips_owed_ranges(const ring *r, const char *address)
{
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (strcmp(r->endpoints[i].address, address) == 0)
            return r->endpoints[i].is_owed;
    return false;
}

/* Fails if the node reports an obstacle or does not answer. A node that answers that it has no
 * management port is checked only by its gossip state. */
static int co_fn check_node(admin_request *q, const char *address, bool is_self)
{
    readiness found;
    int r = readiness_ask(q, address, &found);
    if (r == ERR_NOT_SUPPORTED)
        return gossips_owed_ranges(q->node->ring, address)
                   ? err_set(&q->err, ERR_EXISTS, "Node %s is fetching rows that it lacks", address)
                   : 0;
    if (r < 0)
        return r;
    if (found.obstacle)
        return err_set(&q->err, ERR_EXISTS, "%s", found.obstacle);
    if (found.restarts && !is_self)
        return err_set(&q->err, ERR_EXISTS, "Node %s is restarting", address);
    return 0;
}

/* Fails with the first obstacle that a node reports. If this node is fetching rows, it is checked
 * last, so that its fetch is reported only if the other nodes have no obstacle. The scripts in
 * containers/ rely on that. */
static int co_fn check_cluster(admin_request *q)
{
    unsigned n;
    const char **addresses = restart_list_nodes(q, &n);
    const char *self = addresses[n - 1];
    const bool is_self_last = readiness_is_fetching(q->node);
    int r = is_self_last ? 0 : check_node(q, self, true);
    for (unsigned i = 0; i < n - 1 && r == 0; i++)
        r = check_node(q, addresses[i], false);
    return r == 0 && is_self_last ? check_node(q, self, true) : r;
}

/* The cluster already does without such a node, so it may restart at any time. */
static bool is_out_of_service(const node *n)
{
    return node_get_state(n) == NODE_DRAINED ||
           (node_is_steady(n) && !gossiper_running(n->gossiper));
}

int co_fn admin_safe_to_stop(admin_request *q)
{
    const bool has_left = node_get_state(q->node) == NODE_DECOMMISSIONED;
    int r = has_left || is_out_of_service(q->node) ? 0 : check_cluster(q);
    if (r < 0) {
        q->status = HTTP_STATUS_SERVICE_UNAVAILABLE;
        return r;
    }
    q->json = json_pack("{s:s}", "status", "ok");
    return 0;
}

/* The leases outlast the stop, and end when gossip reports the node's return. It does not report
 * that of a node without tokens. */
static int co_fn claim_cluster(admin_request *q)
{
    operation op;
    operation_begin(&op, q->node, OPERATION_RESTART);
    int r = operation_claim(&op, &q->err);
    if (r == 0 && op.self->endpoint->placed)
        operation_abandon(&op);
    else
        operation_end(&op);
    return r;
}

static int co_fn check_restart(admin_request *q)
{
    int r = restart_check_process(q);
    if (r < 0 || is_out_of_service(q->node))
        return r;
    r = check_cluster(q);
    if (r < 0) {
        const char *why = arena_strdup(&q->arena, q->err.text);
        return err_set(&q->err, r, "%s. A node restarts only while all nodes are up and normal",
                       why);
    }
    return claim_cluster(q);
}

int co_fn admin_restart(admin_request *q)
{
    admin *a = q->admin;
    if (a->restart.phase != RESTART_NONE)
        return err_set(&q->err, ERR_EXISTS, "Node %s is already restarting",
                       q->node->config->broadcast_address);
    a->restart.phase = RESTART_CHECKING;
    int r = check_restart(q);
    if (r == 0 && a->stopping)
        r = err_set(&q->err, ERR_OVERLOADED, "the node is stopping");
    a->restart.phase = r == 0 ? RESTART_DECIDED : RESTART_NONE;
    if (r < 0)
        return r;
    log_info(a->home->log, "Restarting on request");
    q->stop_process = true;
    return 0;
}
