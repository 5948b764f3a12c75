#include "server/backup/jobs/placement.h"

#include <limits.h>
#include <sys/param.h>

enum { RANGES_NAMED = 8, RANGES_LISTED = 1000 };

int ring_check_version(backup_task *t, uint64_t version)
{
    return ring_version(t->node->ring) == version
               ? 0
               : err_set(&t->err, ERR_SCHEMA_DISAGREEMENT, "the ring has changed");
}

bool keyspace_is_backed_up(const keyspace *ks)
{
    return !ks->virtual_ && !keyspace_is_system(ks->name);
}

bool table_is_backed_up(const table *t)
{
    return keyspace_is_backed_up(t->in) && !t->view && !table_is_cdc_log(t);
}

unsigned schema_tolerance(const schema *s)
{
    unsigned least = UINT_MAX;
    for (unsigned i = 0; i < s->n_keyspaces; i++) {
        const keyspace *ks = s->keyspaces[i];
        if (ks->placed && keyspace_is_backed_up(ks) && keyspace_tables(s, ks).n)
            least = MIN(least, replication_tolerance(ks->placed));
    }
    return least;
}

/* ---- coverage ---- */

typedef struct gaps {
    job *job;
    bool *lost; /* by endpoint */
    unsigned n, n_listed;
    const char *named; /* the first ones */
} gaps;

static bool is_covered(const gaps *g, const replication *rep, bytes token)
{
    uint16_t replicas[RING_NODES_MAX];
    unsigned n = ring_replicas(g->job->op.ring, rep, token, replicas), missing = 0;
    for (unsigned i = 0; i < n; i++)
        missing += g->lost[replicas[i]];
    return !missing || (missing < n && missing <= replication_tolerance(rep));
}

static void find_gaps(gaps *g, const keyspace *ks)
{
    const ring *r = g->job->op.ring;
    arena *a = &g->job->task.arena;
    for (unsigned i = 0; i < r->n_tokens; i++) {
        if (is_covered(g, ks->placed, r->tokens[i].token) || ++g->n > RANGES_LISTED)
            continue;
        bytes before = r->tokens[i ? i - 1 : r->n_tokens - 1].token;
        const char *range =
            arena_printf(a, "%s (%s,%s]", ks->name, token_to_text(r->partitioner, before, a),
                         token_to_text(r->partitioner, r->tokens[i].token, a));
        if (g->n <= RANGES_NAMED)
            g->named = arena_add_to_message(a, g->named, range);
        if (g->n > g->n_listed)
            job_list(g->job, arena_printf(a, "Too few replicas are available for %s", range));
    }
}

/* Without logins, system_auth is of no use, and its replication factor is usually 1. */
static bool must_be_covered(const node *n, const schema *s, const keyspace *ks)
{
    if (strcmp(ks->name, "system_auth") == 0)
        return node_requires_login(n);
    return keyspace_is_backed_up(ks) && keyspace_tables(s, ks).n;
}

/* Returns whether a keyspace with tables is complete. */
static bool check_keyspaces(gaps *g, shortfall *ret)
{
    backup_task *t = &g->job->task;
    schema *s = coordinator_schema(t->node->coordinator, t->node->home);
    bool has_complete = false;
    for (unsigned i = 0; i < s->n_keyspaces; i++) {
        const keyspace *ks = s->keyspaces[i];
        unsigned before = g->n;
        if (!ks->placed || !must_be_covered(t->node, s, ks))
            continue;
        find_gaps(g, ks);
        if (g->n > before)
            *array_add(&t->arena, ret->keyspaces, ret->n) = arena_strdup(&t->arena, ks->name);
        has_complete |= g->n == before && keyspace_is_backed_up(ks);
    }
    schema_unref(s);
    return has_complete;
}

int job_find_shortfall(job *j, shortfall *ret)
{
    backup_task *t = &j->task;
    const participant *lost = operation_find_lost(&j->op);
    unsigned n_listed = ret->n_ranges;
    *ret = (shortfall){0};
    if (!lost)
        return 0;
    gaps g = {j, arena_array(&t->arena, bool, j->op.ring->n_endpoints), 0, n_listed, ""};
    const char *nodes = "";
    unsigned n_lost = 0;
    for (const participant *p = lost; p < j->op.nodes + j->op.n; p++) {
        g.lost[p->endpoint - j->op.ring->endpoints] = p->lost;
        nodes = p->lost ? arena_add_to_message(&t->arena, nodes, p->lost) : nodes;
        n_lost += p->lost != NULL;
    }
    if (n_lost == j->op.n) /* a node that is no member may not even have the schema */
        return err_set(&t->err, ERR_UNAVAILABLE, "%.300s, so no member of the ring is left", nodes);
    bool has_complete = check_keyspaces(&g, ret);
    ret->n_ranges = g.n;
    ret->text = arena_printf(
        &t->arena, "%.300s, so %u ranges may lack writes that were acknowledged at QUORUM: %s%s",
        nodes, g.n, g.named, g.n > RANGES_NAMED ? ", ..." : "");
    return g.n && !has_complete ? err_set(&t->err, ERR_UNAVAILABLE, "%s", ret->text) : 0;
}
