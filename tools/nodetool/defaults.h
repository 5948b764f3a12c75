/* defaults.h: the options for connecting that the command line leaves out.
 *
 * They come from the variables ILION_NODETOOL_HOST and so on, and then from a file with lines such
 * as `host = db1`. The file is $ILION_NODETOOL_RC, or else ~/.cassandra/nodetoolrc if that exists.
 * The variables have the product's name, because scripts export their own NODETOOL_HOST.
 *
 * Owner:  the strings live in the arena or the environment.
 * Errors: ERR_INVALID. A message names the variable, or the file and the line. It never quotes
 *         them, because a mistyped line may hold a password.
 */
#pragma once
#include "base/arena.h"
#include "tools/nodetool/options.h"

/* Fills in the connection options that the command line has left out, from the environment and then
 * from the nodetoolrc file. Lists in o->origins where the added options are from. */
int defaults_apply(nodetool_options *o, arena *a, err_info *err);
