#include "gossip/trust.h"

#include "runtime/peers.h"
#include "runtime/tls.h"

static buf signed_text(const transcript *x, proof_side side)
{
    buf text = {0};
    buf_u8(&text, (uint8_t)side);
    buf_put(&text, x->connecting.nonce, INTERNODE_NONCE);
    buf_put(&text, x->accepting.nonce, INTERNODE_NONCE);
    buf_vbytes(&text, bytes_str(x->connecting.address));
    buf_vbytes(&text, bytes_str(x->accepting.address));
    return text;
}

internode_proof trust_prove(const trust *t, unsigned secret, const transcript *x, proof_side side)
{
    _Static_assert(sizeof(internode_proof) == SECRET_BYTES, "a proof is one HMAC");
    internode_proof proof;
    buf text = signed_text(x, side);
    t->engine->sign(&t->secrets[secret], buf_view(&text), proof.b);
    buf_done(&text);
    return proof;
}

int trust_verify(const trust *t, const internode_proofs *p, const transcript *x, proof_side side)
{
    int found = -1;
    buf text = signed_text(x, side);
    for (unsigned i = 0; i < t->n_secrets && found < 0; i++)
        for (unsigned k = 0; k < p->n; k++)
            if (t->engine->verify(&t->secrets[i], buf_view(&text), p->at[k].b))
                found = (int)i;
    buf_done(&text);
    return found;
}

bool co_fn trust_needs_no_secret(const trust *t, stream *s, bool certifies)
{
    const char *protocol, *cipher;
    return (certifies && stream_is_secure(s, &protocol, &cipher)) ||
           (t->local == LOCAL_ALL && stream_peer_is_local(s)) ||
           (t->local == LOCAL_OPERATORS && stream_peer_standing(s) == PEER_OPERATOR);
}

int trust_refuse(const trust *t, const char *own, const char *peer, err_info *err)
{
    return t->local == LOCAL_ALL
               ? err_set(err, ERR_REFUSED, "/%s %s", own, t->advice)
               : err_set(err, ERR_REFUSED, "/%s has not proved the cluster's secret to /%s. %s",
                         peer, own, t->advice);
}
