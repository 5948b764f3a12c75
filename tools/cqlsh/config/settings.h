/* settings.h: all that tells the shell what to do, read from where it stands: cqlshrc, credentials,
 * the environment, the command line. What cannot be used is an error; what is unsafe, a warning. */
#pragma once
#include "tools/cqlsh/config/options.h"

int settings_read(int argc, char **argv, arena *a, options_shell *o, err_info *e);
/* What only a shell that connects needs: whom to trust, a password. */
int settings_complete(options_shell *o, arena *a, err_info *e);
