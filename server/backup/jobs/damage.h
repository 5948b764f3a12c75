/* damage.h: finds damaged objects, and marks them in the destination (catalog/records.h).
 *
 * A verification or a restore marks what it finds, but only on a node that may write there. The
 * next backup uploads a marked SSTable again if the node still has it, and removes its marks. Other
 * marks stay until a verification finds the object intact, or the backup is purged.
 *
 * Thread: functions that take a task block; the rest is pure.
 */
#pragma once
#include "base/map.h"
#include "server/backup/catalog/catalog.h"

typedef struct lost_object {
    const char *name, *why;
} lost_object;
typedef struct lost_objects {
    unsigned n;
    lost_object *p;
} lost_objects;
void lost_objects_add(lost_objects *l, lost_object x, arena *a); /* copies the texts */

/* Whether an error of reading an object is the object's fault. A changed header looks like another
 * key, so this holds only for a node that can read the backup's manifest. */
static inline bool is_object_fault(int code)
{
    return code == ERR_CORRUPT || code == ERR_NOT_FOUND || code == ERR_CONFIG;
}

/* ERR_NO_SPACE unless the data directory has room for so many bytes, and for the node's writes. */
int task_check_space(backup_task *t, uint64_t bytes);
/* Downloads an SSTable to an empty file that can also be read, and checks all its blocks. */
int co_fn sstable_object_download(backup_task *t, const char *name, uint64_t size, file *to);
/* Like sstable_object_download, but to a temporary file. If there is no space for it, does a
 * shallow check that verifies only the checksums. */
int co_fn sstable_object_check(backup_task *t, const char *name, uint64_t size,
                               bool *ret_is_shallow);

typedef struct damage_report {
    const backup_manifest *manifest;
    lost_objects lost;
    bool is_all; /* the backup's other objects are intact, and lose their marks */
} damage_report;
/* A task_fn of a report: marks its backup, and those that share a lost SSTable. */
int damage_mark(backup_task *t, void *arg);
/* On worker 0: logs the report, and marks it if the node may write. Keeps the task's error. */
void co_fn damage_remember(backup_task *t, damage_report d);
/* Marks each backup in which an SSTable of these nodes is missing or is a key of `lost`. A failure
 * is only logged. */
void damage_mark_sstables(backup_task *t, const backup_host *hosts, unsigned n, const map *lost);
