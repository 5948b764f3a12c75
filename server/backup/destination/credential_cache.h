/* credential_cache.h: the temporary credentials that all tasks and lanes of a node share.
 *
 * The cache renews them shortly before they expire, with one request at a time. If that fails, it
 * serves them until they expire. It holds only one set, because the destination's URL and the
 * process's environment choose the source, the role and the service, and neither changes.
 *
 * Owner:  the node. Thread: a plain stack of any thread; credential_cache_get blocks.
 * Errors: those of the source; ERR_CANCELLED once *stop is true.
 */
#pragma once
#include "server/backup/destination/credentials.h"

typedef struct credential_cache credential_cache;

credential_cache *credential_cache_new(env *e);
credential_cache *credential_cache_free(credential_cache *c); /* returns NULL */

/* A service that issues temporary credentials. */
typedef struct credential_source credential_source;
struct credential_source {
    /* Makes one attempt to get credentials, with their strings in the arena. ERR_UNAVAILABLE: a
     * retry may succeed. */
    int (*fetch)(credential_source *s, arena *a, s3_credentials *ret, err_info *err);
    /* A hash of what the source presents to the service. A change makes a renewal due. */
    uint64_t revision;
    /* The service returns the same credentials until it has renewed them itself. They are served
     * beyond their expiry time, until the bucket calls them invalid. */
    bool repeats;
    const atomic_bool *stop;
};

/* Gets the node's credentials, with their strings in the arena. It makes at most one attempt to
 * renew them. If another thread is renewing them and there are none to serve meanwhile, it waits
 * for that thread. */
int credential_cache_get(credential_cache *c, credential_source *s, arena *a, s3_credentials *ret,
                         err_info *err);

/* Whether the attempts of all tasks have found the service unavailable for 25 s. A task should then
 * not retry: an attempt can take seconds, and other tasks may be waiting for this one. */
bool credential_cache_has_long_outage(credential_cache *c);

/* Makes a renewal due if the cache still holds these credentials, which the bucket has refused.
 * If the bucket has called them invalid, they are no longer served when that renewal fails. */
void credential_cache_note_refusal(credential_cache *c, const s3_credentials *refused,
                                   bool are_invalid);
