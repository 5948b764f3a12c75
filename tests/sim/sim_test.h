/* sim_test.h: a run of the simulation: one seed, one workload, a verdict.
 *
 * Workloads are separate files; run.c chooses, runs many seeds in processes of their own, and
 * prints what failed with the command that replays it.
 */
#pragma once
#include "runtime/sim/sim.h"

typedef struct sim_report {
    char failure[1200]; /* "": it holds */
    uint64_t operations, acknowledged, faults;
} sim_report;

typedef struct workload {
    const char *name, *what;
    void co_fn (*run)(sim *s, uint64_t seed, sim_report *report);
    uint64_t turns_max; /* of its nodes, if it needs more than others */
} workload;

extern const workload workload_single;
extern const workload workload_quorum;
extern const workload workload_quorum4;
extern const workload workload_schema;
extern const workload workload_ddl_races;
extern const workload workload_migrations;
extern const workload workload_counters;
extern const workload workload_batches;
extern const workload workload_cdc, workload_cdc_changes, workload_ddl_races_cdc;
extern const workload workload_cas;
extern const workload workload_cas_crowds;
extern const workload workload_crowds;
extern const workload workload_cas_changes, workload_cas_waves;
extern const workload workload_cas_regions;
extern const workload workload_cas_alone;
extern const workload workload_appends, workload_appends_changes, workload_round_trips;
extern const workload workload_transfers, workload_transfers_changes, workload_transfers_crowds;
extern const workload workload_appends_blackouts, workload_transfers_blackouts;
extern const workload workload_batch_blackout, workload_pauses, workload_pruning;
extern const workload workload_decisions;
extern const workload workload_heirs;
extern const workload workload_hints;
extern const workload workload_answers;
extern const workload workload_regions;
extern const workload workload_waits;
extern const workload workload_overtaken;
extern const workload workload_stragglers;
extern const workload workload_sleepers;
extern const workload workload_converge;
extern const workload workload_joins;
extern const workload workload_coordinators;
extern const workload workload_changes, workload_waves;
extern const workload workload_repairs;
extern const workload workload_truncations;
extern const workload workload_idle;
extern const workload workload_mistakes;
extern const workload workload_indexes;
extern const workload workload_nearest, workload_nearest_changes;
extern const workload workload_shapes;
extern const workload workload_full_disks;
extern const workload workload_views;
extern const workload workload_view_changes;
extern const workload workload_batch_changes;
extern const workload workload_storage_model;
extern const workload workload_storage_crash;
extern const workload workload_storage_cut;
extern const workload workload_storage_fault;
extern const workload workload_storage_flip;

/* Workloads that try every disk operation try one in so many: ILION_SIM_STRIDE, or 1. */
unsigned sim_stride(void);
void report_failure(sim_report *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
