/* damage.h: finds damaged objects, and remembers them in the destination.
 *
 *   backups/<name>/damaged.<object, with '=' for '/'>   an empty mark
 *
 * A verification or a restore marks what it finds, but only on a node that may write there. The
 * next backup uploads a marked SSTable again if the node still has it, and removes its marks. Other
 * marks stay until a verification finds the object intact, or the backup is deleted.
 *
 * Thread: functions that take a task block; the rest is pure.
 */
#pragma once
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
int sstable_object_download(backup_task *t, const char *name, uint64_t size, file *to);
/* Like sstable_object_download, but to a temporary file. If there is no space for it, does a
 * shallow check that verifies only the checksums. */
int sstable_object_check(backup_task *t, const char *name, uint64_t size, bool *ret_is_shallow);

/* Adds the marks of a backup. With is_all, it also removes those of other objects. */
int damage_mark(backup_task *t, const char *backup, const lost_objects *lost, bool is_all);
/* Returns the object that a name below backups/ marks as damaged, and sets *ret_backup to its
 * backup. Returns NULL if the name is not a mark. */
const char *damage_marked_object(const char *name, const char **ret_backup, arena *a);
