#include "server/membership/founding.h"

#include <stdio.h>

#include "coordinator/cluster/local_state.h"
#include "server/core/state.h"
#include "server/membership/cluster_internal.h"
#include "storage/storage.h"

#define JOINS_KEY "joins_ring_of"

enum { MET_RECENTLY_US = 60000000, LOG_EVERY_US = 600000000 };
enum { DEFAULT_ROLE_TIMESTAMP_MAX = 1 }; /* cql/auth/default_role.c */

int co_fn founding_load(node *n, err_info *err)
{
    arena a;
    bytes address = BYTES_NULL;
    arena_init(&a, 256);
    int r = n->cluster->standing == STANDING_NEW ? state_get(n, JOINS_KEY, &a, &address, err) : 0;
    if (address.n)
        snprintf(n->cluster->founding.seed, sizeof n->cluster->founding.seed, "%.*s",
                 (int)address.n, (const char *)address.p);
    arena_done(&a);
    return r;
}

int co_fn founding_note_members(node *n, err_info *err)
{
    if (n->cluster->standing != STANDING_NEW)
        return 0;
    ring *r = gossiper_ring(n->gossiper);
    const char *address = NULL;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local && r->endpoints[i].placed &&
            !address_is_placeholder(r->endpoints[i].address))
            address = r->endpoints[i].address;
    int result = address ? state_put(n, JOINS_KEY, bytes_str(address), err) : 0;
    ring_unref(r);
    return result;
}

bool founding_is_allowed(const node *n)
{
    return n->config->may_found_cluster && !*n->cluster->founding.seed;
}

/* ---- history ---- */

static bool was_written_by_client(const partition *p)
{
    bool found = !deletion_is_none(p->deletion);
    for (uint32_t i = 0; i < p->n_rows; i++) {
        const row *r = p->rows[i];
        found |= !deletion_is_none(r->deletion) || r->live.timestamp > DEFAULT_ROLE_TIMESTAMP_MAX;
        for (uint32_t k = 0; k < r->n_cells; k++)
            found |= r->cells[k].timestamp > DEFAULT_ROLE_TIMESTAMP_MAX;
    }
    return found;
}

/* Without a history, the only row is that of the default role. */
static int co_fn check_auth_table(node *n, const table *t, err_info *err)
{
    const read_command command = {.table = t->id,
                                  .partitioner = n->info.partitioner,
                                  .limit = 2,
                                  .partition_limit = UINT32_MAX,
                                  .now_s = env_now_us(n->home) / 1000000};
    read_result *found;
    arena a;
    arena_init(&a, 1024);
    int r = storage_read(n->storage, REQUEST(n->home, &a, err), &command, &found);
    for (uint32_t i = 0; r == 0 && i < found->n_partitions; i++)
        if (was_written_by_client(&found->partitions[i]))
            gossiper_note_history(n->gossiper);
    arena_done(&a);
    return r;
}

/* The nodes make the keys for paging states themselves. */
static bool holds_roles(const table *t)
{
    return !strcmp(t->keyspace, "system_auth") && strcmp(t->name, "ilion_paging_keys") != 0;
}

int co_fn founding_check_history(node *n, err_info *err)
{
    const gossip *g = gossiper_state(n->gossiper);
    schema *s = coordinator_newest_schema(n->coordinator);
    if (!uuid_eq(s->version, n->fixed->version))
        gossiper_note_history(n->gossiper);
    schema_unref(s);
    int r = 0;
    for (unsigned i = 0; i < n->fixed->n_tables && r == 0 && !gossip_has_history(g); i++) {
        const table *t = n->fixed->tables[i];
        if (holds_roles(t) && storage_has_rows(n->storage, &t->id))
            r = check_auth_table(n, t, err);
    }
    return r;
}

/* ---- meeting another ring ---- */

bool founding_meet(node *n, const char *peer, err_info *why)
{
    founding *f = &n->cluster->founding;
    const int64_t now_us = env_mono_us(n->home);
    snprintf(f->met, sizeof f->met, "%s", peer);
    f->met_us = now_us;
    f->is_mistaken = !gossip_has_history(gossiper_state(n->gossiper));
    if (f->is_mistaken) {
        err_set(why, ERR_CANCELLED,
                "This node has founded a cluster by mistake: /%s is a member of an existing one. "
                "It has no data yet, and restarts to join that cluster",
                peer);
    } else if (now_us >= f->next_log_us) {
        f->next_log_us = now_us + LOG_EVERY_US;
        log_error(n->home->log,
                  "Node /%s is in a separately founded ring with the same cluster name. Both rings "
                  "have a history, so they stay apart. " FOUNDING_ADVICE,
                  peer);
    }
    return f->is_mistaken;
}

bool founding_is_mistaken(const node *n)
{
    return n->cluster->founding.is_mistaken;
}

const char *founding_other_ring(const node *n)
{
    const founding *f = &n->cluster->founding;
    return *f->met && !f->is_mistaken && env_mono_us(n->home) - f->met_us < MET_RECENTLY_US ? f->met
                                                                                            : NULL;
}

/* ---- becoming a new node ---- */

/* The default role must not reach a cluster that has dropped it. The state goes last, so a node
 * that is interrupted is still a founder, and meets the ring again. */
static int co_fn forget_ring(node *n, err_info *err)
{
    int r = 0;
    for (unsigned i = 0; i < n->fixed->n_tables && r == 0; i++) {
        const table *t = n->fixed->tables[i];
        if (!strcmp(t->keyspace, "system_auth") && storage_has_rows(n->storage, &t->id))
            r = storage_truncate(n->storage, &t->id, err);
    }
    if (r == 0)
        r = storage_truncate(n->storage, &local_state_table(n->fixed)->id, err);
    return r < 0 ? r : state_put(n, JOINS_KEY, bytes_str(n->cluster->founding.met), err);
}

void co_fn founding_undo(node *n)
{
    err_info err = {0};
    if (!founding_is_mistaken(n))
        return;
    int r = founding_check_history(n, &err);
    if (r == 0 && gossip_has_history(gossiper_state(n->gossiper)))
        log_warn(n->home->log, "A client has changed this node's ring meanwhile, so it is kept");
    else if (r < 0 || forget_ring(n, &err) < 0)
        log_error(n->home->log, "Failed to leave the ring that was founded by mistake: %s",
                  err.text);
}
