/* planned.h: the statements of a restore, which are all checked before the first one runs.
 *
 * They pass the same checks and handlers as those of a client.
 *
 * Thread: worker 0. Errors: those of cql.h.
 */
#pragma once
#include "cql/schema/ddl.h"

typedef struct planned_statement {
    const char *text;
    ddl_additions additions;
    /* It only completes an object that the role may create or drop, so it needs no ALTER. */
    bool is_part_of_table;
    /* It defines an index, a view, an aggregate or an annotation. These hold no data of their own,
     * and a later change of a type, a function or a limit may have made their definition invalid.
     */
    bool is_derived;
} planned_statement;

/* What the statements that were rehearsed so far would have done. */
typedef struct rehearsal {
    schema *schema;
    int64_t timestamp_us; /* of the last change */
    mutations change;     /* its rows */
    map created;          /* names of resources, on which their creator gets all permissions */
    arena *arena;         /* of these names, and of the rows */
} rehearsal;

/* Checks a schema change against so_far->schema, and changes nothing. The caller applies
 * so_far->change to that schema. Returns 1 if a derived definition is invalid, and rq->err then
 * says why. */
int co_fn cql_rehearse(cql *q, request *rq, const planned_statement *p, rehearsal *so_far,
                       cql_result *ret);
/* Runs a schema change, a statement about roles, or a write to system_auth. For a request of the
 * node itself, see auth_is_restoring. */
int co_fn cql_run_planned(cql *q, request *rq, const planned_statement *p, cql_result *ret);
