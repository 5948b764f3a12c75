/* Between members, as gossip tells them in text, and endpoints, as the ring has them. */
#include <stdio.h>
#include <stdlib.h>

#include "base/must.h"
#include "base/real.h"
#include "gossip/members.h"

/* ---- telling ---- */

/* A node that sets the status of another uses the versions after the newest one it has seen, and
 * then never asks for those versions. A change of the ring skips them, so that it is not hidden. */
enum { VERSIONS_FOR_OTHERS = 64 };

void gossip_set(gossip *g, application_state state, bytes value, gossip_output *out)
{
    must(value.n <= GOSSIP_VALUE_MAX);
    if (state == STATE_LOAD || state == STATE_SEVERITY) {
        out->minor_changed = true;
    } else if (state != STATE_CHECKPOINT && !bytes_eq(g->self->states[state].value, value)) {
        out->ring_changed = true;
        g->version += VERSIONS_FOR_OTHERS;
    }
    member_set(g->self, state, ++g->version, value);
}

void gossip_set_text(gossip *g, application_state state, const char *text, gossip_output *out)
{
    gossip_set(g, state, bytes_str(text), out);
}

static void set_uuid(gossip *g, application_state state, uuid u, gossip_output *out)
{
    char text[UUID_TEXT];
    gossip_set_text(g, state, uuid_format(u, text), out);
}

static void set_number(gossip *g, application_state state, unsigned n, gossip_output *out)
{
    char text[16];
    snprintf(text, sizeof text, "%u", n);
    gossip_set_text(g, state, text, out);
}

void gossip_put_tokens(buf *out, const bytes *tokens, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        buf_be32(out, (uint32_t)tokens[i].n);
        buf_bytes(out, tokens[i]);
    }
    buf_be32(out, 0);
}

static void set_tokens(gossip *g, const endpoint *self, gossip_output *out)
{
    buf b = {0};
    gossip_put_tokens(&b, self->tokens, self->n_tokens);
    gossip_set(g, STATE_TOKENS, buf_view(&b), out);
    buf_done(&b);
}

static void set_status(gossip *g, const endpoint *self, gossip_output *out)
{
    const char *token =
        self->n_tokens ? token_to_text(g->partitioner, self->tokens[0], &out->arena) : "";
    const char *status = self->status == ENDPOINT_JOINING ? "BOOT" : "NORMAL";
    gossip_set_text(g, STATE_STATUS, arena_printf(&out->arena, "%s,%s", status, token), out);
}

void gossip_set_endpoint(gossip *g, const endpoint *self, gossip_output *out)
{
    const struct {
        application_state state;
        const char *text;
    } texts[] = {
        {STATE_DC, self->dc},
        {STATE_RACK, self->rack},
        {STATE_RELEASE_VERSION, self->release_version},
        {STATE_INTERNAL_IP, self->listen_address},
        {STATE_RPC_ADDRESS, self->rpc_address},
        {STATE_NET_VERSION, arena_printf(&out->arena, "%u", release_net_version(RELEASE_CURRENT))},
        {STATE_SEVERITY, "0.0"}};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        if (texts[i].text)
            gossip_set_text(g, texts[i].state, texts[i].text, out);
    set_number(g, STATE_STORAGE_PORT, self->storage_port, out);
    set_number(g, STATE_NATIVE_PORT, self->native_port, out);
    set_number(g, STATE_THRIFT_PORT, self->thrift_port, out);
    set_uuid(g, STATE_HOST_ID, self->host_id, out);
    set_uuid(g, STATE_SCHEMA, self->schema_version, out);
    set_tokens(g, self, out);
    set_status(g, self, out);
}

/* ---- reading ---- */

static const char *text_of(const member *m, application_state s, const char *otherwise, arena *a)
{
    bytes v = member_value(m, s);
    return v.p ? arena_str(a, v) : otherwise;
}

release_number member_release(const member *m)
{
    return release_of_net_version(member_value(m, STATE_NET_VERSION));
}

static disk_usage disk_of(const member *m)
{
    bytes v = member_value(m, STATE_DISK_USAGE);
    return bytes_eq_str(v, "FULL")      ? DISK_FULL
           : bytes_eq_str(v, "STUFFED") ? DISK_STUFFED
                                        : DISK_SPACIOUS;
}

static uint16_t port_of(const member *m, application_state s, uint16_t otherwise, arena *a)
{
    long n = strtol(text_of(m, s, "", a), NULL, 10);
    return n > 0 && n <= UINT16_MAX ? (uint16_t)n : otherwise;
}

static bool is_token(partitioner p, bytes t)
{
    size_t size = token_prefix_size(p);
    return size ? t.n == size : t.n > 0;
}

unsigned gossip_read_tokens(partitioner p, bytes value, arena *a, const bytes **ret)
{
    reader r = reader_of(value);
    bytes *list = arena_array(a, bytes, rd_left(&r) / 5 + 1);
    uint32_t n, size;
    for (n = 0; (size = rd_be32(&r)) && !r.bad; n++) {
        list[n] = rd_take(&r, size);
        if (!is_token(p, list[n]))
            return 0;
    }
    *ret = list;
    return r.bad ? 0 : n;
}

/* NULL: it has none, or they are garbled. */
static const token_list *tokens_of(const gossip *g, member *m, arena *a)
{
    const bytes *list;
    if (m->tokens)
        return m->tokens;
    unsigned n = gossip_read_tokens(g->partitioner, member_value(m, STATE_TOKENS), a, &list);
    return m->tokens = n ? token_list_new(list, n) : NULL;
}

static endpoint_status status_of(const member *m)
{
    return member_is(m, "BOOT")                                  ? ENDPOINT_JOINING
           : member_is(m, STATUS_COORDINATOR)                    ? ENDPOINT_COORDINATOR
           : member_is(m, "MOVING")                              ? ENDPOINT_MOVING
           : member_is(m, "LEAVING") || member_is(m, "removing") ? ENDPOINT_LEAVING
                                                                 : ENDPOINT_NORMAL;
}

static uint64_t epoch_of(const member *m)
{
    transition t;
    bytes v = member_value(m, STATE_TRANSITION);
    return v.n && transition_decode(v, &t, NULL) == 0 ? t.epoch : 0;
}

static bool endpoint_of(const gossip *g, member *m, arena *a, endpoint *ret)
{
    const member *self = g->self;
    *ret = (endpoint){
        .address = m->address,
        .listen_address = text_of(m, STATE_INTERNAL_IP, m->address, a),
        .rpc_address = text_of(m, STATE_RPC_ADDRESS, m->address, a),
        .storage_port = port_of(m, STATE_STORAGE_PORT, port_of(self, STATE_STORAGE_PORT, 0, a), a),
        .native_port = port_of(m, STATE_NATIVE_PORT, port_of(self, STATE_NATIVE_PORT, 0, a), a),
        .thrift_port = port_of(m, STATE_THRIFT_PORT, port_of(self, STATE_THRIFT_PORT, 0, a), a),
        .dc = text_of(m, STATE_DC, "UNKNOWN_DC", a),
        .rack = text_of(m, STATE_RACK, "UNKNOWN_RACK", a),
        .host_id = member_uuid(m, STATE_HOST_ID),
        .schema_version = member_uuid(m, STATE_SCHEMA),
        .release_version = text_of(m, STATE_RELEASE_VERSION, NULL, a),
        .release = member_release(m),
        .alive = m->alive,
        .has_shut_down = m->has_shut_down,
        .serves = member_serves(m),
        .served = m->served,
        .unstreamed = bytes_eq_str(member_value(m, STATE_UNSTREAMED), "true"),
        .is_unrepaired = member_value(m, STATE_UNREPAIRED).n > 0,
        .is_owed = member_value(m, STATE_OWED).n > 0,
        .awaits_hints = member_value(m, STATE_AWAITS_HINTS).n > 0,
        .refuses_writes = member_value(m, STATE_REFUSES_WRITES).n > 0,
        .unbuilt_indexes = strtoull(text_of(m, STATE_UNBUILT_INDEXES, "0", a), NULL, 16),
        .is_replacing = strstr(text_of(m, STATE_REPLACED, "", a), ",streaming"),
        .replaced = (int32_t)(strtoul(text_of(m, STATE_REPLACED, "0", a), NULL, 10) & INT32_MAX),
        .status = status_of(m),
        .load_bytes = real_scan(text_of(m, STATE_LOAD, "0", a), false, NULL),
        .disk = disk_of(m),
        .generation = m->generation,
        .heartbeat = m->heartbeat,
    };
    if (address_is_placeholder(m->address)) { /* clients would reach another node */
        ret->rpc_address = m->address;
        ret->serves = ret->served = false;
    }
    if (!member_has_place(m) || !tokens_of(g, m, a))
        return m == self;
    ret->list = m->tokens;
    ret->tokens = m->tokens->tokens;
    ret->n_tokens = m->tokens->n;
    return true;
}

uint64_t gossip_epoch(const gossip *g, uuid host)
{
    const member *m = gossip_find_host(g, host);
    return m ? epoch_of(m) : 0;
}

void gossip_transition(const gossip *g, transition *ret)
{
    *ret = (transition){0};
    for (size_t i = 0; i < g->members.n; i++) {
        transition t;
        bytes v = member_value(g->members.p[i], STATE_TRANSITION);
        if (v.n && transition_decode(v, &t, NULL) == 0 && t.epoch > ret->epoch)
            *ret = t;
    }
}

/* Whether the node may route requests by an outdated ring: the change did not wait for it, and it
 * has not announced the newest step. */
static bool is_barred(const transition *t, const member *m)
{
    uuid host = member_uuid(m, STATE_HOST_ID);
    bool skipped = transition_find_absent(t, &host) || member_is_dead(m) ||
                   (!m->alive && member_is(m, STATUS_COORDINATOR));
    return skipped && epoch_of(m) < t->epoch;
}

static void find_barred(const gossip *g, ring *r)
{
    r->barred = arena_array(&r->arena, const char *, g->members.n);
    for (size_t i = 0; i < g->members.n; i++)
        if (g->members.p[i] != g->self && is_barred(&r->change, g->members.p[i]))
            r->barred[r->n_barred++] = arena_strdup(&r->arena, g->members.p[i]->address);
}

static void find_coordinators(const gossip *g, ring *r)
{
    r->coordinators = arena_array(&r->arena, const char *, g->members.n);
    for (size_t i = 0; i < g->members.n; i++) {
        const member *m = g->members.p[i];
        if (m != g->self && m->alive && member_is(m, STATUS_COORDINATOR))
            r->coordinators[r->n_coordinators++] = arena_strdup(&r->arena, m->address);
    }
}

/* ---- the status of others ---- */

/* Several nodes may have spoken for it, none of them knowing what the others said last: what is for
 * good is newer than all of that. */
enum { FINAL_AHEAD = 1 << 20 };

static const char *status_text(const gossip *g, member *m, const char *status, int64_t now_ms,
                               arena *a)
{
    char id[UUID_TEXT];
    int64_t until = now_ms + DEAD_STAYS_US / 1000;
    uuid_format(member_uuid(m, STATE_HOST_ID), id);
    if (!strcmp(status, "removing"))
        return arena_printf(a, "%s,%s", status, id);
    if (!strcmp(status, "removed"))
        return arena_printf(a, "%s,%s,%lld", status, id, (long long)until);
    const token_list *tokens = tokens_of(g, m, a);
    bytes first = tokens ? tokens->tokens[0] : BYTES_EMPTY;
    transition change;
    gossip_transition(g, &change);
    if (!strcmp(status, "MOVING"))
        first = bytes_of(change.to.b, change.to.n);
    const char *token = first.n ? token_to_text(g->partitioner, first, a) : "";
    return strcmp(status, "LEFT") ? arena_printf(a, "%s,%s", status, token)
                                  : arena_printf(a, "%s,%s,%lld", status, token, (long long)until);
}

static void set_remover(const gossip *g, member *m, gossip_output *out)
{
    char id[UUID_TEXT];
    uuid_format(member_uuid(g->self, STATE_HOST_ID), id);
    const char *text = arena_printf(&out->arena, "REMOVER,%s", id);
    member_set(m, STATE_REMOVAL_COORDINATOR, m->newest + 1, bytes_str(text));
}

static void set_status_of(const gossip *g, member *m, const char *text, gossip_output *out)
{
    bool final = !strncmp(text, "LEFT", 4) || !strncmp(text, "removed", 7);
    member_set(m, STATE_STATUS, m->newest + (final ? FINAL_AHEAD : 1), bytes_str(text));
    if (member_is(m, "removing"))
        set_remover(g, m, out);
    out_change(out, CHANGE_STATE, m);
    out->changes.p[out->changes.n - 1].state = STATE_STATUS;
    if (member_is_dead(m))
        member_down(m, out);
}

void gossip_set_status(gossip *g, uuid host, const char *status, int64_t now_ms, gossip_output *out)
{
    for (size_t i = 0; i < g->members.n; i++) {
        member *m = g->members.p[i];
        if (!uuid_eq(member_uuid(m, STATE_HOST_ID), host) || member_is(m, status))
            continue;
        const char *text = status_text(g, m, status, now_ms, &out->arena);
        if (m == g->self)
            gossip_set_text(g, STATE_STATUS, text, out);
        else
            set_status_of(g, m, text, out);
    }
}

ring *gossip_ring(gossip *g)
{
    arena a;
    unsigned n = 0, local = 0;
    transition change;
    gossip_transition(g, &change);
    arena_init(&a, 16 << 10);
    endpoint *list = arena_array(&a, endpoint, g->members.n);
    for (size_t i = 0; i < g->members.n; i++) {
        member *m = g->members.p[i];
        if (m == g->self)
            local = n;
        bool known = endpoint_of(g, m, &a, &list[n]);
        list[n].alive &= m == g->self || !is_barred(&change, m);
        n += known;
    }
    ring *r = ring_next(&(ring_source){g->partitioner, list, n, local, &change, g->last});
    ring_unref(g->last);
    g->last = ring_ref(r);
    r->generation = ++g->rings;
    find_barred(g, r);
    find_coordinators(g, r);
    arena_done(&a);
    return r;
}
