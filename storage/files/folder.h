/* folder.h: a table's directory, and the marker that shows that this node manages its files.
 *
 * An empty file IN_USE is created before the first SSTable of a directory. Snapshots do not contain
 * it, so a directory that a backup tool has replaced can be told from one that has lost a file.
 *
 * Thread: any; these functions block on the disk.
 */
#pragma once
#include "base/uuid.h"
#include "runtime/env.h"

#define FOLDER_MARKER "IN_USE"

/* Creates the directory and its marker. The caller syncs them. */
int folder_mark(env *e, const char *path, err_info *err);
/* Removes a dropped table's marker, and its directory unless that holds something else. */
void folder_remove(env *e, const char *path);
/* The table id at the end of a directory's name. */
bool folder_table_id(const char *directory, uuid *ret);
/* Whether the directory has the form <keyspace>/<table>.<index>-<id>. Returns false for NULL. */
bool folder_is_index(const char *directory);
