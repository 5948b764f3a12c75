/* What a client may ask of the cluster: names, ring, versions. */
#include "server/thrift/calls/calls.h"

int thrift_call_describe_cluster_name(thrift_context *x)
{
    thrift_describe_cluster_name_reply reply = {.success = bytes_str(x->node->info.cluster_name)};
    thrift_answer(x, &reply);
    return 0;
}

int thrift_call_describe_version(thrift_context *x)
{
    thrift_describe_version_reply reply = {.success = bytes_str(x->node->info.thrift_version)};
    thrift_answer(x, &reply);
    return 0;
}

int thrift_call_describe_partitioner(thrift_context *x)
{
    thrift_describe_partitioner_reply reply = {
        .success = bytes_str(partitioner_class(x->node->info.partitioner))};
    thrift_answer(x, &reply);
    return 0;
}

int thrift_call_describe_snitch(thrift_context *x)
{
    thrift_describe_snitch_reply reply = {.success = bytes_str(x->node->info.snitch_class)};
    thrift_answer(x, &reply);
    return 0;
}

/* This node's schema may be newer than what its ring entry says. */
static bytes schema_version_of(thrift_context *x, const ring *r, unsigned i, const schema *s)
{
    char *room = arena_alloc(x->rq.arena, UUID_TEXT);
    if (!r->endpoints[i].alive)
        return BYTES_LIT("UNREACHABLE");
    return bytes_str(
        uuid_format(i == r->local ? s->version : r->endpoints[i].schema_version, room));
}

static void add_host(arena *a, thrift_map_bytes_list_bytes *m, bytes version, bytes host)
{
    size_t at = 0;
    while (at < m->n && !bytes_eq(m->v[at].key, version))
        at++;
    if (at == m->n) {
        m->v = arena_grow(a, m->v, (uint32_t)m->n++, sizeof *m->v);
        m->v[at] = (thrift_pair_bytes_list_bytes){.key = version};
    }
    thrift_list_bytes *hosts = &m->v[at].value;
    hosts->v = arena_grow(a, hosts->v, (uint32_t)hosts->n, sizeof *hosts->v);
    hosts->v[hosts->n++] = host;
}

int thrift_call_describe_schema_versions(thrift_context *x)
{
    thrift_describe_schema_versions_reply reply = {.has_success = true};
    const schema *s = thrift_schema(x);
    ring *r = coordinator_ring(x->node->coordinator, x->rq.env);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        add_host(x->rq.arena, &reply.success, schema_version_of(x, r, i, s),
                 bytes_str(r->endpoints[i].address));
    thrift_answer(x, &reply);
    ring_unref(r);
    return 0;
}

int thrift_call_describe_token_map(thrift_context *x)
{
    ring *r = coordinator_ring(x->node->coordinator, x->rq.env);
    thrift_describe_token_map_reply reply = {.has_success = true};
    reply.success.n = r->n_tokens;
    reply.success.v = arena_zalloc(x->rq.arena, r->n_tokens * sizeof *reply.success.v);
    for (unsigned i = 0; i < r->n_tokens; i++) {
        reply.success.v[i].key =
            bytes_str(token_to_text(r->partitioner, r->tokens[i].token, x->rq.arena));
        reply.success.v[i].value = bytes_str(r->endpoints[r->tokens[i].endpoint].address);
    }
    thrift_answer(x, &reply);
    ring_unref(r);
    return 0;
}

/* ---- describe_ring ---- */

/* here: only replicas in this node's data centre. */
static thrift_token_range range_of(thrift_context *x, const ring *r, const replication *rep,
                                   unsigned i, bool here)
{
    uint16_t replicas[RING_NODES_MAX];
    unsigned before = i ? i - 1 : r->n_tokens - 1;
    unsigned all = ring_replicas(r, rep, r->tokens[i].token, replicas), n = 0;
    for (unsigned k = 0; k < all; k++)
        if (!here || !strcmp(r->endpoints[replicas[k]].dc, r->endpoints[r->local].dc))
            replicas[n++] = replicas[k];
    bytes *addresses = arena_array(x->rq.arena, bytes, n),
          *rpc = arena_array(x->rq.arena, bytes, n);
    thrift_endpoint_details *details = arena_array(x->rq.arena, thrift_endpoint_details, n);
    for (unsigned k = 0; k < n; k++) {
        const endpoint *e = &r->endpoints[replicas[k]];
        addresses[k] = bytes_str(e->address);
        rpc[k] = bytes_str(e->rpc_address);
        details[k].host = addresses[k];
        details[k].datacenter = bytes_str(e->dc);
        details[k].rack = bytes_str(e->rack);
    }
    return (thrift_token_range){
        .start_token =
            bytes_str(token_to_text(r->partitioner, r->tokens[before].token, x->rq.arena)),
        .end_token = bytes_str(token_to_text(r->partitioner, r->tokens[i].token, x->rq.arena)),
        .endpoints = {n, addresses},
        .rpc_endpoints = {n, rpc},
        .endpoint_details = {n, details},
        .has_rpc_endpoints = true,
        .has_endpoint_details = true,
    };
}

static int describe_ring(thrift_context *x, bytes keyspace_name, bool here)
{
    const char *name = arena_str(x->rq.arena, keyspace_name);
    const schema *s = thrift_schema(x);
    ring *r = coordinator_ring(x->node->coordinator, x->rq.env);
    const keyspace *ks = schema_keyspace(s, name);
    const replication *rep = NULL;
    int e = ks ? ring_find_replication(r, ks, &rep, x->rq.err)
               : err_set(x->rq.err, ERR_INVALID, "No such keyspace: %s", name);
    if (e == 0 && rep->strategy == STRATEGY_LOCAL)
        e = err_set(x->rq.err, ERR_INVALID, "There is no ring for the keyspace: %s", name);
    if (e == 0) {
        thrift_describe_ring_reply reply = {.has_success = true};
        reply.success.n = r->n_tokens;
        reply.success.v = arena_array(x->rq.arena, thrift_token_range, r->n_tokens);
        for (unsigned i = 0; i < r->n_tokens; i++)
            reply.success.v[i] = range_of(x, r, rep, i, here);
        thrift_answer(x, &reply);
    }
    ring_unref(r);
    return e;
}

int thrift_call_describe_ring(thrift_context *x)
{
    const thrift_describe_ring_args *args = x->call->args;
    return describe_ring(x, args->keyspace, false);
}

/* The two replies have one shape. */
int thrift_call_describe_local_ring(thrift_context *x)
{
    const thrift_describe_local_ring_args *args = x->call->args;
    _Static_assert(sizeof(thrift_describe_local_ring_reply) == sizeof(thrift_describe_ring_reply),
                   "one shape");
    return describe_ring(x, args->keyspace, true);
}
