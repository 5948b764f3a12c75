#include "coordinator/admit/rate_limiter.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/replicas/traffic.h"

enum { SLOTS = 1 << 15, REPORT_TIMEOUT_US = 50000, REPORT_BYTES = 12 };

/* A slot has 24 bits of its partition's hash, 8 bits of the second and 32 bits of the count. */
typedef struct rate_limiter {
    _Atomic uint64_t refused[RATE_KINDS];
    _Atomic uint64_t slots[SLOTS];
} rate_limiter;

rate_limiter *rate_limiter_new(void)
{
    return xzalloc(sizeof(rate_limiter));
}

uint64_t coordinator_rate_limited(const coordinator *c, rate_kind kind)
{
    return c->rate_limiter->refused[kind];
}

/* ---- counts ---- */

/* Adds n to a counter in the current second. Returns its count; n if another keeps the slot. */
static uint32_t counter_add(coordinator *c, env *e, uint64_t counter, uint32_t n)
{
    uint64_t second = (uint64_t)env_now_us(e) / 1000000, salted[] = {counter, second};
    uint64_t hash = hash_fast(bytes_of(salted, sizeof salted));
    uint64_t owner = hash >> 40 << 8 | (uint8_t)second;
    _Atomic uint64_t *slot = &c->rate_limiter->slots[hash % SLOTS];
    uint64_t old = *slot, new;
    do {
        uint32_t count = (uint32_t)old;
        if (old >> 32 == owner)
            new = old + (n < UINT32_MAX - count ? n : UINT32_MAX - count);
        else if ((uint8_t)(old >> 32) == (uint8_t)second && count > n)
            new = old - n;
        else
            new = owner << 32 | n;
    } while (!atomic_compare_exchange_weak(slot, &old, new));
    return new >> 32 == owner ? (uint32_t) new : n;
}

/* The same on all nodes. */
static uint64_t counter_of(const table *t, bytes key, rate_kind kind)
{
    uint64_t hash[2];
    hash_murmur3(key, hash);
    return (hash[0] ^ get_be64(t->id.b) ^ get_be64(t->id.b + 8)) + kind;
}

/* ---- reports ---- */

int co_fn rate_limiter_handle(void *arg, request *rq, const message *q, buf *reply)
{
    if (q->body.n != REPORT_BYTES)
        return err_set(rq->err, ERR_PROTOCOL, "malformed PARTITION_RATE message");
    buf_be32(reply, counter_add(arg, rq->env, get_be64(q->body.p), get_be32(q->body.p + 8)));
    return 0;
}

/* The first live replica in this data center, or NULL if that is this node or there is none. */
static const endpoint *find_collector(const ring *r, const table *t, bytes key)
{
    uint16_t who[RING_NODES_MAX];
    unsigned n = plan_list_replicas(r, t->in, key, who);
    for (unsigned i = 0; i < n; i++) {
        const endpoint *e = &r->endpoints[who[i]];
        if (e->alive && !strcmp(e->dc, r->endpoints[r->local].dc))
            return who[i] == r->local ? NULL : e;
    }
    return NULL;
}

/* Returns the collector's total, or 0. */
static uint32_t co_fn report(coordinator *c, const request *rq, const endpoint *to,
                             uint64_t counter, uint32_t n)
{
    uint8_t body[REPORT_BYTES];
    bytes reply;
    err_info ignored;
    request own = *rq;
    own.err = &ignored;
    own.deadline = coordinator_deadline(rq, REPORT_TIMEOUT_US);
    put_be64(body, counter);
    put_be32(body + 8, n);
    message q = {arena_strdup(rq->arena, to->address), VERB_PARTITION_RATE,
                 bytes_of(body, sizeof body)};
    return messaging_ask(c->messaging, &own, &q, &reply) == 0 && reply.n == 4 ? get_be32(reply.p)
                                                                              : 0;
}

/* ---- requests ---- */

static bool co_fn is_admitted(coordinator *c, request *rq, const table *t, bytes key,
                              rate_kind kind)
{
    const ring *r = current_ring(c, rq->env);
    uint64_t counter = counter_of(t, key, kind);
    uint32_t limit = t->options.rate_limits[kind].per_second;
    uint32_t count = counter_add(c, rq->env, counter, 1), step = limit / (2 * r->n_endpoints) + 1;
    if (count > limit)
        return false;
    const endpoint *collector = count % step ? NULL : find_collector(r, t, key);
    if (!collector || report(c, rq, collector, counter, step) <= limit)
        return true;
    counter_add(c, rq->env, counter, limit); /* refuses the rest of this second */
    return false;
}

int co_fn rate_limiter_count(coordinator *c, request *rq, const table *t, bytes key, rate_kind kind)
{
    if (!t->options.rate_limits[kind].is_set || is_admitted(c, rq, t, key, kind))
        return 0;
    c->rate_limiter->refused[kind]++;
    traffic_count_refused(c, rq, kind == RATE_WRITES ? TRAFFIC_WRITES : TRAFFIC_READS, &t->id, key);
    rq->err->write_type = kind == RATE_WRITES ? "SIMPLE" : NULL;
    return err_set(
        rq->err, ERR_RATE_LIMITED,
        "Per-partition rate limit reached for %s in table %s.%s, rejected by coordinator",
        kind == RATE_WRITES ? "write" : "read", t->keyspace, t->name);
}

int co_fn coordinate_count_read(coordinator *c, request *rq, const table *t, bytes key)
{
    return rate_limiter_count(c, rq, t, key, RATE_READS);
}
