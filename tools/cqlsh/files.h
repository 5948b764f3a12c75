/* files.h: helpers for files whose paths the user gives. */
#pragma once
#include "base/arena.h"
#include "base/errors.h"

/* Expands "~/x" to a path in the home directory. */
char *file_path(arena *a, const char *path);
bool file_exists(const char *path);
/* Whether the current user owns the file and no other user can read it. Also returns true if the
 * file does not exist. */
bool file_is_private(const char *path);
/* Reads a small file, and converts it to UTF-8 from the encoding that is detected. */
int file_read(const char *path, arena *a, bytes *ret, err_info *e);
