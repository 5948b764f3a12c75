/* speculation.h: how long a read waits for a replica before it asks one more: what the table's
 * speculative_retry says, by how quickly replicas have answered its reads of late. Who is silent
 * for a twentieth of the timeout is as good as lost, so nobody waits longer than that, whatever the
 * table says.
 *
 * Owner:  the coordinator; each worker has its own. Thread: that worker.
 */
#pragma once
#include "coordinator/internal.h"

/* 0: one more is asked at once. `lost_us`: when a silent replica counts as lost. */
int64_t speculation_wait_us(coordinator *c, env *e, const uuid *table, int64_t lost_us);
/* A read had all it needed; the slowest of those that gave it took so long. */
void speculation_heard(coordinator *c, env *e, const uuid *table, int64_t us);
/* One more was asked. */
void speculation_count(coordinator *c, const uuid *table);
/* After a schema change, on each worker. */
void speculation_forget_dropped(coordinator *c, const env *e);

struct speculation *speculation_new(const env *home);
struct speculation *speculation_free(struct speculation *s, const env *home); /* returns NULL */
