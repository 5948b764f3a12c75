/* replay.h: the part of a point-in-time restore that comes from the commit logs.
 *
 * The leader reads the logs once for schema changes, truncations and imports (replay_survey). Each
 * node then reads them for its own rows, and leaves out what a truncation has removed.
 *
 * Thread: replay_survey blocks; the rest is pure.
 */
#pragma once
#include "server/backup/catalog/shipped_log.h"
#include "storage/format/manifest_edit.h"

typedef struct replay_segment {
    uuid host;
    log_object object;
} replay_segment;

typedef struct table_event {
    uuid table, host;
    int64_t time_us;
    bytes edit; /* of a truncation: the log positions that it discarded. Null: an import */
} table_event;

typedef struct replay_plan {
    int64_t at_ms; /* 0: nothing is replayed */
    unsigned n_segments, n_events;
    replay_segment *segments;
    table_event *events; /* the last of each kind, table and host */
} replay_plan;

/* Fills in the plan for plan->at_ms, and adds the logged changes to the schema's rows. */
int replay_survey(backup_task *t, const backup_manifest *m, const cluster_log *log,
                  replay_plan *plan, mutations *schema_rows);
/* Replaces the plan's segments with those that have the records up to until_ms. */
int replay_select_segments(backup_task *t, const backup_manifest *m, const cluster_log *log,
                           replay_plan *p, int64_t until_ms);

/* The mutations of a transaction are logged at different times, but have one timestamp, which is
 * above those of the transactions that it depends on. So in a transactional table the timestamp
 * decides whether a mutation precedes the point in time. The lag covers the recovery of a
 * transaction whose coordinator has failed, and the skew of the clocks. */
enum { TRANSACTION_LAG_MS = 30000 };
int64_t replay_transaction_ms(const mutation *m, int64_t logged_ms);

/* Downloads a segment, and calls fn for each mutation that the restore applies to one of its
 * tables. m->table is the table's id in the backup, and m is valid during the call. */
struct restore_order;
typedef int replayed_fn(backup_task *t, void *arg, const mutation *m);
int replay_segment_read(backup_task *t, const struct restore_order *o, const replay_segment *s,
                        replayed_fn *fn, void *arg);

/* The time of the table's last truncation on any node; 0: none. */
int64_t replay_truncated_us(const replay_plan *p, const uuid *table);
/* The time of an import that the plan lacks, because it came after the backup; 0: none. */
int64_t replay_imported_us(const replay_plan *p, const uuid *table, const backup_id *id);

/* Which records of one table in one node's log precede the last truncation. */
typedef struct log_cut {
    bool is_exact;
    manifest_edit edit; /* if it is */
    int64_t time_us;    /* otherwise */
} log_cut;
log_cut replay_find_cut(const replay_plan *p, const uuid *table, const uuid *host);
bool log_cut_removes(const log_cut *c, const logged_mutation *m);

void replay_plan_encode(const replay_plan *p, buf *out);
replay_plan replay_plan_decode(reader *in, arena *a);
