/* role.h: for handlers that act with a role's permissions on data. */
#pragma once
#include "server/admin/internal.h"

/* With an authenticator, logs in a caller that admin_login has let pass without a login.
 * ERR_BAD_CREDENTIALS: it has sent no credentials, or wrong ones. access.c */
int co_fn access_require_role(admin_request *q);
