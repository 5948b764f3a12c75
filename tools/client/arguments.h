/* arguments.h: the command-line arguments that say where a tool connects and how it logs in. */
#pragma once
#include "base/arena.h"
#include "base/errors.h"
#include "tools/client/options.h"

/* Parses HOST, HOST:PORT, an IPv6 address, or [ADDRESS]:PORT. It modifies the text and keeps a
 * pointer to it. Fails with ERR_INVALID. */
int client_parse_address(client_options *c, char *text, err_info *e);
/* Reads the password from the file's first line. Fails with ERR_INVALID. */
int client_read_password(client_options *c, const char *path, arena *a, err_info *e);
