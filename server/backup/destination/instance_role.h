/* instance_role.h: the credentials of an EC2 instance's role, from version 2 of the instance
 * metadata service (IMDSv2). Only a destination with credentials=instance-role uses this.
 *
 * Thread and errors: as in credential_service.h.
 */
#pragma once
#include "server/backup/destination/credential_service.h"

typedef struct instance_role {
    credential_source source;
    const credential_client *client;
} instance_role;

/* Initializes a credential source (credential_cache.h) for the instance's role. It sends no
 * request. */
void instance_role_init(instance_role *role, const credential_client *client);
