/* member.h: a node's part in the job that has claimed it.
 *
 * One job at a time holds the claim, and has the node run one step at a time. So a node never
 * purges its objects while it uploads others. The claim ends when the leader releases it, goes
 * down, or stops renewing it; a running step is then stopped.
 *
 * Owner:  one per node. Thread: worker 0.
 * Format: docs/internals/formats.md, "backup".
 */
#pragma once
#include "server/backup/catalog/catalog.h"

typedef enum member_call { CALL_CLAIM, CALL_RENEW, CALL_RUN, CALL_RELEASE } member_call;

typedef enum step_kind {
    STEP_HOLD,
    STEP_UPLOAD,
    STEP_PURGE,
    STEP_SHIP_LOG,
    STEP_INSPECT,
    STEP_FETCH,
    STEP_BEGIN,
    STEP_LOAD,
    STEP_BUILD,
    STEP_CLEAN,
    STEP_KINDS
} step_kind;

/* A step must check args->bad (step_check_args) before it acts. */
typedef int co_fn step_fn(backup_task *t, reader *args, buf *answer);
step_fn step_hold, step_upload, step_purge, step_ship_log;
step_fn step_inspect, step_fetch, step_begin, step_load, step_build, step_clean;
int step_check_args(backup_task *t, const reader *args);

typedef struct backup_member backup_member;
backup_member *member_new(node *n);
backup_member *member_free(backup_member *m); /* returns NULL */
/* Answers a leader's call, also this node's own. ERR_CANCELLED: the job has no claim here. */
int co_fn member_answer(backup_member *m, const char *leader, bytes call, buf *reply,
                        err_info *err);
bool member_is_claimed(const backup_member *m);
