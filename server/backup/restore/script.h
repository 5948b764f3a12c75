/* script.h: the statements of a restore, and the notes for the operator between them.
 *
 * Schema changes are rehearsed as they are added: each is checked against a private copy of the
 * schema, and then applied to it. After an error, further additions do nothing.
 *
 * Owner: embeds; the steps live in the job's task. Thread: worker 0. Errors: in the job's task.
 */
#pragma once
#include "cql/planned.h"
#include "server/backup/jobs/job.h"

typedef enum script_step_kind {
    SCRIPT_NOTE,
    SCRIPT_SCHEMA_CHANGE,
    SCRIPT_ROLE_CHANGE,
    SCRIPT_GRANT, /* if it is refused, the restore reports that and goes on */
} script_step_kind;

typedef struct script_step {
    script_step_kind kind;
    planned_statement statement; /* for a note, only the text is set */
} script_step;

typedef struct restore_script {
    job *job;
    bool as_node; /* otherwise it runs as the requester */
    int result;
    unsigned n;
    script_step *steps;
    /* From script_begin_rehearsal until script_end_rehearsal. */
    rehearsal rehearsal;
    mutations rows; /* of its schema */
    map warnings;
    arena arena;
} restore_script;

/* Copies this node's schema. Call script_end_rehearsal also after an error. */
int co_fn script_begin_rehearsal(restore_script *s);
void script_end_rehearsal(restore_script *s);
/* Rehearses a schema change, which replaces s->rehearsal.schema. */
void co_fn script_change_schema(restore_script *s, planned_statement p);
void script_add(restore_script *s, script_step_kind kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Lists the steps as lines of the job, without password hashes. */
void script_print(const restore_script *s);
/* Runs the statements, and records them in the audit log under the requester's name. */
int co_fn script_execute(const restore_script *s);

/* A request with the permissions and the guardrails of the job's requester. */
request script_request(job *j, arena *a, err_info *err);
/* Formats an identifier for CQL. */
const char *script_name(const restore_script *s, const char *name);
