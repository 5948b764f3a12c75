/* index_pages.h: empties the cache of index pages, which holds those of every new SSTable. */
#pragma once
#include "runtime/rare_path.h"
#include "storage/sstable/sstable_internal.h"
#include "storage/table/table.h"

static inline bool is_eviction_of_pages(const rare_path *p)
{
    return strcmp(p->text, "all index pages are evicted") == 0;
}

/* The filters stay in memory. The table must have an SSTable. */
static inline void evict_index_pages(storage *s, const uuid *table)
{
    bool (*const before)(const rare_path *) = rare_path_hook;
    rare_path_hook = is_eviction_of_pages;
    page_cache_charge(table_find(s, table)->version->sstables[0]->pages, 0);
    rare_path_hook = before;
}
