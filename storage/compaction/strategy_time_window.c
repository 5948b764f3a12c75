/* Time window compaction: a file belongs to the window of its newest timestamp. The newest window
 * there is is size-tiered, of every older one a single file is made. See strategy.h. */
#include "storage/compaction/strategy_internal.h"

#include <stdlib.h>

static int64_t window_window_of(const table_files *t, const strategy_file *f)
{
    int64_t w = f->max_timestamp / t->p->window;
    return f->max_timestamp % t->p->window < 0 ? w - 1 : w;
}

typedef struct dated {
    int64_t window;
    unsigned file;
} dated;

static int by_window(const void *a, const void *b)
{
    const dated *x = a, *y = b;
    if (x->window != y->window)
        return x->window > y->window ? -1 : 1;
    return x->file < y->file ? -1 : 1;
}

file_set *time_windows(const table_files *t, const file_set *s, unsigned *ret_n)
{
    dated *d = arena_array(t->a, dated, s->n);
    file_set *windows = arena_array(t->a, file_set, s->n);
    unsigned n = 0, *at = arena_array(t->a, unsigned, s->n);
    for (unsigned i = 0; i < s->n; i++)
        d[i] = (dated){window_window_of(t, &t->at[s->at[i]]), s->at[i]};
    qsort(d, s->n, sizeof *d, by_window);
    for (unsigned i = 0; i < s->n; i++) {
        if (i == 0 || d[i].window != d[i - 1].window)
            windows[n++] = (file_set){0, at + i};
        file_set_add(&windows[n - 1], d[i].file);
    }
    *ret_n = n;
    return windows;
}

/* The newest window of all files, whatever is done with them now. */
static int64_t present(const table_files *t)
{
    int64_t newest = INT64_MIN;
    for (unsigned i = 0; i < t->n; i++) {
        int64_t w = window_window_of(t, &t->at[i]);
        newest = w > newest ? w : newest;
    }
    return newest;
}

/* As many as one merge takes; none if the window has one run. */
static file_set smallest_runs(const table_files *t, file_set *window)
{
    run_view v = runs_of(t, window);
    file_set_sort(&v.runs, &v.all, by_size);
    v.all.n = v.all.n < 2 ? 0 : v.all.n < t->p->max_threshold ? v.all.n : t->p->max_threshold;
    return files_of_runs(&v, &v.all);
}

bool time_window_next(const table_files *t, strategy_choice *ret)
{
    file_set idle = idle_files(t);
    unsigned n;
    int64_t now = present(t);
    file_set *windows = time_windows(t, &idle, &n);
    for (unsigned i = 0; i < n; i++) {
        file_set *w = &windows[i];
        bool is_present = window_window_of(t, &t->at[w->at[0]]) == now;
        *w = is_present ? size_tiered_next(t, w) : smallest_runs(t, w);
        if (w->n) {
            *ret = (strategy_choice){.n = w->n, .files = w->at};
            return true;
        }
    }
    return false;
}

unsigned time_window_pending(const table_files *t)
{
    file_set idle = idle_files(t);
    unsigned n, pending = 0, most = t->p->max_threshold;
    int64_t now = present(t);
    file_set *windows = time_windows(t, &idle, &n);
    for (unsigned i = 0; i < n; i++) {
        if (window_window_of(t, &t->at[windows[i].at[0]]) == now)
            pending += size_tiered_pending(t, &windows[i]);
        else /* each but the last makes one run of `most` */
            pending += (runs_of(t, &windows[i]).all.n - 1 + most - 2) / (most - 1);
    }
    return pending;
}
