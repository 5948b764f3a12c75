/* Nodes that join or leave in one change. Each gossips its intent and then tries to lead a change.
 * The one that succeeds names the others as its companions, and adds late ones until it starts the
 * streaming. If it loses a companion before the switch, it cancels the change, and the remaining
 * nodes begin another. */
#include "base/must.h"
#include "runtime/rare_path.h"
#include "server/membership/membership_internal.h"

/* ---- intents ---- */

static const char *const intent_texts[] = {[INTENT_NONE] = "",
                                           [INTENT_JOIN] = "join",
                                           [INTENT_LEAVE] = "leave",
                                           [INTENT_LEAVE_FORCED] = "leave,force"};

void membership_set_intent(membership *m, intent what)
{
    m->intent = what;
    env_signal_change(m->node->home);
    gossiper_set(m->node->gossiper, STATE_INTENT, bytes_str(intent_texts[what]));
}

intent membership_intent_of(const member *peer)
{
    for (intent what = INTENT_JOIN; peer && what < ARRAY_LEN(intent_texts); what++)
        if (bytes_eq_str(member_value(peer, STATE_INTENT), intent_texts[what]))
            return what;
    return INTENT_NONE;
}

static intent intent_of(const membership *m, const endpoint *e)
{
    return membership_intent_of(gossip_find(gossiper_state(m->node->gossiper), e->address));
}

/* ---- leaving ---- */

/* The nodes that remain after a change, in a data center or in all (NULL). */
static unsigned count_remaining(const ring *r, const transition *t, const char *dc)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        n += e->placed && !transition_drops(t, &e->host_id) && (!dc || !strcmp(e->dc, dc));
    }
    return n;
}

static int check_replication_factor(const ring *r, const transition *t, const char *dc,
                                    const keyspace *ks, const replication *rep, err_info *err)
{
    bool by_dc = rep->strategy == STRATEGY_NETWORK_TOPOLOGY;
    int factor = by_dc ? replication_in_dc(rep, dc) : replication_total(rep);
    unsigned remaining = count_remaining(r, t, by_dc ? dc : NULL);
    if ((int)remaining >= factor)
        return 0;
    return err_set(err, ERR_INVALID,
                   "Not enough live nodes to maintain replication factor in keyspace %s (RF = %d, "
                   "N = %u). Perform a forceful decommission to ignore.",
                   ks->name, factor, remaining + 1);
}

static bool has_replica_on(const replication *rep, const endpoint *e)
{
    return rep->strategy != STRATEGY_NETWORK_TOPOLOGY || replication_in_dc(rep, e->dc);
}

/* Refuses a change that drops the keyspace's last replica. It would have no receivers, and would
 * succeed without streaming a row. */
static int check_replica_remains(const ring *r, const transition *t, const keyspace *ks,
                                 const replication *rep, err_info *err)
{
    bool has_replica = false;
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++) {
        if (!e->placed || !has_replica_on(rep, e))
            continue;
        if (!transition_drops(t, &e->host_id))
            return 0;
        has_replica = true;
    }
    return !has_replica
               ? 0
               : err_set(err, ERR_INVALID,
                         "This node has the last replica of keyspace %s, and no other node "
                         "would get its rows. Replicate the keyspace to another data "
                         "center with ALTER KEYSPACE, or drop it. To leave anyway, use --force",
                         ks->name);
}

/* Checks that enough replicas of the keyspace remain after the change. A system keyspace may keep a
 * replication factor that is too high, because logins in a data center need system_auth there until
 * its last node has left. */
static int check_keyspace(const node *n, const schema *s, const keyspace *ks, const transition *t,
                          err_info *err)
{
    const ring *r = n->ring;
    const replication *rep = ring_replication(r, ks);
    const char *dc = ring_host(r, transition_host(t, t->n_companions))->dc;
    const bool keeps_factor = !keyspace_is_system(ks->name);
    if (!rep || coordinator_is_expendable(n->coordinator, ks->name))
        return 0;
    int code = keeps_factor ? check_replication_factor(r, t, dc, ks, rep, err) : 0;
    if (code == 0 && keeps_factor && keyspace_awaits_replication(ks))
        code = check_replication_factor(r, t, dc, ks, ks->wanted, err);
    return code < 0 || !keyspace_tables(s, ks).n ? code : check_replica_remains(r, t, ks, rep, err);
}

/* Checks the last host of the change, as if the others had left before it. */
static int check_leaving(const node *n, const transition *t, bool force, err_info *err)
{
    const ring *r = n->ring;
    schema *s = coordinator_schema(n->coordinator, n->home);
    int code = count_remaining(r, t, NULL)
                   ? 0
                   : err_set(err, ERR_INVALID,
                             "no other normal nodes in the ring; decommission would be pointless");
    for (unsigned i = 0; i < s->n_keyspaces && code == 0 && !force; i++)
        code = check_keyspace(n, s, s->keyspaces[i], t, err);
    schema_unref(s);
    return code;
}

int membership_check_leaving(const membership *m, bool force, err_info *err)
{
    const transition t = {.kind = TRANSITION_LEAVE, .old_host = m->node->host_id};
    return check_leaving(m->node, &t, force, err);
}

static bool may_leave_too(const membership *m, const transition *t, const endpoint *e)
{
    intent what = intent_of(m, e);
    if (!e->placed || (what != INTENT_LEAVE && what != INTENT_LEAVE_FORCED))
        return false;
    transition larger = *t;
    larger.companions[larger.n_companions++] = e->host_id;
    return check_leaving(m->node, &larger, what == INTENT_LEAVE_FORCED, &(err_info){0}) == 0;
}

/* ---- joining ---- */

static bool is_new(const endpoint *e)
{
    return e->status == ENDPOINT_JOINING && !e->placed;
}

/* Whether the endpoint may join the ring in this change too, along with the node that leads it. A
 * node with a duplicate token may not, and refuses to join once the token's other owner has joined.
 * A node that needs replicas which are down may not either, so that it delays no other node. */
static bool may_join_too(const membership *m, const ring *r, const transition *t, const endpoint *e)
{
    bool may = is_new(e) && intent_of(m, e) == INTENT_JOIN;
    for (unsigned i = 0; i < r->n_endpoints && may; i++) {
        const endpoint *other = &r->endpoints[i];
        if (other->placed || transition_adds(t, &other->host_id))
            may = !ring_common_token(e, other);
    }
    if (!may)
        return false;
    transition larger = *t;
    larger.companions[larger.n_companions++] = e->host_id;
    return transfers_check_join(m, &larger, NULL) == 0;
}

/* ---- the leader's view ---- */

static bool has_room(const transition *t)
{
    return (t->kind == TRANSITION_JOIN || t->kind == TRANSITION_LEAVE) &&
           t->n_companions < TRANSITION_COMPANIONS_MAX;
}

static bool is_candidate(const transition *t, const endpoint *e)
{
    return e->alive && !transition_adds(t, &e->host_id) && !transition_drops(t, &e->host_id);
}

bool companions_add(const membership *m, transition *t)
{
    const unsigned before = t->n_companions;
    const ring *r = m->node->ring;
    bool room = has_room(t);
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints && room; e++) {
        if (!is_candidate(t, e) ||
            !(t->kind == TRANSITION_JOIN ? may_join_too(m, r, t, e) : may_leave_too(m, t, e)))
            continue;
        t->companions[t->n_companions++] = e->host_id;
        room = has_room(t);
    }
    return t->n_companions > before;
}

bool companions_are_expected(const membership *m, const transition *t)
{
    bool expected = false;
    const ring *r = m->node->ring;
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        expected |= is_new(e) && is_candidate(t, e) && intent_of(m, e) == INTENT_NONE;
    expected &= t->kind == TRANSITION_JOIN && has_room(t);
    return expected;
}

/* A companion that is wiped or assassinated disappears from the ring. That alters the ranges of the
 * others, which have not been getting those writes. One that restarts may go on joining, but its
 * decommission has failed. */
int companions_check(membership *m, err_info *err)
{
    const transition *t = &m->acceptor.known;
    const int64_t now_us = env_mono_us(m->node->home);
    bool all_up = true, lost = false;
    if (t->step != STEP_STREAMING)
        return 0;
    const ring *r = m->node->ring;
    for (unsigned i = 0; i < t->n_companions; i++) {
        const endpoint *e = ring_host(r, &t->companions[i]);
        lost |= !e || (t->kind == TRANSITION_LEAVE && intent_of(m, e) == INTENT_NONE);
        all_up &= e && e->alive;
    }
    if (all_up)
        m->companions_up_us = now_us;
    if (!lost && now_us - m->companions_up_us <= m->node->config->ring_delay_ms * 1000)
        return 0;
    REACHED("a ring change loses one of its nodes");
    log_warn(m->node->home->log,
             "A node that %s in the same topology change has failed; starting again without it",
             transition_verb(t));
    return err_set(err, ERR_EXISTS, "Another node of the topology change has failed");
}
