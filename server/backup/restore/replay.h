/* replay.h: the part of a point-in-time restore that comes from the commit logs.
 *
 * The leader reads the logs and makes a plan (point_in_time.c). The nodes then take from the plan's
 * segments the mutations that were logged in time, and those of the proposals that the plan names.
 * They leave out what a truncation has removed.
 *
 * Thread: replay_segment_read blocks; the rest is pure.
 */
#pragma once
#include "base/map.h"
#include "model/paxos.h"
#include "server/backup/catalog/shipped_log.h"
#include "storage/format/manifest_edit.h"

typedef struct replay_segment {
    uuid host;
    log_object object;
    int64_t from_ms, until_ms; /* the records of this period are replayed */
    unsigned n_decided;
    uint64_t *decided; /* ascending offsets of records whose accepted proposal is applied */
} replay_segment;

typedef struct table_event {
    uuid table, host;
    int64_t time_us;
    bytes edit;           /* the log positions that a truncation discarded; null for an import */
    bool precedes_backup; /* it concerns only the replayed records from just before the backup */
} table_event;

typedef struct replay_plan {
    int64_t at_ms; /* 0: nothing is replayed */
    unsigned n_segments, n_events;
    replay_segment *segments;
    table_event *events; /* the last of each kind, table and host */
    map bytes; /* on the leader: maps a table's id to the size of its writes, a uint64_t */
} replay_plan;

/* Downloads a segment, and calls fn for each mutation that the restore applies to one of its
 * tables. m->table is the table's id in the backup, and m is valid during the call. */
struct restore_order;
typedef int replayed_fn(backup_task *t, void *arg, const mutation *m);
int replay_segment_read(backup_task *t, const struct restore_order *o, const replay_segment *s,
                        replayed_fn *fn, void *arg);

/* The time of the table's last truncation or import after the backup, on any node; 0: none. */
int64_t replay_last_event_us(const replay_plan *p, const uuid *table, bool truncation);
/* Whether the table was truncated after this node had chosen its files for the backup. */
bool replay_truncates_part(const replay_plan *p, const uuid *host, const part_table *files);
bool truncation_edit_read(bytes encoded, manifest_edit *ret);

/* ---- Paxos in the log ---- */

typedef struct logged_state {
    uuid table;
    bytes key;
    paxos_state state;
} logged_state;
/* Returns 1 if the mutation stores the Paxos state of a partition, and decodes that state into the
 * arena. */
int logged_state_read(backup_task *t, const logged_mutation *m, arena *a, logged_state *ret);
/* Calls fn for each mutation of a proposal, in whichever partition. */
int proposal_each_mutation(backup_task *t, const proposal *p, arena *a, replayed_fn *fn, void *arg);

void replay_plan_encode(const replay_plan *p, buf *out);
replay_plan replay_plan_decode(reader *in, arena *a);
