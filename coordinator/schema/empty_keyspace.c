/* A keyspace without rows on any node changes its replication at once, if no node loses a range.
 * The new replicas then pull the rows that were written beside the change from the old ones. */
#include "coordinator/cluster/versions.h"
#include "coordinator/holdings/holdings.h"
#include "coordinator/hooks.h"
#include "coordinator/placement/local_ranges.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/schema/schema_manager.h"
#include "coordinator/stream/rebuild_scope.h"

enum { ASK_US = 2000000 };

/* Pulls the keyspace's rows that belong on this node under the new replication. The background
 * fetch repeats the pull after a write timeout. */
static void co_fn place_rows_here(coordinator *c, const char *name)
{
    c->hooks->pull_held(c, &(rebuild_scope){.keyspace = name}, CAUSE_ALTERED, &(err_info){0});
}

int co_fn schema_handle_has_rows(void *arg, request *rq, const message *q, buf *reply)
{
    buf_u8(reply, holdings_have_rows(arg, arena_str(rq->arena, q->body), rq->arena));
    return 0;
}

int co_fn schema_handle_place_rows(void *arg, request *rq, const message *q, buf *reply)
{
    (void)reply;
    place_rows_here(arg, arena_str(rq->arena, q->body));
    return 0;
}

/* Sends the name of a keyspace to all other nodes, and waits for their replies. */
static gather *co_fn ask_others(coordinator *c, request *rq, verb question, const char *name)
{
    ring *r = current_ring(c, c->home);
    gather *g = gather_new(c, rq, r, env_mono_us(c->home) + ASK_US);
    const bytes body = arena_copy(&g->memory, bytes_str(name));
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local)
            gather_ask(g, (uint16_t)i, question, body);
    gather_wait_all(g);
    return g;
}

bool co_fn coordinator_may_alter_at_once(coordinator *c, request *rq, const keyspace *ks,
                                         const replication *wanted)
{
    const ring *r = current_ring(c, c->home);
    const char *name = ks->name;
    if (holdings_have_rows(c, name, rq->arena) ||
        !ring_keeps_replicas(r, ring_replication(r, ks), wanted))
        return false;
    bool is_empty = true;
    gather *g = ask_others(c, rq, VERB_SCHEMA_HAS_ROWS, name);
    for (unsigned i = 0; i < g->n; i++)
        is_empty &= g->replies[i]->state == REPLY_ANSWERED &&
                    bytes_eq(g->replies[i]->body, BYTES_LIT("\0"));
    gather_leave(g);
    return is_empty;
}

void co_fn schema_place_late_rows(coordinator *c, request *rq, int64_t change_us)
{
    schema *s = coordinator_newest_schema(c);
    for (unsigned i = 0; i < s->n_keyspaces; i++) {
        const keyspace *ks = s->keyspaces[i];
        if (ks->placed_by != PLACED_EMPTY || ks->placed_us != change_us)
            continue;
        place_rows_here(c, ks->name);
        gather_leave(ask_others(c, rq, VERB_SCHEMA_PLACE_ROWS, ks->name));
    }
    schema_unref(s);
}
