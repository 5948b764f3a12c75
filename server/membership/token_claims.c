#include "server/membership/token_claims.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "server/membership/allocation.h"
#include "server/membership/cluster_internal.h"
#include "server/membership/membership.h"

enum { TIMEOUT_US = 10000000, GRANT_US = 60000000, TOKENS_MAX = 1536 };
enum { FIRST_SEED_WAIT_US = 2000000, RETRY_US = 50000 };

typedef struct grant {
    arena arena;
    endpoint node; /* its address, data center, rack and tokens */
    int64_t until_us;
} grant;

struct token_claims {
    node *node;
    co_mutex lock; /* held during an allocation */
    vec(grant *) grants;
};

typedef struct claim {
    token_claims *claims;
    const char *address, *dc, *rack;
    uint64_t replication_factor, n_tokens;
    uint64_t known_owners; /* the other nodes with tokens that the claimant knows */
    arena *arena;
    const bytes *tokens; /* the result; NULL: this node knows too little of the ring */
} claim;

/* ---- granting ---- */

static void forget_grant(token_claims *c, size_t i)
{
    arena_done(&c->grants.p[i]->arena);
    free(c->grants.p[i]);
    c->grants.p[i] = c->grants.p[--c->grants.n];
}

/* Whether the endpoint has its final tokens, and will own them after the running change. The tokens
 * of a new node are provisional until it announces them. */
static bool is_owner(const node *n, const ring *r, const endpoint *e)
{
    if (e == &r->endpoints[r->local] && node_get_state(n) == NODE_STARTING)
        return cluster_is_member(n) || n->config->initial_token.n;
    const member *m = gossip_find(gossiper_state(n->gossiper), e->address);
    return e->n_tokens && (e->placed || membership_intent_of(m) == INTENT_JOIN);
}

static bool is_listed(const endpoint *list, unsigned n, const char *address)
{
    while (n && strcmp(list[n - 1].address, address) != 0)
        n--;
    return n;
}

/* Appends the present and future owners of tokens to the claimant, and returns the total. */
static unsigned list_owners(token_claims *c, const ring *r, endpoint *list)
{
    const int64_t now_us = env_mono_us(c->node->home);
    unsigned n = 1;
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++) {
        if (!is_owner(c->node, r, e) || is_listed(list, 1, e->address) || n == RING_NODES_MAX)
            continue;
        list[n] = *e;
        list[n++].status = ENDPOINT_NORMAL;
    }
    for (size_t i = c->grants.n; i-- > 0;) {
        const grant *g = c->grants.p[i];
        if (now_us > g->until_us || is_listed(list, n, g->node.address) || n == RING_NODES_MAX)
            forget_grant(c, i);
        else
            list[n++] = g->node;
    }
    return n;
}

typedef struct allocation_job {
    allocation input;
    arena *arena;
    const bytes *tokens;
} allocation_job;

static void allocate(void *arg)
{
    allocation_job *j = arg;
    j->tokens = allocation_choose(&j->input, j->arena);
}

static const bytes *co_fn allocate_among(const claim *q, const endpoint *list, unsigned n)
{
    env *home = q->claims->node->home;
    ring *r = ring_new(q->claims->node->info.partitioner, list, n, 0, NULL);
    allocation_job j = {
        {r, (unsigned)q->replication_factor, (unsigned)q->n_tokens, env_random(home)}, q->arena};
    env_offload(home, POOL_LOGINS, allocate, &j); /* a compaction could hold up POOL_LONG */
    ring_unref(r);
    return j.tokens;
}

static void remember_grant(const claim *q)
{
    grant *g = xzalloc(sizeof *g);
    arena_init_shared(&g->arena, 1024);
    bytes *tokens = arena_array(&g->arena, bytes, q->n_tokens);
    for (unsigned i = 0; i < q->n_tokens; i++)
        tokens[i] = arena_copy(&g->arena, q->tokens[i]);
    g->node = (endpoint){.address = arena_strdup(&g->arena, q->address),
                         .dc = arena_strdup(&g->arena, q->dc),
                         .rack = arena_strdup(&g->arena, q->rack),
                         .n_tokens = (unsigned)q->n_tokens,
                         .tokens = tokens};
    g->until_us = env_mono_us(q->claims->node->home) + GRANT_US;
    vec_push(&q->claims->grants, g);
}

static void co_fn grant_claim(claim *q)
{
    token_claims *c = q->claims;
    co_lock(c->node->home, &c->lock);
    ring *r = gossiper_ring(c->node->gossiper);
    endpoint *list = xzalloc((r->n_endpoints + c->grants.n + 1) * sizeof *list);
    list[0] =
        (endpoint){.address = q->address, .dc = q->dc, .rack = q->rack, .status = ENDPOINT_JOINING};
    unsigned n = list_owners(c, ring_after(r), list);
    if (n > q->known_owners) {
        q->tokens = allocate_among(q, list, n);
        remember_grant(q);
    }
    free(list);
    ring_unref(r);
    co_unlock(c->node->home, &c->lock);
}

static int co_fn handle_claim(void *arg, request *rq, const message *m, buf *reply)
{
    token_claims *c = arg;
    reader in = reader_of(m->body);
    claim q = {.claims = c, .address = m->peer};
    q.dc = arena_str(rq->arena, rd_vbytes(&in));
    q.rack = arena_str(rq->arena, rd_vbytes(&in));
    q.replication_factor = rd_vint(&in);
    q.n_tokens = rd_vint(&in);
    q.known_owners = rd_vint(&in);
    if (in.bad || !q.replication_factor || q.replication_factor > RING_NODES_MAX || !q.n_tokens ||
        q.n_tokens > TOKENS_MAX || !token_prefix_size(c->node->info.partitioner))
        return err_set(rq->err, ERR_PROTOCOL, "received a malformed request for tokens");
    arena a;
    arena_init_shared(q.arena = &a, 4096);
    grant_claim(&q);
    for (unsigned i = 0; q.tokens && i < q.n_tokens; i++)
        buf_bytes(reply, q.tokens[i]);
    arena_done(&a);
    return q.tokens ? 0 : err_set(rq->err, ERR_BOOTSTRAPPING, "it has not yet learned the ring");
}

/* ---- asking ---- */

static const bytes *co_fn ask_seed(const claim *q, const char *seed, int64_t timeout_us)
{
    const node *n = q->claims->node;
    const size_t size = token_prefix_size(n->info.partitioner);
    buf body = {0};
    bytes reply;
    err_info err = {0};
    request rq = {.env = n->home, .arena = q->arena, .err = &err};
    rq.deadline = env_mono_us(n->home) + timeout_us;
    buf_vbytes(&body, bytes_str(q->dc));
    buf_vbytes(&body, bytes_str(q->rack));
    buf_vint(&body, q->replication_factor);
    buf_vint(&body, q->n_tokens);
    buf_vint(&body, q->known_owners);
    int r = messaging_ask(n->messaging, &rq, &(message){seed, VERB_TOKENS_CLAIM, buf_view(&body)},
                          &reply);
    buf_done(&body);
    if (r < 0 || reply.n != q->n_tokens * size)
        return NULL;
    bytes *tokens = arena_array(q->arena, bytes, q->n_tokens);
    for (unsigned i = 0; i < q->n_tokens; i++)
        tokens[i] = bytes_of(reply.p + i * size, size);
    return tokens;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static unsigned count_members(const node *n)
{
    ring *r = gossiper_ring(n->gossiper);
    const ring *after = ring_after(r);
    unsigned count = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        count += i != r->local && after->endpoints[i].placed;
    ring_unref(r);
    return count;
}

/* The seeds of a new cluster may start together, and only the first can count all grants. So the
 * others wait a little for it. */
static const bytes *co_fn await_first_seed(const claim *q, const char *seed)
{
    env *home = q->claims->node->home;
    int64_t until_us = env_mono_us(home) + FIRST_SEED_WAIT_US;
    const bytes *tokens;
    while (!(tokens = ask_seed(q, seed, FIRST_SEED_WAIT_US)) && env_mono_us(home) < until_us)
        env_sleep_us(home, RETRY_US);
    return tokens;
}

const bytes *co_fn token_claims_ask(token_claims *c, unsigned replication_factor, arena *a)
{
    const node *n = c->node;
    const config *own = n->config;
    if (!token_prefix_size(n->info.partitioner))
        return NULL;
    claim q = {c,
               own->broadcast_address,
               own->dc,
               own->rack,
               replication_factor,
               (uint64_t)own->num_tokens,
               count_members(n),
               a};
    const char **seeds;
    size_t n_seeds = seeds_addresses(gossiper_seeds(n->gossiper), a, &seeds);
    bool answered = gossip_shadow_done(gossiper_state(n->gossiper));
    if (n_seeds)
        qsort(seeds, n_seeds, sizeof *seeds, by_text);
    if (n_seeds && !q.known_owners && strcmp(seeds[0], q.address) < 0)
        q.tokens = await_first_seed(&q, seeds[0]);
    for (size_t i = 0; answered && i < n_seeds && !q.tokens && strcmp(seeds[i], q.address) != 0;
         i++)
        q.tokens = ask_seed(&q, seeds[i], TIMEOUT_US);
    q.known_owners = 0;
    if (!q.tokens)
        grant_claim(&q);
    return q.tokens;
}

/* ---- life cycle ---- */

token_claims *token_claims_new(node *n)
{
    token_claims *c = xzalloc(sizeof *c);
    c->node = n;
    co_mutex_init(&c->lock);
    messaging_handle_at_home(n->messaging, VERB_TOKENS_CLAIM, handle_claim, c);
    return c;
}

token_claims *token_claims_free(token_claims *c)
{
    if (!c)
        return NULL;
    while (c->grants.n)
        forget_grant(c, 0);
    vec_done(&c->grants);
    free(c);
    return NULL;
}
