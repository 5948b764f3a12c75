/* auth.h: roles and their permissions, which are stored in system_auth.
 *
 * A front end checks a name and a password (login.c) and names the user in its requests. What a
 * user may do is read from system_auth (roles.c, grants.c) and cached (users.c, rights.c). Every
 * operation is checked against it before it runs (access.h). The statements about roles and
 * permissions run here, too.
 *
 * Owner:  auth: one per cql.
 * Thread: any worker.
 * Errors: ERR_BAD_CREDENTIALS, ERR_UNAUTHORIZED, ERR_INVALID, and those of reading and writing.
 */
#pragma once
#include <pthread.h>

#include "cql/auth/cidr.h"
#include "cql/auth/hash_queue.h"
#include "cql/auth/login.h"
#include "cql/auth/password.h"
#include "cql/auth/resource.h"
#include "cql/statement/exec.h"
#include "runtime/background.h"
#include "runtime/token_bucket.h"

#define DEFAULT_PASSWORD "cassandra"

/* How long a request waits for system_auth when it can fall back on the cache. */
enum { AUTH_PATIENCE_US = 500000 };

typedef struct login_log { /* login_log.c */
    int64_t period_end_us;
    unsigned lines; /* in this period */
    bool logged[HASH_BUCKETS];
    uint64_t omitted; /* failures since the last line */
} login_log;

typedef struct paging_key { /* masked_select.c */
    bool exists;
    uint8_t id[8], secret[32];
} paging_key;

/* The rate limiter of a service level on this node. It never moves in memory, because requests wait
 * on its bucket. */
typedef struct level_rate {
    char *level; /* the service level's name; NULL: the entry is unused */
    token_bucket bucket;
} level_rate;

typedef struct level_cache { /* level_cache.c */
    level_rate rates[SHARE_LEVELS_MAX];
    struct level_copy *copy; /* NULL: none was read yet */
    int64_t next_read_us;
    bool is_failing;
    atomic_bool is_retrying;
    atomic_uint reads;
} level_cache;

enum { REVOKED_LOGINS = 256 };
typedef struct session_table { /* sessions.c */
    list all;                  /* those that are not revoked */
    map by_key;
    password_digest revoked[REVOKED_LOGINS]; /* a ring of the last names and passwords */
    size_t n_revoked;
    void co_fn (*close_revoked)(void *arg);
    void *arg;
} session_table;

typedef struct auth {
    auth_params params;
    _Atomic bool has_written_roles;
    _Atomic unsigned changes; /* counts this node's statements; cached rights expire with each */
    /* The number of refreshes running on all workers. cql_stop_logins waits for them. */
    atomic_uint refreshes;
    hash_queue hashing;
    _Atomic int64_t throttled_until_us[HASH_BUCKETS]; /* by hash_ticket.name; login.c */
    background tasks; /* worker 0; its env is NULL until cql_start_logins */

    pthread_mutex_t lock; /* guards the following members */
    map users;            /* by name: the newest role of that name that has logged in */
    list used_users, idle_users;
    unsigned n_idle_users;
    bool has_secret;
    password_digest secret;
    login_log failures;
    session_table sessions;
    struct {
        password_hash hash; /* of the default role, when it was last checked */
        bool matches;
    } default_password;
    paging_key paging_key; /* the last that was used */
    level_cache levels;
    struct {
        arena mem;
        map counts;                                    /* name -> cidr_count */
        estimated_histogram latencies[CIDR_LATENCIES]; /* shared without the lock */
    } cidr;
} auth;

auth *auth_new(void);
auth *auth_free(auth *a);
typedef struct auth_values {
    unsigned n;
    const bytes *at;
} auth_values;
#define VALUES(array) ((auth_values){ARRAY_LEN(array), (array)})
#define VALUE(one) ((auth_values){1, &(one)})
#define NO_VALUES ((auth_values){0, NULL})
/* Runs one of the node's own statements on system_auth: a SELECT, INSERT, UPDATE or DELETE. A write
 * supersedes what is stored, whichever clock has dated that. ret may be NULL. */
int co_fn auth_query(cql *q, const request *rq, const char *text, auth_values values,
                     cql_result *ret);
/* The same for a write whose cause has happened already. If too few replicas are up for its level,
 * one suffices, and the others get hints. */
int co_fn auth_write_anyway(cql *q, const request *rq, const char *text, auth_values values);
/* auth_texts_of returns the elements of a set<text>, which may be null. auth_set_of builds such a
 * set from string literals. */
const char **auth_texts_of(bytes set, arena *a, unsigned *ret_n);
bytes auth_set_of(const ast_terms *strings, arena *a);

/* ---- statements ---- */
/* Whether the node runs the statement to restore a backup's roles (cql/planned.h). It acts as a
 * superuser that is none of the roles, and stores what the backup has, whatever this cluster's
 * authorizer, data centers and cost of bcrypt are. An empty hash removes the password. Granting and
 * revoking can be repeated. A client's execution always has a cql_client. */
static inline bool auth_is_restoring(const exec *x)
{
    return !x->client && !x->rq.client && !x->rq.user;
}
/* These execute the statements about roles and permissions. */
int co_fn execute_auth(exec *x, cql_result *ret);
int co_fn execute_role_statement(exec *x, cql_result *ret);
int co_fn execute_grant_statement(exec *x, cql_result *ret);
int co_fn execute_identity_statement(exec *x);
/* Executes a SELECT that has statement.masks, whether or not they apply to the user. */
int co_fn execute_masked_select(exec *x, cql_result *ret);
/* Call it after a keyspace or table was created (`made`) or dropped. Grants the creator all
 * permissions on it, or revokes all grants on the dropped resource. */
int co_fn auth_follow(cql *q, request *rq, bool made, const resource *on);
/* Initializes a result with these columns. The caller adds the rows. */
void auth_answer(exec *x, unsigned n, const column_spec *columns, cql_result *ret);

/* ---- what a user may do (rights.c) ---- */
/* Loads the rights of rq->user on this worker, unless they are cached. Fails only if the node has
 * never read them. The user_* functions below need it, and do not suspend. */
int co_fn auth_load_rights(cql *q, request *rq);
/* The same, for a request that is about to run. Returns ERR_UNAUTHORIZED if the role may not use
 * this data center, or may not connect from the client's address. */
int co_fn auth_learn(cql *q, request *rq);
/* Reads the user's rights again, and returns whether they now include the permission. Call it when
 * the cached rights lack a permission, which may be new: the creator of a table gets its
 * permissions through another node. As in Cassandra, a refusal is then cached for its resource. */
bool co_fn auth_recheck_permission(cql *q, const request *rq, permission p, const resource *on);
bool user_is_superuser(const request *rq);
/* Whether `role` is the user's own role, or one that is granted to it. */
bool user_has_role(const request *rq, const char *role);
/* Returns ERR_UNAUTHORIZED, for a user whose role was dropped after the login. */
int user_refuse_dropped(const request *rq);
/* Returns the permissions that the user's roles hold on exactly this stored resource name. */
unsigned user_granted(const request *rq, bytes resource_name);

/* ---- roles (roles.c) ---- */
typedef struct role {
    const char *name; /* NULL if the role does not exist */
    bool superuser, login;
    unsigned n_of;
    const char **of; /* roles granted to it */
} role;
typedef struct roles {
    unsigned n;
    role *at;
} roles;
bool roles_have(const roles *all, const char *name);
bool roles_have_superuser(const roles *all);
int co_fn role_read(cql *q, const request *rq, const char *name, role *ret);
int co_fn roles_read_all(cql *q, const request *rq, roles *ret);
/* Reads the role, the roles granted to it and, if `recursive`, the roles granted to those. ret->n
 * is 0 if the role does not exist. */
int co_fn roles_read_of(cql *q, const request *rq, const char *name, bool recursive, roles *ret);

/* Returns ERR_INVALID if this is not a valid role name. */
int role_check_name(const request *rq, bytes name);
/* The data centers that a role is limited to. If n is 0, all are allowed. */
typedef struct datacenters {
    unsigned n;
    const char **at; /* sorted */
} datacenters;
int co_fn role_read_datacenters(cql *q, const request *rq, const char *name, datacenters *ret);
/* The key of a role in system_auth.network_permissions. */
bytes role_network_key(const char *name, arena *a);

/* What a login needs to know of a role. */
typedef struct credentials {
    bool exists, can_login;
    /* The timestamp of the row's marker, which CREATE ROLE writes and ALTER ROLE does not. It tells
     * a role from an earlier one of the same name. */
    int64_t created;
    password_hash hash;
    bool unusable_hash; /* one is stored, but it is malformed or too costly, and `hash` is empty */
} credentials;
static inline bool credentials_have_password(const credentials *c)
{
    return c->hash.text[0] || c->unusable_hash;
}
int co_fn credentials_read(cql *q, const request *rq, bytes name, credentials *ret);
/* The stored partition of one role, or (key null) the first of the table. With `everywhere`, the
 * read asks every node of the ring, and repairs them all. */
int co_fn roles_read_stored(cql *q, const request *rq, bytes key, bool everywhere,
                            read_result **ret);
/* Sends a mutation of system_auth.roles to every node of the ring. */
int co_fn roles_write_everywhere(cql *q, const request *rq, const mutation *m, consistency cl);

/* ---- identities (identities.c) ---- */
/* Sets *ret to NULL if the identity has no role. */
int co_fn identity_read_role(cql *q, const request *rq, bytes identity, const char **ret);
int co_fn identities_drop_role(exec *x, const char *name);

/* ---- networks (cidr_rules.c) ---- */
typedef struct cidr_rule {
    unsigned n_allowed; /* 0: all addresses */
    const char **allowed;
    cidr_groups groups; /* all of them, if a check needs them */
} cidr_rule;
int co_fn cidr_read_rule(cql *q, request *rq, const char *role, bool superuser, cidr_rule *ret);
/* Checks rq->client. ERR_BAD_CREDENTIALS at a login, otherwise ERR_UNAUTHORIZED. */
int cidr_check(auth *a, const request *rq, const cidr_rule *rule, bool at_login);
/* The same at a login, after auth_load_rights. */
int auth_check_address(cql *q, const request *rq);
int co_fn cidr_check_options(exec *x, const ast_role *ast);
int co_fn cidr_write_rule(exec *x, const ast_role *ast);
int co_fn cidr_drop_rule(exec *x, const char *role);

/* ---- permissions (grants.c) ---- */
typedef struct grant {
    const char *role, *resource;
    unsigned mask;
    bool follows_schema; /* its resource has just been created or dropped */
} grant;
typedef struct grants {
    unsigned n;
    grant *at;
} grants;
/* Reads the grants of a role, or of all roles if `role` is NULL. */
int co_fn grants_read(cql *q, const request *rq, const char *role, grants *ret);
/* The permissions in a value of role_permissions.permissions, which may be null. */
unsigned grant_mask_of(bytes set, arena *a);
/* Both set *ret_had to the permissions in g->mask that the role had before. */
int co_fn grant_add(cql *q, const request *rq, const grant *g, unsigned *ret_had);
int co_fn grant_take(cql *q, const request *rq, const grant *g, unsigned *ret_had);
/* Revokes all permissions that are granted to a role. */
int co_fn grants_drop_role(cql *q, const request *rq, const char *role);
/* Revokes all grants on a table, function or role, or on a keyspace with its tables and functions.
 */
int co_fn grants_drop_resource(cql *q, const request *rq, const resource *r);
/* Grants the creator of a resource all permissions on it. */
int co_fn grant_to_maker(cql *q, const request *rq, const resource *r);

/* ---- logins (login.c, external_login.c, login_log.c, default_role.c) ---- */
/* The role that an external service has admitted a client to. */
typedef struct external_role {
    bytes name; /* null: the client was refused */
    credentials stored;
    const char *refusal; /* the reason, for the log; may be NULL */
    bool is_undecided;   /* the service has failed */
} external_role;
/* Asks the external identity services (LDAP or tokens) which role a login gets, for a name that has
 * no stored password. A refusal is not an error. Errors: ERR_UNAVAILABLE if the service fails, and
 * ERR_ROLES_UNREADABLE. */
int co_fn external_find_role(cql *q, request *rq, const login_attempt *attempt, external_role *ret);
/* Turns the error of a read of system_auth into ERR_ROLES_UNREADABLE. */
int login_cannot_authenticate(request *rq);
/* A digest of two byte strings, with a key that only this process has. */
password_digest auth_digest(auth *a, env *e, bytes first, bytes second);
/* The place in the hash queue of rq->client, acting as `name`. */
hash_ticket auth_ticket(auth *a, const request *rq, bytes name);
/* Waits for a turn and hashes a new password. */
int co_fn auth_make_hash(auth *a, const request *rq, bytes password, password_reach reach,
                         password_hash *ret);
/* A name that a client sent, escaped and cut for a message. */
const char *login_name_text(bytes name, arena *a);
/* After a statement has changed a role: if it is the default role, updates all its copies. */
void co_fn default_role_follow(cql *q, const request *rq, const char *name);
