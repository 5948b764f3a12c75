#include "coordinator/stream/readiness.h"

#include "base/text.h"
#include "coordinator/placement/local_ranges.h"
#include "coordinator/stream/stream_plan.h"

/* ---- for messages ---- */

enum { NAMED_MAX = 5 };

/* Lists the addresses of up to NAMED_MAX flagged endpoints. Returns NULL if none is flagged. */
static const char *list_nodes(const ring *r, const bool *is_listed, arena *a)
{
    name_list list = {a, NAMED_MAX};
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (is_listed[i])
            name_list_add(&list, arena_printf(a, "/%s", r->endpoints[i].address));
    return name_list_text(&list);
}

const char *readiness_list_down(const ring *r, arena *a)
{
    bool *is_down = arena_array(a, bool, r->n_endpoints);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        is_down[i] = !r->endpoints[i].alive;
    return list_nodes(r, is_down, a);
}

/* Returns a text that names the replicas for which a ring change waits. A node that streams its
 * lost data back appears down, but the operator must not start it. */
const char *readiness_describe_awaited(const ring *r, const bool *is_awaited, const char *keyspaces,
                                       arena *a)
{
    unsigned n = 0, n_replacing = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        n += is_awaited[i];
        n_replacing += is_awaited[i] && r->endpoints[i].is_replacing;
    }
    return arena_printf(a, "%s, which %s %s and %s replicas of keyspace %s",
                        list_nodes(r, is_awaited, a), n == 1 ? "is" : "are",
                        n == n_replacing ? "being replaced" : "down", n == 1 ? "has" : "have",
                        keyspaces);
}

/* ---- the majority ---- */

bool readiness_has_vote(const endpoint *e, const uuid *removed)
{
    return e->placed && e->n_tokens && !(removed && uuid_eq(*removed, e->host_id));
}

typedef struct votes {
    unsigned up, down;
    const char *example; /* the address of a voter that is down */
} votes;

static votes count_votes(const ring *r, const uuid *removed)
{
    votes v = {0};
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++) {
        if (!readiness_has_vote(e, removed))
            continue;
        *(e->alive ? &v.up : &v.down) += 1;
        v.example = e->alive ? v.example : e->address;
    }
    return v;
}

const char *readiness_majority_advice(const ring *r, const uuid *removed, arena *a)
{
    const votes v = count_votes(r, removed);
    if (v.down < v.up || !v.up)
        return "";
    return arena_printf(a,
                        ". Start the nodes that are down. If they are lost for good, run nodetool "
                        "assassinate for %u of them (such as: nodetool assassinate %s), then "
                        "nodetool removenode for the rest, and then nodetool repair",
                        v.down - v.up + 1, v.example);
}

int readiness_check_majority(const ring *r, err_info *err)
{
    const votes v = count_votes(r, NULL);
    if (v.up > v.down)
        return 0;
    arena a;
    arena_init(&a, 512);
    const char *down = readiness_list_down(r, &a);
    err_set(err, ERR_UNAVAILABLE,
            "a majority of the nodes is required for a ring change (down: %s)%s",
            down ? down : "none", readiness_majority_advice(r, NULL, &a));
    arena_done(&a);
    return ERR_UNAVAILABLE;
}

/* ---- the replicas of a keyspace ---- */

typedef struct altered_check {
    const ring *ring;
    const replication *from, *to;
    bool cannot_send[RING_NODES_MAX], cannot_receive[RING_NODES_MAX];
    arena arena; /* of the message */
} altered_check;

/* Says that too many of these replicas cannot take part, and names them. */
static const char *describe_lacking(altered_check *c, const char *which, const uint16_t *replicas,
                                    unsigned n, const bool *cannot)
{
    bool *is_lacking = arena_array(&c->arena, bool, c->ring->n_endpoints);
    bool is_any_up = false;
    for (unsigned i = 0; i < n; i++) {
        is_lacking[replicas[i]] = cannot[replicas[i]];
        is_any_up |= cannot[replicas[i]] && c->ring->endpoints[replicas[i]].alive;
    }
    return arena_printf(&c->arena, "too many of its %s replicas are down%s: %s", which,
                        is_any_up ? " or lack rows" : "",
                        list_nodes(c->ring, is_lacking, &c->arena));
}

/* Returns why the token's range has too few old or new replicas, or NULL if it has enough. */
static const char *find_lacking(altered_check *c, bytes token)
{
    uint16_t old[RING_NODES_MAX], new[RING_NODES_MAX];
    unsigned n_old = ring_replicas(c->ring, c->from, token, old), n_live = 0;
    const unsigned n_new = ring_replicas(c->ring, c->to, token, new);
    const bool all_compare = stream_compares_all(c->from, old, n_old, new, n_new);
    bool has_sources = true;
    if (!all_compare && n_new == n_old)
        return NULL;
    n_old = stream_omit_dead_dropped_dcs(c->ring, c->to, old, n_old);
    for (unsigned i = 0; i < n_new; i++) {
        if (c->cannot_receive[new[i]])
            continue;
        n_live++;
        if (all_compare || !replicas_contain(old, n_old, new[i]))
            has_sources &= stream_has_altered_sources(c->ring, old, n_old, new[i], c->cannot_send);
    }
    if (!n_new)
        return "its new replication puts no replica on any node";
    if (n_live <= n_new / 2)
        return describe_lacking(c, "new", new, n_new, c->cannot_receive);
    return has_sources ? NULL : describe_lacking(c, "old", old, n_old, c->cannot_send);
}

int readiness_check_replicas(const ring *r, const keyspace *ks, const replication *to,
                             const bool *is_skipped, err_info *err)
{
    altered_check c = {r, ks->placed, to};
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        c.cannot_send[i] = !e->alive || e->is_owed;
        c.cannot_receive[i] = !e->alive || (is_skipped && is_skipped[i]);
    }
    const char *lacking = NULL;
    arena_init(&c.arena, 512);
    for (unsigned i = 0; i < r->n_tokens && !lacking; i++)
        lacking = find_lacking(&c, r->tokens[i].token);
    if (lacking)
        err_set(err, ERR_UNAVAILABLE, "keyspace %s cannot move, because %s", ks->name, lacking);
    arena_done(&c.arena);
    return lacking ? ERR_UNAVAILABLE : 0;
}
