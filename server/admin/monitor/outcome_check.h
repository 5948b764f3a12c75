/* outcome_check.h: what goes wrong for clients, and what the cluster owes them.
 *
 * Each node reports its own outcomes as symptoms, which verdict/outcomes.c puts into words.
 * docs/operate/management-port.md lists the thresholds.
 *
 * Thread: worker 0.
 */
#pragma once
#include "base/vec.h"
#include "server/admin/monitor/symptom.h"
#include "server/admin/request/request.h"
#include "server/observe/statement_stats.h"

/* Work is stalled if nothing that measures its progress has changed for a while. */
typedef struct progress_mark {
    uint64_t id, state;
    int64_t since_us; /* env_mono_us of the last change; 0: there is no such work */
} progress_mark;

/* The node's counts of client requests, from its start. */
typedef struct request_mark {
    int64_t at_us;
    uint64_t requests, rate_limited, errors[CLIENT_ERROR_INVALID];
    uint64_t paused; /* requests that the node's rate limit has paused */
} request_mark;

/* What a node remembers between two checks. A zeroed struct is ready for use. */
typedef struct outcome_watch {
    request_mark marks[WINDOW_PERIODS + 1]; /* the newest first */
    vec(progress_mark) operations;
    progress_mark hints, build;
    struct {
        buf symptoms;
        uint64_t changes;  /* snapshot_count_changes at the last listing */
        int64_t listed_us; /* 0: never */
    } snapshots;
} outcome_watch;

/* Remembers the request counts once in each period. Returns the requests of the window. */
uint64_t outcomes_mark_requests(outcome_watch *w, const node *n);
/* Appends this node's symptoms. `recent` lists the statements that it ran in the window. */
void co_fn outcomes_check(outcome_watch *w, admin_request *q, const statement_list *recent,
                          buf *out);

/* Whether the node that sent this SYMPTOM_OPERATION has waited too long for progress. */
bool outcomes_is_idle(const symptom *s);
