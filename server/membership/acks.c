/* Does everybody know? Each node is told of the newest record and says whether it goes by it, on
 * all its workers, and has on its disk what it would need to do so after a crash. */
#include <stdio.h>
#include <string.h>

#include "base/must.h"
#include "server/membership/membership_internal.h"
#include "server/membership/peer_list.h"

/* ---- being told ---- */

typedef struct heard {
    membership *m;
    transition told;
    uint64_t ring_hash; /* of who tells */
    err_info *err;
    int result;
} heard;

static void nothing(void *arg)
{
    (void)arg;
}

/* Rings are handed to the workers in order. */
static void co_fn wait_for_workers(const node *n)
{
    for (unsigned i = 0; i < n->n_workers; i++)
        env_call(n->home, n->home->peers[i], nothing, NULL);
}

/* What the record says of them must hold without it, too, for the next one replaces it. */
static bool statuses_fit(const gossip *g, const transition *t)
{
    bool fit = true;
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *m = gossip_member(g, i);
        uuid host = member_host(m);
        if (t->step >= STEP_SWITCHED && uuid_eq(host, t->new_host))
            fit &= member_is(m, "NORMAL") &&
                   (!t->to.n || member_has_token(m, bytes_of(t->to.b, t->to.n)));
        else if (t->step == STEP_DONE && uuid_eq(host, t->old_host))
            fit &= member_has_left(m);
    }
    return fit;
}

static int check_ring(membership *m, const heard *h)
{
    ring *r = gossiper_ring(m->node->gossiper);
    bool same = r->change.epoch == h->told.epoch && ring_hash(r) == h->ring_hash;
    bool fit = statuses_fit(gossiper_state(m->node->gossiper), &h->told);
    ring_unref(r);
    return same && fit
               ? 0
               : err_set(h->err, ERR_BOOTSTRAPPING, "it has not yet learned %s",
                         same ? "which nodes joined or left" : "the current token ownership");
}

/* If not, the peers are saved in the background. */
static bool has_saved_peers(const node *n)
{
    ring *r = gossiper_ring(n->gossiper);
    bool saved = peer_list_save(n->cluster->peer_list, r);
    ring_unref(r);
    return saved;
}

static void co_fn hear_at_home(void *arg)
{
    heard *h = arg;
    membership *m = h->m;
    if (membership_stops(m)) {
        h->result = err_set(h->err, ERR_BOOTSTRAPPING, "not in the ring yet");
        return;
    }
    h->result = agreement_learn(m, &h->told, h->err);
    if (h->result == 0)
        h->result = check_ring(m, h);
    if (h->result == 0 && !has_saved_peers(m->node))
        h->result = err_set(h->err, ERR_BOOTSTRAPPING, "the peer list is being saved");
    if (h->result == 0)
        wait_for_workers(m->node);
}

int co_fn hearing_answer(void *arg, request *rq, const message *q, buf *reply)
{
    membership *m = arg;
    heard h = {.m = m, .err = rq->err};
    (void)reply;
    if (q->body.n < 8)
        return err_set(rq->err, ERR_PROTOCOL, "received a truncated topology change");
    h.ring_hash = get_be64(q->body.p);
    int r = transition_decode(bytes_of(q->body.p + 8, q->body.n - 8), &h.told, rq->err);
    if (r < 0)
        return r;
    env_call(rq->env, m->node->home, hear_at_home, &h);
    return h.result;
}

/* ---- telling ---- */

typedef struct survey {
    membership *m;
    ring *ring;
    buf body;
    bool *missing; /* by endpoint: down, or silent */
    unsigned n_missing;
    const char *not_yet; /* the address of a live node that has not acknowledged the step */
    err_info why;        /* its answer */
} survey;

static void note_missing(survey *x, unsigned i)
{
    x->missing[i] = true;
    x->n_missing++;
}

/* Who is dead for good is not asked, and has no say before it has heard. */
static bool is_buried(const survey *x, const endpoint *e)
{
    const transition *t = &x->ring->change;
    return uuid_eq(e->host_id, x->m->buried) ||
           (transition_removes_dead_node(t) && uuid_eq(e->host_id, t->old_host));
}

/* Sends the newest record to a node, or to this one if the address is NULL. */
static int co_fn tell_node(survey *x, const char *address, err_info *err)
{
    const node *n = x->m->node;
    arena a;
    bytes answer;
    arena_init(&a, 256);
    request rq = {.env = n->home, .arena = &a, .err = err};
    rq.deadline = env_mono_us(n->home) + ASK_TIMEOUT_US;
    message q = {address, VERB_CHANGE_TELL, buf_view(&x->body)};
    int r = address ? messaging_ask(n->messaging, &rq, &q, &answer)
                    : hearing_answer(x->m, &rq, &q, NULL);
    arena_done(&a);
    return r;
}

static void co_fn ask_one(void *arg, unsigned i)
{
    survey *x = arg;
    const endpoint *e = &x->ring->endpoints[i];
    err_info err = {0};
    bool local = i == x->ring->local;
    int r = is_buried(x, e) || !(local || e->alive) ? ERR_REFUSED
                                                    : tell_node(x, local ? NULL : e->address, &err);
    if (r == ERR_REFUSED || r == ERR_TIMEOUT || r == ERR_CLOSED) {
        note_missing(x, i);
    } else if (r < 0) {
        x->not_yet = e->address;
        x->why = err;
    }
}

/* Coordinator-only nodes are not in the ring, but route requests by it. Those that are down are not
 * asked: replicas refuse their requests until they know the step (ring.h, barred). */
static void co_fn survey_coordinators(survey *x)
{
    for (unsigned i = 0; i < x->ring->n_coordinators && !x->not_yet; i++)
        if (tell_node(x, x->ring->coordinators[i], &x->why) < 0)
            x->not_yet = x->ring->coordinators[i];
}

static void survey_all(survey *x, arena *a)
{
    const node *n = x->m->node;
    x->ring = gossiper_ring(n->gossiper);
    x->missing = arena_array(a, bool, x->ring->n_endpoints);
    buf_be64(&x->body, ring_hash(x->ring));
    transition_encode(&x->m->book.known, &x->body);
    env_each(n->home, x->ring->n_endpoints, ASKED_AT_ONCE, ask_one, x);
}

static void note_progress(membership *m, const survey *x)
{
    const char *address = x->not_yet;
    for (unsigned i = 0; !address && i < x->ring->n_endpoints; i++)
        address = x->missing[i] ? x->ring->endpoints[i].address : NULL;
    must(address);
    snprintf(m->progress, sizeof m->progress,
             "waiting for /%s to acknowledge the topology change: %s", address,
             x->not_yet ? x->why.text : "it is down");
}

static transition_absent *find_absent(membership *m, const uuid *host)
{
    for (unsigned i = 0; i < m->n_absent; i++)
        if (uuid_eq(m->absent[i].host, *host))
            return &m->absent[i];
    return NULL;
}

/* Everybody who is missing has been waited for already. */
static bool all_absent(membership *m, const survey *x)
{
    for (unsigned i = 0; i < x->ring->n_endpoints; i++)
        if (x->missing[i] && !is_buried(x, &x->ring->endpoints[i]) &&
            !find_absent(m, &x->ring->endpoints[i].host_id))
            return false;
    return true;
}

void hearing_inherit(membership *m)
{
    const transition *t = &m->book.known;
    const gossip *g = gossiper_state(m->node->gossiper);
    m->n_absent = 0;
    for (unsigned i = 0; i < t->n_absent; i++)
        if (gossip_epoch(g, t->absent[i].host) < t->epoch)
            m->absent[m->n_absent++] = t->absent[i];
}

bool hearing_take_accepted(membership *m)
{
    const transition *next = &m->book.value;
    if (!m->book.accepted.round || next->first_epoch != m->book.known.first_epoch)
        return false;
    m->n_absent = next->n_absent;
    memcpy(m->absent, next->absent, next->n_absent * sizeof *m->absent);
    return true;
}

static transition_absent *add_absent(membership *m, const uuid *host)
{
    transition_absent *a = find_absent(m, host);
    if (!a && m->n_absent < TRANSITION_ABSENT_MAX)
        *(a = &m->absent[m->n_absent++]) = (transition_absent){.host = *host};
    return a;
}

void hearing_owes(membership *m, const uuid *host)
{
    transition_absent *a = add_absent(m, host);
    if (a)
        a->must_stream = true;
}

void hearing_bury(membership *m, const uuid *host)
{
    m->buried = *host;
    add_absent(m, host);
}

bool hearing_is_owing(membership *m, const uuid *host)
{
    const transition_absent *a = find_absent(m, host);
    return a && a->must_stream;
}

static void keep_absent(membership *m, const survey *x)
{
    transition_absent now[TRANSITION_ABSENT_MAX];
    unsigned n = 0;
    for (unsigned i = 0; i < x->ring->n_endpoints && n < TRANSITION_ABSENT_MAX; i++) {
        const uuid *host = &x->ring->endpoints[i].host_id;
        const transition_absent *was = find_absent(m, host);
        if (x->missing[i] || (was && was->must_stream))
            now[n++] = (transition_absent){*host, was && was->must_stream};
    }
    m->n_absent = n;
    memcpy(m->absent, now, n * sizeof *now);
}

/* 1: ask again. Too many are down only when it has been patient: whoever tries again does not do so
 * all the time, and a removal can be forced meanwhile. */
static int co_fn hold_once(membership *m, bool patient, err_info *err)
{
    arena a;
    survey x = {.m = m};
    arena_init(&a, 1024);
    survey_all(&x, &a);
    if (patient && !m->forced)
        survey_coordinators(&x);
    bool waits = patient && !m->forced && !all_absent(m, &x);
    bool without = !waits && x.n_missing <= TRANSITION_ABSENT_MAX &&
                   (m->forced || takers_suffice(m, x.ring, x.missing));
    int r = x.not_yet || (x.n_missing && !without) ? 1 : 0;
    if (r)
        note_progress(m, &x);
    else
        keep_absent(m, &x);
    if (r && !patient && !x.not_yet)
        r = err_set(err, ERR_UNAVAILABLE, "Too many nodes are down for the ring to change: %s",
                    m->progress);
    buf_done(&x.body);
    ring_unref(x.ring);
    arena_done(&a);
    return r;
}

int co_fn hearing_hold(membership *m, uint64_t epoch, err_info *err)
{
    node *n = m->node;
    int64_t start = env_mono_us(n->home), say_us = start + 5 * ASK_TIMEOUT_US;
    must(m->leading);
    while (m->book.known.epoch == epoch) {
        if (membership_stops(m))
            return err_set(err, ERR_CANCELLED, "This node is stopping");
        int r = hold_once(m, env_mono_us(n->home) - start < n->config->ring_delay_ms * 1000, err);
        if (r <= 0)
            return r;
        membership_say(m, &say_us);
        env_sleep_us(n->home, ASK_AGAIN_US);
    }
    return 1;
}
