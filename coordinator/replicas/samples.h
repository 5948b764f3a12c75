/* samples.h: samples this node's hottest partitions for nodetool profileload. While it is off, a
 * request only tests a flag (coordinator_is_sampled).
 *
 * Thread: any. Suspend: none.
 */
#pragma once
#include "base/top_counts.h"
#include "coordinator/coordinator.h"

typedef enum sample_kind {
    SAMPLE_READS,       /* reads of a partition on this replica */
    SAMPLE_WRITES,      /* writes to a partition on this replica */
    SAMPLE_CONTENTIONS, /* how often a lightweight transaction met contention */
    SAMPLE_WRITE_SIZE,  /* the largest write, bytes */
    SAMPLE_READ_TIME,   /* the longest read, in microseconds; a range read has no key */
    SAMPLE_KINDS
} sample_kind;

/* ---- for requests ---- */
void samples_add_writes(coordinator *c, const mutation *const *ms, size_t n);
void samples_add_read(coordinator *c, const read_command *cmd, int64_t took_us);
void samples_add_contention(coordinator *c, const uuid *table, bytes key);

/* ---- for the operator: one session at a time ---- */
typedef struct sampling {
    const uuid *table; /* NULL: all */
    unsigned kinds;    /* a bit for each sample_kind */
    size_t capacity;   /* partitions that are counted, of each kind */
} sampling;
/* ERR_EXISTS: a session is running. */
int samples_begin(coordinator *c, const sampling *what, err_info *err);
/* Ends the session. Each kind is sorted by descending count; free it with top_counts_done. */
void samples_end(coordinator *c, top_counts ret[SAMPLE_KINDS]);
/* These two decode a count's key. */
uuid sample_table(const top_count *c);
bytes sample_partition(const top_count *c); /* null for a range read */

/* ---- life cycle ---- */
struct samples *samples_new(void);
void samples_free(struct samples *s);
