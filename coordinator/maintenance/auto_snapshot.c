/* auto_snapshot: what TRUNCATE and DROP are about to take away is kept first, under a tag that says
 * which of them it was, when, and of which table. */
#include <stdlib.h>

#include "coordinator/maintenance/auto_snapshot.h"
#include "storage/snapshot/snapshot.h"
#include "storage/storage.h"

static bool has_rows(coordinator *c, const uuid *table)
{
    storage_table_stats x;
    storage_stats(c->storage, table, &x);
    return x.sstables || x.memtable_rows;
}

int co_fn coordinator_auto_snapshot(coordinator *c, auto_snapshot s, err_info *err)
{
    if (!(c->auto_snapshot || s.always) || !has_rows(c, &s.table))
        return 0;
    int64_t ms = env_now_us(c->home) / 1000;
    char *tag = xprintf("%s-%lld-%s", s.why, (long long)ms, s.name);
    while (snapshot_exists(c->storage, &s.table, tag)) { /* two in one millisecond */
        free(tag);
        tag = xprintf("%s-%lld-%s", s.why, (long long)++ms, s.name);
    }
    err_info failure = {0};
    snapshot_options o = {tag, true, s.ttl_ms > 0 ? ms + s.ttl_ms : 0};
    int r = snapshot_take_with(c->storage, &s.table, &o, &failure);
    if (r == ERR_NO_SPACE) { /* what is to free space must not wait for it */
        log_warn(c->home->log, "Snapshot %s lacks the unflushed writes: %s", tag, failure.text);
        o.flush = false;
        r = snapshot_take_with(c->storage, &s.table, &o, &failure);
    }
    if (r < 0 && err)
        *err = failure;
    free(tag);
    return r;
}
