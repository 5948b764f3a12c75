/* users.h: the cache of roles that have logged in, with their passwords and rights.
 *
 * A user stays while a connection or request refers to it. Of the others, the cache keeps the
 * auth_params.cached_logins that were used last.
 *
 * Thread: any worker; auth.lock guards what the workers share. Nothing here suspends.
 */
#pragma once
#include "cql/auth/levels.h"

/* What a user may do. Immutable once read, and shared by the workers. */
typedef struct rights {
    atomic_uint refs;
    arena mem;
    bool superuser;
    bool barred; /* from this data center */
    cidr_rule cidr;
    role_level level;
    roles roles; /* none: the role was dropped */
    map granted; /* resource name -> grant, of all roles together */
    int64_t read_us;
    unsigned changes; /* auth.changes before the read */
} rights;
rights *rights_new(const auth *a, env *e);
rights *rights_unref(rights *r); /* NULL is fine; returns NULL */

/* A resource on which a permission was still missing after the rights were read again. */
typedef struct cached_refusal {
    uint64_t resource_hash;
    int64_t until_us;
} cached_refusal;
enum { CACHED_REFUSALS = 8 };

/* One worker's cached copy of a user's rights. */
typedef struct worker_rights {
    rights *now;                  /* NULL: this worker has not needed them yet */
    unsigned changes;             /* they are valid for this auth.changes */
    int64_t refresh_us, until_us; /* when they are read again, and when they expire */
    bool reading, failing;
    int64_t wait_until_us; /* requests wait no longer for the running read */
    co_event read;
    cached_refusal refusals[CACHED_REFUSALS]; /* indexed by the hash modulo CACHED_REFUSALS */
} worker_rights;

/* A password that bcrypt has verified. */
typedef struct cached_login {
    credentials of; /* of.exists is false if no login is cached */
    password_digest digest;
    int64_t retry_us; /* system_auth was unavailable, and is not asked again before this */
} cached_login;

struct user {
    auth *auth;
    char *name;
    int64_t created;                /* credentials.created */
    _Atomic int64_t cidr_log_us[2]; /* when a forbidden and an allowed address may be logged next */
    /* Under auth.lock: */
    unsigned refs;
    list link; /* auth.used_users or auth.idle_users */
    cached_login login;
    rights *latest; /* the latest rights that any worker has read */

    unsigned workers;
    worker_rights at[];
};

cached_login users_recall(auth *a, bytes name);
/* Caches a successful login, and returns a reference to its user. */
user *users_enter(auth *a, const env *e, bytes name, const cached_login *login);
/* Reports what system_auth holds for a role: a cached login that differs from it is forgotten. */
void users_compare(auth *a, bytes name, const credentials *stored);
/* Call these after a statement on this node has altered or dropped a role, so that the old state is
 * not used again, even while system_auth is unavailable. */
void users_note_altered(auth *a, const char *name);
void users_note_dropped(auth *a, env *e, const char *name);
