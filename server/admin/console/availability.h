/* availability.h: the management port shows table data only to callers that the CQL port would
 * admit. */
#pragma once
#include "server/admin/request/request.h"

/* Why the configuration, or the CQL port's address or encryption, excludes this caller; NULL if
 * nothing does. Logins and permissions are checked elsewhere. */
const char *console_unavailable_reason(const admin_request *q);
