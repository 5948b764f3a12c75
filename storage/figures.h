/* figures.h: statistics of a table's SSTables, for reports. Any thread. */
#pragma once
#include "storage/storage.h"

typedef struct sstable_figures {
    const char *path;
    uint64_t bytes, rows;
    int64_t min_timestamp, max_timestamp;
} sstable_figures;

/* Lists the table's SSTables in the arena, and returns their number: 0 for an unknown table. */
unsigned storage_list_sstables(storage *s, const uuid *table, arena *a,
                               const sstable_figures **ret);
