/* endpoint.h: an endpoint of the management port, and the permission that it declares.
 *
 * Thread: endpoints are constant; handlers run on worker 0.
 */
#pragma once
#include <stdbool.h>

#include "runtime/env.h"

/* What a role needs; access.c checks it and docs/operate/management-port.md explains it. */
typedef enum admin_permission {
    ADMIN_UNDECLARED, /* always refused */
    ADMIN_PUBLIC,     /* needs no login; for static files, which hold no data */
    ADMIN_MONITOR,    /* needs no permission */
    ADMIN_READ,       /* SELECT on ALL MBEANS */
    ADMIN_READ_DATA,  /* the same, and SELECT on the table, or on ALL KEYSPACES if none is named */
    ADMIN_MODIFY,     /* MODIFY on ALL MBEANS: changes a setting */
    ADMIN_EXECUTE,    /* EXECUTE on ALL MBEANS: runs an operation */
    ADMIN_LOAD_DATA,  /* the same, and MODIFY on the table */
    ADMIN_BACKUP,     /* EXECUTE on MBEAN 'backup' */
    ADMIN_DELETE_BACKUP, /* MODIFY on MBEAN 'backup' */
    ADMIN_RESTORE,       /* EXECUTE on MBEAN 'restore', and permissions on the data */
    ADMIN_SECRET,        /* a superuser, or an operator without a login; it is never relayed */
} admin_permission;

typedef struct admin_request admin_request;

enum { ENDPOINT_PARAMS_MAX = 15 };

typedef struct endpoint_param {
    const char *name, *description;
} endpoint_param;

typedef struct admin_endpoint {
    const char *method, *path;
    /* If the result is negative, q->err holds the error. Otherwise q->json or q->text is the
     * answer. */
    int co_fn (*handler)(admin_request *q);
    admin_permission permission;
    const char *permission_name, *description;
    endpoint_param params[ENDPOINT_PARAMS_MAX]; /* others are refused */
} admin_endpoint;

/* Whether it takes the parameter `node`, and so can run on another node. */
bool endpoint_is_relayed(const admin_endpoint *e);
bool endpoint_knows(const admin_endpoint *e, const char *param);
