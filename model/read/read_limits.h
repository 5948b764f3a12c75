/* read_limits.h: how an answer's rows count against a command's limits (read.h, "Counting"), for
 * those who merge and digest answers.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/read/read.h"

/* A flag in read_command.max_bytes, which makes the digest cover where and why the answer ended.
 * Every read that compares digests sets it (coordinator/read/replica_read.c). */
enum { READ_END_TOLD = 1 };

/* With static_only: the static row is the first live thing, and ends the partition. */
bool read_static_counts_first(const read_command *c, const partition *p);
/* May the partition count as one row for its static row alone? */
bool read_static_counts_last(const read_command *c, const partition *p);
/* Live rows that may still come of the partition; UINT32_MAX: any number. */
uint32_t read_rows_allowed(const read_command *c, bytes key);
/* Did the replica stop in the partition because it had that many rows of it? */
bool read_stopped_in(const read_command *c, const partition *p, uint32_t allowed);
