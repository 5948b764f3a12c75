#include "server/backup/catalog/owner.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/unicode.h"

enum { FORMAT = 1 };
#define CLAIMS "cluster/owner/"

/* ---- claims ---- */

static const char *claim_name(const owner *o, arena *a)
{
    return arena_printf(a, CLAIMS "%06" PRIu32 "-%015" PRId64 "-%s", o->term, o->since_ms,
                        uuid_text(o->cluster, a));
}

static bool parse_claim(const char *name, arena *a, owner *o)
{
    int at = 0;
    return sscanf(name, CLAIMS "%6" SCNu32 "-%15" SCNd64 "-%n", &o->term, &o->since_ms, &at) == 2 &&
           at && uuid_parse(bytes_str(name + at), &o->cluster) == 0 &&
           strcmp(claim_name(o, a), name) == 0;
}

int owner_read(backup_task *t, owner *ret)
{
    object_listing all;
    owner claim;
    int r = object_list(t->destination, CLAIMS, &t->arena, &all, &t->err);
    *ret = (owner){0};
    for (unsigned i = 0; r == 0 && i < all.n; i++)
        if (parse_claim(all.p[i].name, &t->arena, &claim) && claim.term > ret->term)
            *ret = claim;
    return r;
}

int owner_write(backup_task *t, const owner *o)
{
    object_listing all = {0};
    owner claim;
    buf content = {0};
    buf_str(&content, t->node->config->cluster_name);
    int r = catalog_put(t, claim_name(o, &t->arena), &content);
    if (r == 0)
        r = object_list(t->destination, CLAIMS, &t->arena, &all, &t->err);
    for (unsigned i = 0; r == 0 && i < all.n; i++)
        if (parse_claim(all.p[i].name, &t->arena, &claim) && claim.term < o->term)
            r = object_remove(t->destination, all.p[i].name, &t->err);
    return r;
}

/* Earlier releases did not write a claim again, so its key may have been retired. */
static int reads_all_backups(backup_task *t)
{
    catalog c;
    int r = catalog_read(t, &c);
    for (unsigned i = 0; r == 0 && i < c.n; i++)
        if (c.entries[i].lacks_key)
            return 0;
    return r < 0 ? r : catalog_newest_own(&c) != NULL;
}

int owner_check_key(backup_task *t, const owner *o)
{
    int r = object_check_key(t->destination, claim_name(o, &t->arena), &t->err);
    if (r != ERR_CONFIG)
        return r == ERR_CORRUPT ? 1 : r;
    if (!destination_encrypts(t->destination))
        return err_set(&t->err, r,
                       "backup_destination is encrypted, and backup_key_file is not set, so the "
                       "node uploads nothing. Set it to the cluster's key file, or use a new "
                       "destination");
    if ((r = reads_all_backups(t)) != 0)
        return r;
    return err_set(&t->err, ERR_CONFIG,
                   "backup_destination is encrypted with a key that is not in backup_key_file, so "
                   "the node uploads nothing. Add that key to the file. If it is lost, run "
                   "nodetool backup --take-over");
}

const char *owner_text(backup_task *t, const owner *o)
{
    bytes name;
    const char *id = uuid_text(o->cluster, &t->arena);
    return catalog_get(t, claim_name(o, &t->arena), &name) < 0
               ? arena_printf(&t->arena, "id %s", id)
               : arena_printf(&t->arena, "'%.100s', id %s", unicode_valid_copy(&t->arena, name),
                              id);
}

/* ---- nodes ---- */

static const char *node_prefix(const uuid *cluster, arena *a)
{
    return arena_printf(a, "cluster/%s/", uuid_text(*cluster, a));
}

static const char *node_object(const uuid *cluster, const uuid *host, arena *a)
{
    return arena_printf(a, "%s%s", node_prefix(cluster, a), uuid_text(*host, a));
}

int writer_record_read(backup_task *t, const uuid *cluster, const uuid *host, writer_record *ret)
{
    bytes content;
    const char *object = node_object(cluster, host, &t->arena);
    int r = catalog_get(t, object, &content);
    if (r < 0)
        return r == ERR_CONFIG ? ERR_CORRUPT : r;
    reader in = reader_of(content);
    in.bad |= rd_u8(&in) != FORMAT;
    ret->token = rd_be64(&in);
    ret->site = rd_be64(&in);
    ret->seen_ms = rd_time_ms(&in);
    ret->address = rd_text(&in, &t->arena);
    ret->generation = (int32_t)rd_be32(&in);
    return in.bad ? catalog_malformed(t, object) : 0;
}

int writer_record_write(backup_task *t, const uuid *cluster, const uuid *host,
                        const writer_record *w)
{
    buf out = {0};
    buf_u8(&out, FORMAT);
    buf_be64(&out, w->token);
    buf_be64(&out, w->site);
    buf_vint(&out, (uint64_t)w->seen_ms);
    buf_vbytes(&out, bytes_str(w->address));
    buf_be32(&out, (uint32_t)w->generation);
    return catalog_put(t, node_object(cluster, host, &t->arena), &out);
}

/* A copy of a node has its host id, but another generation. */
int owner_has_peer(backup_task *t, const uuid *cluster)
{
    object_listing all;
    writer_record w;
    int r = object_list(t->destination, node_prefix(cluster, &t->arena), &t->arena, &all, &t->err);
    for (unsigned i = 0; r == 0 && i < t->ring->n_endpoints; i++) {
        const endpoint *e = &t->ring->endpoints[i];
        if (i == t->ring->local || !object_find(&all, node_object(cluster, &e->host_id, &t->arena)))
            continue;
        r = writer_record_read(t, cluster, &e->host_id, &w);
        r = r == 0 ? w.generation == e->generation && strcmp(w.address, e->address) == 0
            : r == ERR_CORRUPT || r == ERR_NOT_FOUND ? 0
                                                     : r;
    }
    return r;
}
