/* health.h: whether backups are taken and commit logs uploaded, and what the storage reports for
 * that. Thread: worker 0. */
#pragma once
#include "server/core/node.h"

typedef struct backups backups;

typedef struct backup_health {
    int64_t succeeded_ms; /* when the newest complete backup began; 0: none is known */
    int64_t next_ms;      /* the next scheduled backup; 0 if there is none */
    /* Why the last backup failed, or NULL if it succeeded. Valid until the caller suspends. */
    const char *failure;
    bool overdue;
    /* Why the last check found no complete backup, or NULL. Valid until the caller suspends. */
    const char *missing;
    /* An object that was found damaged and still is, or NULL. Valid until the caller suspends. */
    const char *damaged;
    bool is_checking;     /* a check of the destination is running */
    int64_t log_until_ms; /* this node's commit log is uploaded up to here; 0: not yet, or off */
    bool log_behind;
} backup_health;
backup_health backups_get_health(const backups *b);
/* Starts a check of the destination, unless the last one is recent enough or no backup is known. */
void backups_check_presence(backups *b, int64_t max_age_us);

/* For storage_options.archiving.ship; arg is the node. */
int co_fn backups_ship_segment(void *arg, const char *path, uint64_t size, err_info *err);
/* For storage_options.archiving.gives_up. */
bool co_fn backups_give_up_segment(void *arg, uint64_t waiting_bytes);
/* Records that a table's rows change outside the commit log, so that no later point in time can be
 * restored until the next backup. Call it only after the coordinator has opened. */
void co_fn backups_note_unlogged(backups *b, const uuid *table);
