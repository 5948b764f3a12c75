#include "gossip/messaging.h"

#include <stdlib.h>

#include "base/hash.h"
#include "base/must.h"
#include "gossip/lanes.h"
#include "runtime/trace.h"

enum { SWEEP_US = 20000 };

/* ---- asking ---- */

static uint32_t left_ms(const request *rq)
{
    if (rq->deadline == NO_DEADLINE)
        return UINT32_MAX;
    int64_t left = (rq->deadline - env_mono_us(rq->env)) / 1000;
    return left <= 0 ? 0 : left < UINT32_MAX ? (uint32_t)left : UINT32_MAX - 1;
}

static int find_link(messaging *m, request *rq, const message *q, peer_link **ret)
{
    must_be(m, MESSAGING_MAGIC);
    if (!strcmp(q->peer, m->broadcast_address))
        return err_set(rq->err, ERR_INVALID, "/%s is this node itself", q->peer);
    *ret = link_get(lane_of(m, rq->env), q->peer, verb_purpose(q->verb));
    if (!*ret)
        return err_set(rq->err, ERR_INVALID, "%s is not an IP address", q->peer);
    return q->host ? link_check_host(*ret, q->host, rq->err) : 0;
}

/* Returns the service level of the running request, or zeros if it has none. */
static internode_share running_share(env *e)
{
    const memory_account *a = account_running;
    if (!a || !a->share.level)
        return (internode_share){0};
    const int64_t slowed_ms = account_slowed_for_us(a, env_mono_us(e)) / 1000;
    return (internode_share){a->share.level, (uint16_t)a->share.shares,
                             (uint16_t)(slowed_ms < UINT16_MAX ? slowed_ms : UINT16_MAX)};
}

static internode_frame frame_of(const request *rq, const message *q)
{
    TRACE(rq, "Sending %s message to /%s", verb_name(q->verb), q->peer);
    return (internode_frame){.verb = (uint16_t)q->verb,
                             .client = rq->client ? bytes_str(rq->client) : BYTES_NULL,
                             .trace = rq->trace ? uuid_bytes(trace_session(rq->trace)) : BYTES_NULL,
                             .since_us = q->since_us,
                             .cl = q->cl,
                             .may_use_reserve = rq->may_use_reserve,
                             .is_capped = q->is_capped,
                             .share = running_share(rq->env),
                             .body = q->body};
}

int messaging_send(messaging *m, request *rq, const message *q)
{
    peer_link *p;
    internode_frame f = frame_of(rq, q);
    f.flags = FRAME_ONE_WAY;
    f.timeout_ms = UINT32_MAX;
    int r = find_link(m, rq, q, &p);
    return r < 0 ? r : link_send(p, &f, rq->err);
}

static int begin_wait(peer_link *p, const request *rq, verb v, message_wait *w)
{
    w->verb = v;
    return link_add_wait(p, w, rq->deadline, rq->err);
}

static int send_request(messaging *m, request *rq, const message *q, message_wait *w)
{
    peer_link *p;
    w->peer = NULL;
    int r = find_link(m, rq, q, &p);
    if (r == 0)
        r = begin_wait(p, rq, q->verb, w);
    if (r < 0)
        return r;
    internode_frame f = frame_of(rq, q);
    f.id = w->id;
    f.timeout_ms = left_ms(rq);
    r = link_send(p, &f, rq->err);
    if (r < 0)
        link_remove_wait(w);
    return r;
}

/* Runs while anything waits, so that an idle node sleeps. */
static void co_fn sweep(void *arg)
{
    lane *l = arg;
    while (l->stats.pending && background_sleep_us(&l->tasks, SWEEP_US)) {
        const map_slot *s;
        for (size_t i = 0; (s = map_next(&l->links, &i));)
            link_sweep(s->value, env_mono_us(l->env));
    }
    l->sweeping = false;
}

static void keep_deadlines(messaging *m, const request *rq)
{
    lane *l = lane_of(m, rq->env);
    if (l->sweeping || rq->deadline == NO_DEADLINE)
        return;
    l->sweeping = true;
    background_spawn(&l->tasks, sweep, l);
}

int messaging_request(messaging *m, request *rq, const message *q, message_wait *w)
{
    int r = send_request(m, rq, q, w);
    if (r == 0)
        keep_deadlines(m, rq);
    return r;
}

void messaging_cancel(message_wait *w)
{
    link_remove_wait(w);
}

/* ---- through one to others ---- */

bool messaging_is_connected(messaging *m, env *e, const char *peer)
{
    const peer_link *p = link_get(lane_of(m, e), peer, PURPOSE_MESSAGES);
    return p && p->state == LINK_UP;
}

const char *messaging_rejection(messaging *m, env *e, const char *peer)
{
    const peer_link *p = link_get(lane_of(m, e), peer, verb_purpose(VERB_GOSSIP_SYN));
    return p ? p->rejection : NULL;
}

static int send_forward(peer_link *p, request *rq, const message *q, const message_copy *to,
                        unsigned n)
{
    buf body = {0};
    forward_body b = {.verb = (uint16_t)q->verb, .n = n - 1, .question = q->body};
    b.copies = arena_array(rq->arena, forward_copy, n);
    for (unsigned i = 1; i < n; i++)
        b.copies[i - 1] = (forward_copy){bytes_str(to[i].peer), to[i].wait->id};
    forward_body_encode(&b, &body);
    internode_frame f = frame_of(rq, &(message){to[0].peer, q->verb, buf_view(&body), q->since_us});
    for (unsigned i = 1; i < n; i++)
        TRACE(rq, "Asking /%s to forward the %s message to /%s", to[0].peer, verb_name(q->verb),
              to[i].peer);
    f.verb = VERB_FORWARD;
    f.id = to[0].wait->id;
    f.timeout_ms = left_ms(rq);
    int r = link_send(p, &f, rq->err);
    buf_done(&body);
    return r;
}

int messaging_request_through(messaging *m, request *rq, const message *q, const message_copy *to,
                              unsigned n)
{
    peer_link *p = NULL;
    unsigned waiting = 0;
    for (unsigned i = 0; i < n; i++)
        to[i].wait->peer = NULL;
    int r = 0;
    for (unsigned i = n; r == 0 && i-- > 0;) /* it ends with the link to the first */
        r = find_link(m, rq, &(message){to[i].peer, q->verb, q->body, .host = to[i].host}, &p);
    while (r == 0 && waiting < n)
        r = begin_wait(p, rq, q->verb, to[waiting++].wait);
    if (r == 0)
        r = send_forward(p, rq, q, to, n);
    if (r == 0)
        keep_deadlines(m, rq);
    for (unsigned i = 0; r < 0 && i < n; i++)
        link_remove_wait(to[i].wait);
    return r;
}

typedef struct ask {
    message_wait wait; /* first */
    request *of;
    co_event answered;
    bool done;
    int result;
    bytes body;
} ask;

static void ask_done(message_wait *w, int result, bytes body, const err_info *err)
{
    ask *a = (ask *)w;
    a->done = true;
    a->result = result;
    if (result == 0)
        a->body = arena_copy(a->of->arena, body);
    else
        *a->of->err = *err;
    co_signal(a->of->env, &a->answered);
}

int co_fn messaging_ask(messaging *m, request *rq, const message *q, bytes *ret_body)
{
    ask a = {.wait.done = ask_done, .of = rq};
    co_event_init(&a.answered);
    int r = send_request(m, rq, q, &a.wait);
    if (r < 0)
        return r;
    while (!a.done && co_wait(rq->env, &a.answered, rq->deadline) == 0)
        ;
    if (!a.done) {
        messaging_cancel(&a.wait);
        stat_add(&lane_of(m, rq->env)->stats.timeouts, 1);
        return err_set(rq->err, ERR_TIMEOUT, "/%s did not answer %s in time", q->peer,
                       verb_name(q->verb));
    }
    TRACE(rq, "Processing response from /%s", q->peer);
    if (a.result == 0)
        *ret_body = a.body;
    return a.result;
}

/* ---- on every worker ---- */

typedef struct round {
    messaging *m;
    void (*fn)(struct round *r, lane *l);
    lane *lane;
    int result;
    err_info *err;
    uuid host;             /* for adopt_on_lane */
    const map *spared_ips; /* for disconnect_on_lane */
} round;

static void co_fn round_visit(void *arg)
{
    round *r = arg;
    r->fn(r, r->lane);
}

/* One worker after the other, on that worker's thread. */
static int co_fn on_all_lanes(round r)
{
    for (unsigned i = 0; i < r.m->n_lanes && r.result == 0; i++) {
        r.lane = &r.m->lanes[i];
        env_call(r.m->home, r.lane->env, round_visit, &r);
    }
    return r.result;
}

static void start_lane(round *r, lane *l)
{
    messaging *m = r->m;
    background_resume(&l->tasks);
    r->result = env_listen(l->env, m->listen_address, m->storage_port, incoming_main, l,
                           &l->listener, r->err);
}

static void stop_lane(round *r, lane *l)
{
    const map_slot *s;
    (void)r;
    background_cancel(&l->tasks);
    l->listener = listener_close(l->listener);
    incoming_shut(l, NULL);
    for (size_t i = 0; (s = map_next(&l->links, &i));)
        link_drop(s->value);
}

static void co_fn join_lane(round *r, lane *l)
{
    (void)r;
    background_join(&l->tasks);
}

static void pass_by(round *r, lane *l)
{
    (void)r, (void)l;
}

int co_fn messaging_start(messaging *m, err_info *err)
{
    must_be(m, MESSAGING_MAGIC);
    m->started = true;
    int r = on_all_lanes((round){m, start_lane, .err = err});
    if (r < 0)
        messaging_stop(m);
    else
        log_info(m->home->log, "Starting Messaging Service on port %u", m->storage_port);
    return r;
}

void messaging_start_asking(messaging *m)
{
    must_be(m, MESSAGING_MAGIC);
    m->started = true;
}

void co_fn messaging_stop(messaging *m)
{
    if (!m->started)
        return;
    m->started = false;
    on_all_lanes((round){m, stop_lane}); /* all first: a handler may wait for another worker */
    on_all_lanes((round){m, join_lane});
    on_all_lanes((round){m, pass_by}); /* what they posted to each other has run now */
}

bool messaging_is_stopped(messaging *m, env *e)
{
    return m && background_is_stopping(&lane_of(m, e)->tasks);
}

void co_fn messaging_sleep_until(messaging *m, env *e, int64_t deadline)
{
    background_sleep(&lane_of(m, e)->tasks, deadline);
}

/* ---- which host has an address ---- */

typedef struct expectation {
    lane *lane;
    uuid host;
    char peer[INTERNODE_ADDRESS_MAX + 1];
} expectation;

static void take_expectation(void *arg)
{
    expectation *x = arg;
    link_expect_host(x->lane, x->peer, x->host);
    free(x);
}

void messaging_expect_host(messaging *m, const char *peer, uuid host)
{
    if (!m->started)
        return;
    link_expect_host(&m->lanes[0], peer, host);
    for (unsigned i = 1; i < m->n_lanes; i++) {
        expectation *x = xmalloc(sizeof *x);
        *x = (expectation){&m->lanes[i], host};
        strncpy(x->peer, peer, sizeof x->peer - 1);
        env_post(x->lane->env, take_expectation, x);
    }
}

bool messaging_finds_other_host(messaging *m, const char *peer)
{
    const peer_link *p = link_get(&m->lanes[0], peer, verb_purpose(VERB_GOSSIP_SYN));
    return p && p->is_other_host;
}

bool messaging_finds_port_closed(messaging *m, const char *peer)
{
    const peer_link *p = link_get(&m->lanes[0], peer, verb_purpose(VERB_GOSSIP_SYN));
    return p && p->port_is_closed;
}

static void adopt_on_lane(round *r, lane *l)
{
    l->host = r->host;
    incoming_shut(l, NULL);
}

void co_fn messaging_adopt_host(messaging *m, uuid host)
{
    on_all_lanes((round){m, adopt_on_lane, .host = host});
}

/* ---- whom to admit ---- */

void messaging_set_trust(messaging *m, const trust *t)
{
    pthread_mutex_lock(&m->trust_lock);
    m->trust = *t;
    pthread_mutex_unlock(&m->trust_lock);
}

trust messaging_trust(messaging *m)
{
    pthread_mutex_lock(&m->trust_lock);
    const trust t = m->trust;
    pthread_mutex_unlock(&m->trust_lock);
    return t;
}

bool messaging_follow_seed(messaging *m)
{
    pthread_mutex_lock(&m->trust_lock);
    if (m->trust.mode == TRUST_AS_SEEDS)
        m->trust.mode = TRUST_ALL_FOR_NOW;
    const bool is_open = trust_is_open(&m->trust);
    pthread_mutex_unlock(&m->trust_lock);
    return is_open;
}

static void disconnect_on_lane(round *r, lane *l)
{
    incoming_shut_unproven(l, r->spared_ips);
}

void co_fn messaging_disconnect_unproven(messaging *m, const map *spared_ips)
{
    on_all_lanes((round){m, disconnect_on_lane, .spared_ips = spared_ips});
}

/* ---- peers up and down ---- */

typedef struct notice {
    lane *lane;
    bool up;
    int32_t generation; /* of a peer that has restarted; else 0 */
    char peer[INTERNODE_ADDRESS_MAX + 1];
} notice;

static void take_notice(void *arg)
{
    notice *n = arg;
    if (n->generation)
        link_drop_stale(n->lane, n->peer, n->generation);
    if (n->up)
        link_forgive(n->lane, n->peer);
    else
        link_drop_peer(n->lane, n->peer);
    free(n);
}

/* On any worker that is not stopping; what is posted is taken before the lanes end. */
static void tell_lanes(messaging *m, const char *peer, bool up, int32_t generation)
{
    for (unsigned i = 0; i < m->n_lanes; i++) {
        notice *n = xzalloc(sizeof *n);
        n->lane = &m->lanes[i];
        n->up = up;
        n->generation = generation;
        strncpy(n->peer, peer, sizeof n->peer - 1);
        env_post(n->lane->env, take_notice, n);
    }
}

void lanes_forgive(lane *here, const char *peer)
{
    link_forgive(here, peer);
    tell_lanes(here->m, peer, true, 0);
}

void messaging_peer_up(messaging *m, const char *peer)
{
    if (m->started)
        lanes_forgive(&m->lanes[0], peer);
}

void messaging_peer_down(messaging *m, const char *peer)
{
    if (m->started)
        tell_lanes(m, peer, false, 0);
}

void messaging_peer_restarted(messaging *m, const char *peer, int32_t generation)
{
    if (!m->started)
        return;
    link_forgive(&m->lanes[0], peer);
    tell_lanes(m, peer, true, generation);
}

/* ---- life ---- */

void messaging_handle(messaging *m, verb v, message_handler fn, void *arg)
{
    must(!m->started && v < VERBS);
    m->handlers[v] = (handler){fn, arg};
}

typedef struct home_call {
    const handler *handler;
    request rq;
    const message *q;
    buf *reply;
    int result;
} home_call;

static void co_fn run_at_home(void *arg)
{
    home_call *c = arg;
    c->result = c->handler->fn(c->handler->arg, &c->rq, c->q, c->reply);
}

static int co_fn pass_to_home(void *arg, request *rq, const message *q, buf *reply)
{
    messaging *m = arg;
    home_call c = {&m->home_handlers[q->verb], *rq, q, reply};
    c.rq.env = m->home;
    env_call(rq->env, m->home, run_at_home, &c);
    return c.result;
}

void messaging_handle_at_home(messaging *m, verb v, message_handler fn, void *arg)
{
    messaging_handle(m, v, pass_to_home, m);
    m->home_handlers[v] = (handler){fn, arg};
}

void messaging_guard(messaging *m, int (*fn)(void *arg, request *rq, const message *q), void *arg)
{
    m->guard = fn;
    m->guard_arg = arg;
}

messaging *messaging_new(env *home, const messaging_options *o)
{
    messaging *m = xzalloc(sizeof *m);
    m->magic = MESSAGING_MAGIC;
    m->home = home;
    m->cluster_name = xstrdup(o->cluster_name);
    m->listen_address = xstrdup(o->listen_address);
    m->broadcast_address = xstrdup(o->broadcast_address);
    m->partitioner = o->partitioner;
    m->storage_port = o->storage_port;
    m->compression = o->compression;
    m->dc_checksum = o->dc ? hash_crc32(0, bytes_str(o->dc)) : 0;
    m->tag_checksum = o->cluster_tag ? hash_crc32(0, bytes_str(o->cluster_tag)) : 0;
    m->generation = o->generation;
    m->connect_timeout_us = o->connect_timeout_us ? o->connect_timeout_us : CONNECT_TIMEOUT_US;
    m->tracer = o->tracer;
    m->find = o->find;
    m->held_writes = o->held_writes;
    m->on_claim = o->on_claim;
    m->tls = o->tls;
    m->arg = o->arg;
    m->memory = o->memory;
    m->queue_bytes = o->queue_bytes ? o->queue_bytes : 32 << 20;
    pthread_mutex_init(&m->trust_lock, NULL);
    m->n_lanes = home->workers;
    m->lanes = xzalloc_apart(m->n_lanes * sizeof *m->lanes);
    for (unsigned i = 0; i < m->n_lanes; i++) {
        lane *l = &m->lanes[i];
        l->m = m;
        l->host = o->host;
        l->env = home->peers[i];
        background_init(&l->tasks, l->env);
        list_init(&l->incoming);
        list_init(&l->greeting);
        list_init(&l->idle_tasks);
    }
    return m;
}

messaging *messaging_free(messaging *m)
{
    if (!m)
        return NULL;
    must(!m->started);
    for (unsigned i = 0; i < m->n_lanes; i++) {
        const map_slot *s;
        for (size_t k = 0; (s = map_next(&m->lanes[i].links, &k));)
            link_free(s->value);
        map_done(&m->lanes[i].links);
        incoming_done(&m->lanes[i]);
    }
    pthread_mutex_destroy(&m->trust_lock);
    free(m->lanes);
    free(m->cluster_name);
    free(m->listen_address);
    free(m->broadcast_address);
    free(m);
    return NULL;
}

static void add_counts(messaging_stats *to, const messaging_stats *s)
{
    for (int i = 0; i < MESSAGE_CLASSES; i++) {
        to->requests[i].waiting += stat_read(&s->requests[i].waiting);
        to->requests[i].sent += stat_read(&s->requests[i].sent);
        to->requests[i].dropped += stat_read(&s->requests[i].dropped);
        to->replies[i].sent += stat_read(&s->replies[i].sent);
        to->replies[i].dropped += stat_read(&s->replies[i].dropped);
        to->sent += stat_read(&s->requests[i].sent);
        to->dropped += stat_read(&s->requests[i].dropped);
        to->replies_sent += stat_read(&s->replies[i].sent);
        to->replies_dropped += stat_read(&s->replies[i].dropped);
    }
}

void messaging_sum(const messaging *m, messaging_stats *ret)
{
    *ret = (messaging_stats){0};
    for (unsigned i = 0; i < m->n_lanes; i++) {
        const messaging_stats *s = &m->lanes[i].stats;
        add_counts(ret, s);
        ret->received += stat_read(&s->received);
        ret->replies_received += stat_read(&s->replies_received);
        ret->compression.input_bytes += stat_read(&s->compression.input_bytes);
        ret->compression.output_bytes += stat_read(&s->compression.output_bytes);
        ret->replying += stat_read(&s->replying);
        ret->timeouts += stat_read(&s->timeouts);
        ret->refused += stat_read(&s->refused);
        ret->pending += stat_read(&s->pending);
        ret->connections += stat_read(&s->connections);
    }
}

typedef struct traffic_visit {
    const lane *lane;
    const map *by_address;
} traffic_visit;

static void add_lane_traffic(void *arg)
{
    const traffic_visit *v = arg;
    links_add_traffic(v->lane, v->by_address);
    incoming_add_traffic(v->lane, v->by_address);
}

void co_fn messaging_add_traffic(messaging *m, env *e, const map *by_address)
{
    for (const lane *l = m->lanes; l < m->lanes + m->n_lanes; l++)
        env_call(e, l->env, add_lane_traffic, &(traffic_visit){l, by_address});
}
