/* The handshake of a connection that a peer has made. */
#include <stdlib.h>

#include "base/hash.h"
#include "base/must.h"
#include "gossip/incoming.h"

enum { GREETING_MAX = 512 /* the most connections with an unfinished handshake */ };
#define HELLO_TIMEOUT_US 10000000
#define SAID_AGAIN_US 600000000LL

/* ---- logging a refusal once ---- */

typedef struct refusal {
    messaging *m;
    char ip[INTERNODE_ADDRESS_MAX + 1];
    int what; /* a verdict, or an error */
    char text[480];
} refusal;

static bool was_logged(messaging *m, const refusal *f)
{
    int64_t now = env_mono_us(m->home);
    for (unsigned i = 0; i < SAID_MAX; i++)
        if (m->said[i].until_us > now && m->said[i].what == f->what &&
            !strcmp(m->said[i].ip, f->ip))
            return true;
    said *s = &m->said[m->next_said++ % SAID_MAX];
    *s = (said){.what = f->what, .until_us = now + SAID_AGAIN_US};
    memcpy(s->ip, f->ip, sizeof s->ip);
    return false;
}

static void log_refusal(void *arg)
{
    refusal *f = arg;
    if (!was_logged(f->m, f))
        log_warn(f->m->home->log, "Refused the connection of /%s to the storage port: %s", f->ip,
                 f->text);
    free(f);
}

/* Counts a refused internode connection, and has worker 0 log `text`. Worker 0 suppresses repeated
 * warnings. */
static void warn_once(incoming *c, int what, const char *text)
{
    refusal *f = xzalloc(sizeof *f);
    stat_add(&c->lane->stats.refused, 1);
    f->m = c->lane->m;
    f->what = what;
    strncpy(f->ip, stream_peer_ip(c->channel.stream), sizeof f->ip - 1);
    memcpy(f->text, text, strnlen(text, sizeof f->text - 1));
    env_post(f->m->home, log_refusal, f);
}

/* ---- claims of untrusted peers ---- */

typedef struct claim {
    messaging *m;
    char peer[INTERNODE_ADDRESS_MAX + 1];
} claim;

static void pass_claim(void *arg)
{
    claim *x = arg;
    x->m->on_claim(x->m->arg, x->peer);
    free(x);
}

static void note_claim(const incoming *c, const char *peer, uuid expected)
{
    messaging *m = c->lane->m;
    if (!m->on_claim || uuid_eq(expected, (uuid){0}) || uuid_eq(expected, c->lane->host))
        return;
    claim *x = xzalloc(sizeof *x);
    x->m = m;
    strcpy(x->peer, peer);
    env_post(m->home, pass_claim, x);
}

/* ---- handshake ---- */

/* Whether the node that sent this hello may talk to this one. */
static internode_verdict judge(const lane *l, const internode_hello *h, err_info *why)
{
    const messaging *m = l->m;
    int len = (int)h->address.n;
    const char *address = (const char *)h->address.p;
    const release_number release = release_of_handshake(h->version_max, h->workers > 0);
    if (release_is_too_old(release)) {
        autofree char *peer = xprintf("%.*s", len, address);
        release_refuse(release, peer, why);
        return VERDICT_VERSION;
    }
    if (!internode_agree(h->version_min, h->version_max)) {
        err_set(why, ERR_REFUSED,
                "it supports protocol versions %u to %u; this node supports %u to %u",
                h->version_min, h->version_max, INTERNODE_VERSION_MIN, INTERNODE_VERSION_MAX);
        return VERDICT_VERSION;
    }
    if (!bytes_eq_str(h->cluster_name, m->cluster_name)) {
        err_set(why, ERR_REFUSED, "/%.*s is of cluster \"%.*s\", this node of \"%s\"", len, address,
                (int)h->cluster_name.n, (const char *)h->cluster_name.p, m->cluster_name);
        return VERDICT_CLUSTER;
    }
    if (h->tag_checksum && m->tag_checksum && h->tag_checksum != m->tag_checksum) {
        err_set(why, ERR_REFUSED, "/%.*s and /%s differ in their cluster_tag", len, address,
                m->broadcast_address);
        return VERDICT_CLUSTER;
    }
    if (h->partitioner != m->partitioner) {
        err_set(why, ERR_REFUSED, "/%.*s does not use this node's partitioner, %s", len, address,
                partitioner_class(m->partitioner));
        return VERDICT_PARTITIONER;
    }
    if (bytes_eq_str(h->address, m->broadcast_address)) {
        err_set(why, ERR_REFUSED,
                "another node claims this node's address /%s, with %s generation %d (this node's "
                "is %d)",
                m->broadcast_address, h->generation > m->generation ? "a newer" : "the",
                h->generation, m->generation);
        return VERDICT_ADDRESS;
    }
    if (h->purpose > PURPOSE_STREAM) {
        err_set(why, ERR_REFUSED, "it requested the unknown connection type %u",
                (unsigned)h->purpose);
        return VERDICT_PURPOSE;
    }
    return VERDICT_WELCOME;
}

static internode_verdict judge_encryption(const incoming *c, const internode_hello *h,
                                          err_info *why)
{
    const messaging *m = c->lane->m;
    const char *protocol, *cipher;
    char peer[INTERNODE_ADDRESS_MAX + 1] = "";
    memcpy(peer, h->address.p, h->address.n);
    bool secure = stream_is_secure(c->channel.stream, &protocol, &cipher);
    if (secure && m->tls.verify_address && !stream_is_certified_for(c->channel.stream, peer)) {
        err_set(why, ERR_REFUSED,
                "the certificate of /%s is not for that address (require_endpoint_verification)",
                peer);
        return VERDICT_CERTIFICATE;
    }
    if (!secure && m->tls.incoming && !m->tls.optional &&
        m->tls.is_encrypted(m->arg, c->lane->env, peer)) {
        err_set(why, ERR_REFUSED,
                "/%s must use TLS: it is in another data center or rack, or not known yet", peer);
        return VERDICT_NEEDS_TLS;
    }
    return VERDICT_WELCOME;
}

/* The node that connects decides. */
static bool wants_compression(const messaging *m, const internode_hello *h)
{
    return h->compression == COMPRESS_ALL_LINKS ||
           (h->compression == COMPRESS_REMOTE_LINKS && h->dc_checksum != m->dc_checksum);
}

static void send_answer(incoming *c, const internode_answer *a)
{
    internode_put_answer(stream_output(c->channel.stream), a);
    stream_kick(c->channel.stream);
}

static int co_fn read_proofs(incoming *c, int64_t deadline, internode_proofs *ret)
{
    for (;;) {
        size_t size;
        err_info e = {0};
        int r = internode_read_proofs(stream_input(c->channel.stream), ret, &size, &e);
        if (r == 0)
            stream_consume(c->channel.stream, size);
        else if (r != ERR_EOF)
            warn_once(c, r, e.text);
        if (r != ERR_EOF || (r = stream_wait(c->channel.stream, size, deadline)) < 0)
            return r;
    }
}

/* Challenges the peer. If it proves a secret, this adds this node's proof to the welcome. */
static int co_fn challenge(incoming *c, const trust *t, transcript *x, int64_t deadline,
                           internode_answer *welcome)
{
    internode_answer a = {VERDICT_CHALLENGE, welcome->version, welcome->address,
                          .nonce = bytes_of(x->accepting.nonce, INTERNODE_NONCE)};
    internode_proofs proofs;
    env_secret(c->lane->env, x->accepting.nonce, INTERNODE_NONCE);
    strcpy(x->accepting.address, c->lane->m->broadcast_address);
    send_answer(c, &a);
    const int r = read_proofs(c, deadline, &proofs);
    const int found = r < 0 ? -1 : trust_verify(t, &proofs, x, SIDE_CONNECTING);
    if (found >= 0) {
        c->secret = t->secrets[found];
        welcome->proofs =
            (internode_proofs){{trust_prove(t, (unsigned)found, x, SIDE_ACCEPTING)}, 1};
    }
    return r;
}

/* Turns the welcome into a refusal unless this node trusts the peer. */
static void co_fn judge_trust(incoming *c, const trust *t, const char *peer, internode_answer *a,
                              err_info *why)
{
    const messaging *m = c->lane->m;
    if (t->mode == TRUST_ALL)
        return;
    a->is_open_for_now = t->mode == TRUST_ALL_FOR_NOW;
    c->needs_no_secret = trust_needs_no_secret(t, c->channel.stream, m->tls.certifies);
    if (!a->is_open_for_now && !a->proofs.n && !c->needs_no_secret) {
        trust_refuse(t, m->broadcast_address, peer, why);
        a->verdict = VERDICT_UNTRUSTED;
    }
}

/* Consumes a hello of `size` bytes, and answers it. ERR_REFUSED: the answer is a refusal. */
static int co_fn answer_hello(incoming *c, const internode_hello *h, size_t size, int64_t deadline)
{
    const messaging *m = c->lane->m;
    err_info why = {0};
    transcript x = {0};
    internode_answer a = {.verdict = judge_encryption(c, h, &why),
                          .version = internode_agree(h->version_min, h->version_max),
                          .address = bytes_str(m->broadcast_address),
                          .generation = m->generation};
    if (a.verdict == VERDICT_WELCOME)
        a.verdict = judge(c->lane, h, &why);
    memcpy(x.connecting.address, h->address.p, h->address.n);
    if (h->nonce.n)
        memcpy(x.connecting.nonce, h->nonce.p, INTERNODE_NONCE);
    stream_consume(c->channel.stream, size);
    if (a.verdict == VERDICT_WELCOME) {
        const trust t = messaging_trust(c->lane->m);
        const int r = h->nonce.n && t.n_secrets ? challenge(c, &t, &x, deadline, &a) : 0;
        if (r < 0)
            return r;
        judge_trust(c, &t, x.connecting.address, &a, &why);
    }
    a.reason = bytes_str(why.text);
    a.is_compressed = a.verdict == VERDICT_WELCOME && wants_compression(m, h);
    a.host = c->lane->host;
    if (a.verdict != VERDICT_WELCOME)
        a.version = INTERNODE_VERSION_MAX;
    send_answer(c, &a);
    if (a.verdict == VERDICT_UNTRUSTED)
        note_claim(c, x.connecting.address, h->expected_host);
    if (a.verdict != VERDICT_WELCOME) {
        warn_once(c, (int)a.verdict, why.text);
        return ERR_REFUSED;
    }
    strcpy(c->peer, x.connecting.address);
    if (a.is_compressed)
        channel_compress(&c->channel, c->lane->env, &c->lane->stats.compression);
    lanes_forgive(c->lane, c->peer);
    return 0;
}

static int co_fn secure(incoming *c, int64_t deadline)
{
    err_info e = {0};
    const messaging_tls *t = &c->lane->m->tls;
    int r =
        t->incoming ? stream_secure(c->channel.stream, t->incoming, t->accepts, deadline, &e) : 0;
    if (r < 0 && r != ERR_CLOSED && r != ERR_EOF)
        warn_once(c, r, e.text);
    return r;
}

/* Each worker of a peer has a connection. If there are enough of them, they get this node's workers
 * in turn, because the peer may be the only one that is busy. Counting connections cannot ensure
 * that. */
static bool move_to_its_worker(incoming *c, const internode_hello *h)
{
    messaging *m = c->lane->m;
    lane *to = &m->lanes[(hash_fast(h->address) % m->n_lanes + h->worker) % m->n_lanes];
    if (h->purpose != PURPOSE_MESSAGES || h->workers < m->n_lanes || to == c->lane ||
        !stream_move(c->channel.stream, to->env, incoming_moved, to))
        return false;
    c->channel.stream = NULL;
    return true;
}

/* Reads and answers the hello. A port probe, which sends nothing, is not logged. */
static int co_fn greet(incoming *c)
{
    int64_t deadline = env_mono_us(c->lane->env) + HELLO_TIMEOUT_US;
    int secured = c->moved ? 0 : secure(c, deadline);
    if (secured < 0)
        return secured;
    for (;;) {
        internode_hello h;
        size_t size;
        err_info e = {0};
        bytes in = stream_input(c->channel.stream);
        int r = internode_read_hello(in, &h, &size, &e);
        if (r == 0 && move_to_its_worker(c, &h))
            return ERR_CLOSED;
        if (r == 0)
            return answer_hello(c, &h, size, deadline);
        if (r != ERR_EOF) {
            warn_once(c, r, e.text);
            return r;
        }
        r = stream_wait(c->channel.stream, size, deadline);
        if (r < 0 && stream_input(c->channel.stream).n)
            warn_once(c, r, "an incomplete handshake");
        if (r < 0)
            return r;
    }
}

static void end_greeting(incoming *c)
{
    if (!c->greeting)
        return;
    c->greeting = false;
    list_remove(&c->greeting_link);
    c->lane->n_greeting--;
}

/* Connections that stall before their hello displace each other, not the nodes of the ring. */
int co_fn incoming_greet(incoming *c)
{
    lane *l = c->lane;
    if (l->n_greeting == GREETING_MAX) {
        incoming *oldest = container_of(l->greeting.next, incoming, greeting_link);
        end_greeting(oldest);
        stream_shut(oldest->channel.stream);
    }
    c->greeting = true;
    list_push(&l->greeting, &c->greeting_link);
    l->n_greeting++;
    int r = greet(c);
    end_greeting(c);
    return r;
}
