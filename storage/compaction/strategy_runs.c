/* Groups files into runs. See strategy_internal.h. */
#include <sys/param.h>

#include "storage/compaction/strategy_internal.h"

static int by_run(const strategy_file *a, const strategy_file *b)
{
    return a->run < b->run ? -1 : a->run > b->run;
}

/* Only what size tiers look at is summed up. */
static void add_to_run(strategy_file *run, const strategy_file *f)
{
    run->size += f->size;
    run->reads += f->reads;
    run->busy |= f->busy;
    run->pool = MAX(run->pool, f->pool);
    run->created_s = MIN(run->created_s, f->created_s);
}

run_view runs_of(const table_files *t, file_set *s)
{
    strategy_file *runs = arena_array(t->a, strategy_file, s->n);
    run_view v = {*t, {0, arena_array(t->a, unsigned, s->n)}, arena_array(t->a, file_set, s->n)};
    unsigned n = 0;
    file_set_sort(t, s, by_run);
    for (unsigned i = 0; i < s->n; i++) {
        const strategy_file *f = &t->at[s->at[i]];
        if (n && f->run && f->run == runs[n - 1].run) {
            add_to_run(&runs[n - 1], f);
            v.members[n - 1].n++;
            continue;
        }
        runs[n] = *f;
        v.members[n] = (file_set){1, s->at + i};
        file_set_add(&v.all, n++);
    }
    v.runs.at = runs;
    v.runs.n = n;
    return v;
}

file_set files_of_runs(const run_view *v, const file_set *runs)
{
    unsigned n = 0;
    for (unsigned i = 0; i < runs->n; i++)
        n += v->members[runs->at[i]].n;
    file_set s = {0, arena_array(v->runs.a, unsigned, n)};
    for (unsigned i = 0; i < runs->n; i++) {
        const file_set *members = &v->members[runs->at[i]];
        for (unsigned k = 0; k < members->n; k++)
            file_set_add(&s, members->at[k]);
    }
    return s;
}
