/* Whether a keyspace has rows on any node. If not, its replication can change at once. */
#include "coordinator/cluster/versions.h"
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

int schema_handle_has_rows(void *arg, request *rq, const message *q, buf *reply)
{
    buf_u8(reply, has_rows_here(arg, arena_str(rq->arena, q->body), rq->arena));
    return 0;
}

bool co_fn coordinator_keyspace_is_empty(coordinator *c, request *rq, const char *name)
{
    ring *r = current_ring(c, c->home);
    if (has_rows_here(c, name, rq->arena) || ring_find_earlier(r, RELEASE_0_6))
        return false;
    gather *g = gather_new(c, rq, r, env_mono_us(c->home) + ASK_US);
    const bytes question = arena_copy(&g->memory, bytes_str(name));
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local)
            gather_ask(g, (uint16_t)i, VERB_SCHEMA_HAS_ROWS, question);
    gather_wait_all(g);
    bool is_empty = true;
    for (unsigned i = 0; i < g->n; i++)
        is_empty &= g->replies[i]->state == REPLY_ANSWERED &&
                    bytes_eq(g->replies[i]->body, BYTES_LIT("\0"));
    gather_leave(g);
    return is_empty;
}
