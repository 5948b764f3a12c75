/* checkpoint.h: how much of the log ilion-cdc has delivered.
 *
 * Errors: ERR_IO and others of errno; ERR_CORRUPT.
 * Format: the line "ilion-cdc 1 LOG_ID POSITION_MS TTL_S columns HASH", whose last two words
 *         releases 0.4.0 and 0.5.0 did not write. The lines "snapshot", "unsettled MS",
 *         "ahead GROUP TIMESTAMP" and "rows STREAM COUNT" follow for the fields that are not zero.
 *         So do "skew MS" and "written-decimals", which release 0.6.0 refuses.
 *         The words "columns TRAIT" precede "columns HASH" for each trait. Release 0.6.0 reads
 *         only the last such pair.
 */
#pragma once
#include "base/errors.h"
#include "base/uuid.h"
#include "model/cdc/streams.h"

enum { KEY_GROUPS = 256, TRAITS_MAX = 768 };

#define COLUMNS_UNKNOWN INT64_MAX /* matches no layout */

typedef struct checkpoint {
    uuid log_id;
    int64_t position_ms; /* the changes before it are delivered */
    int32_t ttl_s;       /* of the log at that time */
    bool owes_snapshot;  /* the table's rows are not all delivered yet */
    int64_t columns;     /* layout.history of the delivered rows; 0: from before 0.6.0 */
    /* layout.traits of the delivered rows. It is empty if there are too many, or if release 0.6.0
     * wrote the checkpoint. */
    uint32_t traits[TRAITS_MAX];
    unsigned n_traits;
    int64_t skew_ms; /* the nodes' clock skew at this checkpoint, if over a second */
    /* The copy has decimal clustering keys as they were written, because it began before release
     * 0.6.0. */
    bool has_written_decimals;
    /* The greatest delivered timestamp of each group of partitions, unless it is before the
     * position. */
    int64_t ahead[KEY_GROUPS];
    /* Between unsettled_ms and the position, not all replicas were read. `rows` counts the rows
     * that were read from each stream in that period. */
    int64_t unsettled_ms;
    int64_t rows[CDC_STREAMS];
} checkpoint;

/* ERR_NOT_FOUND: there is no such file. */
int checkpoint_load(const char *path, checkpoint *ret, err_info *e);
int checkpoint_save(const char *path, const checkpoint *at, err_info *e);
