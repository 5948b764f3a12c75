/* The endpoints for streams, internode messages and joining. */
#include "coordinator/holdings/holdings.h"
#include "coordinator/stream/rebuild_scope.h"
#include "coordinator/stream/stream.h"
#include "server/admin/endpoints/handlers.h"
#include "server/admin/endpoints/settings.h"
#include "server/membership/bootstrap.h"
#include "server/membership/cluster.h"
#include "server/membership/join.h"
#include "server/membership/leaving.h"
#include "server/membership/membership.h"

enum { MBIT_PER_S_MAX = 1000000, MBIT_BYTES = 125000 };

static json_t *messages_json(uint64_t pending, uint64_t completed, uint64_t dropped)
{
    return json_pack("{s:I, s:I, s:I}", "pending", (json_int_t)pending, "completed",
                     (json_int_t)completed, "dropped", (json_int_t)dropped);
}

/* Cassandra's name for the operation that the streams belong to. */
static const char *stream_operation(const ring *r)
{
    static const char *const names[] = {[TRANSITION_JOIN] = "Bootstrap",
                                        [TRANSITION_LEAVE] = "Unbootstrap",
                                        [TRANSITION_REMOVE] = "Restore replica count",
                                        [TRANSITION_MOVE] = "Moving",
                                        [TRANSITION_REPLACE] = "Bootstrap",
                                        [TRANSITION_REPLICATION] = "Rebuild"};
    return transition_is_active(&r->change) ? names[r->change.kind] : "Rebuild";
}

static json_t *streams_json(admin_request *q)
{
    const stream_progress *list;
    coordinator *c = q->node->coordinator;
    unsigned n = coordinator_list_streams(c, &q->arena, &list);
    const char *operation = stream_operation(request_ring(q));
    json_t *all = json_array();
    for (unsigned i = 0; i < n; i++) {
        json_int_t bytes = (json_int_t)list[i].bytes, left = (json_int_t)list[i].left_bytes;
        json_array_append_new(all, json_pack("{s:s, s:s, s:s, s:b, s:I, s:I}", "description",
                                             operation, "peer", list[i].peer, "table",
                                             list[i].table, "sending", list[i].sending, "bytes",
                                             bytes, "total_bytes", bytes + left));
    }
    return all;
}

/* Both requests and replies. */
static json_t *class_json(const messaging_stats *m, message_class c)
{
    const message_counts *q = &m->requests[c], *a = &m->replies[c];
    return messages_json(q->waiting, q->sent + a->sent, q->dropped + a->dropped);
}

int co_fn admin_netstats(admin_request *q)
{
    coordinator *c = q->node->coordinator;
    messaging_stats m;
    messaging_sum(q->node->messaging, &m);
    q->json = json_pack(
        "{s:s, s:o, s:I, s:I, s:{s:i, s:I, s:i}, s:o, s:o}", "mode", node_mode_name(q->node),
        "streams", streams_json(q), "stream_bytes_per_s",
        (json_int_t)coordinator_stream_limit(c, STREAM_LIMIT_ALL), "inter_dc_stream_bytes_per_s",
        (json_int_t)coordinator_stream_limit(c, STREAM_LIMIT_OTHER_DCS), "read_repair", "attempted",
        0, "mismatch_blocking", (json_int_t)coordinator_blocking_repairs(c), "mismatch_background",
        0, "commands", messages_json(m.pending, m.sent, m.dropped), "responses",
        messages_json(m.replying, m.replies_sent, m.replies_dropped));
    json_object_set_new(q->json, "rebuilding", json_boolean(stream_is_rebuilding(c)));
    const char *owed = holdings_describe_owed(c, &q->arena);
    json_object_set_new(q->json, "owed", owed ? json_string(owed) : json_null());
    json_object_set_new(q->json, "large_messages", class_json(&m, MESSAGE_LARGE));
    json_object_set_new(q->json, "small_messages", class_json(&m, MESSAGE_SMALL));
    json_object_set_new(q->json, "gossip_messages", class_json(&m, MESSAGE_GOSSIP));
    return 0;
}

int co_fn admin_limit_streams(admin_request *q)
{
    static const setting_param params[] = {
        {"mbit_per_s", SETTING_STREAM_RATE, 0, MBIT_PER_S_MAX, MBIT_BYTES},
        {"inter_dc_mbit_per_s", SETTING_INTER_DC_STREAM_RATE, 0, MBIT_PER_S_MAX, MBIT_BYTES},
        {"mib_per_s", SETTING_STREAM_RATE, 0, MBIT_PER_S_MAX, 1 << 20},
        {"inter_dc_mib_per_s", SETTING_INTER_DC_STREAM_RATE, 0, MBIT_PER_S_MAX, 1 << 20}};
    return request_set_numbers(q, params, 4);
}

int co_fn admin_rebuild(admin_request *q)
{
    node *n = q->node;
    const char *tokens = request_param(q, "tokens");
    rebuild_scope scope = {.dc = request_param(q, "datacenter"),
                           .exclude_local_dc = request_flag(q, "exclude_local_dc"),
                           .keyspace = request_param(q, "keyspace")};
    scope.n_sources = request_names(q, "source", &scope.sources);
    int r = leaving_check_in_ring(n, &q->err);
    if (r == 0 && tokens)
        r = rebuild_parse_ranges(n->info.partitioner, tokens, &q->arena, &scope.ranges, &q->err);
    if (r == 0)
        r = membership_await_replication(cluster_membership(n), scope.keyspace, &q->err);
    if (r == 0)
        r = stream_rebuild(n->coordinator, &scope, &q->err);
    if (r > 0 && !scope.keyspace)
        log_warn(n->home->log,
                 "This node stays marked UNSTREAMED, because nodes that the rebuild has "
                 "left out may have its rows. Run nodetool rebuild without options");
    return r < 0 ? r : 0;
}

/* ---- joining ---- */

int co_fn admin_join(admin_request *q)
{
    const int r = q->node->config->join_ring ? 0 : request_await_start(q);
    return r < 0 ? r : node_enter_ring(q->node, &q->err);
}

int co_fn admin_resume_bootstrap(admin_request *q)
{
    bool joining = node_get_state(q->node) == NODE_JOINING;
    if (joining)
        streams_resume(q->node->coordinator);
    q->json = json_pack("{s:b}", "resumed", joining);
    return 0;
}
