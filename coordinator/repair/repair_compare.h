/* repair_compare.h: makes the replicas of a part of a table equal.
 *
 * This node divides what it has into leaves and asks the others for their digests (merkle.h);
 * where these differ it looks closer, and in the end reads the few rows from all who differ, merges
 * them, and writes to each what it lacks. Writes go on meanwhile: at worst one is sent to somebody
 * who was about to get it.
 *
 * Deletions that have outlived gc_grace neither count as a difference nor are they given back to
 * those who have purged them, unless they delete something there.
 *
 * Thread:  worker 0. Suspend: all.
 */
#pragma once
#include "coordinator/internal.h"
#include "coordinator/repair/repair_sessions.h"
#include "model/row/settled.h"
#include "model/view/view_diff.h"

typedef struct repair_part {
    const table *table;
    ring *ring;             /* whose endpoints are meant; it has this node as a replica, too */
    const uint16_t *others; /* replicas */
    unsigned n_others;
    bytes from, to; /* storage keys; to is null: the ring's end */
    repair_order order;
    bool preview;          /* only look */
    bool pull;             /* write here only */
    bool force;            /* rows of views with a replica that is down are no failure */
    unsigned pause_factor; /* as long as it has worked, it rests, so many times; 0: it hurries */
    const bool *stop;      /* it ends soon after this becomes true */
} repair_part;

/* Of a view against its table. */
typedef struct view_sums {
    uint64_t rows[VIEW_DIFFERENCES]; /* comparisons, by their result */
    uint64_t skipped;                /* rows with a replica that is down */
    const char *omitted;             /* why some ranges were not compared; NULL: all were */
} view_sums;

typedef struct repair_sums {
    uint64_t entries;     /* compared: this node's */
    uint64_t differences; /* parts that were not equal: some rows each */
    uint64_t rows, bytes; /* written, to all together */
    view_sums view;
} repair_sums;

/* Adds to *sums also when it fails. ERR_NOT_SUPPORTED: a replica's release does not know how, the
 * others are equal now; ERR_CANCELLED; else one of them could not be asked, or could not read or
 * write: the sentence says which. */
int co_fn repair_compare(coordinator *c, const repair_part *p, repair_sums *sums, err_info *err);

/* All ranges of a session, of one table; `like` says the rest. Who was made whole is told
 * (repaired.h). */
int co_fn repair_table(coordinator *c, const repair_part *like, const repair_session *s,
                       repair_sums *sums, err_info *err);

/* The handler of REPAIR_DIGEST. Any worker. */
struct message;
int co_fn repair_digest(void *arg, request *rq, const struct message *q, buf *reply);

/* For the operator; the caller frees it. */
char *view_sums_text(const view_sums *sums, const table *view, bool preview);
uint64_t view_sums_differences(const view_sums *sums);

/* ---- inside ---- */
/* Where a paged read goes on; zero: at the start. */
typedef struct page_position {
    buf key, clustering;
    bool begun, inside; /* inside: that partition has more */
} page_position;
void page_position_resume(const page_position *at, read_command *cmd);
/* To the end of a merged page. 1: there is more. */
int page_position_advance(page_position *at, const read_result *page, err_info *err);
void page_position_done(page_position *at);

/* A repair of one part, and what its pieces share. */
typedef struct repairing {
    coordinator *c;
    env *env;
    const repair_part *part;
    repair_sums *sums;
    bool *differs;  /* of the others: from what this node has, in the leaves to be made equal */
    bool *left_out; /* of the others: whose release does not know how */
    unsigned n_left_out;
    err_info unfit; /* which */
    purge_time time;
} repairing;
int repair_check_stopped(const repairing *x, err_info *err); /* ERR_CANCELLED */
/* Why one of the others could not do what it was asked; code: a reply's. */
int repair_replica_error(const repairing *x, uint16_t endpoint, int code, err_info *err);
/* Reads what lies there (whole partitions, or rows of one) from this node and all that differ, and
 * writes to each what it lacks. */
int co_fn repair_exchange(repairing *x, bytes from, bytes to, err_info *err);

/* One partition, or some rows of it, as two replicas have it: what `theirs` (NULL: nothing) needs
 * so that all that counts is as in `merged`. False: nothing. */
typedef struct repair_pair {
    const read_command *command;
    const partition *merged, *theirs;
    bytes until; /* of rows behind this clustering not all is known yet; null: of none */
    const purge_time *time;
} repair_pair;
bool repair_diff(const repair_pair *p, arena *a, mutation *ret);
