/* overview.c: this node: versions, load, pools, streams. */
#include <stdio.h>
#include <unistd.h>

#include "config/cgroup.h"
#include "coordinator/hints/hints.h"
#include "server/admin/endpoints/handlers.h"
#include "server/core/version.h"
#include "server/listen/listen.h"
#include "server/observe/tracing.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"

int co_fn admin_version(admin_request *q)
{
    const node_info *i = &q->node->info;
    q->json = json_pack("{s:s, s:s, s:s, s:s, s:s}", "release_version", i->release_version,
                        "ilion_version", ILION_VERSION, "cql_version", i->cql_version,
                        "thrift_version", i->thrift_version, "native_version", i->native_version);
    return 0;
}

/* ---- info ---- */

void memory_usage(uint64_t *ret_resident, uint64_t *ret_total)
{
    *ret_resident = process_resident_bytes();
    *ret_total = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
}

static json_t *tokens_of(const ring *r, const endpoint *e, arena *a)
{
    json_t *list = json_array();
    for (unsigned i = 0; i < e->n_tokens; i++)
        json_array_append_new(list, json_string(token_to_text(r->partitioner, e->tokens[i], a)));
    return list;
}

int co_fn admin_info(admin_request *q)
{
    static const char *const levels[] = {"DEBUG", "INFO", "WARN", "ERROR"};
    node *n = q->node;
    char id[UUID_TEXT];
    uint64_t resident, total;
    const ring *r = request_ring(q);
    const endpoint *self = &r->endpoints[r->local];
    memory_usage(&resident, &total);
    q->json = json_pack(
        "{s:s, s:s, s:o, s:b, s:b, s:b, s:b, s:I, s:i, s:I, s:I, s:I, s:s, s:s, s:i, s:o, s:o,"
        " s:f}",
        "log_level", levels[n->home->log ? n->home->log->level : LOG_INFO], "host_id",
        uuid_format(n->host_id, id), "tokens", tokens_of(r, self, &q->arena), "gossip_active",
        (int)gossiper_running(n->gossiper), "thrift_active",
        (int)listeners_are_open(n, PORT_THRIFT), "native_active",
        (int)listeners_are_open(n, PORT_NATIVE), "backups_active",
        (int)storage_has_backups(n->storage), "load_bytes",
        (json_int_t)storage_load_bytes(n->storage), "generation", (int)n->generation, "uptime_s",
        (json_int_t)((env_now_us(n->home) - n->info.started_us) / 1000000), "memory_bytes",
        (json_int_t)resident, "memory_total_bytes", (json_int_t)total, "datacenter", self->dc,
        "rack", self->rack, "exceptions", 0, "key_cache", cache_json(n, CACHE_KEYS), "row_cache",
        cache_json(n, CACHE_ROWS), "trace_probability", tracing_get_probability(n->tracing));
    clock_skew skew;
    const endpoint *peer = clock_skew_largest(n, r, &skew);
    if (peer)
        json_object_set_new(q->json, "clock_skew", clock_skew_json(peer, &skew));
    return 0;
}

/* ---- pools ---- */

static json_t *pool_json(const node_pool *p)
{
    return json_pack("{s:s, s:I, s:I, s:I, s:i, s:i}", "name", p->classic, "active",
                     (json_int_t)p->active, "pending", (json_int_t)p->pending, "completed",
                     (json_int_t)p->completed, "blocked", 0, "all_time_blocked", 0);
}

int co_fn admin_tpstats(admin_request *q)
{
    static const char *const dropped[] = {
        "READ",   "RANGE_SLICE",      "_TRACE",      "MUTATION",   "COUNTER_MUTATION",
        "BINARY", "REQUEST_RESPONSE", "PAGED_RANGE", "READ_REPAIR"};
    const node_pool *pools;
    unsigned n = node_list_pools(q->node, &q->arena, &pools);
    json_t *list = json_array(), *counts = json_object();
    for (unsigned i = 0; i < n; i++)
        json_array_append_new(list, pool_json(&pools[i]));
    for (size_t i = 0; i < sizeof dropped / sizeof *dropped; i++)
        json_object_set_new(counts, dropped[i], json_integer(0));
    q->json = json_pack("{s:o, s:o}", "pools", list, "dropped", counts);
    return 0;
}
