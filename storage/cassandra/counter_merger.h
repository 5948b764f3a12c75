/* counter_merger.h: reads the files of a counter table side by side, and adds up the local shards
 * that they have of each counter (counters.h).
 *
 * Owner:  counter_merger_open / counter_merger_close.
 * Errors: those of cassandra_reader.h.
 */
#pragma once
#include "model/schema/schema.h"
#include "storage/cassandra/cassandra_files.h"
#include "storage/cassandra/refused_row.h"

typedef struct counter_merger counter_merger;

/* Duplicates of a file count only once. Errors are reported with the first piece. */
counter_merger *counter_merger_open(env *e, const cassandra_file *files, unsigned n,
                                    const table *t);
counter_merger *counter_merger_close(counter_merger *x); /* NULL is fine; returns NULL */
void counter_merger_on_refusal(counter_merger *x, refusal_handler handler);
/* Returns the next piece, which may be empty, and sets *ret_last if it is the last of its
 * partition. Returns ERR_EOF at the end. */
int counter_merger_next(counter_merger *x, arena *a, mutation *ret, bool *ret_last, err_info *err);
uint64_t counter_merger_bytes(const counter_merger *x); /* of the files, read so far */
