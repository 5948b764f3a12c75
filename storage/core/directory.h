/* directory.h: directories that are there after a power failure. Blocking calls, any thread. */
#pragma once
#include "runtime/env.h"

/* Makes one whose name survives a power failure, as do those above it that were missing. */
int directory_make(env *e, const char *path, err_info *err);
