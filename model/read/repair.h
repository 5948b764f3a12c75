/* repair.h: what a replica lacks: the difference between one replica's answer and the merged one.
 *
 * Pure. Sending a row that the replica has already is harmless (merge is idempotent), so the
 * difference may be larger than it must be, never smaller: for every partition of `merged`,
 * applying the mutation to what `theirs` was read from gives what `merged` shows.
 */
#pragma once
#include "model/read/read.h"
#include "model/schema/schema.h"

/* Appends one mutation for each partition in which `theirs` differs from `merged`. The mutations
 * share the memory of `merged`. Returns false if they are incomplete, because `merged` lacks a
 * value that the replica needs. */
bool read_result_diff(const read_command *c, const read_result *merged, const read_result *theirs,
                      arena *a, mutations *ret);
