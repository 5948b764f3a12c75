/* directory.h: creates directories that survive a power failure. Blocking calls, any thread. */
#pragma once
#include "runtime/env.h"

/* Creates a directory and its missing parents, so that their names survive a power failure. */
int directory_make(env *e, const char *path, err_info *err);
