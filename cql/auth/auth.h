/* auth.h: who may do what: roles and what is granted to them, kept in system_auth.
 *
 * A client's door takes a name and a password (login.c) and names the user in its requests. What a
 * user may do is read from system_auth (roles.c, grants.c) and kept by each worker for a while
 * (rights.c); every statement is held against it before it runs (authorize.c). The statements about
 * roles and permissions run here, too.
 *
 * Owner:  auth: one per cql. A user lives as long as that.
 * Thread: any worker.
 * Errors: ERR_BAD_CREDENTIALS, ERR_UNAUTHORIZED, ERR_INVALID, and those of reading and writing.
 */
#pragma once
#include <pthread.h>

#include "cql/auth/login.h"
#include "cql/auth/resource.h"
#include "cql/statement/exec.h"

enum { PASSWORDS_KEPT = 64, PASSWORD_DIGEST = 32 };

/* Passwords that were right a moment ago: connections come in crowds, and each costs tens of
 * milliseconds of the processor. */
typedef struct recent_password {
    uint8_t digest[PASSWORD_DIGEST];
    int64_t until_us;
} recent_password;

typedef struct auth {
    auth_params params;
    pthread_mutex_t lock; /* of what follows */
    map users;            /* by name: those who have logged in */
    bool has_secret;
    uint8_t secret[PASSWORD_DIGEST];
    recent_password recent[PASSWORDS_KEPT];
    unsigned next_recent;
    _Atomic unsigned changes; /* made by statements here: what is known of users is old */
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
/* One of the node's own statements about system_auth. */
int co_fn auth_query(cql *q, const request *rq, const char *text, auth_values values,
                     cql_result *ret);

/* ---- statements ---- */
/* May the user run it? */
int co_fn authorize_statement(exec *x, const statement *s);
/* Those about roles and permissions. */
int co_fn execute_auth(exec *x, cql_result *ret);
int co_fn execute_role_statement(exec *x, cql_result *ret);
int co_fn execute_grant_statement(exec *x, cql_result *ret);
/* For what does not come as a statement. */
int co_fn authorize(cql *q, request *rq, permission p, const resource *on);
/* A keyspace or table was made or dropped: its maker may do all with it, and nothing that was
 * granted stays behind. */
int co_fn auth_follow(cql *q, request *rq, bool made, const resource *on);
/* ERR_UNAUTHORIZED: nobody has logged in. */
int auth_check_user(const request *rq);
/* A result with these columns; the rows are the caller's to add. */
void auth_answer(exec *x, unsigned n, const column_spec *columns, cql_result *ret);

/* ---- what a user may do (rights.c) ---- */
user *auth_user(auth *a, const env *e, const char *name);
/* Sees to it that the worker knows. Those below need it, and do not suspend. */
int co_fn auth_learn(cql *q, request *rq);
bool user_is_superuser(const request *rq);
/* Itself, or a role that it has. */
bool user_has_role(const request *rq, const char *role);
/* The permissions that its roles hold on exactly this stored resource name. */
unsigned user_granted(const request *rq, bytes resource_name);
bool user_may(const cql *q, const request *rq, permission p, const resource *on);
/* The same, with Cassandra's sentence. */
int user_check(const cql *q, const request *rq, permission p, const resource *on);

/* ---- roles (roles.c) ---- */
typedef struct role {
    const char *name; /* NULL: there is none */
    bool superuser, login;
    const char *hash; /* of its password; NULL: it has none */
    unsigned n_of;
    const char **of; /* roles granted to it */
} role;
typedef struct roles {
    unsigned n;
    role *at;
} roles;
bool roles_have(const roles *all, const char *name);
int co_fn role_read(cql *q, const request *rq, const char *name, role *ret);
int co_fn roles_read_all(cql *q, const request *rq, roles *ret);
/* Itself, those granted to it and, if recursive, those granted to these. There is none: n is 0. */
int co_fn roles_read_of(cql *q, const request *rq, const char *name, bool recursive, roles *ret);

/* ---- permissions (grants.c) ---- */
typedef struct grant {
    const char *role, *resource;
    unsigned mask;
} grant;
typedef struct grants {
    unsigned n;
    grant *at;
} grants;
/* role NULL: of all. */
int co_fn grants_read(cql *q, const request *rq, const char *role, grants *ret);
/* ret_had: of `mask` what it had before. */
int co_fn grant_add(cql *q, const request *rq, const grant *g, unsigned *ret_had);
int co_fn grant_take(cql *q, const request *rq, const grant *g, unsigned *ret_had);
/* All that is granted to a role. */
int co_fn grants_drop_role(cql *q, const request *rq, const char *role);
/* All that is granted on a resource and on what is in it. */
int co_fn grants_drop_resource(cql *q, const request *rq, const resource *r);
/* Who makes something may do all with it. */
int co_fn grant_to_maker(cql *q, const request *rq, const resource *r);

/* ---- passwords (password.c) ---- */
const char *co_fn password_hash(const request *rq, bytes password);
bool password_is_hash(bytes text);
bool co_fn password_matches(auth *a, const request *rq, const char *hash, bytes password);
