/* complete.h: Tab completion in cassandra-cli: commands, then names and attributes. */
#pragma once
#include "tools/terminal/completions.h"

/* `user` is the struct cli. */
void complete_statement(void *user, bytes before, completions *ret);
