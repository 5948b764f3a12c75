/* catalog.h: reads the records of backups (records.h) from the destination.
 *
 * Thread: these block; call them in a task_fn. Results are in the task's arena.
 * Errors: those of destination.h.
 */
#pragma once
#include "base/map.h"
#include "server/backup/catalog/records.h"
#include "server/backup/catalog/task.h"

typedef struct catalog_entry {
    backup_manifest manifest; /* only id.name is set if `unreadable` is set */
    const char *unreadable;   /* why the manifest cannot be read; NULL if it was read */
    bool lacks_key;           /* it is unreadable with this node's keys, and may be intact */
    /* Backups of one cluster have the same number. They share the cluster's id, or nodes. */
    unsigned cluster;
    bool is_own;             /* this cluster has taken it */
    bool is_intact;          /* no damage or loss is known since it was taken */
    bool is_exact;           /* it is intact, and has no incomplete keyspace */
    bool is_postdated;       /* its time is in the future, so its age is unknown */
    bool has_expired_logs;   /* no point in time starts from it any more */
    int64_t pinned_until_ms; /* a restore has pinned it until this time */
    /* The last point in time that starts from it (catalog_find_windows), for all tables, and a
     * later one that some tables may reach. 0: there is none. */
    int64_t log_end_ms, partial_end_ms;
} catalog_entry;

typedef struct catalog {
    object_listing objects; /* below backups/ */
    unsigned n;
    catalog_entry *entries; /* the oldest first */
} catalog;

/* A task_fn; arg is the catalog. A damaged manifest is no error. */
int catalog_read(backup_task *t, void *arg);
/* The same for a purge. It fails if the listing omits a manifest or a part, or has a manifest that
 * is missing or whose backup's name is in `deleted`. */
int catalog_read_whole(backup_task *t, const map *deleted, catalog *ret);
const catalog_entry *catalog_find(const catalog *c, const char *name); /* NULL: absent */
/* Returns this cluster's newest backup, or NULL if there is none. Returns a postdated backup only
 * if there is no other. */
const catalog_entry *catalog_newest_own(const catalog *c);

int catalog_list_backup(backup_task *t, const char *name, object_listing *ret);
int catalog_get(backup_task *t, const char *object, bytes *ret);
int catalog_put(backup_task *t, const char *object, buf *content);         /* frees the content */
int catalog_put_checked(backup_task *t, const char *object, buf *content); /* and reads it back */
/* The error for an object whose checksums are right, but whose content cannot be decoded. */
int catalog_malformed(backup_task *t, const char *object);
int catalog_read_manifest(backup_task *t, const char *name, backup_manifest *ret);
int catalog_read_part(backup_task *t, const backup_id *id, const uuid *host, backup_part *ret);
/* Returns ERR_CORRUPT if the listing has no object of that name and size. */
int catalog_check_file(backup_task *t, const object_listing *stored, const char *name,
                       uint64_t size);
/* Checks that the destination has that node's part, and all its SSTables with their sizes. */
int catalog_check_host(backup_task *t, const backup_id *id, const uuid *host);
