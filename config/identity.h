/* identity.h: the format of ldap_options.search_password_file. */
#pragma once
#include "base/bytes.h"
#include "base/errors.h"

/* Returns the only line of the file's content that is not blank. Spaces in that line belong to the
 * password. ERR_CONFIG: there is no such line, or there are several. No message quotes the file. */
int config_parse_search_password(bytes content, const char *path, bytes *ret, err_info *e);
