/* password_file.h: reads a file that holds a password, for every tool. The caller parses the text.
 *
 * Errors: ERR_CONFIG. The message has only the reason; the caller names the file.
 */
#pragma once
#include "base/arena.h"
#include "base/errors.h"

typedef enum password_extent {
    PASSWORD_WHOLE_FILE,
    PASSWORD_FIRST_LINE /* does not wait for the end of a pipe or a terminal */
} password_extent;

/* Reads the file, or standard input if path is NULL. *ret is a string in the arena. It is UTF-8
 * without a byte-order mark, and otherwise unchanged: its lines may end in LF, CRLF or CR. */
int password_file_read(const char *path, password_extent extent, arena *a, char **ret, err_info *e);
