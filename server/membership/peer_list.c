#include "server/membership/peer_list.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "server/core/state.h"

struct peer_list {
    node *node;
    bool saving;
    uint64_t saved; /* the placement_hash of what is on the disk */
};

peer_list *peer_list_new(node *n)
{
    peer_list *p = xzalloc(sizeof *p);
    p->node = n;
    return p;
}

peer_list *peer_list_free(peer_list *p)
{
    free(p);
    return NULL;
}

int co_fn peer_list_load(peer_list *p, err_info *err)
{
    arena a;
    bytes saved;
    arena_init(&a, 16 << 10);
    int r = state_get(p->node, "peers", &a, &saved, err);
    if (r == 0 && saved.n)
        r = gossiper_recall(p->node->gossiper, saved, err);
    arena_done(&a);
    return r;
}

static uint64_t placement_hash(const ring *r)
{
    buf b = {0};
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        if (i == r->local)
            continue;
        buf_vbytes(&b, bytes_str(e->address));
        buf_vbytes(&b, bytes_str(e->dc));
        buf_vbytes(&b, bytes_str(e->rack));
        buf_vbytes(&b, uuid_bytes(&e->host_id));
        buf_vint(&b, e->status);
        buf_be32(&b, (uint32_t)e->generation); /* reveals an old copy of its data directory */
        buf_vint(&b, e->release);
        for (unsigned k = 0; k < e->n_tokens; k++)
            buf_vbytes(&b, e->tokens[k]);
    }
    uint64_t h = hash_fast(buf_view(&b));
    buf_done(&b);
    return h;
}

static uint64_t current_hash(const node *n)
{
    ring *r = gossiper_ring(n->gossiper);
    uint64_t h = placement_hash(r);
    ring_unref(r);
    return h;
}

/* Saves again if the ring has changed meanwhile. */
static void co_fn save(void *arg)
{
    peer_list *p = arg;
    node *n = p->node;
    int r = 0;
    for (uint64_t now; r == 0 && node_is_in_cluster(n) && (now = current_hash(n)) != p->saved;) {
        err_info err = {0};
        buf b = {0};
        gossiper_save(n->gossiper, &b);
        r = state_put(n, "peers", buf_view(&b), &err);
        buf_done(&b);
        if (r == 0)
            p->saved = now;
        else
            log_warn(n->home->log, "Failed to save the peer list: %s", err.text);
    }
    p->saving = false;
}

bool peer_list_save(peer_list *p, const ring *r)
{
    bool saved = placement_hash(r) == p->saved;
    if (!saved && !p->saving && node_is_in_cluster(p->node)) {
        p->saving = true;
        background_spawn(&p->node->cluster_tasks, save, p);
    }
    return saved;
}

bool peer_list_is_busy(const peer_list *p)
{
    return p->saving;
}
