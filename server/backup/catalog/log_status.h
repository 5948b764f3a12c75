/* log_status.h: what a node states about the commit log that it has uploaded.
 *
 * All times are those of that node's clock.
 *
 * Thread: pure. Format: docs/internals/formats.md, "backup".
 */
#pragma once
#include "gossip/ring.h"
#include "server/backup/catalog/records.h"

enum { LOG_GAPS_MAX = 64, LOG_MEMBERS_MAX = 2 * RING_NODES_MAX };

/* The numbers are stored. */
typedef enum gap_kind {
    GAP_DISCARDED, /* the node has dropped segments that it had not uploaded to this destination */
    GAP_REPLACED,  /* another data directory has continued the log */
    GAP_CLOCK,     /* the records are there, but their times cannot be trusted */
    /* The log is complete, but the cluster has changed. Only the listing uses these. */
    GAP_UNLOGGED,       /* a table of the backup has changed outside the log */
    GAP_FEWER_REPLICAS, /* a keyspace tolerates fewer holes than any did before */
    GAP_KINDS
} gap_kind;

typedef struct log_gap {
    gap_kind kind;
    int64_t from_ms, to_ms;
} log_gap;

typedef struct log_member {
    uuid host;
    int64_t joined_ms; /* when the node first saw it in the ring; 0: unknown */
    int64_t left_ms;   /* 0: it is still there */
} log_member;

typedef struct log_status {
    /* Except for the gaps, every record of this period has been uploaded. */
    int64_t since_ms, until_ms;
    uint64_t next; /* those records are in segments below this number */
    unsigned n_members, n_gaps;
    log_member *members;
    log_gap *gaps;          /* the oldest first */
    int64_t clock_error_ms; /* the largest difference from the clock of a peer that it trusts */
    bool has_left;          /* it was decommissioned, so nothing follows */
} log_status;

void log_status_encode(const log_status *s, buf *out);
bool log_status_decode(bytes encoded, arena *a, log_status *ret);

log_member *log_status_member(const log_status *s, const uuid *host); /* NULL: none */
/* The GAP_CLOCK that contains this time, or NULL. */
const log_gap *log_status_clock_gap(const log_status *s, int64_t ms);
/* Adds a gap, and merges it with any gap of the same kind that it touches. s->gaps has space for
 * LOG_GAPS_MAX entries; beyond that, the two oldest gaps of one kind are merged. Returns whether
 * the status has changed. */
bool log_status_add_gap(log_status *s, log_gap gap);
/* Calls log_status_add_gap for each gap of `from`. */
void log_status_add_gaps(log_status *s, const log_status *from);
