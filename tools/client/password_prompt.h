/* password_prompt.h: asks for a password, for every tool. */
#pragma once
#include "base/arena.h"
#include "base/errors.h"

/* Asks on the terminal without an echo, or without one reads a line of standard input. *ret is a
 * string in the arena, without a byte-order mark or a line end. Fails with ERR_CONFIG. */
int password_ask(const char *prompt, arena *a, const char **ret, err_info *e);
