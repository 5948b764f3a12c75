/* space.h: the accounts of the data disk, and the reserve for the work that frees space.
 *
 * The reserve is large enough to rewrite the largest SSTable. Flushes, the commit log, streams and
 * hints stay out of it: as the rest of the disk shrinks, so do the memtables and the log. When the
 * rest is used up, writes wait for compaction/reclaim.h, and are refused once that has nothing left
 * to free. Only writes of a higher write_priority go on, into the first half of the reserve.
 *
 * While space is ample, a file holds the reserve against other programs (files/spare.h).
 *
 * Thread:  worker 0, unless noted otherwise.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "model/mutation.h"
#include "runtime/request.h"
#include "storage/table/table.h"

/* What the running compactions may write in all, and how much of that they have written. */
typedef struct space_claims {
    uint64_t reserved, written;
} space_claims;
typedef space_claims space_claims_fn(const storage *s);

struct space *space_new(space_claims_fn *claims);
struct space *space_free(struct space *x); /* returns NULL */

/* In bytes, at the last measurement. */
typedef struct space_figures {
    uint64_t data; /* the SSTables and their index files */
    uint64_t free; /* with the spare file, and with what running compactions will give back */
    uint64_t reserve;
    uint64_t log;            /* 0 if the commit log is on another disk */
    uint64_t unflushed;      /* the memory of the memtables */
    int64_t slack;           /* by which `data` may still grow; negative if it is in the reserve */
    write_priority admitted; /* the lowest priority that is admitted */
    uint64_t openings;       /* grows whenever all writes are admitted, or may be soon */
    bool is_known;           /* the disk has reported its free space */
} space_figures;

/* Brings the figures up to date, and with them the limits of writes, memtables and the log. */
const space_figures *space_measure(storage *s);
const space_figures *space_get(const storage *s);
/* Returns the slack as a fraction of all the space that the node may use; at most 1. */
double space_slack_share(const storage *s);
double space_slack_share_after(const storage *s, uint64_t growth); /* of `data`, in bytes */
/* Space is tight from this share down, and compaction then looks for garbage. */
#define SPACE_TIGHT 0.2
/* From this share down, writes are slowed while garbage is being dropped. */
#define SPACE_PRESSED 0.025
/* Returns the memory use at which memtables are flushed because of limited disk space. */
uint64_t space_flush_bytes(const storage *s);
/* Makes the spare file, or gives it the size of the reserve. */
void co_fn space_keep_spare(storage *s);

/* Sleeps until the deadline. Wakes early when space becomes tight or pressed, or when writes must
 * wait. Returns false if the storage is closing. */
bool co_fn space_sleep(storage *s, int64_t deadline);
void space_wake(storage *s);
/* No more space can be freed, so writes are refused without waiting until there is some. */
void space_give_up(storage *s);
bool space_is_awaited(const storage *s); /* writes wait, and it has not given up */
/* Space may be freed after all, so writes wait for it again. */
void space_try_again(storage *s);
bool space_has_given_up(const storage *s); /* any thread */

write_priority space_priority_of(storage *s, const mutation *const *ms, size_t n); /* any worker */
/* Admits a write, and waits for disk space if necessary. Fails with ERR_NO_SPACE, or with
 * ERR_OVERLOADED some seconds after since_us. A request with a fallback gets ERR_REFUSED instead of
 * waiting. Pass a positive result to space_release after the write. Any worker. */
int co_fn space_admit(storage *s, const request *rq, const mutation *const *ms, size_t n,
                      int64_t since_us);
void space_release(storage *s, int booked);
/* ERR_NO_SPACE if a file that frees no space, such as a stream's, may not grow by so much. */
int space_check_growth(storage *s, uint64_t bytes, err_info *err);
/* Any thread: the free space that files in this directory must leave. */
uint64_t space_reserve_at(const storage *s, const char *directory);
bool space_is_on_data_disk(const storage *s, const char *directory); /* any thread */
