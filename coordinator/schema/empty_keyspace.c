/* Whether a keyspace has rows on any node. If not, its replication can change at once. */
#include "coordinator/cluster/versions.h"
#include "coordinator/holdings/record.h"
#include "coordinator/hooks.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/schema/schema_manager.h"

enum { ASK_US = 2000000 };

/* Rows that were written beside such a change are handed over first. Recovery repeats that. */
static bool co_fn has_rows_here(coordinator *c, const char *name, arena *a)
{
    const schema *s = current_schema(c, c->home);
    const keyspace *ks = schema_keyspace(s, name);
    const table_list tables = ks ? keyspace_stored_tables(s, ks, a) : (table_list){0};
    bool has_rows = false;
    for (unsigned i = 0; i < tables.n && !has_rows; i++)
        has_rows = storage_has_rows(c->storage, &tables.p[i]->id);
    if (has_rows && ks->placed_by == PLACED_EMPTY)
        c->hooks->hand_over(c, RANGE_ORPHANED, &(err_info){0});
    return has_rows;
}

int co_fn schema_handle_has_rows(void *arg, request *rq, const message *q, buf *reply)
{
    buf_u8(reply, has_rows_here(arg, arena_str(rq->arena, q->body), rq->arena));
    return 0;
}

bool co_fn coordinator_keyspace_is_empty(coordinator *c, request *rq, const char *name)
{
    bool is_empty = !has_rows_here(c, name, rq->arena);
    ring *r = current_ring(c, c->home);
    if (ring_find_earlier(r, RELEASE_0_6))
        return false;
    gather *g = gather_new(c, rq, r, env_mono_us(c->home) + ASK_US);
    const bytes question = arena_copy(&g->memory, bytes_str(name));
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local)
            gather_ask(g, (uint16_t)i, VERB_SCHEMA_HAS_ROWS, question);
    gather_wait_all(g);
    for (unsigned i = 0; i < g->n; i++)
        is_empty &= g->replies[i]->state == REPLY_ANSWERED &&
                    bytes_eq(g->replies[i]->body, BYTES_LIT("\0"));
    gather_leave(g);
    return is_empty;
}

void co_fn schema_place_late_rows(coordinator *c, request *rq, int64_t change_us)
{
    schema *s = coordinator_newest_schema(c);
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        if (s->keyspaces[i]->placed_by == PLACED_EMPTY && s->keyspaces[i]->placed_us == change_us)
            coordinator_keyspace_is_empty(c, rq, s->keyspaces[i]->name);
    schema_unref(s);
}
