/* changes.h: the partitions of a table that have changed on a replica, for incremental repair. */
#pragma once
#include "base/bytes.h"
#include "base/uuid.h"

/* A page of the partitions in [from, to) with data from this round or a later one. */
typedef struct change_query {
    uuid table;
    uint64_t round;
    bytes from, to; /* storage keys; to is null: the ring's end */
    uint32_t limit; /* partitions */
} change_query;

typedef struct changed_partition {
    bytes prefix;    /* of its storage keys */
    uint64_t digest; /* of that data alone */
} changed_partition;

typedef struct change_page {
    changed_partition *p; /* ascending */
    uint32_t n;
    bytes next; /* the first partition that was left out; null: the page reaches `to` */
} change_page;
