/* file_modes.h: keeps other users of the machine out of the node's files, unless
 * world_readable_files is set. The group keeps read access, for backup tools.
 *
 * Thread: main, before there are others; the checks on any.
 */
#pragma once
#include "base/log.h"
#include "config/config.h"

/* Restricts access to all files that the process and its commands create from now on. */
void file_modes_restrict_new(const config *c);
/* Restricts access to the existing directories and logs. Logs what it changes, and what it cannot
 * change. */
void file_modes_restrict_existing(const config *c, logger *log);

/* Check whether this process could write to the path, after creating what is missing. The checks
 * themselves create nothing. */
int file_modes_check_directory(const char *path, err_info *err);
int file_modes_check_file(const char *path, err_info *err);
