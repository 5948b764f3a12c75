/* roles.h: the roles and permissions of a backup, as rows of system_auth without timestamps.
 *
 * Owner:  a role_set lives in the task's arena.
 * Thread: worker 0. Format: docs/internals/formats.md, "backup".
 */
#pragma once
#include "cql/auth/levels.h"
#include "server/backup/catalog/task.h"

int co_fn roles_save(backup_task *t, buf *out);
/* ERR_CORRUPT: the saved rows do not fit system_auth. */
int roles_check(backup_task *t, bytes saved);
/* Applies changes that have passed mutation_check to rows that have passed roles_check. The rows
 * count as written at saved_us, and replace everything older. TTLs are evaluated at now_s. */
bytes co_fn roles_apply(backup_task *t, bytes saved, int64_t saved_us, const mutations *changes,
                        int64_t now_s);

typedef struct saved_role {
    const char *name;
    const char *hash;                   /* "": it has no password */
    const char *datacenters, *networks; /* its limits, as CQL sets; "": it has none */
    bool login, superuser;
    /* Only of this cluster's roles. */
    int64_t created_us; /* or when its superuser status was last set */
    bool is_default;    /* the role `cassandra`, which was never altered */
} saved_role;

typedef enum fact_kind {
    FACT_PERMISSIONS, /* the object is a resource, and the mask has the permissions */
    FACT_MEMBERSHIP,  /* the object is granted to the role; the mask says where that is stored */
    FACT_IDENTITY,
    FACT_CIDR_GROUP, /* of no role; the value has the networks as a CQL set */
} fact_kind;
enum { IN_ROLES = 1, IN_ROLE_MEMBERS = 2 };

/* What system_auth has besides the roles themselves. */
typedef struct role_fact {
    fact_kind kind;
    const char *role, *object;
    unsigned mask;
    const char *value;
} role_fact;

typedef struct role_set {
    unsigned n_roles, n_facts;
    saved_role **roles;
    role_fact **facts;
    map roles_by_name, facts_by_key;
    service_levels levels;
} role_set;

/* Decodes rows that have passed roles_check. */
role_set roles_decode(backup_task *t, bytes saved);
int co_fn roles_read_current(backup_task *t, role_set *ret);
/* Returns the fact with the same kind, role and object, or NULL if there is none. */
role_fact *role_set_find(const role_set *all, const role_fact *like);
/* Facts that differ only in their masks become one. */
void role_set_add(role_set *all, role_fact fact);
static inline const saved_role *role_set_role(const role_set *all, const char *name)
{
    return map_get(&all->roles_by_name, bytes_str(name));
}
