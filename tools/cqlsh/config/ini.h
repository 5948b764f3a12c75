/* ini.h: cqlshrc and credentials: [section], key = value (or key: value), # and ; comments; a line
 * that stands further in than its key goes on with the value. As Python's configparser reads them,
 * except that a comment may also follow a value after a blank.
 *
 * Owner:  entries live in the arena.
 * Thread: any; pure.
 * Errors: ERR_INVALID with a sentence that names the line.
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

/* text: UTF-8. path: for messages. */
int ini_parse(bytes text, const char *path, arena *a, ini *ret, err_info *e);
/* The keys whose values may contain anything, and so have no comment. */
bool ini_is_verbatim(const char *key);
/* The last value of the key; NULL: none. */
const char *ini_find(const ini *f, const char *section, const char *key);
