#include "cql/schema/owners.h"

#include "coordinator/coordinator.h"
#include "model/schema/options/replication.h"

const type *owners_type(arena *a)
{
    const type *text = type_native(TYPE_TEXT);
    return type_map(a, text, type_list(a, text, false), false);
}

const keyspace *owners_keyspace(const schema *s, const char *name)
{
    const replication *rep;
    const keyspace *ks = *name ? schema_keyspace(s, name) : NULL;
    bool shared =
        ks && keyspace_replication(ks, &rep, NULL) == 0 && rep->strategy != STRATEGY_LOCAL;
    return shared ? ks : NULL;
}

static bytes replicas_of(const ring *r, const replication *rep, unsigned token, arena *a)
{
    uint16_t replicas[RING_NODES_MAX];
    unsigned n = ring_replicas(r, rep, r->tokens[token].token, replicas);
    bytes *addresses = arena_array(a, bytes, n);
    for (unsigned i = 0; i < n; i++)
        addresses[i] = bytes_str(r->endpoints[replicas[i]].address);
    return elements_build(a, owners_type(a)->args[1], addresses, n);
}

bytes owners_of(exec *x, const keyspace *ks)
{
    arena *a = x->rq.arena;
    const replication *rep = NULL;
    ring *r = coordinator_ring(x->q->c, x->rq.env);
    ring_find_replication(r, ks, &rep, NULL);
    bytes *items = arena_array(a, bytes, 2 * (size_t)r->n_tokens);
    for (unsigned i = 0; i < r->n_tokens; i++) {
        items[2 * i] = bytes_str(token_to_text(r->partitioner, r->tokens[i].token, a));
        items[2 * i + 1] = replicas_of(r, rep, i, a);
    }
    bytes all = elements_build(a, owners_type(a), items, 2 * (size_t)r->n_tokens);
    ring_unref(r);
    return all;
}
