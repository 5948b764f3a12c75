/* pressure.h: keeps memtables and commit log within their budgets.
 *
 * The memtables that take writes may grow to flush_at together; then the largest is flushed. While
 * one is being flushed its memory is taken, but what of it is in the file already counts as free,
 * for it soon will be: unflushed = used - written. From flush_at unflushed bytes on the flush
 * hurries (env_give_way); from a quarter of the way to full_at = budget - flush_at writers pause,
 * longer and longer; from full_at on they go one by one, as fast as the flush makes room. What is
 * being flushed takes about flush_at, so all of it together stays within the budget, and writers
 * are held up by the pace of the flush, not until its end.
 *
 * A table whose flushes fail keeps its memory. The others share what is left, by the same rules;
 * writes to it are refused when it has taken a part that they cannot do without.
 *
 * Thread:  any worker, where nothing else is said.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "model/mutation.h"
#include "runtime/request.h"
#include "storage/table/table.h"

/* ---- how full it is: pressure.c ---- */
memtable_budget *pressure_budget(struct flushing *f); /* of all memtables */
bool pressure_is_full(const storage *s);
bool pressure_is_felt(const storage *s); /* flushes hurry, or writers wait */
/* Does somebody wait for all flushes, and nobody write meanwhile? Then they hurry, too. */
void pressure_await(storage *s, bool on);
uint64_t pressure_used_bytes(const storage *s);
uint64_t pressure_unwritten_bytes(const storage *s); /* of those, in no file yet */

/* ---- the writers: gate.c ---- */
/* Before a write: lets it pass, later or not at all when memory is short. A positive
 * result is that of space_admit. */
int co_fn gate_admit(storage *s, const request *rq, const mutation *const *ms, size_t n);
/* How many of this worker's it holds up. */
unsigned gate_held(const storage *s, const env *e);
int64_t gate_pause_of(const storage *s, const request *rq); /* see storage_pause_of */
/* Worker 0: waits for a flush while memory is short. The error of one that failed. */
int co_fn gate_wait(storage *s, err_info *err);
/* Some more of a memtable is in its file: those that wait look again. Any thread. */
void gate_open(storage *s);
/* Every write pauses so long from now on: compactions cannot keep up. Gives how long it was. */
int gate_slow_down(storage *s, int pause_us);
/* Worker 0: the memtables' memory from which writes ask space_admit, and at which a flush is due.
 */
void gate_limit(storage *s, uint64_t open_below, uint64_t due_at);

/* ---- what to flush next: flusher.c ---- */
/* Begins; ends when the storage closes. Worker 0. */
void flusher_start(storage *s);
/* Asks for a flush, if memory makes one due. Any thread. */
void flusher_check(storage *s, env *e);
/* Asks for whatever flush is due. Any thread. */
void flusher_request(storage *s, env *e);
/* Worker 0: a flush or truncation ended. */
void flusher_wake(storage *s);
