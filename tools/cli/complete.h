/* complete.h: what the old shell offers when Tab is pressed: commands, then names and attributes.
 */
#pragma once
#include "tools/terminal/completions.h"

/* user: the struct cli. */
void complete_statement(void *user, bytes before, completions *ret);
