/* run.h: the functions that run the commands; see command.h. */
#pragma once
#include "tools/cli/cli.h"

#define X(name, words, syntax, run) int run(cli *c, const statement *s, err_info *e);
COMMANDS(X)
#undef X
