/* changes.h: the partitions of a table that have changed on a replica, for incremental repair. */
#pragma once
#include "base/bytes.h"
#include "base/uuid.h"

/* A page of the partitions in [from, to) with data from this round or a later one. */
typedef struct change_query {
    uuid table;
    uint64_t round;
    bytes from, to; /* storage keys; a null `to` means the end of the ring */
    uint32_t limit; /* partitions */
    /* If not 0, the replica may also omit data that arrived before this time, by its own clock. */
    int64_t since_s;
} change_query;

typedef struct changed_partition {
    bytes prefix;    /* the common prefix of the partition's storage keys */
    uint64_t digest; /* covers only the data from the queried round or a later one */
} changed_partition;

typedef struct change_page {
    changed_partition *p; /* ascending */
    uint32_t n;
    bytes next; /* the first partition that was left out; null if the page reaches `to` */
} change_page;
