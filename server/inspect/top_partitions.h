/* top_partitions.h: a table's hottest, largest and most tombstone-laden partitions on this node.
 *
 * Thread: any worker.
 */
#pragma once
#include "server/core/node.h"
#include "storage/sstable/top_partitions.h"

/* X(name): the lists, and what their amounts count. */
#define PARTITION_LISTS(X)                                                                         \
    X(READS, "reads")                     /* in the last 30 s, estimated */                        \
    X(WRITES, "writes")                   /* in the last 30 s, estimated */                        \
    X(CONTENTIONS, "contentions")         /* of lightweight transactions, in the last 30 s */      \
    X(TOMBSTONES_READ, "tombstones_read") /* by reads at the warning threshold, last 30 s */       \
    X(BYTES, "bytes")                     /* stored, before compression */                         \
    X(TOMBSTONES, "tombstones")           /* stored */

typedef enum partition_list {
#define X(kind, name) LIST_##kind,
    PARTITION_LISTS(X)
#undef X
        PARTITION_LISTS_N
} partition_list;
const char *partition_list_name(partition_list l);

enum { LISTED_PARTITIONS = TOP_PARTITIONS };

typedef struct table_top {
    unsigned n[PARTITION_LISTS_N];
    struct listed_partition {
        const char *key; /* as text; NULL: it is hidden from the request's user */
        uint64_t amount;
    } of[PARTITION_LISTS_N][LISTED_PARTITIONS]; /* descending */
} table_top;

/* The request must have passed access_check. Texts live in its arena. */
void co_fn node_get_table_top(node *n, request *rq, const schema *s, const table *t,
                              table_top *ret);

/* A raw partition key as text; NULL unless the request's user may read the table without masks.
 * With an authenticator, a request without a user sees no keys. A null `key` stands for a key that
 * was too long to keep.
 */
const char *shown_key_text(const node *n, const request *rq, const schema *s, const table *t,
                           bytes key);
