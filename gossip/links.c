/* Links: the connections that a worker makes to its peers, what waits to be sent on them and what
 * waits for replies. */
#include <stdlib.h>

#include "base/must.h"
#include "gossip/lanes.h"
#include "gossip/ring.h"

enum {
    SLOT_BITS = 20,
    NEW_HOST_US = 60000000, /* by then, all nodes see the previous host as down */
    BACKOFF_FIRST_US = 50000,
    BACKOFF_MAX_US = 1000000,
};

/* ---- replies that are waited for ---- */

int link_add_wait(peer_link *p, message_wait *w, int64_t deadline, err_info *err)
{
    uint32_t slot;
    if (p->free_slots.n) {
        slot = p->free_slots.p[--p->free_slots.n];
    } else {
        if (p->slots.n == SLOTS_MAX)
            return err_set(err, ERR_OVERLOADED, "too many requests to /%s are pending", p->address);
        slot = (uint32_t)p->slots.n;
        vec_push(&p->slots, (wait_slot){0});
    }
    p->slots.p[slot] = (wait_slot){w, deadline};
    w->peer = p;
    w->id = ++p->serial << SLOT_BITS | slot;
    stat_add(&p->lane->stats.pending, 1);
    return 0;
}

void link_remove_wait(message_wait *w)
{
    peer_link *p = w->peer;
    uint32_t slot = (uint32_t)(w->id & (SLOTS_MAX - 1));
    if (!p)
        return;
    must(slot < p->slots.n && p->slots.p[slot].wait == w);
    p->slots.p[slot].wait = NULL;
    vec_push(&p->free_slots, slot);
    stat_add(&p->lane->stats.pending, -1);
    w->peer = NULL;
}

static void settle(message_wait *w, int result, bytes body, const err_info *err)
{
    link_remove_wait(w);
    w->done(w, result, body, err);
}

static void fail_waits(peer_link *p, const err_info *err)
{
    for (size_t i = 0; i < p->slots.n; i++)
        if (p->slots.p[i].wait)
            settle(p->slots.p[i].wait, err->code, BYTES_NULL, err);
}

void link_sweep(peer_link *p, int64_t now_us)
{
    for (size_t i = 0; i < p->slots.n; i++) {
        message_wait *w = p->slots.p[i].wait;
        if (!w || p->slots.p[i].deadline > now_us)
            continue;
        err_info err = {0};
        const char *verb = verb_name(w->verb);
        err_set(&err, ERR_TIMEOUT, "/%s did not answer %s in time", p->address, verb);
        stat_add(&p->lane->stats.timeouts, 1);
        p->counts.timeouts++;
        settle(w, ERR_TIMEOUT, BYTES_NULL, &err);
    }
}

static void settle_with_error(const peer_link *p, message_wait *w, bytes body)
{
    err_info err = {0};
    if (error_body_decode(body, &err, &err) < 0)
        err_set(&err, ERR_SERVER, "/%s sent a malformed error response", p->address);
    settle(w, err.code, BYTES_NULL, &err);
}

/* Ignores the reply to a request that was cancelled or has timed out. */
static void take_reply(peer_link *p, const internode_frame *f)
{
    uint32_t slot = (uint32_t)(f->id & (SLOTS_MAX - 1));
    message_wait *w = slot < p->slots.n ? p->slots.p[slot].wait : NULL;
    stat_add(&p->lane->stats.replies_received, 1);
    if (!w || w->id != f->id)
        return;
    if (f->flags & FRAME_ERROR)
        settle_with_error(p, w, f->body);
    else
        settle(w, 0, f->body, NULL);
}

/* ---- a connection ---- */

static int co_fn open_link(peer_link *p, err_info *err)
{
    lane *l = p->lane;
    const char *at = l->m->find ? l->m->find(l->m->arg, l->env, p->address) : p->address;
    int64_t deadline = env_mono_us(l->env) + l->m->connect_timeout_us;
    if (address_is_placeholder(p->address))
        return err_set(err, ERR_REFUSED, "/%s stands for a node without an address", p->address);
    int r = env_connect(l->env, at, l->m->storage_port, deadline, &p->channel.stream, err);
    p->port_is_closed = r == ERR_REFUSED;
    if (r == 0)
        r = link_greet(p, deadline, err);
    if (r == 0 && (p->dropped || background_is_stopping(&l->tasks)))
        r = err_set(err, ERR_CLOSED, "/%s is down", p->address);
    return r;
}

/* Passes replies to their waits until the connection ends or breaks the protocol. */
static int co_fn read_replies(peer_link *p, err_info *err)
{
    for (;;) {
        internode_frame f;
        size_t size;
        int r = internode_read_frame(channel_input(&p->channel), &f, &size, err);
        if (r == 0 && !(f.flags & FRAME_REPLY))
            r = err_set(err, ERR_PROTOCOL, "a request where replies are expected");
        if (r == 0) {
            take_reply(p, &f);
            channel_consume(&p->channel, size);
            continue;
        }
        if (r == ERR_EOF && (r = channel_wait(&p->channel, size, err)) < 0 && r != ERR_CORRUPT)
            return err_set(err, ERR_CLOSED, "the connection to /%s was lost", p->address);
        if (r < 0) {
            log_warn(p->lane->env->log, "Closing the connection to /%s, which sent %s", p->address,
                     err->text);
            return r;
        }
    }
}

static void back_off(peer_link *p)
{
    env *e = p->lane->env;
    if (p->backoff_us < BACKOFF_REFUSED_US)
        p->backoff_us = p->backoff_us ? p->backoff_us * 2 : BACKOFF_FIRST_US;
    if (p->backoff_us < BACKOFF_REFUSED_US && p->backoff_us > BACKOFF_MAX_US)
        p->backoff_us = BACKOFF_MAX_US;
    int64_t half = p->backoff_us / 2;
    p->retry_us = env_mono_us(e) + half + (int64_t)(env_random(e) % (uint64_t)(half + 1));
    if (p->backoff_us >= BACKOFF_REFUSED_US)
        p->backoff_us = BACKOFF_MAX_US;
}

/* The messages that waited are sent now, or never will be. */
static void settle_queued(peer_link *p, bool sent)
{
    volume_add(sent ? &p->counts.sent : &p->counts.failed, p->counts.queued);
    p->counts.queued = (message_volume){0};
    for (int i = 0; i < MESSAGE_CLASSES; i++) {
        message_counts *counts = &p->lane->stats.requests[i];
        stat_add(sent ? &counts->sent : &counts->dropped, (int64_t)p->n_queued[i]);
        stat_add(&counts->waiting, -(int64_t)p->n_queued[i]);
        p->n_queued[i] = 0;
    }
}

/* Sends the frames that waited for the connection. */
static void send_queue(peer_link *p)
{
    buf_bytes(channel_output(&p->channel), buf_view(&p->queue));
    buf_done(&p->queue);
    p->queue = (buf){0};
    settle_queued(p, true);
    channel_kick(&p->channel);
}

static void drop_queue(peer_link *p)
{
    settle_queued(p, false);
    p->queue.n = 0;
}

static void compare_hosts(peer_link *p)
{
    static const uuid unknown;
    p->is_other_host = p->state == LINK_UP && !uuid_eq(p->host, unknown) &&
                       !uuid_eq(p->expected_host, unknown) && !uuid_eq(p->host, p->expected_host);
}

static int refuse_other_host(const peer_link *p, err_info *err)
{
    return err_set(err, ERR_REFUSED, "another node has taken the address /%s", p->address);
}

/* Sends what has waited for the connection, unless it was meant for another host. */
static void begin_sending(peer_link *p)
{
    err_info err = {0};
    compare_hosts(p);
    if (!p->is_other_host) {
        send_queue(p);
        return;
    }
    refuse_other_host(p, &err);
    drop_queue(p);
    fail_waits(p, &err);
}

static void link_ended(peer_link *p, const err_info *err)
{
    bool was_up = p->state == LINK_UP;
    p->state = LINK_IDLE;
    p->is_other_host = false;
    channel_done(&p->channel);
    p->why = *err;
    drop_queue(p);
    if (was_up)
        stat_add(&p->lane->stats.connections, -1);
    else
        stat_add(&p->lane->stats.refused, 1);
    if (!p->dropped)
        back_off(p);
    p->dropped = false;
    fail_waits(p, &p->why);
}

static void co_fn link_main(void *arg)
{
    peer_link *p = arg;
    lane *l = p->lane;
    err_info err = {0};
    env_yield(l->env); /* whoever sends must not see it fail before its call returned */
    p->counts.attempts++;
    int r = open_link(p, &err);
    if (r == 0) {
        p->counts.connects++;
        p->state = LINK_UP;
        p->backoff_us = 0;
        stat_add(&l->stats.connections, 1);
        begin_sending(p);
        r = read_replies(p, &err);
    }
    if (!err.code)
        err_set(&err, r, "the connection to /%s failed", p->address);
    /* Whatever ended it, callers need to know only whether their requests may have been sent. */
    err.code = p->state == LINK_UP ? ERR_CLOSED : ERR_REFUSED;
    stream *s = p->channel.stream;
    link_ended(p, &err);
    if (s)
        stream_close(s);
}

/* ---- sending ---- */

static int check_room(peer_link *p, size_t unsent, size_t more, err_info *err)
{
    size_t max = p->lane->m->queue_bytes;
    if (more > INTERNODE_BODY_MAX - INTERNODE_CONTEXT_MAX)
        return err_set(err, ERR_TOO_LARGE, "the message is too large (%zu bytes)", more);
    if (unsent && unsent + more > max)
        return err_set(err, ERR_OVERLOADED, "the send queue to /%s is full (%zu bytes pending)",
                       p->address, unsent);
    return 0;
}

static int start_connecting(peer_link *p, err_info *err)
{
    if (p->state != LINK_IDLE)
        return 0;
    if (env_mono_us(p->lane->env) < p->retry_us)
        return err_set(err, ERR_REFUSED, "%s", p->why.text);
    p->state = LINK_CONNECTING;
    background_spawn(&p->lane->tasks, link_main, p);
    return 0;
}

static int put_frame(peer_link *p, const internode_frame *f, err_info *err)
{
    bool up = p->state == LINK_UP;
    message_counts *counts = &p->lane->stats.requests[class_of(f)];
    int r = check_room(p, up ? stream_unsent(p->channel.stream) : p->queue.n, f->body.n, err);
    if (r < 0)
        return r;
    internode_put_frame(up ? channel_output(&p->channel) : &p->queue, f);
    if (up)
        channel_kick(&p->channel);
    if (up)
        stat_add(&counts->sent, 1);
    else
        stat_add(&counts->waiting, 1), p->n_queued[class_of(f)]++;
    return 0;
}

/* Whether the message is for whichever node has the address. */
static bool is_for_any_host(const internode_frame *f)
{
    return f->verb < VERB_ECHO || f->verb == VERB_TOKENS_CLAIM || f->verb == VERB_PEER_REPORT ||
           f->verb == VERB_MANAGEMENT;
}

int link_send(peer_link *p, const internode_frame *f, err_info *err)
{
    if (background_is_stopping(&p->lane->tasks))
        return err_set(err, ERR_CLOSED, "this node is stopping");
    int r = p->is_other_host && !is_for_any_host(f) ? refuse_other_host(p, err)
                                                    : start_connecting(p, err);
    if (r == 0)
        r = put_frame(p, f, err);
    stat_add(&p->lane->stats.requests[class_of(f)].dropped, r < 0);
    volume_add(r == ERR_OVERLOADED   ? &p->counts.overloaded
               : r < 0               ? &p->counts.failed
               : p->state == LINK_UP ? &p->counts.sent
                                     : &p->counts.queued,
               (message_volume){1, f->body.n});
    return r;
}

void link_drop(peer_link *p)
{
    err_info err = {0};
    if (p->state == LINK_IDLE)
        return;
    p->dropped = true;
    if (p->channel.stream)
        stream_shut(p->channel.stream);
    err_set(&err, ERR_CLOSED, "/%s is down", p->address);
    drop_queue(p);
    fail_waits(p, &err);
}

static void put_name(char ret[INTERNODE_ADDRESS_MAX + 2], const char *peer, internode_purpose p)
{
    ret[0] = (char)('0' + (int)p);
    strcpy(ret + 1, peer);
}

/* NULL: none yet. */
static peer_link *find(lane *l, const char *peer, internode_purpose purpose)
{
    char name[INTERNODE_ADDRESS_MAX + 2];
    put_name(name, peer, purpose);
    return map_get(&l->links, bytes_str(name));
}

void link_drop_peer(lane *l, const char *peer)
{
    for (internode_purpose i = PURPOSE_MESSAGES; i <= PURPOSE_STREAM; i++) {
        peer_link *p = find(l, peer, i);
        if (p)
            link_drop(p);
    }
    incoming_shut(l, peer);
}

/* A peer that has lost power closes nothing. The other connection is reset by its next message, but
 * this one may wait in silence for a long answer. */
void link_drop_stale(lane *l, const char *peer, int32_t generation)
{
    peer_link *p = find(l, peer, PURPOSE_STREAM);
    if (p && p->state == LINK_UP && p->generation < generation)
        link_drop(p);
}

void link_forgive(lane *l, const char *peer)
{
    for (internode_purpose i = PURPOSE_MESSAGES; i <= PURPOSE_STREAM; i++) {
        peer_link *p = find(l, peer, i);
        if (p)
            p->retry_us = p->backoff_us = 0;
    }
}

void links_add_traffic(const lane *l, const map *by_address)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&l->links, &i));) {
        peer_link *p = s->value;
        peer_traffic *t = map_get(by_address, bytes_str(p->address));
        if (!t)
            continue;
        volume_add(&t->links.sent, p->counts.sent);
        volume_add(&t->links.overloaded, p->counts.overloaded);
        volume_add(&t->links.failed, p->counts.failed);
        volume_add(&t->links.queued, p->counts.queued);
        t->links.timeouts += p->counts.timeouts;
        t->links.attempts += p->counts.attempts;
        t->links.connects += p->counts.connects;
        t->connections += p->state == LINK_UP;
        t->unsent_bytes += p->state == LINK_UP ? stream_unsent(p->channel.stream) : p->queue.n;
    }
}

/* ---- life ---- */

static peer_link *find_or_add(lane *l, const char *peer, internode_purpose purpose)
{
    if (strlen(peer) > INTERNODE_ADDRESS_MAX)
        return NULL;
    peer_link *p = find(l, peer, purpose);
    if (p)
        return p;
    p = xzalloc(sizeof *p);
    p->lane = l;
    p->purpose = purpose;
    put_name(p->name, peer, purpose);
    p->address = p->name + 1;
    map_put(&l->links, bytes_str(p->name), p);
    return p;
}

void link_expect_host(lane *l, const char *peer, uuid host)
{
    for (internode_purpose i = PURPOSE_MESSAGES; i <= PURPOSE_STREAM; i++) {
        peer_link *p = find_or_add(l, peer, i);
        const bool changes = link_check_host(p, &host, NULL) < 0;
        if (changes)
            p->new_host_until_us = env_mono_us(l->env) + NEW_HOST_US;
        if (changes && p->state == LINK_CONNECTING) /* its queue is for the previous host */
            link_drop(p);
        p->expected_host = host;
        compare_hosts(p);
    }
}

int link_check_host(const peer_link *p, const uuid *host, err_info *err)
{
    return uuid_eq(*host, p->expected_host) || uuid_eq(p->expected_host, (uuid){0})
               ? 0
               : refuse_other_host(p, err);
}

int link_check_forwarding(lane *l, const char *peer, err_info *err)
{
    const peer_link *p = link_get(l, peer, PURPOSE_MESSAGES);
    return p && env_mono_us(l->env) < p->new_host_until_us ? refuse_other_host(p, err) : 0;
}

/* NULL: the address is too long. */
peer_link *link_get(lane *l, const char *peer, internode_purpose purpose)
{
    peer_link **recent = &l->recent[(uintptr_t)peer % RECENT_LINKS];
    if (!*recent || (*recent)->purpose != purpose || strcmp((*recent)->address, peer) != 0)
        *recent = find_or_add(l, peer, purpose);
    return *recent;
}

void link_free(peer_link *p)
{
    must(p->state == LINK_IDLE);
    free(p->rejection);
    buf_done(&p->queue);
    vec_done(&p->slots);
    vec_done(&p->free_slots);
    free(p);
}
