#include "model/paxos.h"

/* What is decided here was promised by a majority, whether this replica was one of them or not. */
static uuid newest_known(const paxos_state *s)
{
    return ballot_after(s->committed.ballot, s->promised) ? s->committed.ballot : s->promised;
}

bool paxos_promise(paxos_state *s, uuid ballot)
{
    uuid known = newest_known(s);
    if (!ballot_after(ballot, known))
        return uuid_eq(ballot, known);
    s->promised = ballot;
    return true;
}

bool paxos_accept(paxos_state *s, const proposal *p)
{
    if (!paxos_promise(s, p->ballot))
        return false;
    s->accepted = *p;
    return true;
}

bool paxos_is_open(const paxos_state *s)
{
    return ballot_after(s->accepted.ballot, s->committed.ballot);
}

/* ---- what was decided before ---- */

proposal proposal_after(const proposal *decided, uuid ballot, uuid origin, bytes mutations)
{
    proposal p = {.ballot = ballot, .origin = origin, .mutations = mutations};
    p.before[0] = (decision){decided->ballot, decided->origin};
    memcpy(&p.before[1], decided->before, (DECISIONS_BEFORE - 1) * sizeof *p.before);
    return p;
}

/* A decision that is older than the ballot ends the list of those that could be it. */
known_fate proposal_tells(const proposal *later, uuid ballot, uuid origin)
{
    if (uuid_eq(later->origin, origin))
        return FATE_DECIDED;
    for (unsigned i = 0; i < DECISIONS_BEFORE; i++) {
        if (uuid_eq(later->before[i].origin, origin))
            return FATE_DECIDED;
        if (!ballot_after(later->before[i].ballot, ballot))
            return FATE_NOT_DECIDED;
    }
    return FATE_UNKNOWN;
}

/* ---- encoded ---- */

bytes proposal_content_encode(const proposal_content *content, arena *a)
{
    if (content->role == ROLE_PLAIN)
        return content->own;
    buf out = {0};
    buf_u8(&out, 0);
    buf_u8(&out, (uint8_t)content->role);
    buf_vbytes(&out, content->own);
    buf_vbytes(&out, content->others);
    buf_bytes(&out, uuid_bytes(&content->home_table));
    buf_vbytes(&out, content->home_key);
    buf_bytes(&out, uuid_bytes(&content->home_ballot));
    return buf_finish(&out, a);
}

proposal_content proposal_content_of(const proposal *p)
{
    const proposal_content plain = {ROLE_PLAIN, p->mutations};
    reader r = reader_of(p->mutations);
    if (p->mutations.n < 2 || rd_u8(&r) != 0)
        return plain;
    proposal_content content = {.role = rd_u8(&r)};
    content.own = rd_vbytes(&r);
    content.others = rd_vbytes(&r);
    content.home_table = rd_uuid(&r);
    content.home_key = rd_vbytes(&r);
    content.home_ballot = rd_uuid(&r);
    bool known = content.role == ROLE_LOCK || content.role == ROLE_DECISION;
    return known && !r.bad && !rd_left(&r) ? content : plain;
}

void proposal_encode(const proposal *p, buf *out)
{
    buf_reserve(out, sizeof *p + p->mutations.n);
    buf_bytes(out, uuid_bytes(&p->ballot));
    buf_bytes(out, uuid_bytes(&p->origin));
    for (unsigned i = 0; i < DECISIONS_BEFORE; i++) {
        buf_bytes(out, uuid_bytes(&p->before[i].ballot));
        buf_bytes(out, uuid_bytes(&p->before[i].origin));
    }
    buf_vbytes(out, p->mutations);
}

void proposal_decode(reader *r, proposal *ret)
{
    ret->ballot = rd_uuid(r);
    ret->origin = rd_uuid(r);
    for (unsigned i = 0; i < DECISIONS_BEFORE; i++) {
        ret->before[i].ballot = rd_uuid(r);
        ret->before[i].origin = rd_uuid(r);
    }
    ret->mutations = rd_vbytes(r);
}

void paxos_state_encode(const paxos_state *s, buf *out)
{
    buf_bytes(out, uuid_bytes(&s->promised));
    proposal_encode(&s->accepted, out);
    proposal_encode(&s->committed, out);
}

void paxos_state_decode(reader *r, paxos_state *ret)
{
    ret->promised = rd_uuid(r);
    proposal_decode(r, &ret->accepted);
    proposal_decode(r, &ret->committed);
}
