/* definitions.h: the schema, the roles and the permissions that a restore creates, as statements.
 *
 * Owner: results live in the job's task. Thread: worker 0. Errors: in the job's task.
 */
#pragma once
#include "cql/auth/resource.h"
#include "server/backup/jobs/roles.h"
#include "server/backup/restore/plan.h"
#include "server/backup/restore/script.h"

typedef struct restore_scripts {
    restore_script schema; /* runs before the rows are loaded */
    restore_script roles;  /* is only shown: grants_restore_roles plans it again */
} restore_scripts;

/* definitions.c */
/* Sets the ids of the targets that exist. ERR_INVALID: a name belongs to a view. */
int co_fn definitions_find(restore_plan *p);
/* Plans all statements. It fails as the first of them would, or with ERR_INVALID if an existing
 * type or table cannot hold the backup's rows. */
int co_fn definitions_plan(restore_plan *p, restore_scripts *ret);
/* Runs the script, and sets the ids of all targets. */
int co_fn definitions_apply(restore_plan *p, const restore_script *script);

/* counters.c: removes the targets whose counters have advanced from the backup's. ERR_INVALID: a
 * merge could give a counter a value that it never had. */
int co_fn counters_check(restore_plan *p);

/* grants.c: restores the roles and permissions, and reports which roles can read the restored
 * tables. It is the last step of a restore. */
int co_fn grants_restore_roles(restore_plan *p);

/* service_levels.c: restores the service levels of a whole backup. Call it before
 * grants_restore_roles. */
int co_fn service_levels_restore(restore_plan *p);

/* ---- between these files ---- */

typedef struct planner {
    restore_plan *plan;
    restore_script *script;
    arena *arena;
    const table *only;   /* the one table of the backup that is restored; NULL: all */
    const schema *after; /* for grants_plan: the schema after the last statement */
    role_set saved, current;
    bool is_restricted;        /* the requester is subject to permission checks */
    bool has_default_password; /* the role `cassandra` can log in with it */
    buf findings;              /* for the plan */
} planner;

/* The schema after the statements so far. It is valid until the next one. */
static inline const schema *planner_schema(const planner *p)
{
    return p->script->rehearsal.schema;
}

/* keyspaces.c: the keyspace with its types and functions. */
void co_fn keyspaces_plan(planner *p, const planned_keyspace *k);
typedef struct routine {
    const char *signature, *definition, *returns; /* as text */
    const signature *as;
} routine;
/* Finds the function or aggregate that a resource names. Returns zeros if the schema lacks it. */
routine keyspaces_find_routine(const schema *s, const resource *on, arena *a);

/* tables.c */
void co_fn tables_plan_drop(planner *p, const restore_target *x);
void co_fn tables_plan(planner *p, const restore_target *x);
/* Whether a restore of the same table from the same backup and time has created this one. */
bool table_is_restored_from(const restore_plan *p, const restore_target *x, const uuid *id);

/* service_levels.c: adds the statements for the service levels to the script. Call it after
 * grants_begin. */
void service_levels_plan(planner *p);

/* grants.c */
/* Reads `saved` and `current`, if the restore needs them, and checks who may restore roles. */
int co_fn grants_begin(planner *p);
/* Refuses a requester that is not a superuser, if the requester or an owner of the target table
 * would gain access to the rows of `source`. */
int grants_check_source(planner *p, const table *source, bool keeps_name);
/* Adds the statements for the grants to the script, and for a whole backup those for the roles.
 * Returns the number of roles that they restore. */
unsigned grants_plan(planner *p);
