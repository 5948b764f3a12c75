/* ledger.h: what this node knows about the rows that it stores, by keyspace and token range.
 *
 * A foreign range that no list has may hold rows of unknown origin, such as those that an earlier
 * release has left. holdings.h keeps the lists current, and auto_cleanup.h and old_data.h delete
 * rows by them.
 *
 * A reader gets its own copy. To change the ledger, it must not suspend between ledger_read and
 * ledger_write.
 *
 * Owner:  the node's cluster. Thread: worker 0.
 * Format: docs/internals/formats.md, "internode".
 */
#pragma once
#include "coordinator/stream/key_ranges.h"
#include "server/core/node.h"

typedef enum range_class {
    RANGES_HELD,    /* this node gets their writes, and has no older data in them */
    RANGES_PENDING, /* it gains them in the change that is streaming */
    RANGES_STALE,   /* it has gained them without streaming, and must still delete the old rows */
    /* The others are foreign. */
    RANGES_CLEAN,    /* it has no rows there, or only copies that a cleanup has left */
    RANGES_COPIED,   /* their owners have its rows, so those may be deleted */
    RANGES_DOUBTFUL, /* it lost them without streaming them, so deleting needs a snapshot */
    RANGES_ORPHANED, /* nodes took them without streaming, so its rows may be the only replicas */
    RANGE_CLASSES
} range_class;

typedef struct ledger_entry {
    const char *keyspace;
    uint64_t replication;    /* a hash of keyspace.placed */
    uint64_t altered_during; /* the ring change during which that changed by itself; 0: none */
    key_ranges ranges[RANGE_CLASSES];
} ledger_entry;

typedef struct ledger {
    uint64_t epoch;     /* of the ring that the entries describe */
    uint64_t streaming; /* the last change that was seen while it streamed, by first_epoch */
    uint64_t prepared;  /* the last change for which the old data was deleted */
    unsigned n;
    ledger_entry *entries; /* by keyspace */
} ledger;

typedef struct ledger_store ledger_store;
ledger_store *ledger_store_new(node *n);
ledger_store *ledger_store_free(ledger_store *s); /* NULL is fine; returns NULL */
int co_fn ledger_load(ledger_store *s, err_info *err);

ledger ledger_read(const ledger_store *s, arena *a);
/* Takes effect at once, also if it cannot be stored. A node that is alone in its ring stores
 * nothing. */
int co_fn ledger_write(ledger_store *s, const ledger *l, err_info *err);

ledger_entry *ledger_find(const ledger *l, const char *keyspace); /* NULL: it has none */
/* Makes the ranges foreign ones of this class; RANGE_CLASSES: of none. */
void ledger_classify(ledger_entry *e, key_ranges r, range_class to, arena *a);
/* The ranges of a keyspace in which this node has no row that their owners lack. */
key_ranges ledger_copied_ranges(const ledger_store *s, const char *keyspace, arena *a);
bool ledger_has_pending(const ledger_store *s);
