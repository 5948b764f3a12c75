/* container_role.h: the credentials of a container, from the agent of EKS Pod Identity or of ECS.
 * Only a destination with credentials=pod-identity or credentials=task-role uses this.
 *
 * Thread and errors: as in credential_service.h.
 */
#pragma once
#include "server/backup/destination/credential_service.h"

typedef struct container_role {
    credential_source source;
    const credential_client *client;
    const char *url;
    const char *token; /* NULL: the agent needs none */
    err_info error;    /* why the URL or the token is unusable; its code is 0 if both are usable */
} container_role;

/* Initializes a credential source (credential_cache.h) for the container, and sends no request. It
 * reads the token into the arena. Call it for each use, because Kubernetes renews the token. */
void container_role_init(container_role *p, const credential_client *client, arena *a);

/* The agent's URL, from the values of the two variables that can name it. Any of the three may be
 * NULL. */
const char *container_role_url(const char *relative, const char *full, arena *a);
/* Whether the token may go to this URL: over HTTPS, or to loopback or an agent's own address. */
bool container_role_url_is_safe(const char *url);
