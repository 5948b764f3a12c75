/* directory.h: reads local files. Thread: it blocks. Errors: those of env.h. */
#pragma once
#include "server/backup/destination/destination.h"
#include "storage/core/directory.h"

/* Opens a file as a source. The caller closes it with file_close(ret->arg). */
int object_source_of_file(env *e, const char *path, object_source *ret, err_info *err);
