/* trust.h: which peers a node talks to, and how both sides prove the cluster's secret.
 *
 * If both have a secret, the accepting node answers the hello with a challenge. The connecting node
 * sends a proof for each secret that it has, and the welcome has the proof of the one that fits. So
 * a peer without it gets nothing to guess the secret from. A proof covers a nonce and the
 * address of each side, and which side gives it. It is therefore good for one connection only. The
 * messages that follow are not authenticated; that takes TLS.
 *
 * Thread: any worker. Format: docs/internals/formats.md, "internode".
 */
#pragma once
#include "proto/internode/internode.h"
#include "runtime/secret.h"

typedef enum trust_mode {
    TRUST_ALL,
    TRUST_ALL_FOR_NOW, /* until all members have the secret; the welcome says so */
    /* As TRUST_PROVEN, but becomes TRUST_ALL_FOR_NOW on connecting to a node that is in that mode,
     * or that predates secrets. It is for a new node while it asks its seeds. */
    TRUST_AS_SEEDS,
    TRUST_PROVEN /* peers that have a secret or a certificate, or that `local` names */
} trust_mode;

/* The processes of this machine that need no proof. */
typedef enum local_trust { LOCAL_NONE, LOCAL_OPERATORS, LOCAL_ALL } local_trust;

typedef struct trust {
    trust_mode mode;
    local_trust local;
    const key_engine *engine;                 /* if there are secrets */
    secret_key secrets[INTERNODE_PROOFS_MAX]; /* the current one, and then former ones */
    unsigned n_secrets;
    const char *advice; /* ends a refusal; static */
} trust;

/* What the proofs of one connection cover. */
typedef struct transcript {
    struct {
        uint8_t nonce[INTERNODE_NONCE];
        char address[INTERNODE_ADDRESS_MAX + 1];
    } connecting, accepting;
} transcript;

typedef enum proof_side { SIDE_CONNECTING = 'C', SIDE_ACCEPTING = 'A' } proof_side;

internode_proof trust_prove(const trust *t, unsigned secret, const transcript *x, proof_side side);
/* Returns the index of the first secret that one of the proofs fits, or -1. */
int trust_verify(const trust *t, const internode_proofs *p, const transcript *x, proof_side side);
/* Whether the peer needs no secret, because of where it runs or because of its certificate.
 * `certifies`: TLS requires a trusted certificate of both sides. */
bool co_fn trust_needs_no_secret(const trust *t, stream *s, bool certifies);
/* Sets the refusal that `own` gives to `peer`. */
int trust_refuse(const trust *t, const char *own, const char *peer, err_info *err);

static inline bool trust_is_open(const trust *t)
{
    return t->mode == TRUST_ALL || t->mode == TRUST_ALL_FOR_NOW;
}
