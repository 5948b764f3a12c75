/* directory.h: creates and lists directories. Blocking calls, any thread. */
#pragma once
#include "base/arena.h"
#include "runtime/env.h"

/* Creates a directory and its missing parents, so that their names survive a power failure. */
int directory_make(env *e, const char *path, err_info *err);

typedef struct directory_entries {
    arena *arena;
    unsigned n;
    const char **names;
} directory_entries;
/* Lists the names in a directory, into the arena. */
int directory_read(env *e, const char *path, arena *a, directory_entries *ret, err_info *err);
