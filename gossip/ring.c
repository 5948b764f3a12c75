#include "gossip/ring.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"

static const char *keep(arena *a, const char *s)
{
    return s ? arena_strdup(a, s) : NULL;
}

static endpoint copy_endpoint(arena *a, const endpoint *from)
{
    endpoint to = *from;
    to.address = keep(a, from->address);
    to.listen_address = keep(a, from->listen_address);
    to.rpc_address = keep(a, from->rpc_address);
    to.dc = keep(a, from->dc);
    to.rack = keep(a, from->rack);
    to.release_version = keep(a, from->release_version);
    bool shared = from->list && from->tokens == from->list->tokens;
    to.list = shared ? token_list_ref(from->list) : token_list_new(from->tokens, from->n_tokens);
    to.tokens = to.list->tokens;
    return to;
}

static ring_dc *dc_of(ring *r, const char *name)
{
    unsigned i = 0;
    while (i < r->n_dcs && strcmp(r->dcs[i].name, name))
        i++;
    if (i == r->n_dcs)
        r->dcs[r->n_dcs++].name = name;
    return &r->dcs[i];
}

/* Neighbours are mostly alike, so one of the same rack is near. */
static unsigned first_of_rack(const ring *r, unsigned endpoint)
{
    const struct endpoint *e = &r->endpoints[endpoint];
    for (unsigned i = endpoint; i-- > 0;)
        if (r->endpoints[i].placed && !strcmp(r->endpoints[i].rack, e->rack) &&
            !strcmp(r->endpoints[i].dc, e->dc))
            return r->sites[i].rack;
    return endpoint;
}

static void count_dcs(ring *r)
{
    r->dcs = arena_array(&r->arena, ring_dc, r->n_endpoints);
    r->sites = arena_array(&r->arena, ring_site, r->n_endpoints);
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        if (!r->endpoints[i].placed)
            continue;
        ring_dc *dc = dc_of(r, r->endpoints[i].dc);
        unsigned first = first_of_rack(r, i);
        r->sites[i] = (ring_site){(uint16_t)(dc - r->dcs), (uint16_t)first};
        dc->nodes++;
        dc->racks += first == i;
    }
}

static bool is_member(const endpoint *e)
{
    return e && e->status != ENDPOINT_JOINING && e->status != ENDPOINT_COORDINATOR;
}

static bool is_placed(const endpoint *e, const transition *change, bool after)
{
    bool added = transition_adds(change, &e->host_id);
    bool dropped = transition_drops(change, &e->host_id);
    if (change->step == STEP_CANCELLED || !(added || dropped))
        return is_member(e);
    return after ? added : dropped;
}

static void place_tokens(ring *r, const ring *last)
{
    token_list **lists = arena_array(&r->arena, token_list *, r->n_endpoints);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        lists[i] = r->endpoints[i].placed ? r->endpoints[i].list : NULL;
    for (; last && !r->placed; last = last->other)
        if (token_ring_has_lists(last->placed, lists, r->n_endpoints))
            r->placed = token_ring_ref(last->placed);
    if (!r->placed)
        r->placed = token_ring_new(lists, r->n_endpoints);
    r->tokens = r->placed->tokens;
    r->n_tokens = r->placed->n;
}

static void place_endpoint(ring *r, endpoint *e, bool after)
{
    e->placed = is_placed(e, &r->change, after);
    if (r->change.step == STEP_CANCELLED || !transition_moves(&r->change, &e->host_id))
        return;
    const transition_token *t = after ? &r->change.to : &r->change.from;
    token_list_unref(e->list);
    e->list = token_list_new(&(bytes){t->b, t->n}, 1);
    e->tokens = e->list->tokens;
    e->n_tokens = 1;
}

static void place_altered(ring *r)
{
    altered_keyspace k;
    for (size_t at = 0; transition_next_altered(&r->change, &at, &k);) {
        r->altered = arena_grow(&r->arena, r->altered, r->n_altered, sizeof k);
        r->altered[r->n_altered++] = k;
    }
}

static ring *ring_place(const ring_source *s, bool after)
{
    must(s->n > 0 && s->n <= RING_NODES_MAX && s->local < s->n);
    ring *r = xzalloc(sizeof *r);
    arena_init_shared(&r->arena, 4096);
    r->refs = 1;
    r->partitioner = s->partitioner;
    r->local = s->local;
    r->change = *s->change;
    r->n_endpoints = s->n;
    r->endpoints = arena_array(&r->arena, endpoint, s->n);
    for (unsigned i = 0; i < s->n; i++) {
        r->endpoints[i] = copy_endpoint(&r->arena, &s->endpoints[i]);
        place_endpoint(r, &r->endpoints[i], after);
    }
    place_tokens(r, s->last);
    count_dcs(r);
    if (after)
        place_altered(r);
    return r;
}

ring *ring_next(const ring_source *s)
{
    static const transition none;
    ring_source own = *s;
    own.change = s->change ? s->change : &none;
    bool after = own.change->step == STEP_SWITCHED || own.change->step == STEP_DONE;
    ring *r = ring_place(&own, after);
    if (transition_is_active(own.change))
        r->other = ring_place(&own, !after);
    return r;
}

ring *ring_new(partitioner p, const endpoint *endpoints, unsigned n, unsigned local,
               const transition *change)
{
    return ring_next(&(ring_source){p, endpoints, n, local, change, NULL});
}

ring *ring_ref(ring *r)
{
    atomic_fetch_add_explicit(&r->refs, 1, memory_order_relaxed);
    return r;
}

ring *ring_alias(ring *r)
{
    const size_t from = offsetof(ring, partitioner);
    ring *alias = xzalloc_apart(sizeof *alias);
    memcpy((char *)alias + from, (const char *)r + from, sizeof *r - from);
    alias->refs = 1;
    alias->original = ring_ref(r);
    return alias;
}

static void release_content(ring *r)
{
    ring_unref(r->other);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        token_list_unref(r->endpoints[i].list);
    token_ring_unref(r->placed);
    arena_done(&r->arena);
}

ring *ring_unref(ring *r)
{
    if (!r || atomic_fetch_sub_explicit(&r->refs, 1, memory_order_acq_rel) != 1)
        return NULL;
    if (r->original)
        ring_unref(r->original);
    else
        release_content(r);
    free(r);
    return NULL;
}

static void hash_tokens(const ring *r, buf *out)
{
    for (unsigned i = 0; i < r->n_tokens; i++) {
        buf_vbytes(out, r->tokens[i].token);
        buf_bytes(out, uuid_bytes(&r->endpoints[r->tokens[i].endpoint].host_id));
    }
}

uint64_t ring_hash(const ring *r)
{
    buf b = {0};
    hash_tokens(r, &b);
    if (r->other)
        hash_tokens(r->other, &b);
    uint64_t h = hash_fast(buf_view(&b));
    buf_done(&b);
    return h;
}

const endpoint *ring_host(const ring *r, const uuid *host)
{
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (uuid_eq(r->endpoints[i].host_id, *host))
            return &r->endpoints[i];
    return NULL;
}

static void describe_altered(const transition *t, ring_change_text ret)
{
    altered_keyspace first = {""}, k;
    unsigned n = 0;
    for (size_t at = 0; transition_next_altered(t, &at, &k); n++)
        first = n ? first : k;
    if (n > 1)
        snprintf(ret, sizeof(ring_change_text),
                 "keyspace %.48s and %u more change their replication", first.name, n - 1);
    else
        snprintf(ret, sizeof(ring_change_text), "keyspace %.48s %s", first.name,
                 transition_verb(t));
}

const char *ring_describe_change(const ring *r, const transition *t, unsigned i,
                                 ring_change_text ret)
{
    char id[UUID_TEXT];
    const endpoint *e = ring_host(r, transition_host(t, i));
    if (t->kind == TRANSITION_REPLICATION)
        describe_altered(t, ret);
    else
        snprintf(ret, sizeof(ring_change_text), "/%s %s",
                 e ? e->address : uuid_format(*transition_host(t, i), id), transition_verb(t));
    return ret;
}

const bytes *ring_common_token(const endpoint *a, const endpoint *b)
{
    for (unsigned i = 0, k = 0; i < a->n_tokens && k < b->n_tokens;) {
        int order = bytes_cmp(a->tokens[i], b->tokens[k]);
        if (order == 0)
            return &a->tokens[i];
        i += order < 0;
        k += order > 0;
    }
    return NULL;
}

bool ring_member_runs(const ring *r, unsigned i, release_number release)
{
    return i == r->local || r->endpoints[i].release >= release;
}

const endpoint *ring_find_earlier(const ring *r, release_number release)
{
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (!ring_member_runs(r, i, release))
            return &r->endpoints[i];
    return NULL;
}

unsigned ring_count_nodes(const ring *r, const char *dc)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->n_dcs; i++)
        n += !dc || !strcmp(r->dcs[i].name, dc) ? r->dcs[i].nodes : 0;
    return n;
}

bool ring_has_dc(const ring *r, const char *dc)
{
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (!strcmp(r->endpoints[i].dc, dc))
            return true;
    return false;
}

bytes ring_bound(const ring *r, unsigned token, arena *a)
{
    return token < r->n_tokens ? ring_token_bound(r, r->tokens[token].token, a) : BYTES_NULL;
}

bytes ring_token_bound(const ring *r, bytes token, arena *a)
{
    buf b = {0};
    key_encode_token_bound(r->partitioner, token, true, &b);
    bytes copy = arena_copy(a, buf_view(&b));
    buf_done(&b);
    return copy;
}

unsigned ring_find(const ring *r, bytes token)
{
    unsigned at = token_ring_find(r->placed, token);
    return at == r->n_tokens ? 0 : at;
}

/* ---- what clients hear ---- */

/* Snapshots have the same order, so it is mostly where it was. */
static const endpoint *same_node(const ring *r, const endpoint *e, unsigned near)
{
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *other = &r->endpoints[(near + i) % r->n_endpoints];
        if (strcmp(other->address, e->address) == 0)
            return other;
    }
    return NULL;
}

static bool is_known_to_clients(const endpoint *e)
{
    return is_member(e) && e->served;
}

static bool is_up(const endpoint *e)
{
    return is_member(e) && e->alive && e->serves;
}

static bool has_moved(const endpoint *was, const endpoint *e)
{
    if (!is_member(was) || !is_member(e) || was->list == e->list)
        return false;
    bool same = was->n_tokens == e->n_tokens;
    for (unsigned i = 0; i < e->n_tokens && same; i++)
        same = bytes_eq(was->tokens[i], e->tokens[i]);
    return !same;
}

/* Whether the address that clients use for a node has changed. That needs a topology event, because
 * some drivers do not read the peers again after UP of an unknown address. */
static bool has_new_client_address(const endpoint *was, const endpoint *e)
{
    return is_known_to_clients(was) &&
           (was->native_port != e->native_port || strcmp(was->rpc_address, e->rpc_address) != 0);
}

void ring_compare(const ring *before, const ring *now,
                  void (*tell)(void *arg, ring_news news, const endpoint *e), void *arg)
{
    for (unsigned i = 0; i < before->n_endpoints; i++) {
        const endpoint *was = &before->endpoints[i];
        if (same_node(now, was, i))
            continue;
        tell(arg, NEWS_REMOVED_NODE, was);
        if (is_up(was))
            tell(arg, NEWS_DOWN, was);
    }
    for (unsigned i = 0; i < now->n_endpoints; i++) {
        const endpoint *e = &now->endpoints[i], *was = same_node(before, e, i);
        bool local = i == now->local;
        const bool was_known = local ? is_member(was) : is_known_to_clients(was);
        if (is_known_to_clients(e) && (!was_known || has_new_client_address(was, e)))
            tell(arg, NEWS_NEW_NODE, e);
        else if (has_moved(was, e))
            tell(arg, NEWS_MOVED_NODE, e);
        if (!local && is_up(e) != is_up(was))
            tell(arg, is_up(e) ? NEWS_UP : NEWS_DOWN, e);
    }
}
