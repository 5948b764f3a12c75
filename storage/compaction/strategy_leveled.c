/* Leveled compaction. Levels above their size give one file to the next, the fullest and deepest
 * first; what overlaps it there is merged with it. Level 0 goes to level 1 all in one, with what
 * overlaps it; when it has too many files it is size-tiered in itself meanwhile. See strategy.h.
 *
 * Why levels stay free of overlaps while compactions run side by side: the inputs of one from level
 * 1 on are a file and what overlaps it below, that is one run of keys without gaps, and nothing is
 * chosen that overlaps a busy file of the two levels. From level 0 there may be gaps, so that
 * nothing of level 0 is chosen between the first and last key that is busy there. */
#include "storage/compaction/strategy_internal.h"

#include <math.h>

#include "base/must.h"

enum { LEVELS = LEVELS_MAX, LEVEL0_MANY = 32 };

typedef struct level {
    file_set files; /* but those set aside */
    uint64_t bytes, idle_bytes;
} level;

typedef struct levels {
    const table_files *t;
    level at[LEVELS];
} levels;

static unsigned leveled_level_of(const strategy_file *f)
{
    return f->level < LEVELS ? f->level : LEVELS - 1;
}

static levels leveled_levels_of(const table_files *t)
{
    levels l = {.t = t};
    unsigned count[LEVELS] = {0};
    for (unsigned i = 0; i < t->n; i++)
        count[leveled_level_of(&t->at[i])]++;
    for (unsigned i = 0; i < LEVELS; i++)
        l.at[i].files.at = arena_array(t->a, unsigned, count[i]);
    for (unsigned i = 0; i < t->n; i++) {
        const strategy_file *f = &t->at[i];
        level *to = &l.at[leveled_level_of(f)];
        if (f->set_aside)
            continue;
        file_set_add(&to->files, i);
        to->bytes += f->size;
        to->idle_bytes += f->busy ? 0 : f->size;
    }
    return l;
}

static double most_bytes(const compaction_params *p, unsigned level)
{
    return pow(p->fanout, level) * (double)p->sstable_bytes;
}

unsigned leveled_home(const compaction_params *p, uint64_t bytes)
{
    unsigned level = 1;
    while (level < LEVELS - 1 && (double)bytes > most_bytes(p, level))
        level++;
    return level;
}

/* ---- runs of keys ---- */

typedef struct span {
    bytes first, last; /* null: nothing */
} span;

static void span_add(span *s, const strategy_file *f)
{
    if (!s->first.p || bytes_cmp(f->first, s->first) < 0)
        s->first = f->first;
    if (!s->last.p || bytes_cmp(f->last, s->last) > 0)
        s->last = f->last;
}

static span span_of(const table_files *t, const file_set *s)
{
    span all = {0};
    for (unsigned i = 0; i < s->n; i++)
        span_add(&all, &t->at[s->at[i]]);
    return all;
}

static bool span_meets(const span *s, const strategy_file *f)
{
    return s->first.p && bytes_cmp(f->first, s->last) <= 0 && bytes_cmp(s->first, f->last) <= 0;
}

/* Adds the files of a level that meet the span; false when one of them is busy. */
static bool add_meeting(const levels *l, unsigned level, const span *s, file_set *to)
{
    const file_set *files = &l->at[level].files;
    for (unsigned i = 0; i < files->n; i++) {
        const strategy_file *f = &l->t->at[files->at[i]];
        if (!span_meets(s, f))
            continue;
        if (f->busy)
            return false;
        file_set_add(to, files->at[i]);
    }
    return true;
}

/* A last level that would fit into the one above (the table shrank, or its files are larger now)
 * is never compacted by itself, and what it holds never meets what deletes it. So one of its files
 * that lies between the keys of a compaction further up joins that. */
static void add_stranded(const levels *l, unsigned target, file_set *to)
{
    unsigned last = LEVELS - 1;
    while (last > 0 && !l->at[last].files.n)
        last--;
    if (last <= target ||
        (double)l->at[last].bytes + (double)l->at[last - 1].bytes > most_bytes(l->t->p, last - 1))
        return;
    span s = span_of(l->t, to);
    const file_set *files = &l->at[last].files;
    for (unsigned i = 0; i < files->n; i++) {
        const strategy_file *f = &l->t->at[files->at[i]];
        if (!f->busy && bytes_cmp(s.first, f->first) <= 0 && bytes_cmp(f->last, s.last) <= 0) {
            file_set_add(to, files->at[i]);
            return;
        }
    }
}

/* ---- level 1 and further ---- */

/* The newest file of the next level ends where the last compaction of this one did. */
static bytes left_off(const levels *l, unsigned level)
{
    const file_set *next = &l->at[level + 1].files;
    const strategy_file *newest = NULL;
    for (unsigned i = 0; i < next->n; i++) {
        const strategy_file *f = &l->t->at[next->at[i]];
        if (!newest || f->generation > newest->generation)
            newest = f;
    }
    return newest ? newest->last : BYTES_NULL;
}

/* One file, going round in the order of keys, and what overlaps it in the next level. */
static bool from_level(levels *l, unsigned level, file_set *ret)
{
    file_set *files = &l->at[level].files;
    bytes after = left_off(l, level);
    unsigned first = 0;
    file_set_sort(l->t, files, by_first);
    *ret = file_set_new(l->t);
    while (first < files->n && bytes_cmp(l->t->at[files->at[first]].first, after) <= 0)
        first++;
    for (unsigned i = 0; i < files->n; i++) {
        unsigned file = files->at[(first + i) % files->n];
        const strategy_file *f = &l->t->at[file];
        span s = {f->first, f->last};
        ret->n = 0;
        file_set_add(ret, file);
        if (!f->busy && add_meeting(l, level + 1, &s, ret))
            return true;
    }
    return false;
}

/* ---- level 0 ---- */

static file_set level0_in_itself(levels *l)
{
    const file_set *files = &l->at[0].files;
    file_set idle = file_set_new(l->t);
    if (files->n <= LEVEL0_MANY)
        return idle;
    for (unsigned i = 0; i < files->n; i++)
        if (!l->t->at[files->at[i]].busy)
            file_set_add(&idle, files->at[i]);
    file_set chosen = size_tiered_next(l->t, &idle); /* a stream may have many files */
    chosen.n = chosen.n < l->t->p->max_threshold ? chosen.n : l->t->p->max_threshold;
    return chosen;
}

static span level0_busy(const levels *l)
{
    const file_set *files = &l->at[0].files;
    span busy = {0};
    for (unsigned i = 0; i < files->n; i++)
        if (l->t->at[files->at[i]].busy)
            span_add(&busy, &l->t->at[files->at[i]]);
    return busy;
}

/* The oldest files, as many as may be merged at once, that nothing busy lies between. */
static file_set level0_oldest(levels *l, span *ret)
{
    file_set *files = &l->at[0].files, chosen = file_set_new(l->t);
    span busy = level0_busy(l);
    *ret = (span){0};
    file_set_sort(l->t, files, by_max_timestamp);
    for (unsigned i = 0; i < files->n && chosen.n < l->t->p->max_threshold; i++) {
        const strategy_file *f = &l->t->at[files->at[i]];
        span with = *ret;
        span_add(&with, f);
        bool between = busy.first.p && bytes_cmp(with.first, busy.last) <= 0 &&
                       bytes_cmp(busy.first, with.last) <= 0;
        if (f->busy || between)
            continue;
        file_set_add(&chosen, files->at[i]);
        *ret = with;
    }
    return chosen;
}

/* Too little for a file of level 1 stays in level 0, merged when there are enough of them. */
static bool from_level0(levels *l, unsigned *ret_level, file_set *ret)
{
    span s;
    *ret = level0_oldest(l, &s);
    if (file_set_bytes(l->t, ret) <= l->t->p->sstable_bytes) {
        *ret_level = 0;
        return ret->n >= l->t->p->min_threshold;
    }
    *ret_level = 1;
    return add_meeting(l, 1, &s, ret);
}

/* ---- all ---- */

static bool leveled_choose(const levels *l, const file_set *s, unsigned level, strategy_choice *ret)
{
    *ret = (strategy_choice){.n = s->n, .files = s->at, .level = level};
    ret->max_output_bytes = level ? l->t->p->sstable_bytes : 0;
    return true;
}

bool leveled_next(const table_files *t, strategy_choice *ret)
{
    levels l = leveled_levels_of(t);
    file_set tiered = level0_in_itself(&l), s;
    unsigned level;
    for (level = LEVELS - 2; level > 0; level--) {
        if ((double)l.at[level].idle_bytes <= most_bytes(t->p, level) * 1.001)
            continue;
        if (tiered.n)
            break;
        if (from_level(&l, level, &s)) {
            add_stranded(&l, level + 1, &s);
            leveled_choose(&l, &s, level + 1, ret);
            ret->move = t->p->move_single && s.n == 1;
            return true;
        }
    }
    if (level == 0 && from_level0(&l, &level, &s)) {
        if (level)
            add_stranded(&l, level, &s);
        return leveled_choose(&l, &s, level, ret);
    }
    return tiered.n && leveled_choose(&l, &tiered, 0, ret);
}

unsigned leveled_pending(const table_files *t)
{
    levels l = leveled_levels_of(t);
    const level *zero = &l.at[0];
    double pending = 0, each = (double)t->p->sstable_bytes;
    for (unsigned i = 1; i < LEVELS - 1; i++) {
        double over = (double)l.at[i].idle_bytes - most_bytes(t->p, i) * 1.001;
        pending += over > 0 ? ceil(over / each) : 0;
    }
    if ((double)zero->idle_bytes > each || zero->files.n >= t->p->min_threshold)
        pending += ceil((double)zero->files.n / t->p->max_threshold);
    return (unsigned)pending;
}
