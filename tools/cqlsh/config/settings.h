/* settings.h: reads the shell's settings from cqlshrc, the credentials file, the environment and
 * the command line. An invalid setting is an error, and an unsafe one causes a warning. */
#pragma once
#include "tools/cqlsh/config/options.h"

int settings_read(int argc, char **argv, arena *a, options_shell *o, err_info *e);
/* Completes the settings that are needed only to connect: trusted certificates and the password. */
int settings_complete(options_shell *o, arena *a, err_info *e);
