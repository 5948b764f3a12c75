/* debts.h: the durable record of this node's owed ranges (replicas/owed.h).
 *
 * A debt is stored before its cause takes effect, and released only after the fetched rows are on
 * disk. So a crash at worst makes the node fetch a range again.
 *
 * Thread: worker 0, except debts_check_sending. Suspend: functions marked co_fn.
 * Format: docs/internals/formats.md, the row `owed` of system.ilion_state.
 */
#pragma once
#include "coordinator/replicas/owed.h"
#include "coordinator/stream/key_ranges.h"

typedef struct debts {
    co_event added;
    uint64_t additions; /* a fetch that began before one does not release anything */
    err_info obstacle;  /* why the last attempt left something owed; set by repair */
    /* Private. */
    co_mutex saving;
    int64_t saved_us; /* the stored row's timestamp */
    void (*announce)(void *arg, const char *why);
    void *announce_arg;
} debts;

debts *debts_new(void); /* release it with free() */
int co_fn debts_load(coordinator *c, err_info *err);
/* Calls fn now, and after each change, with a few words on why ranges are owed; "": none are. */
void debts_announce_with(coordinator *c, void (*fn)(void *arg, const char *why), void *arg);

static inline key_ranges debt_ranges(const debt *d)
{
    return (key_ranges){d->ranges, d->n_ranges};
}

/* These two take effect at once, and are durable after debts_save. */
void debts_add(coordinator *c, const debt *d);
void debts_release(coordinator *c, debt_kind kind, const uuid *id, key_range k);
/* Adds the Paxos state and all tables of a keyspace. */
void debts_add_keyspace(coordinator *c, const keyspace *ks, key_ranges ranges, unsigned causes);
/* Also syncs the rows that were written to the commit log before the call. */
int co_fn debts_save(coordinator *c, err_info *err);
/* Durably owes the whole ring, in all replicated tables. */
int co_fn debts_owe_everything(coordinator *c, err_info *err);

/* A sentence for the operator: what is owed, why, and what the node waits for. NULL: nothing is. */
const char *debts_describe(coordinator *c, arena *a);

/* ---- streaming ---- */
/* Right after the last round of a stream that restores a dead node's data: durably owes the ranges
 * whose sources did not suffice. lost: it was of this node's own ranges, not of those it gains. */
int co_fn debts_owe_unsourced(coordinator *c, bool lost, err_info *err);
/* ERR_BOOTSTRAPPING, which the receiver retries: some of the ranges are owed. They are still sent
 * to a node that takes the place of a dead one, because this node may be waiting for that. */
int debts_check_sending(coordinator *c, request *rq, const char *peer, const uuid *table,
                        key_ranges ranges);
