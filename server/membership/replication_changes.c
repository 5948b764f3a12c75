/* ALTER KEYSPACE only records the wanted replication in the schema. Every member watches for such
 * keyspaces, and one of them leads a ring change that brings it into force (transition.h). Any
 * member resumes that change if its leader fails, and starts it again if it was cancelled. The same
 * change brings system_auth its next replication while that follows the ring (auth_follower.c). */
#include <stdio.h>

#include "base/hash.h"
#include "coordinator/cluster/leases.h"
#include "coordinator/stream/readiness.h"
#include "model/schema/options/auth_replication.h"
#include "runtime/rare_path.h"
#include "server/membership/membership_internal.h"

enum {
    STANDBY_US = 5000000, /* before another node leads in place of the first one */
    FIRST_BACKOFF_US = 5000000,
    LAST_BACKOFF_US = 600000000,
    ROLES_WAIT_US = 10000000, /* beyond the write timeout */
};
#define WAITING_LEASE_ID (UINT64_C(0xFFFFFFFF) << 32)

static bool is_replication_change(const transition *t)
{
    return t->kind == TRANSITION_REPLICATION && transition_is_active(t);
}

/* ---- keyspaces that wait ---- */

/* Checks that enough replicas are up for the keyspace to change to the replication `to`. The
 * receivers that this leader has skipped do not count. */
static int check_replicas(const membership *m, const keyspace *ks, const replication *to,
                          err_info *err)
{
    const ring *r = m->node->ring;
    bool is_skipped[RING_NODES_MAX];
    for (unsigned i = 0; i < r->n_endpoints; i++)
        is_skipped[i] = m->leading && acks_has_missed_ranges(m, &r->endpoints[i].host_id);
    return readiness_check_replicas(r, ks, to, is_skipped, err);
}

/* ERR_UNAVAILABLE: too few nodes are up. */
static int check_can_begin(const membership *m, const keyspace *ks, err_info *err)
{
    err_info why = {0};
    if (readiness_check_majority(m->node->ring, &why) < 0)
        return err_set(err, why.code, "keyspace %s cannot move, because %s", ks->name, why.text);
    return check_replicas(m, ks, ks->wanted, err);
}

static follow_state check_roles(const membership *m, transition *add_to)
{
    schema *s = coordinator_schema(m->node->coordinator, m->node->home);
    altered_keyspace k;
    follow_state state = auth_follower_check(m, s, &k);
    if (state == FOLLOW_DUE &&
        (check_replicas(m, schema_keyspace(s, k.name), &k.replication, NULL) < 0 ||
         !transition_add_altered(add_to, &k)))
        state = FOLLOW_NOT_DUE;
    schema_unref(s);
    return state;
}

/* Makes *ret a change of the keyspaces that can begin. Returns how many wait. *why has the reason
 * if one cannot begin. */
static unsigned find_waiting(const membership *m, transition *ret, err_info *why)
{
    schema *s = coordinator_schema(m->node->coordinator, m->node->home);
    unsigned n = 0;
    *ret = (transition){.kind = TRANSITION_REPLICATION};
    for (unsigned i = 0; i < s->n_keyspaces; i++) {
        const keyspace *ks = s->keyspaces[i];
        if (!keyspace_awaits_replication(ks))
            continue;
        n++;
        if (check_can_begin(m, ks, why) == 0)
            transition_add_altered(ret, &(altered_keyspace){ks->name, ks->wanted_us, *ks->wanted});
    }
    schema_unref(s);
    return n + (check_roles(m, ret) == FOLLOW_DUE);
}

/* ---- a running change ---- */

bool replication_moves_only_roles(const transition *t)
{
    altered_keyspace k;
    size_t at = 0;
    return transition_next_altered(t, &at, &k) && strcmp(k.name, AUTH_KEYSPACE) == 0 &&
           !transition_next_altered(t, &at, &k);
}

bool replication_add_keyspaces(const membership *m, transition *t)
{
    transition wanted;
    find_waiting(m, &wanted, NULL);
    if (wanted.altered.n <= t->altered.n)
        return false;
    t->altered = wanted.altered;
    return true;
}

/* Whether a later statement asks for another replication. */
static bool is_revoked(const keyspace *ks, const altered_keyspace *k)
{
    return ks->wanted_us > k->wanted_us && ks->wanted &&
           !replication_equal(ks->wanted, &k->replication);
}

/* A revoked replication must not come into force. The other keyspaces then get a new change. */
bool replication_is_wanted(const membership *m, const transition *t)
{
    schema *s = coordinator_schema(m->node->coordinator, m->node->home);
    altered_keyspace k;
    bool any_waits = false, any_revoked = false;
    for (size_t at = 0; transition_next_altered(t, &at, &k);) {
        const keyspace *ks = schema_keyspace(s, k.name);
        const bool waits = ks && ks->placed && ks->placed_us < k.wanted_us;
        any_waits |= waits;
        any_revoked |= waits && is_revoked(ks, &k);
    }
    schema_unref(s);
    return any_waits && !any_revoked;
}

int replication_check_replicas(const membership *m, err_info *err)
{
    const transition *t = &m->acceptor.known;
    schema *s = coordinator_schema(m->node->coordinator, m->node->home);
    altered_keyspace k;
    int r = 0;
    for (size_t at = 0; r == 0 && transition_next_altered(t, &at, &k);) {
        const keyspace *ks = schema_keyspace(s, k.name);
        if (ks && ks->placed && ks->placed_us < k.wanted_us)
            r = check_replicas(m, ks, &k.replication, err);
    }
    schema_unref(s);
    return r;
}

/* ---- the schema ---- */

int co_fn replication_settle(node *n, const transition *t, err_info *err)
{
    vec(altered_keyspace) all = {0};
    altered_keyspace k;
    for (size_t at = 0; transition_next_altered(t, &at, &k);)
        vec_push(&all, k);
    int r = coordinator_set_placed(n->coordinator, all.p, (unsigned)all.n, err);
    vec_done(&all);
    return r;
}

static bool may_have_missed_change(const transition *known, const transition *next)
{
    return next->first_epoch > known->epoch + 1 ||
           (is_replication_change(known) && next->first_epoch > known->first_epoch);
}

/* A node that has announced the epoch before a change has all earlier changes in its schema. */
int co_fn replication_catch_up(membership *m, const transition *next, err_info *err)
{
    node *n = m->node;
    const ring *r = n->ring;
    char source[INTERNODE_ADDRESS_MAX + 1] = "";
    if (!may_have_missed_change(&m->acceptor.known, next))
        return 0;
    schema *s = coordinator_schema(n->coordinator, n->home);
    const uuid own = s->version;
    schema_unref(s);
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++) {
        if (e == &r->endpoints[r->local] ||
            gossip_epoch(gossiper_state(n->gossiper), e->host_id) + 1 < next->first_epoch)
            continue;
        if (uuid_eq(e->schema_version, own))
            return 0;
        if (e->alive && (!*source || env_random(n->home) % 2))
            snprintf(source, sizeof source, "%s", e->address);
    }
    arena a;
    arena_init_shared(&a, 16 << 10);
    bool has_schema =
        *source && coordinator_pull_schema(n->coordinator, REQUEST(n->home, &a, err), source) == 0;
    arena_done(&a);
    return has_schema || r->n_endpoints == 1
               ? 0
               : err_set(err, ERR_BOOTSTRAPPING, "this node has not yet received the schema");
}

/* ---- the background task ---- */

static const endpoint *first_leader(const ring *r)
{
    const endpoint *first = &r->endpoints[r->local];
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        if (e->alive && e->placed && (!first->placed || strcmp(e->address, first->address) < 0))
            first = e;
    return first;
}

/* Sets the retry delay when a change of replication has ended, and doubles it after each failure. A
 * change that keeps failing must leave time for others, such as a join that adds disk space. Every
 * node sees the cancellations, so they all pause. */
static void note_outcome(membership *m)
{
    const transition *t = &m->acceptor.known;
    if (t->kind != TRANSITION_REPLICATION || transition_is_active(t) ||
        m->replication.ended_epoch == t->epoch)
        return;
    m->replication.ended_epoch = t->epoch;
    int64_t us = m->replication.backoff_us ? 2 * m->replication.backoff_us : FIRST_BACKOFF_US;
    const bool has_failed = t->step == STEP_CANCELLED && replication_is_wanted(m, t);
    m->replication.backoff_us = !has_failed ? 0 : us < LAST_BACKOFF_US ? us : LAST_BACKOFF_US;
    m->replication.not_before_us = env_mono_us(m->node->home) + m->replication.backoff_us;
    env_signal_change(m->node->home);
}

static bool is_backing_off(const membership *m)
{
    return env_mono_us(m->node->home) < m->replication.not_before_us;
}

/* Lists the change as an operation while it does not run. With `logs`, a new reason is logged. */
static void show_waiting(membership *m, const char *why, bool logs)
{
    node *n = m->node;
    lease l = lease_make(n->coordinator, n->home, OPERATION_REPLICATION, WAITING_LEASE_ID,
                         first_leader(n->ring)->address);
    lease last;
    bool is_shown = leases_get(n->coordinator, n->home, l.id, &last);
    l.granted = false;
    l.started_ms = is_shown ? last.started_ms : l.started_ms;
    snprintf(l.status, sizeof l.status, "Waiting: %.240s", why);
    if (logs && m->replication.logged != hash_fast(bytes_str(why)))
        log_info(n->home->log, "The change of replication is waiting: %s", why);
    m->replication.logged = logs ? hash_fast(bytes_str(why)) : 0;
    leases_put(n->coordinator, n->home, &l);
}

static void hide_waiting(membership *m)
{
    leases_drop(m->node->coordinator, m->node->home, WAITING_LEASE_ID);
    m->replication.logged = 0;
}

/* Returns the reason why a change of replication does not run, although enough nodes are up. */
static const char *describe_delay(const membership *m, const transition *change, arena *a)
{
    const char *down = readiness_list_down(m->node->ring, a);
    altered_keyspace first;
    if (transition_is_active(&m->acceptor.known))
        return "another ring change is in progress";
    if (m->replication.failure.code)
        return m->replication.failure.text;
    if (is_backing_off(m))
        return "the last attempt has failed; see the log of its leader";
    if (!down || !transition_next_altered(change, &(size_t){0}, &first))
        return "the ring change is about to begin";
    return arena_printf(
        a, "the ring change of keyspace %s first waits for the nodes that are down: %s", first.name,
        down);
}

static void co_fn lead(membership *m, const transition *change)
{
    err_info *why = &m->replication.failure;
    *why = (err_info){0};
    int r = membership_change(m, change, why);
    if (r == 0 || r == ERR_EXISTS || r == ERR_CANCELLED)
        *why = (err_info){0};
    else if (env_mono_us(m->node->home) >= m->replication.next_log_us) {
        log_warn(m->node->home->log, "The change of replication has failed and will be retried: %s",
                 why->text);
        m->replication.next_log_us = env_mono_us(m->node->home) + LOG_EVERY_US;
    }
}

/* The first leader begins at once. The others stand by, for different times. */
static void co_fn lead_if_due(membership *m, const transition *change, bool resumes)
{
    node *n = m->node;
    const int64_t now_us = env_mono_us(n->home);
    const bool is_first =
        m->replication.is_awaited || first_leader(n->ring) == &n->ring->endpoints[n->ring->local];
    if (!m->replication.lead_at_us)
        m->replication.lead_at_us =
            now_us + (resumes ? REQUEST_TIMEOUT_US : 0) +
            (is_first ? 0 : STANDBY_US + (int64_t)(env_random(n->home) % STANDBY_US));
    if (now_us < m->replication.lead_at_us || m->leading || node_get_state(n) != NODE_NORMAL ||
        node_is_retired(n))
        return;
    if (resumes)
        REACHED("a node resumes a change of replication that has lost its leader");
    lead(m, change);
    m->replication.lead_at_us =
        m->replication.failure.code ? env_mono_us(n->home) + REQUEST_TIMEOUT_US : 0;
}

/* Returns whether anything is left to do. */
static bool co_fn look(membership *m)
{
    const transition *known = &m->acceptor.known;
    err_info why = {0};
    transition change;
    note_outcome(m);

    const unsigned waiting = find_waiting(m, &change, &why);
    const bool is_running = is_replication_change(known);
    if (why.code) /* the failures had this cause, and it may end at any moment */
        m->replication.backoff_us = 0;
    if (!waiting) /* another node may have led the change */
        m->replication.failure = (err_info){0};
    arena a;
    arena_init(&a, 512);
    if (waiting)
        show_waiting(m, why.code ? why.text : describe_delay(m, &change, &a), why.code);
    else
        hide_waiting(m);
    arena_done(&a);
    const bool resumes =
        is_running && known->step == STEP_STREAMING && !membership_has_live_leader(m);
    if (resumes)
        change.altered = known->altered;
    if (resumes || (change.altered.n && !transition_is_active(known) && !is_backing_off(m)))
        lead_if_due(m, &change, resumes);
    else
        m->replication.lead_at_us = 0;
    return waiting || is_running || check_roles(m, &change) == FOLLOW_AWAITS_HISTORY;
}

static void co_fn run(void *arg)
{
    membership *m = arg;
    node *n = m->node;
    for (bool goes_on = true; goes_on;) {
        m->replication.has_changed = false;
        const bool polls = look(m);
        const int64_t deadline = polls ? env_mono_us(n->home) + RETRY_US : NO_DEADLINE;
        goes_on = background_wait_for(&n->cluster_tasks, &m->replication.changed,
                                      m->replication.has_changed ? env_mono_us(n->home) : deadline);
    }
    hide_waiting(m);
    coordinator_unwatch(n->coordinator, &m->replication.watch);
}

static void wake(void *arg)
{
    membership *m = arg;
    m->replication.has_changed = true;
    co_signal(m->node->home, &m->replication.changed);
}

void membership_start(membership *m)
{
    co_event_init(&m->replication.changed);
    m->replication.watch = (version_watch){.fn = wake, .arg = m, .env = m->node->home};
    coordinator_watch(m->node->coordinator, &m->replication.watch);
    background_spawn(&m->node->cluster_tasks, run, m);
}

/* ---- commands that wait ---- */

int membership_check_replication(const membership *m, const keyspace *ks, err_info *err)
{
    if (!keyspace_awaits_replication(ks))
        return 0;
    if (is_backing_off(m) && check_can_begin(m, ks, NULL) == 0)
        return err_set(err, ERR_UNAVAILABLE, "its last attempt has failed");
    return check_can_begin(m, ks, err);
}

bool membership_roles_are_due(const membership *m)
{
    return !is_backing_off(m) && !m->replication.failure.code &&
           check_roles(m, &(transition){0}) == FOLLOW_DUE;
}

/* Returns 1 if the keyspace (NULL: any) waits for a change that can proceed. A change is in the
 * schema before its last step, which still alters the ring and so would stop a cleanup. So would
 * a last step that gossip has shown, but that this node has yet to store. */
static int find_awaited(const membership *m, const char *name, err_info *err)
{
    const ring *r = m->node->ring;
    schema *s = coordinator_schema(m->node->coordinator, m->node->home);
    int result = 0;
    for (unsigned i = 0; i < s->n_keyspaces && result <= 0; i++) {
        const keyspace *ks = s->keyspaces[i];
        err_info why = {0};
        if (name && strcmp(ks->name, name) != 0)
            continue;
        if (keyspace_awaits_replication(ks) && check_can_begin(m, ks, &why) < 0)
            result = err_set(err, ERR_UNAVAILABLE, "The new replication is not in force yet: %s",
                             why.text);
        else if (keyspace_awaits_replication(ks) ||
                 (keyspace_follows_ring(ks) && membership_roles_are_due(m)) ||
                 ring_replication(ring_before(r), ks) != ring_replication(ring_after(r), ks))
            result = 1;
    }
    schema_unref(s);
    const bool is_running =
        is_replication_change(&r->change) || is_replication_change(&m->acceptor.known);
    return result ? result : !name && is_running;
}

int co_fn membership_await_replication(membership *m, const char *keyspace, err_info *err)
{
    env *home = m->node->home;
    const uint64_t ended_before = m->replication.ended_epoch;
    int r;
    for (bool is_logged = false; (r = find_awaited(m, keyspace, err)) > 0; is_logged = true) {
        if (m->replication.ended_epoch != ended_before && is_backing_off(m))
            return err_set(err, ERR_UNAVAILABLE,
                           "The change of replication has failed, and will be retried. Run this "
                           "command again when nodetool operations no longer lists it");
        if (!is_logged)
            log_info(home->log, "A command waits for the change of replication to end");
        if (node_is_stopping(m->node) || !background_await(&m->node->cluster_tasks, NO_DEADLINE))
            return err_set(err, ERR_CANCELLED, "This node is stopping");
    }
    return r;
}

/* Whether a change of system_auth alone runs, and needs no node that is down. */
static bool are_roles_moving(const membership *m)
{
    const ring *r = m->node->ring;
    bool moves = transition_is_active(&m->acceptor.known) &&
                 replication_moves_only_roles(&m->acceptor.known);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        moves &= r->endpoints[i].alive || !r->endpoints[i].placed;
    return moves;
}

void co_fn membership_await_roles(membership *m)
{
    node *n = m->node;
    const int64_t until_us = env_mono_us(n->home) + membership_write_timeout_us(m) + ROLES_WAIT_US;
    if (!membership_roles_are_due(m) && !are_roles_moving(m))
        return;
    log_info(n->home->log, "Waiting for the roles to reach their new replicas");
    m->replication.is_awaited = true;
    m->replication.lead_at_us = 0;
    wake(m);
    while ((membership_roles_are_due(m) || are_roles_moving(m)) && !node_is_stopping(n) &&
           background_await(&n->cluster_tasks, until_us))
        ;
    m->replication.is_awaited = false;
}

/* A change of replication that needs the dead node cannot end before its removal. */
static bool goes_first(membership *m, const transition *change, int64_t *idle_since_us)
{
    const transition *known = &m->acceptor.known;
    const int64_t now_us = env_mono_us(m->node->home);
    transition waiting;
    if (transition_is_active(known) && known->kind != TRANSITION_REPLICATION)
        return false;
    if (!transition_is_active(known) && !m->replication.is_leading) {
        find_waiting(m, &waiting, NULL);
        return waiting.altered.n && !is_backing_off(m) && now_us - *idle_since_us < 3 * STANDBY_US;
    }
    *idle_since_us = now_us;
    if (transition_removes_dead_node(change) && m->replication.is_leading)
        acks_mark_dead(m, &change->old_host);
    else if (transition_removes_dead_node(change) &&
             transfers_depend_on(m, m->node->ring, &change->old_host))
        return false;
    return readiness_check_majority(m->node->ring, NULL) == 0;
}

void co_fn membership_yield_to_replication(membership *m, const transition *change)
{
    int64_t idle_since_us = env_mono_us(m->node->home);
    for (bool is_logged = false; goes_first(m, change, &idle_since_us); is_logged = true) {
        if (!is_logged)
            log_info(m->node->home->log, "The topology change waits for a change of replication");
        if (node_is_stopping(m->node) || !background_await(&m->node->cluster_tasks, NO_DEADLINE))
            return;
    }
}
