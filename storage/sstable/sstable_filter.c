/* sstable_filter.c: see sstable_filter.h. */
#include "storage/sstable/sstable_filter.h"

#include <math.h>

#include "model/key.h"
#include "storage/sstable/paged_dictionary.h"
#include "storage/sstable/sstable_internal.h"

enum { SECTIONS_PER_STEP = 16, SHARDS_MAX = 4096, SHORT_KEY_BYTES = 128 };

/* Returns the eviction rank of the file's filter. The filter's size, divided by the file's share of
 * the tokens, estimates the size of its whole run's filters. Sizes within a factor of four form a
 * class. */
static filter_rank rank_of(const sstable *t)
{
    uint64_t tokens = key_head(t->stats.max_key, 0xff) - key_head(t->stats.min_key, 0);
    double share = fmax((double)tokens / 0x1p64, 1.0 / SHARDS_MAX);
    return (filter_rank){ilogb((double)t->bloom_bytes / share) / 2, t->stats.max_timestamp};
}

uint64_t sstable_filter_memory_bytes(const sstable *t)
{
    const sstable_index *x = t->index;
    return x && (t->legacy || paged_has_resident_filter(x->content.paged)) ? t->bloom_bytes : 0;
}

/* Whether to load the file's bloom filter: it is not in memory, and the cache has room for it.
 * False for an unreadable file, and for a corrupt one whose summary would have to be read again. */
bool sstable_wants_filter(const sstable *t)
{
    if (t->legacy || t->bloom_bytes == 0 || sstable_filter_memory_bytes(t) > 0)
        return false;
    if (t->unreadable || (t->suspect && !t->index))
        return false;
    return page_cache_has_room(t->pages, t->bloom_bytes, rank_of(t));
}

bool co_fn sstable_load_filter_step(sstable *t)
{
    sstable_index *x;
    return sstable_get_index(t, &x, NULL) == 0 &&
           paged_load_filter(x->content.paged, rank_of(t), SECTIONS_PER_STEP);
}

void co_fn sstable_load_filter(sstable *t)
{
    if (!sstable_wants_filter(t))
        return;
    while (sstable_load_filter_step(t))
        env_give_way(t->env, true);
}

bool co_fn sstable_may_contain_for_scan(sstable *t, bytes partition_prefix)
{
    sstable_index *x;
    if (t->legacy)
        return sstable_may_contain(t, partition_prefix);
    return sstable_get_index(t, &x, NULL) < 0 ||
           paged_may_contain_for_scan(x->content.paged, partition_prefix);
}

static bool co_fn may_have_prelude(const paged_index *x, bytes partition_prefix, uint8_t part)
{
    uint8_t room[SHORT_KEY_BYTES];
    uint8_t *key = partition_prefix.n < sizeof room ? room : xmalloc(partition_prefix.n + 1);
    *put_bytes(key, partition_prefix) = part;
    const bool may = paged_may_have_prelude(x, bytes_of(key, partition_prefix.n + 1));
    if (key != room)
        free(key);
    return may;
}

uint8_t co_fn sstable_parts_in_partition(sstable *t, bytes partition_prefix, uint8_t parts)
{
    sstable_index *x;
    parts &= t->stats.parts;
    if (!(parts & (SSTABLE_HAS_DELETIONS | SSTABLE_HAS_STATICS)) ||
        t->encoding.format < SSTABLE_FORMAT_3 || sstable_get_index(t, &x, NULL) < 0)
        return parts;
    const paged_index *paged = x->content.paged;
    if (parts & SSTABLE_HAS_DELETIONS && !may_have_prelude(paged, partition_prefix, PART_DELETION))
        parts &= (uint8_t)~SSTABLE_HAS_DELETIONS;
    if (parts & SSTABLE_HAS_STATICS && !may_have_prelude(paged, partition_prefix, PART_STATIC))
        parts &= (uint8_t)~SSTABLE_HAS_STATICS;
    return parts;
}

int co_fn sstable_check_redundant_parts(sstable *t, err_info *err)
{
    sstable_content c = {.source = sstable_read_file, .arg = t};
    err_info why;
    if (t->encoding.format < SSTABLE_FORMAT_3)
        return 0;
    int r = sstable_content_open(&c, t, false, err);
    if (r == 0 && c.paged && paged_check_redundant_parts(c.paged, &why) < 0)
        r = why.code == ERR_CORRUPT
                ? err_set(err, ERR_CORRUPT,
                          "%s is corrupt: %s; no row is lost, and scrub repairs it", t->path,
                          why.text)
                : sstable_failure(t, 0, &why, err);
    sstable_content_done(&c);
    return r;
}
