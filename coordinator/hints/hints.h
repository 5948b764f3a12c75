/* hints.h: writes that a replica has missed reach it later (hinted handoff).
 *
 * The coordinator of a write keeps it for every replica that was down, refused, or did not answer
 * in time (hints_keep), and delivers it when that one is up again, as the mutations that it has
 * missed. They carry their timestamps, so a replica may get them late and twice. What has become
 * void meanwhile is dropped: hints older than their table's gc_grace_seconds, whose deletions
 * others may have forgotten, and those of tables that were dropped or truncated. What the node is
 * no replica of any more goes to the present replicas; so do the hints of a node that has left the
 * ring.
 *
 * Hints are flushed every hints_flush_period, those that a client was promised at level ANY before
 * the answer. A coordinator that crashes loses what it had not flushed: the other replicas have it.
 *
 * Owner:   the coordinator.
 * Thread:  hints_keep, hints_keep_missed and hints_flush on any worker; the rest on worker 0.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "base/arena.h"
#include "base/uuid.h"
#include "runtime/env.h"
#include "storage/hints/hint_store.h"

typedef struct hints hints;
struct coordinator;
struct gather;
struct gather_reply;
struct message;
struct request;

/* What may change while the node runs. */
typedef struct hints_settings {
    bool enabled;                  /* new ones are kept */
    bool paused;                   /* none are delivered */
    int64_t window_ms;             /* none for a node that is down for longer */
    uint64_t throttle_bytes_per_s; /* of each delivery, shared with the other nodes; 0: no limit */
} hints_settings;

typedef struct hints_options {
    const char *dir;             /* all texts outlive the coordinator */
    const char *const *only;     /* data centers to keep hints for; none: all but */
    const char *const *disabled; /* these */
    size_t n_only, n_disabled;
    hints_settings settings;
    int64_t flush_period_us;
    unsigned deliveries;             /* at the same time */
    uint64_t file_bytes, host_bytes; /* see hint_store_options */
    uint64_t memory_bytes;           /* of hints that are not written yet; 0: 32 MiB */
    bool compress;
} hints_options;

int co_fn hints_open(struct coordinator *c, const hints_options *o, hints **ret, err_info *err);
hints *hints_close(hints *h); /* NULL is fine; returns NULL */
/* Between these, hints are flushed and delivered. Stopping again does nothing. */
void hints_start(hints *h);
void co_fn hints_stop(hints *h);
void co_fn hints_save(hints *h); /* the last flush, when no more come */

/* Ends deliveries, and hands all that is kept on to another node, which delivers it. */
int co_fn hints_hand_over(hints *h, err_info *err);
/* The other side: the handler of HINTS_TAKE. */
int co_fn hints_take(void *arg, struct request *rq, const struct message *q, buf *reply);

/* ---- keeping ---- */
/* Keeps what this replica was asked to write, once. False: hints for it are not wanted, or too many
 * wait already. */
bool hints_keep(struct gather_reply *r);
/* For every replica that has missed or refused it; as gather.settled. */
void hints_keep_missed(struct gather *g);
/* Those kept before are durable, or the reason why not. */
int co_fn hints_flush(hints *h, env *e, err_info *err);
/* Older hints of the table are void. */
void co_fn hints_note_truncated(hints *h, const uuid *table);

/* ---- for operators ---- */
hints_settings hints_get(hints *h);
void hints_set(hints *h, const hints_settings *s);
void hints_set_datacenter(hints *h, const char *dc, bool enabled);
/* Those disabled, in the arena. */
unsigned hints_disabled(hints *h, arena *a, const char *const **ret);
/* Flushes; then every node that something is kept for. */
unsigned co_fn hints_list(hints *h, arena *a, const hint_owed **ret);
void co_fn hints_forget(hints *h, const uuid *host); /* NULL: all */
typedef struct hints_progress {
    uint64_t done_bytes, total_bytes; /* of files; the total is that of the delivery's start */
} hints_progress;
/* Of the running delivery to a node of hints_list; NULL: none is running. */
const hints_progress *hints_get_progress(hints *h, const uuid *host);
typedef struct hints_stats {
    uint64_t kept, refused, delivered; /* hints */
    uint64_t deliveries;               /* that ended */
    unsigned delivering, owed;         /* nodes, now */
} hints_stats;
hints_stats hints_get_stats(hints *h);
