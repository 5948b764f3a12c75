/* load.h: one run of sstableloader. */
#pragma once
#include "runtime/env.h"
#include "tools/loader/options.h"

/* Reports and skips what it cannot load. Returns how many such failures there were, or the error
 * that has ended the run. */
int load_run(env *e, const loader_options *o, arena *a, err_info *err);
