/* pressure.h: keeps memtables and commit log within their budgets.
 *
 * The memtables that take writes may grow to flush_at together; then the largest is flushed. What a
 * flush has written counts as free, because it soon will be: unflushed = used - written. From
 * full_at = budget - flush_at unflushed bytes on, writes go one by one, as fast as the flush makes
 * room. They stop if the whole budget is in use.
 *
 * A flush frees its memory only at its end, so such a stop could last for seconds. Pauses slow the
 * writes before that (pressure_pace): they spread three quarters of the memory above full_at over
 * the flush, however large it is. The last quarter is for its end, which syncs the files and builds
 * their indexes.
 *
 * A budget above memtable_base_bytes is for bursts of writes. Memtables that are ten minutes old
 * return to that base, so that snapshots, estimates and tombstone purges do not wait for them for
 * long. Tables with indexes, those whose reads pass many dead rows, the batch log and the Paxos
 * state always stay within the base.
 *
 * A table whose flushes fail keeps its memory. The others share what is left, by the same rules;
 * writes to it are refused when it has taken a part that they cannot do without.
 *
 * Thread:  any worker, unless noted otherwise.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "model/mutation.h"
#include "runtime/request.h"
#include "storage/table/table.h"

/* ---- how full it is: pressure.c ---- */
memtable_budget *pressure_budget(struct flushing *f); /* of all memtables */
bool pressure_is_full(const storage *s);
/* Returns how far the writes are ahead of the flushes, from 0 to 2. It is 0 where flushing begins
 * (flush_at), 1 where the memtables count as full (full_at), and 2 when only the end of a flush can
 * make room. */
double pressure_pace(const storage *s);
/* Whether flushes must hurry (env_give_way), because writes are ahead of them or a caller waits for
 * one. */
bool pressure_flush_must_hurry(const storage *s);
/* Whether `bytes` of memtables exceed the flush threshold of memtable_base_bytes, the budget
 * without the extra for bursts. Always false unless that is below the whole budget. */
bool pressure_exceeds_base(const storage *s, uint64_t bytes);
uint64_t pressure_used_bytes(const storage *s);
/* The part of the used bytes that is not yet written to a file. */
uint64_t pressure_unwritten_bytes(const storage *s);

/* ---- the writers: gate.c ---- */
/* Admits a write. When memory is short, delays or rejects it. Pass a positive result, which comes
 * from space_admit, to space_release after the write. The limits on waiting count from *since_us,
 * which is 0 before the write's first admission and is set when the write is delayed. */
int co_fn gate_admit(storage *s, const request *rq, const mutation *const *ms, size_t n,
                     int64_t *since_us);
void co_fn gate_pause(storage *s, request *rq); /* see storage_pause */
/* Returns the number of this worker's writes that the gate is delaying. */
unsigned gate_held(const storage *s, const env *e);
/* Waits for a flush while memory is short. Returns the error of a failed flush. Worker 0 only. */
int co_fn gate_wait(storage *s, err_info *err);
/* Wakes the waiting writers after more of a memtable has been written to its file. Any thread. */
void gate_open(storage *s);
/* Delays a table's writes by pause_us on average. Call gate_slow_down after the last table. */
void gate_slow_table(storage_table *t, int pause_us);
/* Delays all writes by at least pause_us on average. Returns whether any were delayed before. */
bool gate_slow_down(storage *s, int pause_us);
/* Sets the total of memtable allocations at which writes start to call space_admit, and the memory
 * use at which a flush is due. Worker 0 only. */
void gate_limit(storage *s, uint64_t open_below, uint64_t due_at);

/* ---- what to flush next: flusher.c ---- */
/* Starts the flusher, which runs until the storage closes. Worker 0 only. */
void flusher_start(storage *s);
/* Asks for a flush, if memory makes one due. Any thread. */
void flusher_check(storage *s, env *e);
/* Asks for whatever flush is due. Any thread. */
void flusher_request(storage *s, env *e);
/* Call this on worker 0 after a flush or a truncation has ended. */
void flusher_wake(storage *s);
