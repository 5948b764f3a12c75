/* hints_space.c: deletes the hints for nodes that are down, before they take the space that this
 * node needs for writes. Those nodes fetch the writes instead (missed_writes.c). */
#include "base/log_history.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/hints/hints_internal.h"
#include "coordinator/recovery/recovery_internal.h"
#include "coordinator/repair/repair.h"
#include "runtime/rare_path.h"
#include "storage/flush/space.h"

/* The smallest fraction of the disk for which hints are deleted. Less is not worth a repair. */
#define DISK_FRACTION_MIN 0.01

enum { CHECK_US = 1000000 };

/* Returns the node if it is down and a repair can replace its hints, or else NULL. */
static const endpoint *find_expendable(const hints *h, const ring *r, const uuid *host)
{
    const int i = hints_find_endpoint(r, host);
    const endpoint *e = i < 0 ? NULL : &r->endpoints[i];
    const bool will_fetch = e && repair_automatic_options(h->c).enabled;
    return will_fetch && !e->alive && !hint_store_is_pinned(h->store, host) ? e : NULL;
}

/* Whether disk space is tight, and the hints that a repair can replace take more space than is left
 * for writes. */
static bool should_discard_hints(const hints *h, const ring *r)
{
    uint64_t sum = 0, bytes;
    uuid host;
    for (size_t i = 0; hint_store_owes(h->store, i, &host, &bytes); i++)
        sum += bytes && find_expendable(h, r, &host) ? bytes : 0;
    const double left = space_slack_share(h->c->storage);
    const double taken = left - space_slack_share_after(h->c->storage, sum);
    return left < SPACE_TIGHT && taken > left && taken >= DISK_FRACTION_MIN;
}

/* Runs on a pool thread. */
static int shares_data_disk(void *arg, err_info *err)
{
    const hints *h = arg;
    (void)err;
    return space_is_on_data_disk(h->c->storage, h->o.dir);
}

static void co_fn discard_expendable(hints *h, const ring *r)
{
    uint64_t bytes;
    uuid host;
    for (size_t i = 0; hint_store_owes(h->store, i, &host, &bytes); i++) {
        const endpoint *e = bytes ? find_expendable(h, r, &host) : NULL;
        if (!e || !hint_store_discard(h->store, &host))
            continue;
        REACHED("hints are given up for space");
        log_task(h->home->log, "hints", LOG_WARN,
                 "Deleted %llu bytes of hints for /%s, because the data disk is nearly full. That "
                 "node will be repaired when it is up",
                 (unsigned long long)bytes, e->address);
    }
    space_try_again(h->c->storage);
}

static void co_fn check_space(void *arg)
{
    coordinator *c = arg;
    hints *h = c->hints;
    ring *r = coordinator_ring(c, c->home);
    if (should_discard_hints(h, r) && env_offload_job(c->home, POOL_IO, shares_data_disk, h, NULL))
        discard_expendable(h, r);
    ring_unref(r);
}

void hints_space_start(coordinator *c)
{
    background_every(&c->tasks, CHECK_US, check_space, c);
}
