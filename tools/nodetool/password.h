/* password.h: the password of the role that nodetool logs in as.
 *
 * A password file has the format of Cassandra's jmxremote.password: each line holds a role name,
 * white space and a password. The rest of the line, and lines that begin with '#', are ignored. A
 * password that contains white space is enclosed in double quotes, and ends its line.
 *
 * Errors: ERR_INVALID.
 */
#pragma once
#include "tools/nodetool/options.h"

/* Gets the password from -pwf, -pw or a prompt. *ret is NULL without -u or if the prompt gets no
 * answer; the caller frees it. */
int password_get(const nodetool_options *o, char **ret, err_info *err);
