/* auto_snapshot.h: the snapshot that is taken before a table loses its rows. Worker 0. */
#pragma once
#include "coordinator/internal.h"

typedef struct auto_snapshot {
    const char *why; /* starts the tag */
    uuid table;
    const char *name; /* of the table */
    int64_t ttl_ms;   /* 0: it does not expire */
    bool always;      /* also if auto_snapshot is off, because the rows are not meant to go */
} auto_snapshot;

/* Does nothing if auto_snapshot is off or the table is empty. */
int co_fn coordinator_auto_snapshot(coordinator *c, auto_snapshot s, err_info *err);
