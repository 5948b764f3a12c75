#include "gossip/transition.h"

#include <string.h>

#include "base/must.h"

/* Flags of the encoding: in the kind, and of an absent host. */
enum { HAS_COMPANIONS = 0x80, MUST_STREAM = 1, HAS_JOINED = 2, ONLY_ALTERED = 4 };

const uuid *transition_host(const transition *t, unsigned i)
{
    must(i <= t->n_companions);
    if (i)
        return &t->companions[i - 1];
    return uuid_eq(t->new_host, (uuid){0}) ? &t->old_host : &t->new_host;
}

bool transition_has_companion(const transition *t, const uuid *host)
{
    for (unsigned i = 0; i < t->n_companions; i++)
        if (uuid_eq(t->companions[i], *host))
            return true;
    return false;
}

bool transition_adds(const transition *t, const uuid *host)
{
    return uuid_eq(t->new_host, *host) ||
           (t->kind == TRANSITION_JOIN && transition_has_companion(t, host));
}

bool transition_awaits(const transition *t, const uuid *host)
{
    return t->step != STEP_CANCELLED && transition_adds(t, host);
}

bool transition_drops(const transition *t, const uuid *host)
{
    return uuid_eq(t->old_host, *host) ||
           (t->kind == TRANSITION_LEAVE && transition_has_companion(t, host));
}

const char *transition_verb(const transition *t)
{
    static const char *const verbs[] = {"joins",
                                        "leaves",
                                        "is removed",
                                        "moves",
                                        "replaces a dead node",
                                        "changes its replication"};
    return verbs[t->kind];
}

const transition_absent *transition_find_absent(const transition *t, const uuid *host)
{
    for (unsigned i = 0; i < t->n_absent; i++)
        if (uuid_eq(t->absent[i].host, *host))
            return &t->absent[i];
    return NULL;
}

transition_token transition_token_of(bytes token)
{
    transition_token t = {.n = (uint8_t)token.n};
    must(token.n <= TRANSITION_TOKEN_MAX);
    memcpy(t.b, token.p, token.n);
    return t;
}

bool transition_add_altered(transition *t, const altered_keyspace *k)
{
    buf b = {0};
    replication_put_name(&b, k->name);
    buf_be64(&b, (uint64_t)k->wanted_us);
    replication_encode(&k->replication, &b);
    bool fits = b.n <= sizeof t->altered.b - t->altered.n;
    if (fits) {
        memcpy(t->altered.b + t->altered.n, b.p, b.n);
        t->altered.n += (uint16_t)b.n;
    }
    buf_done(&b);
    return fits;
}

bool transition_next_altered(const transition *t, size_t *at, altered_keyspace *ret)
{
    reader in = reader_of(bytes_of(t->altered.b + *at, t->altered.n - *at));
    ret->name = replication_read_name(&in);
    ret->wanted_us = (int64_t)rd_be64(&in);
    replication_decode(&in, &ret->replication);
    if (!in.bad)
        *at = t->altered.n - rd_left(&in);
    return !in.bad;
}

bool transition_same_goal(const transition *t, const transition *other)
{
    return t->kind == other->kind && uuid_eq(t->new_host, other->new_host) &&
           uuid_eq(t->old_host, other->old_host) && t->to.n == other->to.n &&
           !memcmp(t->to.b, other->to.b, t->to.n) && t->altered.n == other->altered.n &&
           !memcmp(t->altered.b, other->altered.b, t->altered.n);
}

bool transition_same_step(const transition *a, const transition *b)
{
    return a->epoch == b->epoch && a->first_epoch == b->first_epoch && a->step == b->step &&
           transition_same_goal(a, b) && uuid_eq(a->leader, b->leader) &&
           a->generation == b->generation;
}

/* ---- the acceptor ---- */

int transition_ballot_cmp(const ballot *a, const ballot *b)
{
    if (a->round != b->round)
        return a->round < b->round ? -1 : 1;
    return memcmp(a->host.b, b->host.b, sizeof a->host.b);
}

bool transition_acceptor_learn(transition_acceptor *b, const transition *t)
{
    if (t->epoch <= b->known.epoch)
        return false;
    *b = (transition_acceptor){.known = *t};
    return true;
}

bool transition_acceptor_vote(transition_acceptor *b, const transition_vote *v)
{
    transition_acceptor_learn(b, &v->known);
    if (v->known.epoch < b->known.epoch || v->value.epoch != b->known.epoch + 1 ||
        transition_ballot_cmp(&v->ballot, &b->promised) < 0)
        return false;
    must(b->known.epoch == v->known.epoch); /* both mean the same Paxos instance */
    b->promised = v->ballot;
    if (v->accept) {
        b->accepted = v->ballot;
        b->value = v->value;
    }
    return true;
}

/* ---- encoding ---- */

static void put_uuid(buf *out, const uuid *u)
{
    buf_bytes(out, uuid_bytes(u));
}

static void read_token(reader *r, transition_token *ret)
{
    bytes b = rd_vbytes(r);
    r->bad |= b.n > TRANSITION_TOKEN_MAX;
    if (r->bad || !b.n)
        return;
    ret->n = (uint8_t)b.n;
    memcpy(ret->b, b.p, b.n);
}

static void put_transition(buf *out, const transition *t)
{
    /* Otherwise peers, and this node after a restart, would reject the record. */
    must(t->step <= STEP_DONE && t->kind <= TRANSITION_REPLICATION);
    must(t->n_absent <= TRANSITION_ABSENT_MAX && t->n_companions <= TRANSITION_COMPANIONS_MAX);
    must(t->from.n <= TRANSITION_TOKEN_MAX && t->to.n <= TRANSITION_TOKEN_MAX);
    buf_vint(out, t->epoch);
    buf_vint(out, t->first_epoch);
    buf_u8(out, (uint8_t)t->step);
    buf_u8(out, (uint8_t)(t->kind | (t->n_companions ? HAS_COMPANIONS : 0)));
    put_uuid(out, &t->new_host);
    put_uuid(out, &t->old_host);
    buf_vbytes(out, bytes_of(t->from.b, t->from.n));
    buf_vbytes(out, bytes_of(t->to.b, t->to.n));
    put_uuid(out, &t->leader);
    buf_be32(out, (uint32_t)t->generation);
    buf_vint(out, t->n_absent);
    for (unsigned i = 0; i < t->n_absent; i++) {
        put_uuid(out, &t->absent[i].host);
        buf_u8(out, t->absent[i].must_stream * MUST_STREAM | t->absent[i].has_joined * HAS_JOINED |
                        t->absent[i].only_altered * ONLY_ALTERED);
    }
    if (t->n_companions)
        buf_vint(out, t->n_companions);
    for (unsigned i = 0; i < t->n_companions; i++)
        put_uuid(out, &t->companions[i]);
    if (t->kind == TRANSITION_REPLICATION)
        buf_vbytes(out, bytes_of(t->altered.b, t->altered.n));
}

static void read_altered(reader *r, transition *t)
{
    altered_keyspace k;
    size_t at = 0;
    bytes all = rd_vbytes(r);
    r->bad |= !all.n || all.n > sizeof t->altered.b || !uuid_eq(*transition_host(t, 0), (uuid){0});
    if (r->bad)
        return;
    t->altered.n = (uint16_t)all.n;
    memcpy(t->altered.b, all.p, all.n);
    while (transition_next_altered(t, &at, &k))
        continue;
    r->bad = at != all.n;
}

static void read_companions(reader *r, transition *t)
{
    uint64_t n = rd_vint(r);
    r->bad |= !n || n > TRANSITION_COMPANIONS_MAX ||
              (t->kind != TRANSITION_JOIN && t->kind != TRANSITION_LEAVE);
    while (t->n_companions < n && !r->bad)
        t->companions[t->n_companions++] = rd_uuid(r);
}

static transition read_transition(reader *r)
{
    transition t = {.epoch = rd_vint(r), .first_epoch = rd_vint(r)};
    uint8_t step = rd_u8(r), kind = rd_u8(r);
    t.step = (transition_step)step;
    t.kind = (transition_kind)(kind & ~HAS_COMPANIONS);
    t.new_host = rd_uuid(r);
    t.old_host = rd_uuid(r);
    read_token(r, &t.from);
    read_token(r, &t.to);
    t.leader = rd_uuid(r);
    t.generation = (int32_t)rd_be32(r);
    uint64_t n = rd_vint(r);
    r->bad |= step > STEP_DONE || t.kind > TRANSITION_REPLICATION || n > TRANSITION_ABSENT_MAX;
    for (; t.n_absent < n && !r->bad; t.n_absent++) {
        t.absent[t.n_absent].host = rd_uuid(r);
        uint8_t flags = rd_u8(r);
        t.absent[t.n_absent].must_stream = flags & MUST_STREAM;
        t.absent[t.n_absent].has_joined = flags & HAS_JOINED;
        t.absent[t.n_absent].only_altered = flags & ONLY_ALTERED;
    }
    if (kind & HAS_COMPANIONS)
        read_companions(r, &t);
    if (t.kind == TRANSITION_REPLICATION)
        read_altered(r, &t);
    return t;
}

static void put_ballot(buf *out, const ballot *b)
{
    buf_vint(out, b->round);
    put_uuid(out, &b->host);
}

static ballot read_ballot(reader *r)
{
    ballot b = {.round = rd_vint(r)};
    b.host = rd_uuid(r);
    return b;
}

static int check_decoded(const reader *r, err_info *err)
{
    return r->bad || rd_left(r) ? err_set(err, ERR_CORRUPT, "received a malformed topology change")
                                : 0;
}

void transition_encode(const transition *t, buf *out)
{
    put_transition(out, t);
}

int transition_decode(bytes in, transition *ret, err_info *err)
{
    reader r = reader_of(in);
    *ret = read_transition(&r);
    return check_decoded(&r, err);
}

void transition_acceptor_encode(const transition_acceptor *b, buf *out)
{
    put_transition(out, &b->known);
    put_ballot(out, &b->promised);
    put_ballot(out, &b->accepted);
    put_transition(out, &b->value);
}

int transition_acceptor_decode(bytes in, transition_acceptor *ret, err_info *err)
{
    reader r = reader_of(in);
    ret->known = read_transition(&r);
    ret->promised = read_ballot(&r);
    ret->accepted = read_ballot(&r);
    ret->value = read_transition(&r);
    return check_decoded(&r, err);
}

void transition_vote_encode(const transition_vote *v, buf *out)
{
    buf_u8(out, v->accept);
    put_ballot(out, &v->ballot);
    put_transition(out, &v->known);
    put_transition(out, &v->value);
}

int transition_vote_decode(bytes in, transition_vote *ret, err_info *err)
{
    reader r = reader_of(in);
    ret->accept = rd_u8(&r);
    ret->ballot = read_ballot(&r);
    ret->known = read_transition(&r);
    ret->value = read_transition(&r);
    return check_decoded(&r, err);
}
