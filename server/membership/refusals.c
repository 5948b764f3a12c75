/* The text of refusals, their overrides, and the refusal that outlasts a restart. */
#include <stdarg.h>
#include <stdio.h>

#include "server/core/state.h"
#include "server/membership/safeguards_internal.h"

bool refusal_is_overridden(const safeguards *s, refusal_kind kind)
{
    const config *c = s->node->config;
    return kind == REFUSAL_ADDRESS   ? c->allow_address_reuse
           : kind == REFUSAL_HOST_ID ? c->allow_duplicate_host_id
           : kind == REFUSAL_TOKENS  ? c->allow_duplicate_tokens
                                     : c->allow_stale_data || s->is_restored;
}

static const char *how_to_replace(const safeguards *s, arena *a)
{
    const config *c = s->node->config;
    const char *known_at = gossip_other_address(gossiper_state(s->node->gossiper));
    return arena_printf(a,
                        "move this node's data and commit log directories aside, list only other "
                        "nodes as its seeds, and start it with "
                        "-Dcassandra.replace_address_first_boot=%s (that cannot bring back "
                        "keyspaces with replication factor 1)",
                        known_at ? known_at : c->broadcast_address);
}

static bool has_own_history(const safeguards *s)
{
    const gossip *g = gossiper_state(s->node->gossiper);
    return gossip_size(g) == 1 && cluster_is_member(s->node) && gossip_has_history(g);
}

static const char *advice(const safeguards *s, refusal_kind kind, arena *a)
{
    switch (kind) {
    case REFUSAL_ADDRESS:
        if (has_own_history(s))
            return arena_printf(a,
                                "This node has founded another ring, which clients have changed. "
                                "Start it at a free address to copy its rows. Then %s",
                                how_to_replace(s, a));
        return arena_printf(a,
                            "To stream the lost data from the other replicas, %s. To take the "
                            "address without that data, start with "
                            "-Dcassandra.allow_address_reuse=true",
                            how_to_replace(s, a));
    case REFUSAL_HOST_ID:
        if (s->running) /* the original, which may have writes that the copy lacks */
            return "Keep this node's directories. If the copy was started by mistake, stop it, "
                   "start this node once with -Dcassandra.allow_stale_data=true, and run nodetool "
                   "repair";
        return "To add a node, start it with empty data and commit log directories. To change a "
               "node's address, stop it first and move its directories. To take the host id from "
               "the other node, which then exits, start with "
               "-Dcassandra.allow_duplicate_host_id=true";
    case REFUSAL_TOKENS:
        return "To replace a dead owner, start with -Dcassandra.replace_address_first_boot and its "
               "address. To share the token, start with -Dcassandra.allow_duplicate_tokens=true";
    default:
        return arena_printf(a,
                            "To rejoin safely, %s. To serve this data anyway, start once with "
                            "-Dcassandra.allow_stale_data=true and run nodetool repair",
                            how_to_replace(s, a));
    }
}

int refusal_set(const safeguards *s, refusal_kind kind, err_info *err, const char *format, ...)
{
    char reason[sizeof err->text];
    arena a;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    arena_init(&a, 1024);
    err_set(err, ERR_INVALID, "%s. %s", reason, advice(s, kind, &a));
    arena_done(&a);
    return ERR_INVALID;
}

int safeguards_refuse_address(const safeguards *s, err_info *err)
{
    refusal_set(s, REFUSAL_ADDRESS, err,
                "A node with address /%s already exists, cancelling join. Use "
                "cassandra.replace_address if you want to replace this node",
                s->node->config->broadcast_address);
    return err->code = ERR_EXISTS;
}

/* ---- across restarts ---- */

int co_fn refusal_store(safeguards *s, err_info *err)
{
    node *n = s->node;
    /* Every start asks the other node itself, and a mistaken founder forgets all its state. */
    if (s->refusal == REFUSAL_HOST_ID || s->refusal == REFUSAL_FOUNDED)
        return 0;
    buf out = {0};
    buf_u8(&out, (uint8_t)s->refusal);
    buf_vbytes(&out, bytes_str(n->config->broadcast_address));
    buf_vbytes(&out, bytes_str(s->why.text));
    int r = state_put(n, "refusal", buf_view(&out), err);
    buf_done(&out);
    if (r == 0 && s->refusal == REFUSAL_ADDRESS && s->is_new) /* it can still replace that host */
        r = state_put(n, "joined", BYTES_EMPTY, err);
    return r;
}

/* If a seed has answered, the shadow round has checked the address. */
static bool still_applies(const safeguards *s, refusal_kind kind, bytes address)
{
    const node *n = s->node;
    return kind != REFUSAL_ADDRESS || (gossip_size(gossiper_state(n->gossiper)) == 1 &&
                                       bytes_eq_str(address, n->config->broadcast_address));
}

int co_fn refusal_repeat(safeguards *s, err_info *err)
{
    arena a;
    bytes stored;
    arena_init(&a, 2048);
    int r = state_get(s->node, "refusal", &a, &stored, err);
    if (r == 0 && stored.n) {
        reader in = reader_of(stored);
        refusal_kind kind = rd_u8(&in);
        bytes address = rd_vbytes(&in), text = rd_vbytes(&in);
        if (refusal_is_overridden(s, kind) || !still_applies(s, kind, address))
            r = state_put(s->node, "refusal", BYTES_EMPTY, err);
        else
            r = err_set(err, ERR_INVALID, "%s", arena_str(&a, text));
    }
    arena_done(&a);
    return r;
}
