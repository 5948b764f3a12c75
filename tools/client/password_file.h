/* password_file.h: reads a file that holds a password, for every tool. The caller parses the text.
 *
 * Errors: ERR_INVALID. The message has only the reason; the caller names the file.
 */
#pragma once
#include "base/arena.h"
#include "base/errors.h"

typedef enum password_extent {
    PASSWORD_WHOLE_FILE,
    PASSWORD_FIRST_LINE /* does not wait for the end of a pipe or a terminal */
} password_extent;

/* Reads the file, or standard input if path is NULL. *ret is a string in the arena. It is UTF-8,
 * whatever encoding unicode_of_file() has found, but keeps no-break spaces, which a password may
 * contain. Its lines end in LF or CRLF. */
int password_file_read(const char *path, password_extent extent, arena *a, char **ret, err_info *e);
