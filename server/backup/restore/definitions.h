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

/* grants.c: warns if the backup has no roles, or if this cluster ignores its permissions. */
void grants_warn(restore_plan *p);
/* grants.c: the last step of a restore of the whole backup; otherwise it does nothing. */
int co_fn grants_restore_roles(restore_plan *p);

/* ---- between these files ---- */

typedef struct planner {
    restore_plan *plan;
    restore_script *script;
    arena *arena;
    const schema *before; /* the schema before the first statement */
    const table *only;    /* the one table of the backup that is restored; NULL: all */
    role_set saved, current;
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

/* tables.c */
void co_fn tables_plan_drop(planner *p, const restore_target *x);
void co_fn tables_plan(planner *p, const restore_target *x);
/* Whether a restore of the same table from the same backup and time has created this one. */
bool table_is_restored_from(const restore_plan *p, const restore_target *x, const uuid *id);

/* grants.c */
/* Reads `saved` and `current`, if the restore needs them, and checks who may restore roles. */
int co_fn grants_begin(planner *p);
/* Sets the plan's `grantable` from the schema `before`, and adds it to the findings. */
void grants_find_resources(planner *p);
/* ERR_UNAUTHORIZED: the requester may read a table of that name, but not the backup's. */
int co_fn grants_check_source(planner *p, const table *source);
/* Warns of the roles that gain access to the backup's rows through another table or keyspace of the
 * same name. ERR_INVALID: its creator would. */
int grants_check_namesakes(planner *p, const table *source);
/* Whether this cluster has granted anything on exactly this resource. */
bool grants_exist(const planner *p, resource on);
/* The backup's grants on a resource that the restore creates under its old name. */
void grants_plan(planner *p, resource on);
/* The roles of a whole backup, for the schema `after`. Returns how many it restores. */
unsigned grants_plan_roles(planner *p, const schema *after);
