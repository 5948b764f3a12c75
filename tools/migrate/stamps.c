/* stamps.c: see stamps.h. */
#include "tools/migrate/stamps.h"

#include <sys/param.h>
#include <time.h>

#include "base/clock.h"

int64_t remaining_ttl_s(const layout *l, int64_t ttl_s, double read_s)
{
    int64_t most_s = l->m->max_expiry_s - time(NULL) - TTL_TOLERANCE_S / 4;
    ttl_s -= (int64_t)(clock_mono_s() - read_s);
    return ttl_s < most_s ? ttl_s : most_s;
}

static stamp stamp_of(bytes timestamp, bytes ttl)
{
    int64_t ttl_s = (int32_t)number_of(ttl, 0);
    return (stamp){number_of(timestamp, UNKNOWN_TIMESTAMP), ttl.p && ttl_s < 1 ? 1 : ttl_s};
}

bytes stamps_next_item(reader *r)
{
    int32_t n = (int32_t)rd_be32(r);
    return n < 0 || r->bad ? BYTES_NULL : rd_take(r, (size_t)n);
}

/* Skips the fields of a user type that are not set, which have no write time. */
static bool has_next(stamps *it)
{
    while (rd_left(&it->timestamps) >= 4 && (int32_t)get_be32(it->timestamps.p) < 0) {
        stamps_next_item(&it->timestamps);
        stamps_next_item(&it->ttls);
    }
    return !it->timestamps.bad && rd_left(&it->timestamps);
}

/* For a multi-cell column, WRITETIME and TTL return lists, which may hold nulls. */
stamps stamps_open(const layout_column *c, int which, const bytes *row)
{
    const bytes *value = row + c->at[which];
    stamps it = {reader_of(BYTES_EMPTY), reader_of(BYTES_EMPTY), {UNKNOWN_TIMESTAMP, 0}};
    if (c->times[which] == TIMES_CELL) {
        it.last = stamp_of(value[1], value[2]);
        return it;
    }
    it.timestamps = reader_of(value[1].p ? value[1] : BYTES_EMPTY);
    it.ttls = reader_of(value[2].p ? value[2] : BYTES_EMPTY);
    rd_be32(&it.timestamps);
    rd_be32(&it.ttls);
    return it;
}

stamp stamps_next(stamps *it)
{
    if (has_next(it))
        it->last = stamp_of(stamps_next_item(&it->timestamps), stamps_next_item(&it->ttls));
    return it->last;
}

stamp_summary stamps_summarize(const layout_column *c, int which, const bytes *row)
{
    stamps it = stamps_open(c, which, row);
    const stamp first = stamps_next(&it);
    stamp_summary all = {first, first.timestamp, first.ttl_s, true};
    while (has_next(&it)) {
        stamp s = stamps_next(&it);
        all.uniform &= stamps_equal(s, first);
        all.whole.ttl_s = longer_ttl(s, all.whole);
        all.whole.timestamp = MAX(all.whole.timestamp, s.timestamp);
        all.oldest_timestamp = MIN(all.oldest_timestamp, s.timestamp);
        all.longest_ttl_s = MAX(all.longest_ttl_s, s.ttl_s);
    }
    return all;
}

stamp stamps_of_row(const layout *l, const bytes *source, bool statics)
{
    stamp oldest = {UNKNOWN_TIMESTAMP, l->default_ttl_s};
    bool known = false;
    for (const layout_column *c = l->columns + l->n_key; c < l->columns + l->n_columns; c++) {
        if (c->is_static != statics || c->times[SOURCE] == TIMES_NONE || !source[c->at[SOURCE]].p)
            continue;
        stamp s = stamps_summarize(c, SOURCE, source).whole;
        if (!known)
            oldest = s;
        oldest.timestamp = MIN(oldest.timestamp, s.timestamp);
        oldest.ttl_s = longer_ttl(oldest, s);
        known = true;
    }
    return oldest;
}

/* ---- comparison ---- */

static buf log_entry(const layout *l, const layout_column *c, const bytes *source,
                     int64_t source_us, int64_t target_us)
{
    buf entry = {0};
    buf_str(&entry, l->id);
    buf_vbytes(&entry, bytes_str(c->name));
    for (unsigned i = 0; i < (c->is_static ? l->n_partition : l->n_key); i++)
        buf_nullable(&entry, source[i]);
    buf_be64(&entry, (uint64_t)source_us);
    buf_be64(&entry, (uint64_t)target_us);
    return entry;
}

int stamps_log_repair(const layout *l, const layout_column *c, const bytes *source,
                      int64_t source_us, int64_t target_us, err_info *e)
{
    buf entry = log_entry(l, c, source, source_us, target_us);
    int r = repair_log_add(&l->m->repairs, buf_view(&entry), e);
    buf_done(&entry);
    return r;
}

static bool is_logged(const layout *l, const layout_column *c, const bytes *source,
                      int64_t source_us, int64_t target_us)
{
    buf entry = log_entry(l, c, source, source_us, target_us);
    bool found = repair_log_has(&l->m->repairs, buf_view(&entry));
    buf_done(&entry);
    return found;
}

stamps_verdict stamps_compare(const layout *l, const layout_column *c, const bytes *source,
                              const bytes *target)
{
    if (c->times[SOURCE] == TIMES_NONE || c->times[TARGET] == TIMES_NONE)
        return STAMPS_UNKNOWN;
    stamps from = stamps_open(c, SOURCE, source), to = stamps_open(c, TARGET, target);
    stamps_verdict verdict = STAMPS_EQUAL;
    if (!c->multicell) /* one cell, also if the source has one for each element */
        from = (stamps){reader_of(BYTES_EMPTY), reader_of(BYTES_EMPTY),
                        stamps_summarize(c, SOURCE, source).whole};
    do {
        stamp a = stamps_next(&from), b = stamps_next(&to);
        if (l->m->options.no_write_times)
            a.timestamp = b.timestamp;
        if (layout_is_list(c) && a.timestamp < b.timestamp)
            verdict = STAMPS_UNKNOWN;
        else if (a.timestamp != b.timestamp && !is_logged(l, c, source, a.timestamp, b.timestamp))
            return STAMPS_OTHER_TIME;
        if (!ttls_match(a, b))
            return STAMPS_OTHER_TTL;
    } while (has_next(&from) || has_next(&to));
    return verdict;
}
