/* A keyspace without rows on any node changes its replication at once. Rows that were written
 * beside the change are then handed over to their new replicas. */
#include "coordinator/cluster/versions.h"
#include "coordinator/holdings/record.h"
#include "coordinator/hooks.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/schema/schema_manager.h"

enum { ASK_US = 2000000 };

static bool has_rows_here(coordinator *c, const char *name, arena *a)
{
    const schema *s = current_schema(c, c->home);
    const keyspace *ks = schema_keyspace(s, name);
    const table_list tables = ks ? keyspace_stored_tables(s, ks, a) : (table_list){0};
    for (unsigned i = 0; i < tables.n; i++)
        if (storage_has_rows(c->storage, &tables.p[i]->id))
            return true;
    return false;
}

/* Recovery repeats a hand-over that fails. */
static void co_fn place_rows_here(coordinator *c, const char *name, arena *a)
{
    if (has_rows_here(c, name, a))
        c->hooks->hand_over(c, RANGE_ORPHANED, &(err_info){0});
}

int co_fn schema_handle_has_rows(void *arg, request *rq, const message *q, buf *reply)
{
    buf_u8(reply, has_rows_here(arg, arena_str(rq->arena, q->body), rq->arena));
    return 0;
}

int co_fn schema_handle_place_rows(void *arg, request *rq, const message *q, buf *reply)
{
    (void)reply;
    place_rows_here(arg, arena_str(rq->arena, q->body), rq->arena);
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

bool co_fn coordinator_keyspace_is_empty(coordinator *c, request *rq, const char *name)
{
    if (has_rows_here(c, name, rq->arena) ||
        ring_find_earlier(current_ring(c, c->home), RELEASE_0_6))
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
        place_rows_here(c, ks->name, rq->arena);
        if (!ring_find_earlier(current_ring(c, c->home), RELEASE_0_6))
            gather_leave(ask_others(c, rq, VERB_SCHEMA_PLACE_ROWS, ks->name));
    }
    schema_unref(s);
}
