/* directory.h: reads local files and directories. Thread: these block. Errors: those of env.h. */
#pragma once
#include "server/backup/destination/destination.h"

typedef struct directory_entries {
    arena *arena;
    unsigned n;
    const char **names;
} directory_entries;
int directory_read(env *e, const char *path, arena *a, directory_entries *ret, err_info *err);
/* Opens a file as a source. The caller closes it with file_close(ret->arg). */
int object_source_of_file(env *e, const char *path, object_source *ret, err_info *err);
