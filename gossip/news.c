/* What to believe of what others tell; who is up, down, forgotten. */
#include <stdlib.h>

#include "gossip/members.h"

/* ---- reading what is told ---- */

bytes told_value(const gossip_node *n, application_state state)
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

bool told_other_host(const member *m, const gossip_node *n)
{
    uuid told;
    return told_host_id(n, &told) && !uuid_eq(m->host, told);
}

bool told_status_is(const gossip_node *n, const char *word)
{
    bytes status = told_value(n, STATE_STATUS);
    return status.n >= strlen(word) && !memcmp(status.p, word, strlen(word));
}

bool told_has_left(const gossip_node *n)
{
    return told_status_is(n, "removed") || told_status_is(n, "LEFT");
}

bool told_has_tokens(const gossip_node *n)
{
    return told_status_is(n, "NORMAL") || told_status_is(n, "LEAVING") ||
           told_status_is(n, "MOVING") || told_status_is(n, "removing");
}

bool departure_outranks(int32_t generation, bytes admitted)
{
    char text[16] = "";
    put_bytes((uint8_t *)text, bytes_of(admitted.p, admitted.n < sizeof text ? admitted.n : 0));
    return *text && strtol(text, NULL, 10) <= generation;
}

/* Generations are start times. Copies that have started in the same second go by their addresses.
 */
bool told_is_newer(const gossip_node *n, const char *address, const member *m)
{
    uint8_t order[17];
    address_order(address, order);
    return n->generation != m->generation ? n->generation > m->generation
                                          : memcmp(order, m->order, sizeof order) > 0;
}

/* ---- up and down ---- */

/* It shows life; it counts as up once it answers us. */
void member_try(member *m, gossip_output *out)
{
    if (m->alive || m->echoing || member_is_dead(m) || address_is_placeholder(m->address))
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

void gossip_found_other_host(gossip *g, const char *peer, gossip_output *out)
{
    member *m = members_find(g, peer);
    if (m && m != g->self)
        member_down(m, out);
}

static void remove_member(gossip *g, member *m, const char *why, gossip_output *out)
{
    member_down(m, out);
    out_change(out, CHANGE_REMOVED, m);
    out->changes.p[out->changes.n - 1].text = why;
    members_remove(g, m);
}

void members_forget(gossip *g, member *m, const char *why, int64_t now_us, gossip_output *out)
{
    quarantined q = {.until_us = now_us + 2 * g->ring_delay_us};
    strcpy(q.address, m->address);
    q.generation = m->generation;
    q.newest = m->newest;
    vec_push(&g->removed, q);
    remove_member(g, m, why, out);
}

bool members_quarantined(const gossip *g, const char *address, int32_t generation)
{
    for (size_t i = 0; i < g->removed.n; i++) {
        const quarantined *q = &g->removed.p[i];
        if (!q->has_ended && q->generation == generation && !strcmp(q->address, address))
            return true;
    }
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

/* After a pause of this node, a member counts as up although it may have left long ago, and the
 * first heartbeats may have waited in the sockets. */
static bool is_surely_alive(const gossip *g, const member *m, int64_t now_us)
{
    bool has_just_resumed = g->last_tick_us && now_us - g->last_tick_us > PAUSE_US;
    return m->alive && !has_just_resumed &&
           (!g->paused_us || m->updated_us >= g->paused_us + PAUSE_US);
}

/* Another host at the address of a live token owner is a machine that was given it by mistake. A
 * node without tokens may have been wiped. */
static bool holds_its_address(const gossip *g, const member *m, int64_t now_us)
{
    return is_surely_alive(g, m, now_us) && member_has_tokens(m);
}

bool gossip_contradicts(const gossip *g, const gossip_node *n, arena *a)
{
    const member *m = members_find(g, arena_str(a, n->address));
    return m && m != g->self && member_has_tokens(m) && told_other_host(m, n);
}

static void restarted(gossip *g, member *m, const gossip_node *n, int64_t now_us,
                      gossip_output *out)
{
    m->previous = told_other_host(m, n) ? (data_position){0} : member_position(m);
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

/* News of the run that the member is in. Changes come in bursts, and heartbeats regularly. */
static member *take_progress(gossip *g, member *m, const gossip_node *n, int64_t now_us,
                             gossip_output *out)
{
    if (n->heartbeat > m->heartbeat)
        report_alive(g, m, signs_of(g, m, n->heartbeat, now_us), now_us);
    put_values(m, n, out);
    return m;
}

/* A host has one place in the table, where it was started last. */
static void settle_move(gossip *g, member *old, member *now, gossip_output *out)
{
    char id[UUID_TEXT];
    now->previous = member_position(old);
    remove_member(g, old,
                  arena_printf(&out->arena, "its host id %s is now at /%s",
                               uuid_format(now->host, id), now->address),
                  out);
}

/* News of a run that the table lacks. `known` is that host's entry, or NULL. Returns NULL if the
 * news is not believed. */
static member *take_new_run(gossip *g, member *known, const gossip_node *n, int64_t now_us,
                            gossip_output *out)
{
    const char *address = arena_str(&out->arena, n->address);
    member *m = members_find(g, address);
    if ((m && n->generation <= m->generation) || was_forgotten(g, address, n))
        return NULL;
    if (m && m != known && holds_its_address(g, m, now_us)) {
        member_collides(m, out, "a node with a different host id uses the address of a live node");
        return NULL;
    }
    if (m && m != known && !address_is_placeholder(address) && members_must_keep(g, m, known, n)) {
        members_displace(g, m, out);
        m = NULL;
    }
    if (m)
        restarted(g, m, n, now_us, out);
    else
        m = appeared(g, address, n, now_us, out);
    if (m && known && known != m)
        settle_move(g, known, m, out);
    return m;
}

/* The same news, told under the placeholder address of its host. */
static const gossip_node *under_placeholder(const gossip_node *n, uuid host, arena *a)
{
    char *placeholder = arena_alloc(a, INTERNODE_ADDRESS_MAX + 1);
    gossip_node *copy = arena_new(a, gossip_node);
    placeholder_format(host, placeholder);
    *copy = *n;
    copy->address = bytes_str(placeholder);
    return copy;
}

/* News of an earlier run matters only if the host has left in it, and has restarted unaware. */
static member *take_missed_departure(gossip *g, member *known, const gossip_node *n, int64_t now_us,
                                     gossip_output *out)
{
    if (known->left || !told_has_left(n) ||
        !departure_outranks(n->generation, member_value(known, STATE_ADMITTED)))
        return NULL;
    n = under_placeholder(n, known->host, &out->arena);
    remove_member(g, known, "it had left the ring before it restarted", out);
    return take_new_run(g, NULL, n, now_us, out);
}

/* News with all states of another host. One run may be told under its address and under its
 * placeholder, because nodes learn of a displacement at different times. */
static member *take_host(gossip *g, uuid host, const gossip_node *n, int64_t now_us,
                         gossip_output *out)
{
    const char *address = arena_str(&out->arena, n->address);
    member *known = (member *)gossip_find_host(g, host);
    if (known && known->left && !told_has_left(n) && n->generation > known->generation &&
        departure_outranks(known->generation, told_value(n, STATE_ADMITTED)))
        return NULL;
    if (!known || n->generation > known->generation)
        return take_new_run(g, known, n, now_us, out);
    if (n->generation < known->generation)
        return take_missed_departure(g, known, n, now_us, out);
    if (address_is_placeholder(address) && !address_is_placeholder(known->address)) {
        if (holds_its_address(g, known, now_us))
            return NULL;
        members_displace(g, known, out);
    }
    if (address_is_placeholder(known->address) || known == members_find(g, address))
        return take_progress(g, known, n, now_us, out);
    return told_is_newer(n, address, known) ? take_new_run(g, known, n, now_us, out) : NULL;
}

/* The member that had this node's address stays in the ring, if peers will keep it too. */
static void take_former_holder(gossip *g, uuid host, const gossip_node *n, int64_t now_us,
                               gossip_output *out)
{
    const bool is_kept = g->shadowing && told_has_tokens(n) && members_may_displace(g, n);
    if (!is_kept && !gossip_find_host(g, host))
        return;
    take_host(g, host, under_placeholder(n, host, &out->arena), now_us, out);
}

/* The first news of a run must have all states, because the rest would never be asked for. */
void gossip_believe(gossip *g, const gossip_node *n, int64_t now_us, gossip_output *out)
{
    const char *address = arena_str(&out->arena, n->address);
    member *m = members_find(g, address);
    uuid host;
    const bool is_whole = told_host_id(n, &host);
    const bool is_own_host = is_whole && uuid_eq(host, g->self->host);
    if (is_own_host && own_news_of_departure(g, n, out))
        return;
    if (m == g->self) {
        own_news_of_address(g, n, out);
        if (is_whole && !is_own_host)
            take_former_holder(g, host, n, now_us, out);
        return;
    }
    if (is_own_host) {
        own_news_of_host(g, n, address, out);
        return;
    }
    if (members_quarantined(g, address, n->generation))
        return;
    if (is_whole)
        m = take_host(g, host, n, now_us, out);
    else
        m = m && n->generation == m->generation ? take_progress(g, m, n, now_us, out) : NULL;
    if (m && member_is_dead(m))
        member_down(m, out);
    else if (m && !g->shadowing)
        member_try(m, out);
}
