/* ini.h: parses cqlshrc and credentials files: [section], key = value (or key: value), and comments
 * that begin with # or ;. A line that is indented further than its key continues the value. This
 * matches Python's configparser, except that a comment may also follow a value after a space.
 *
 * Owner:  entries live in the arena.
 * Thread: any; pure.
 * Errors: ERR_INVALID with a message that names the line.
 */
#pragma once
#include "base/arena.h"
#include "base/errors.h"

typedef struct ini_entry {
    const char *section, *key, *value;
    unsigned line;
} ini_entry;

typedef struct ini {
    const char *path;
    uint32_t n;
    ini_entry *entries;
} ini;

/* `text` is UTF-8. `path` is used in messages. */
int ini_parse(bytes text, const char *path, arena *a, ini *ret, err_info *e);
/* Parses `key = value` lines into *ret. Unlike in ini_parse, the file needs no section, and no
 * value continues on the next line. */
int ini_parse_flat(bytes text, const char *path, arena *a, ini *ret, err_info *e);
/* Whether the key's value may contain any character, and so cannot be followed by a comment. */
bool ini_is_verbatim(const char *key);
/* Returns the last value of the key, or NULL if it has none. */
const char *ini_find(const ini *f, const char *section, const char *key);
