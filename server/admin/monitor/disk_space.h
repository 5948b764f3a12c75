/* disk_space.h: what holds the space of a node's data disk, and when it will be full.
 *
 * A node adds this to its report once its disk is filling, because some of it takes work to find.
 *
 * Thread: worker 0. Format: docs/internals/formats.md, "relayed requests".
 */
#pragma once
#include "server/admin/endpoints/handlers.h"

enum { DISK_WARNING_PERCENT = 80, DISK_TREND_SAMPLES = 120 };

typedef struct disk_watch {
    uint64_t n; /* the number of samples taken so far */
    struct {
        int64_t at_us, slack;
    } samples[DISK_TREND_SAMPLES];
    uint64_t foreign_bytes; /* in ranges that the node does not own */
    int64_t foreign_valid_until_us;
} disk_watch;

void disk_space_sample(disk_watch *w, node *n);
void co_fn disk_space_encode(disk_watch *w, admin_request *q, buf *out);
json_t *disk_space_decode(reader *in); /* null if the disk is not filling */

/* These take the decoded object, which may be NULL. */
bool disk_space_is_full(const json_t *space);
bool disk_space_is_soon_full(const json_t *space);
/* Returns the text for the verdict, or NULL if `space` is NULL. */
const char *disk_space_describe(const json_t *space, const char *address, arena *a);
/* Returns a bit mask of the kinds of data that take enough of the disk to be worth advice. The
 * masks of several disks can be ORed. */
unsigned disk_space_holders(const json_t *space);
/* Returns the advice for a mask from disk_space_holders. */
const char *disk_space_advise(unsigned holders, arena *a);
