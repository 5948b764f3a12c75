/* The handshake of a connection that this node has made. */
#include <stdlib.h>

#include "base/must.h"
#include "gossip/lanes.h"

/* The slices of *ret are valid until the next suspension. */
static int co_fn read_answer(peer_link *p, int64_t deadline, internode_answer *ret, err_info *err)
{
    stream_kick(p->channel.stream);
    for (;;) {
        size_t size;
        int r = internode_read_answer(stream_input(p->channel.stream), ret, &size, err);
        if (r == 0)
            stream_consume(p->channel.stream, size);
        if (r != ERR_EOF)
            return r;
        r = stream_wait(p->channel.stream, size, deadline);
        if (r < 0)
            return err_set(err, r, "/%s did not answer the handshake", p->address);
    }
}

static void note_rejection(peer_link *p, const char *reason)
{
    free(p->rejection);
    p->rejection = reason ? xstrdup(reason) : NULL;
}

/* Logs once why the two nodes cannot talk. */
static int reject(peer_link *p, const char *reason, const err_info *err)
{
    note_rejection(p, reason);
    if (!p->refusal_said)
        log_warn(p->lane->env->log, "%s", err->text);
    p->refusal_said = true;
    p->backoff_us = BACKOFF_REFUSED_US;
    return ERR_REFUSED;
}

/* Succeeds if the answer has the expected verdict, and comes from the right node. */
static int judge_answer(peer_link *p, const internode_answer *a, internode_verdict expected,
                        err_info *err)
{
    /* Two nodes can disagree on where the other is, for example while one of them joins. */
    if (a->verdict == VERDICT_NEEDS_TLS && p->lane->m->tls.outgoing && !p->needs_tls) {
        p->needs_tls = true;
        return err_set(err, ERR_REFUSED, "/%s requires TLS", p->address);
    }
    /* A refusal by 0.4.0 looks like one by 0.5.0, so the message names the later release. */
    const release_number release = release_of_handshake(a->version, true);
    if (a->verdict == VERDICT_VERSION && release_is_too_old(release)) {
        release_refuse(release, p->address, err);
    } else if (a->verdict != expected) {
        autofree char *says =
            xprintf("it says '%.*s'", (int)a->reason.n, (const char *)a->reason.p);
        err_set(err, ERR_REFUSED, "/%s refuses this node: %.*s", p->address, (int)a->reason.n,
                (const char *)a->reason.p);
        return reject(p, says, err);
    } else if (!bytes_eq_str(a->address, p->address)) {
        err_set(err, ERR_REFUSED, "/%s identifies itself as a different node, /%.*s", p->address,
                (int)a->address.n, (const char *)a->address.p);
    } else if (!internode_agree(a->version, a->version)) {
        err_set(err, ERR_REFUSED, "/%s chose protocol version %u, which this node does not support",
                p->address, a->version);
    } else {
        return 0;
    }
    return reject(p, err->text, err);
}

static void put_hello(peer_link *p, bytes nonce)
{
    const messaging *m = p->lane->m;
    const internode_hello hello = {
        .version_min = INTERNODE_VERSION_MIN,
        .version_max = INTERNODE_VERSION_MAX,
        .purpose = p->purpose,
        .partitioner = m->partitioner,
        .cluster_name = bytes_str(m->cluster_name),
        .address = bytes_str(m->broadcast_address),
        .generation = m->generation,
        .worker = p->lane->env->worker,
        .workers = m->n_lanes,
        .compression = m->compression,
        .dc_checksum = m->dc_checksum,
        .tag_checksum = m->tag_checksum,
        .nonce = nonce,
        .expected_host = p->expected_host,
    };
    internode_put_hello(stream_output(p->channel.stream), &hello);
}

/* Sends the proofs for a challenge. The proofs name the address that this node has
 * called, so that its owner cannot pass them on to another node. */
static int meet_challenge(peer_link *p, const trust *t, transcript *x, const internode_answer *a,
                          err_info *err)
{
    internode_proofs proofs = {.n = t->n_secrets};
    const int r = judge_answer(p, a, VERDICT_CHALLENGE, err);
    if (r < 0)
        return r;
    memcpy(x->accepting.nonce, a->nonce.p, INTERNODE_NONCE);
    strcpy(x->accepting.address, p->address);
    strcpy(x->connecting.address, p->lane->m->broadcast_address);
    for (unsigned i = 0; i < proofs.n; i++)
        proofs.at[i] = trust_prove(t, i, x, SIDE_CONNECTING);
    internode_put_proofs(stream_output(p->channel.stream), &proofs);
    return 0;
}

/* Whether this node accepts the node that has welcomed it. */
static bool co_fn accepts(peer_link *p, const trust *t, const transcript *x,
                          const internode_answer *a)
{
    messaging *m = p->lane->m;
    const bool is_open = a->is_open_for_now || a->version < RELEASE_0_9_PROTOCOL;
    return trust_is_open(t) || (is_open && messaging_follow_seed(m)) ||
           (*x->accepting.address && trust_verify(t, &a->proofs, x, SIDE_ACCEPTING) >= 0) ||
           trust_needs_no_secret(t, p->channel.stream, m->tls.certifies);
}

static int co_fn handshake(peer_link *p, int64_t deadline, err_info *err)
{
    const trust t = messaging_trust(p->lane->m);
    const size_t nonce_bytes = t.n_secrets ? INTERNODE_NONCE : 0;
    transcript x = {0};
    internode_answer a;
    env_secret(p->lane->env, x.connecting.nonce, nonce_bytes);
    put_hello(p, bytes_of(x.connecting.nonce, nonce_bytes));
    int r = read_answer(p, deadline, &a, err);
    if (r == 0 && a.verdict == VERDICT_CHALLENGE && t.n_secrets) {
        r = meet_challenge(p, &t, &x, &a, err);
        if (r == 0)
            r = read_answer(p, deadline, &a, err);
    }
    if (r < 0)
        return r;
    p->generation = a.generation;
    p->host = a.host;
    if ((r = judge_answer(p, &a, VERDICT_WELCOME, err)) < 0)
        return r;
    if (!accepts(p, &t, &x, &a)) {
        trust_refuse(&t, p->lane->m->broadcast_address, p->address, err);
        return reject(p, err->text, err);
    }
    p->refusal_said = false;
    note_rejection(p, NULL);
    if (a.is_compressed)
        channel_compress(&p->channel, p->lane->env, &p->lane->stats.compression);
    return 0;
}

static int co_fn secure(peer_link *p, int64_t deadline, err_info *err)
{
    env *e = p->lane->env;
    const messaging *m = p->lane->m;
    if (!m->tls.outgoing || !(p->needs_tls || m->tls.is_encrypted(m->arg, e, p->address)))
        return 0;
    int r = stream_secure(p->channel.stream, m->tls.outgoing, TLS_CONNECT, deadline, err);
    if (r < 0 && !p->refusal_said)
        log_warn(e->log, "Cannot communicate with /%s: %s", p->address, err->text);
    if (r == ERR_IO)
        note_rejection(p, err->text);
    p->refusal_said |= r < 0;
    p->needs_tls &= r == 0; /* it may have turned TLS off since */
    return r;
}

int co_fn link_greet(peer_link *p, int64_t deadline, err_info *err)
{
    const int r = secure(p, deadline, err);
    return r < 0 ? r : handshake(p, deadline, err);
}
