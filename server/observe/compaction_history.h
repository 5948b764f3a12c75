/* compaction_history.h: system.compaction_history: what was compacted in the last seven days.
 *
 * Thread: worker 0. Suspends.
 */
#pragma once
#include "server/core/node.h"

struct compaction_event;

/* The callback of storage (on_compaction); arg is the node. Compactions of the history itself are
 * not noted: they would call for the next. */
void co_fn compaction_history_note(void *arg, const struct compaction_event *e);

typedef struct compaction_record {
    uuid id;
    const char *keyspace, *table;
    int64_t compacted_at_ms, bytes_in, bytes_out;
    const char *rows_merged; /* "{1:6, 4:1}": partitions by the number of files that held them */
} compaction_record;
/* The newest first; in the arena. */
int co_fn compaction_history_read(node *n, arena *a, compaction_record **ret, unsigned *ret_n,
                                  err_info *err);
