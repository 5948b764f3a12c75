/* status.h: whether the services that prove identities work, for the metrics and the verdict. */
#pragma once
#include <stdbool.h>

typedef struct service_status {
    bool is_directory;   /* false: the status is of the token issuer's keys */
    const char *name;    /* the server's URL, or the issuer */
    const char *failure; /* of the last attempt; NULL: it has succeeded, or there was none */
    bool stops_logins;   /* it fails, and no other server or older keys can replace it */
} service_status;

typedef struct service_statuses {
    unsigned n;
    service_status *at;
} service_statuses;
