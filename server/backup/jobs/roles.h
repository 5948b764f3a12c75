/* roles.h: the roles and permissions of a backup, as rows of system_auth without timestamps.
 *
 * A restore writes them as new, so they also return after a DROP ROLE or a DROP KEYSPACE.
 *
 * Thread: worker 0. Format: docs/internals/formats.md, "backup".
 */
#pragma once
#include "server/backup/catalog/task.h"

int co_fn roles_save(backup_task *t, buf *out);
/* ERR_CORRUPT: the saved rows do not fit system_auth. */
int roles_check(backup_task *t, bytes saved);
/* Adds the roles and permissions that the cluster lacks. With `replace`, it also overwrites those
 * that it has. *ret_written counts the roles. */
int co_fn roles_restore(backup_task *t, bytes saved, bool replace, unsigned *ret_written);
