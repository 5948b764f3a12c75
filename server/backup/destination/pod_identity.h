/* pod_identity.h: the credentials of a pod's service account, from the agent of EKS Pod Identity.
 * Only a destination with credentials=pod-identity uses this.
 *
 * Thread and errors: as in credential_service.h.
 */
#pragma once
#include "server/backup/destination/credential_service.h"

typedef struct pod_identity {
    credential_source source;
    const credential_client *client;
    const char *url, *token;
    err_info error; /* why the URL or the token is unusable; its code is 0 if both are usable */
} pod_identity;

/* Initializes a credential source (credential_cache.h) for the pod, and sends no request. It reads
 * the token into the arena. Call it for each use, because Kubernetes renews the token. */
void pod_identity_init(pod_identity *p, const credential_client *client, arena *a);

/* Whether the token may go to this URL: over HTTPS, or to loopback or the agent's own address. */
bool pod_identity_url_is_safe(const char *url);
