/* owner.h: the objects that say which cluster and which data directories write to a destination.
 *
 *   cluster/owner/<term>-<time>-<cluster id>   a claim; the first one of the highest term counts
 *   cluster/<cluster id>/<host id>             a node of that cluster, and its present run
 *
 * The names carry what decides the ownership, so it outlasts damage and a change of the key.
 *
 * Thread: these block; results are in the task's arena. Format: docs/internals/formats.md,
 * "backup".
 */
#pragma once
#include "server/backup/catalog/catalog.h"

typedef struct owner {
    uint32_t term; /* 0: the destination has no owner */
    int64_t since_ms;
    uuid cluster;
} owner;

int owner_read(backup_task *t, owner *ret);
/* Writes a claim, and deletes those of earlier terms. Another claim may still win. */
int owner_write(backup_task *t, const owner *o);
/* Checks this node's keys against the claim, which is stored with the destination's key. Returns
 * ERR_CONFIG if the node lacks that key; it must then not write. Returns 1 if the claim must be
 * written again with the node's current key. */
int owner_check_key(backup_task *t, const owner *o);
/* For messages: its cluster_name and id. */
const char *owner_text(backup_task *t, const owner *o);

typedef struct writer_record {
    uint64_t token; /* changes with each start of the node */
    uint64_t site;  /* a hash of the machine, its boot, the address and the data directory */
    int64_t seen_ms;
    const char *address;
    int32_t generation; /* in gossip */
} writer_record;

/* Returns ERR_NOT_FOUND if there is no record, or ERR_CORRUPT if it exists but cannot be read. */
int writer_record_read(backup_task *t, const uuid *cluster, const uuid *host, writer_record *ret);
int writer_record_write(backup_task *t, const uuid *cluster, const uuid *host,
                        const writer_record *w);
/* 1 if another node of the task's ring has written a record in this cluster, in its present run. */
int owner_has_peer(backup_task *t, const uuid *cluster);
