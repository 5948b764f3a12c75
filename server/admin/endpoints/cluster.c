/* cluster.c: what all nodes share: name, schema versions, gossip. */
#include "base/must.h"
#include "base/text.h"
#include "server/admin/endpoints/handlers.h"
#include "server/membership/secret/secret.h"

/* ---- describecluster ---- */

static void add_to(json_t *versions, const char *version, const char *address)
{
    json_t *list = json_object_get(versions, version);
    if (!list) {
        list = json_array();
        json_object_set_new(versions, version, list);
    }
    json_array_append_new(list, json_string(address));
}

/* This node's schema may be newer than what its ring entry says. */
static const char *version_of(const ring *r, unsigned i, const schema *s, char room[UUID_TEXT])
{
    if (!r->endpoints[i].alive)
        return "UNREACHABLE";
    return uuid_format(i == r->local ? s->version : r->endpoints[i].schema_version, room);
}

/* "SimpleStrategy {replication_factor=1}" */
static const char *replication_text(const keyspace *ks, arena *a)
{
    const char *class = options_get(ks->replication, "class");
    const char *text = arena_printf(a, "%s {", text_short_class(class));
    unsigned shown = 0;
    for (unsigned i = 0; i < ks->replication.n; i++) {
        const option *o = &ks->replication.p[i];
        if (strcmp(o->name, "class") != 0)
            text = arena_printf(a, "%s%s%s=%s", text, shown++ ? ", " : "", o->name, o->value);
    }
    return arena_printf(a, "%s}", text);
}

static json_t *keyspaces_json(const schema *s, arena *a)
{
    json_t *all = json_object();
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        if (options_get(s->keyspaces[i]->replication, "class"))
            json_object_set_new(all, s->keyspaces[i]->name,
                                json_string(replication_text(s->keyspaces[i], a)));
    return all;
}

int co_fn admin_cluster(admin_request *q)
{
    node *n = q->node;
    char id[UUID_TEXT];
    const ring *r = request_ring(q);
    const schema *s = request_schema(q);
    json_t *versions = json_object(), *releases = json_object();
    for (unsigned i = 0; i < r->n_endpoints; i++)
        add_to(versions, version_of(r, i, s, id), r->endpoints[i].address);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        add_to(releases, r->endpoints[i].release_version,
               arena_printf(&q->arena, "%s:%d", r->endpoints[i].address,
                            r->endpoints[i].storage_port));
    q->json =
        json_pack("{s:s, s:s, s:b, s:s, s:o, s:o, s:o}", "name", n->info.cluster_name, "snitch",
                  n->info.snitch_class, "dynamic_snitch", n->config->dynamic_snitch, "partitioner",
                  partitioner_class(n->info.partitioner), "schema_versions", versions,
                  "database_versions", releases, "keyspaces", keyspaces_json(s, &q->arena));
    return 0;
}

/* ---- gossipinfo ---- */

static json_t *states_of(const member *m, json_t *versions)
{
    static const application_state shown[] = {
        STATE_RACK,       STATE_DC,          STATE_SCHEMA,
        STATE_HOST_ID,    STATE_NET_VERSION, STATE_RELEASE_VERSION,
        STATE_STATUS,     STATE_LOAD,        STATE_RPC_ADDRESS,
        STATE_SEVERITY,   STATE_DISK_USAGE,  STATE_REMOVAL_COORDINATOR,
        STATE_UNSTREAMED, STATE_INTENT,      STATE_OWED,
        STATE_REPLACED,   STATE_NAME};
    json_t *states = json_object();
    for (size_t i = 0; i < ARRAY_LEN(shown); i++) {
        bytes v = member_value(m, shown[i]);
        if (!v.p || (shown[i] == STATE_OWED && !v.n))
            continue;
        const char *name = application_state_name(shown[i]);
        json_object_set_new(versions, name, json_integer(m->states[shown[i]].version));
        json_object_set_new(states, name, json_stringn((const char *)v.p, v.n));
    }
    return states;
}

/* Returns the gossip states about a node's ports, each with its value and version. They are kept
 * out of `states`, because nodetool prints all of those. */
static json_t *port_states_of(const member *m)
{
    static const application_state shown[] = {STATE_RPC_READY, STATE_STORAGE_PORT,
                                              STATE_NATIVE_PORT};
    json_t *states = json_object();
    for (size_t i = 0; i < ARRAY_LEN(shown); i++) {
        bytes v = member_value(m, shown[i]);
        if (v.p)
            json_object_set_new(states, application_state_name(shown[i]),
                                json_pack("{s:s%, s:i}", "value", v.p, v.n, "version",
                                          (int)m->states[shown[i]].version));
    }
    return states;
}

int co_fn admin_gossipinfo(admin_request *q)
{
    const gossip *g = gossiper_state(q->node->gossiper);
    json_t *list = request_answer_list(q, "endpoints");
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *m = gossip_member(g, i);
        json_t *versions = json_pack("{s:i}", "TOKENS", (int)m->states[STATE_TOKENS].version);
        json_array_append_new(list,
                              json_pack("{s:s, s:i, s:i, s:o, s:o, s:o}", "address", m->address,
                                        "generation", (int)m->generation, "heartbeat",
                                        (int)m->heartbeat, "states", states_of(m, versions),
                                        "versions", versions, "ports", port_states_of(m)));
    }
    return 0;
}

/* How overdue each other node's news are, as the failure detector counts. */
int co_fn admin_failuredetector(admin_request *q)
{
    const gossip *g = gossiper_state(q->node->gossiper);
    int64_t now = env_mono_us(q->node->home);
    json_t *list = request_answer_list(q, "endpoints");
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *m = gossip_member(g, i);
        if (m != gossip_self(g))
            json_array_append_new(
                list, json_pack("{s:s, s:f}", "address", m->address, "phi", gossip_phi(g, m, now)));
    }
    return 0;
}

int co_fn admin_cluster_secret(admin_request *q)
{
    const char *secret;
    const int r = secret_text(q->node, &q->arena, &secret, &q->err);
    if (r == 0)
        q->json = json_pack("{s:s}", "secret", secret);
    return r;
}
