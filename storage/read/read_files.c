/* read_files.c: which SSTables a read need not ask.
 *
 * By the first bytes of their least and greatest key, by these keys, by the clusterings in them, by
 * their bloom filter; each of these costs more than the one before. Or by the key cache.
 */
#include "storage/read/read_internal.h"

/* May the file have rows, or anything else that is asked for, of the slices? Partition deletions
 * and static rows lie outside all slices. */
static bool has_slices(const read_command *c, const sstable_stats *st)
{
    uint8_t always = SSTABLE_HAS_DELETIONS | (c->with_static ? SSTABLE_HAS_STATICS : 0);
    if (c->n_slices == 0 || c->static_only || st->parts & always)
        return true;
    for (uint32_t i = 0; i < c->n_slices; i++)
        if (sstable_stats_touch_slice(st, c->slices[i].start, c->slices[i].end))
            return true;
    return false;
}

/* disk_failure_policy best_effort: rather an old answer than none. */
static bool is_left_out(const reading *r, const sstable *t)
{
    return r->skips_unreadable && sstable_is_unreadable(t);
}

/* Whether the partition with this key prefix lies within the key range of SSTable i. The first
 * bytes of the prefix decide, unless they equal those of the file's least or greatest key. */
bool read_file_spans(const reading *r, unsigned i, bytes prefix)
{
    const key_span *span = &r->version->spans[i];
    const uint64_t least = key_head(prefix, 0), greatest = key_head(prefix, 0xff);
    if (greatest < span->first || least > span->last)
        return false;
    return (least > span->first && greatest < span->last) ||
           read_in_span(r->version->sstables[i], prefix);
}

void read_prefetch_files(const reading *r, bytes prefix)
{
    const table_version *v = r->version;
    uint64_t head = key_head(prefix, 0);
    for (unsigned i = 0; i < v->n_sstables; i++)
        if (head >= v->spans[i].first && head <= v->spans[i].last)
            sstable_prefetch(v->sstables[i], prefix);
}

bool read_file_may_hold(const reading *r, unsigned i, bytes prefix)
{
    sstable *t = r->version->sstables[i];
    return read_file_spans(r, i, prefix) && !is_left_out(r, t) && sstable_may_contain(t, prefix);
}

bool read_file_is_candidate(const reading *r, unsigned i, bytes prefix)
{
    const sstable *t = r->version->sstables[i];
    return (!r->places || places_have(r->places, i)) && read_file_spans(r, i, prefix) &&
           has_slices(r->command, sstable_get_stats(t)) && !is_left_out(r, t);
}

bool read_file_passes_filter(const reading *r, unsigned i, bytes prefix)
{
    const bool may_contain = sstable_may_contain(r->version->sstables[i], prefix);
    if (r->places && !may_contain)
        places_rule_out(r->places, i);
    return may_contain;
}

bool read_file_has_range(const reading *r, unsigned i, bytes from, bytes to)
{
    const sstable *t = r->version->sstables[i];
    const sstable_stats *st = sstable_get_stats(t);
    if (r->command->written_since_us && st->max_timestamp < r->command->written_since_us)
        return false;
    return bytes_cmp(st->max_key, from) >= 0 && (!to.p || bytes_cmp(st->min_key, to) < 0) &&
           has_slices(r->command, st) && !is_left_out(r, t);
}
