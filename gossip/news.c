/* What to believe of what others tell; who is up, down, forgotten. */
#include "gossip/members.h"

enum { GENERATION_MAX = INT32_MAX - (1 << 20) }; /* leaves room for later starts */

/* ---- up and down ---- */

/* It shows life; it counts as up once it answers us. */
void member_try(member *m, gossip_output *out)
{
    if (m->alive || m->echoing || member_is_dead(m))
        return;
    m->echoing = true;
    out_send(out, m->address, VERB_ECHO, BYTES_EMPTY);
}

void gossip_echoed(gossip *g, const char *peer, bool answered, int64_t now_us, gossip_output *out)
{
    member *m = members_find(g, peer);
    if (!m || m == g->self)
        return;
    m->echoing = false;
    if (!answered || m->alive || member_is_dead(m) || release_is_too_old(member_release(m)))
        return;
    if (!m->arrivals.last_us) /* recalled, and nothing heard of it yet: silence counts from now */
        arrival_window_report(&m->arrivals, now_us, g->first_arrival_us, 1);
    m->alive = true;
    m->updated_us = now_us;
    out_change(out, CHANGE_UP, m);
    gossip_ask_about_self(g, m->address, out);
}

void member_down(member *m, gossip_output *out)
{
    if (!m->alive)
        return;
    m->alive = false;
    out_change(out, CHANGE_DOWN, m);
}

void members_forget(gossip *g, member *m, const char *why, int64_t now_us, gossip_output *out)
{
    quarantined q = {.until_us = now_us + 2 * g->ring_delay_us};
    strcpy(q.address, m->address);
    q.generation = member_has_tokens(m) ? 0 : m->generation;
    q.newest = m->newest;
    vec_push(&g->removed, q);
    member_down(m, out);
    out_change(out, CHANGE_REMOVED, m);
    out->changes.p[out->changes.n - 1].text = why;
    members_remove(g, m);
}

bool members_quarantined(const gossip *g, const char *address)
{
    for (size_t i = 0; i < g->removed.n; i++)
        if (!g->removed.p[i].has_ended && !strcmp(g->removed.p[i].address, address))
            return true;
    return false;
}

void members_end_quarantines(gossip *g, int64_t now_us)
{
    for (size_t i = g->removed.n; i-- > 0;) {
        quarantined *q = &g->removed.p[i];
        q->has_ended = now_us >= q->until_us;
        if (q->has_ended &&
            (now_us >= q->until_us + DEAD_STAYS_US || g->removed.n > RING_NODES_MAX))
            *q = g->removed.p[--g->removed.n];
    }
}

/* ---- believing what others tell ---- */

void member_collides(member *m, gossip_output *out, const char *text)
{
    if (m->collision_said)
        return;
    m->collision_said = true;
    out_change(out, CHANGE_COLLISION, m);
    out->changes.p[out->changes.n - 1].text = text;
}

/* In a large ring news mostly tells of several heartbeats at once: else the detector would be the
 * more patient, the larger the ring. Other changes are counted as heartbeats are, so it cannot have
 * been more of them than there was time for. */
static unsigned signs_of(const gossip *g, const member *m, int32_t heartbeat, int64_t now_us)
{
    int64_t gap = now_us - m->arrivals.last_us, told = heartbeat - m->heartbeat;
    int64_t most = (gap + g->interval_us / 2) / g->interval_us;
    int64_t n = told < most ? told : most;
    return n > 1 ? (unsigned)n : 1;
}

static void report_alive(gossip *g, member *m, unsigned signs, int64_t now_us)
{
    m->updated_us = now_us;
    arrival_window_report(&m->arrivals, now_us, g->first_arrival_us, signs);
}

static void put_values(member *m, const gossip_node *n, gossip_output *out)
{
    if (n->heartbeat > m->heartbeat)
        member_beat(m, n->heartbeat);
    for (uint32_t i = 0; i < n->n_values; i++) {
        const gossip_value *v = &n->values[i];
        if (v->state >= GOSSIP_STATES_MAX || v->version <= m->states[v->state].version)
            continue;
        bool same = bytes_eq(m->states[v->state].value, v->value);
        member_set(m, v->state, v->version, v->value);
        if (same || v->state == STATE_CHECKPOINT)
            continue;
        bool ring_before = out->ring_changed;
        out_change(out, CHANGE_STATE, m);
        out->changes.p[out->changes.n - 1].state = (application_state)v->state;
        if (v->state == STATE_LOAD || v->state == STATE_SEVERITY) {
            out->ring_changed = ring_before;
            out->minor_changed = true;
        }
    }
}

static bytes told_value(const gossip_node *n, application_state state)
{
    for (uint32_t i = 0; i < n->n_values; i++)
        if (n->values[i].state == state)
            return n->values[i].value;
    return BYTES_NULL;
}

release_number told_release(const gossip_node *n)
{
    return release_of_net_version(told_value(n, STATE_NET_VERSION));
}

bool told_host_id(const gossip_node *n, uuid *ret)
{
    bytes text = told_value(n, STATE_HOST_ID);
    return text.n && uuid_parse(text, ret) == 0;
}

static bool is_other_host(const member *m, const gossip_node *n)
{
    uuid told;
    return told_host_id(n, &told) && !uuid_eq(member_uuid(m, STATE_HOST_ID), told);
}

/* After a pause of this node, a member counts as up although it may have left long ago, and the
 * first heartbeats may have waited in the sockets. */
static bool is_surely_alive(const gossip *g, const member *m, int64_t now_us)
{
    bool has_just_resumed = g->last_tick_us && now_us - g->last_tick_us > PAUSE_US;
    return m->alive && !has_just_resumed &&
           (!g->paused_us || m->updated_us >= g->paused_us + PAUSE_US);
}

/* A newer generation of a live token owner with another host id is another machine that was given
 * the same address by mistake, not a restart. A node without tokens may have been wiped. */
static bool is_impostor(const gossip *g, const member *m, const gossip_node *n, int64_t now_us)
{
    return is_surely_alive(g, m, now_us) && member_has_tokens(m) && is_other_host(m, n);
}

bool gossip_contradicts(const gossip *g, const gossip_node *n, arena *a)
{
    const member *m = members_find(g, arena_str(a, n->address));
    return m && m != g->self && member_has_tokens(m) && is_other_host(m, n);
}

static void keep_departure(member *m)
{
    member *departed = member_new_departed(m);
    departed->generation = m->generation;
    departed->updated_us = m->updated_us;
    member_beat(departed, m->heartbeat);
    for (unsigned i = 0; i < GOSSIP_STATES_MAX; i++)
        if (m->states[i].value.p)
            member_set(departed, i, m->states[i].version, m->states[i].value);
}

static void restarted(gossip *g, member *m, const gossip_node *n, int64_t now_us,
                      gossip_output *out)
{
    if (is_impostor(g, m, n, now_us)) {
        member_collides(m, out, "a node with a different host id uses the address of a live node");
        return;
    }
    m->previous = is_other_host(m, n) ? (data_position){0} : member_position(m);
    if (member_has_left(m) && is_other_host(m, n))
        keep_departure(m);
    member_clear(m);
    if (!m->alive)
        arrival_window_clear(&m->arrivals);
    m->generation = n->generation;
    m->alive = m->collision_said = false;
    report_alive(g, m, 1, now_us);
    out_change(out, CHANGE_RESTARTED, m);
    put_values(m, n, out);
}

static member *appeared(gossip *g, const char *address, const gossip_node *n, int64_t now_us,
                        gossip_output *out)
{
    member *m = members_add(g, address);
    if (!m)
        return NULL;
    m->generation = n->generation;
    report_alive(g, m, 1, now_us);
    out_change(out, CHANGE_NEW, m);
    put_values(m, n, out);
    return m;
}

static bool tells(const gossip_node *n, application_state state)
{
    return told_value(n, state).p;
}

static void note_saved_generation(gossip *g, int32_t generation)
{
    if (generation > g->saved_generation)
        g->saved_generation = generation;
}

static void note_other_address(gossip *g, const member *m, bool newer, gossip_output *out)
{
    note_saved_generation(g, member_position(m).generation);
    if (m->generation >= g->other_generation) {
        strcpy(g->other_address, m->address);
        g->other_generation = m->generation;
    }
    if (newer && !g->shadowing)
        out_change(out, CHANGE_SUPERSEDED, m);
}

/* A host that has moved is where it was started last (generations are start times): there its
 * tokens are, and its old address is forgotten. This node is where it is. */
static void settle_host(gossip *g, member *m, int64_t now_us, gossip_output *out)
{
    uuid id = member_uuid(m, STATE_HOST_ID);
    for (size_t i = g->members.n; i-- > 0;) {
        member *other = g->members.p[i];
        if (other == m || !uuid_eq(member_uuid(other, STATE_HOST_ID), id))
            continue;
        bool newer = m->generation > other->generation ||
                     (m->generation == other->generation && memcmp(m->order, other->order, 17) > 0);
        if (other == g->self)
            note_other_address(g, m, newer, out);
        member *there = newer && other != g->self ? m : other, *old = there == m ? other : m;
        char text[UUID_TEXT];
        const char *why = arena_printf(&out->arena, "its host id %s is now at /%s",
                                       uuid_format(id, text), there->address);
        members_forget(g, old, why, now_us, out);
        if (old == m)
            return;
    }
}

static void remember_status(gossip *g, bytes status)
{
    size_t n = status.n < STATUS_MAX ? status.n : 0;
    if (n)
        memcpy(g->shadow_status, status.p, n);
    g->shadow_status[n] = 0;
}

static bool told_status_is(const gossip_node *n, const char *word)
{
    bytes status = told_value(n, STATE_STATUS);
    return status.n >= strlen(word) && !memcmp(status.p, word, strlen(word));
}

bool told_has_left(const gossip_node *n)
{
    return told_status_is(n, "removed") || told_status_is(n, "LEFT");
}

static bool is_expelled(const gossip *g, const gossip_node *n)
{
    return told_has_left(n) && !member_is_dead(g->self);
}

static bool is_own_host(const gossip *g, const gossip_node *n)
{
    return tells(n, STATE_HOST_ID) && !is_other_host(g->self, n);
}

static void note_earlier_run(gossip *g, const gossip_node *n)
{
    if (is_own_host(g, n) && !bytes_eq_str(told_value(n, STATE_CHECKPOINT), CHECKPOINT_UNSAVED))
        note_saved_generation(g, n->generation);
}

void gossip_remember_self(gossip *g, const gossip_node *n)
{
    note_earlier_run(g, n);
    if (n->generation >= g->shadow_generation)
        remember_status(g, told_value(n, STATE_STATUS));
    if (n->generation > g->shadow_generation)
        g->shadow_generation = n->generation;
    if (told_host_id(n, &g->shadow_host_id) && !g->shadow_tokens.n)
        buf_bytes(&g->shadow_tokens, told_value(n, STATE_TOKENS));
}

/* Whether it has something that this process has never announced, although the generation is the
 * same. Other nodes may set the status of this one, and its remover. */
static bool is_from_other_run(const member *self, const gossip_node *n)
{
    bool differs = n->heartbeat > self->heartbeat || is_other_host(self, n);
    for (const gossip_value *v = n->values; v < n->values + n->n_values; v++) {
        if (v->state >= GOSSIP_STATES_MAX || v->state == STATE_STATUS ||
            v->state == STATE_REMOVAL_COORDINATOR)
            continue;
        const state_value *own = &self->states[v->state];
        differs |= v->version > own->version ||
                   (v->version == own->version && !bytes_eq(v->value, own->value));
    }
    return differs;
}

/* Whether this node may supersede a higher generation. It must not displace another token owner. */
static bool may_supersede(const gossip *g, const gossip_node *n)
{
    return is_own_host(g, n) || g->reuse_address || told_has_left(n) || told_status_is(n, "BOOT") ||
           told_status_is(n, STATUS_COORDINATOR);
}

/* Handles what a peer knows of this node's own address. */
static void told_of_self(gossip *g, const gossip_node *n, gossip_output *out)
{
    const bool is_same = n->generation == g->self->generation;
    const bool is_higher = n->generation > g->self->generation;
    if (g->shadowing) {
        gossip_remember_self(g, n);
    } else if (is_higher && (n->generation > GENERATION_MAX || !may_supersede(g, n))) {
        member_collides(g->self, out, "another node with a newer generation uses this address");
    } else if (is_higher || (is_same && is_from_other_run(g->self, n))) {
        note_earlier_run(g, n);
        out_change(out, CHANGE_OUTDATED, g->self);
        out->changes.p[out->changes.n - 1].generation = n->generation;
    } else if (is_same && is_expelled(g, n)) {
        out_change(out, CHANGE_EXPELLED, g->self);
    }
}

static int32_t told_newest(const gossip_node *n)
{
    int32_t newest = n->heartbeat;
    for (uint32_t i = 0; i < n->n_values; i++)
        newest = n->values[i].version > newest ? n->values[i].version : newest;
    return newest;
}

/* Whether this node has already forgotten that state. Nodes forget at different times, and would
 * otherwise teach it to each other for ever. A ring change may still name the host. */
static bool was_forgotten(const gossip *g, const char *address, const gossip_node *n)
{
    uuid host;
    transition t;
    bool found = false;
    for (size_t i = 0; i < g->removed.n; i++) {
        const quarantined *q = &g->removed.p[i];
        found |= !strcmp(q->address, address) && q->generation == n->generation &&
                 q->newest >= told_newest(n);
    }
    if (!found || !told_host_id(n, &host))
        return false;
    gossip_transition(g, &t);
    return !transition_awaits(&t, &host);
}

void gossip_believe(gossip *g, const gossip_node *n, int64_t now_us, gossip_output *out)
{
    const char *address = arena_str(&out->arena, n->address);
    member *m = members_find(g, address);
    if (m == g->self) {
        told_of_self(g, n, out);
        return;
    }
    bool is_new = !m || n->generation > m->generation;
    if (members_quarantined(g, address) || (is_new && was_forgotten(g, address, n)))
        return;
    /* A first word must be whole: what is left out here would never be asked for again. */
    if (is_new && !told_host_id(n, &(uuid){0}))
        return;
    if (!m) {
        m = appeared(g, address, n, now_us, out);
    } else if (n->generation > m->generation) {
        restarted(g, m, n, now_us, out);
    } else if (n->generation == m->generation) {
        if (n->heartbeat > m->heartbeat) /* changes come in bursts, heartbeats regularly */
            report_alive(g, m, signs_of(g, m, n->heartbeat, now_us), now_us);
        put_values(m, n, out);
    } else {
        return; /* an earlier life */
    }
    if (m && member_has_tokens(m) && (tells(n, STATE_HOST_ID) || tells(n, STATE_STATUS))) {
        settle_host(g, m, now_us, out);
        m = members_find(g, address);
    }
    if (m && member_is_dead(m))
        member_down(m, out);
    else if (m && !g->shadowing)
        member_try(m, out);
}
