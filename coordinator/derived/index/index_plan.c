/* index_plan.c: see index_plan.h. */
#include "coordinator/derived/index/index_plan.h"

#include <inttypes.h>

#include "model/index/vector_options.h"
#include "runtime/rare_path.h"
#include "runtime/trace.h"

/* Opening an index's list in each SSTable costs about as much as reading this many rows. */
enum { EQUALITY_ROWS = 8, RANGE_ROWS = 64 };
enum { STALE_PER_REJECTED_MAX = 16 };

/* ---- the choice ---- */

/* Returns the name of the index of the clause's first alternative. */
static const char *index_name(const planned_clause *c)
{
    return c->q.matcher.all->index->name;
}

/* Orders clauses so that ties between estimates do not depend on the order of the statement's
 * conditions. */
static int by_match_and_name(const void *first, const void *second)
{
    const planned_clause *a = first, *b = second;
    int order = (int)a->q.matcher.n - (int)b->q.matcher.n;
    order = order ? order : (int)a->clause->match - (int)b->clause->match;
    order = order ? order : strcmp(index_name(a), index_name(b));
    return order ? order : bytes_cmp(a->clause->value, b->clause->value);
}

static bool names_vector_index(const table *t, const index_clause *first)
{
    for (const index_clause *q = first; q; q = q->other) {
        const index_def *ix = index_of_clause(t, q);
        if (ix && index_is_vector(ix))
            return true;
    }
    return false;
}

/* Links the row and partition lookups of a clause into one list, for an estimate, and returns
 * it. */
static const index_lookup *lookups_of(planned_clause *c)
{
    if (c->rows.n && c->partitions.n)
        c->rows.sources[c->rows.n - 1].lookup.other = &c->partitions.sources->lookup;
    return &(c->rows.n ? c->rows.sources : c->partitions.sources)->lookup;
}

static int list_clauses(index_plan *p, const index_query *of)
{
    unsigned n = 0, position = 0;
    for (const index_clause *q = &of->cmd->index; q; q = q->next)
        n++;
    planned_clause *all = arena_array(of->rq->arena, planned_clause, n);
    n = 0;
    for (const index_clause *q = &of->cmd->index; q; q = q->next, position++) {
        if (names_vector_index(of->table, q))
            return err_set(of->rq->err, ERR_INVALID, VECTOR_INDEX_ONLY_ANN);
        all[n] = (planned_clause){*of, q, .position = position};
        n += index_matcher_init(&all[n].q.matcher, of->table, q, of->cmd->now_s, of->rq->arena);
    }
    qsort(all, n, sizeof *all, by_match_and_name);
    for (p->clauses = all; p->n < n; p->n++) {
        candidates_init(&all[p->n].rows, &all[p->n].q, true);
        candidates_init(&all[p->n].partitions, &all[p->n].q, false);
    }
    return n ? 0 : err_set(of->rq->err, ERR_IO, "The secondary index is not known to this node");
}

static void trace_choice(const index_plan *p, request *rq, const index_estimate *estimates)
{
    buf text = {0};
    for (unsigned i = 0; i < p->n; i++)
        buf_printf(&text, "%s%s %s %" PRIu64, i ? ", " : "", index_name(&p->clauses[i]),
                   estimates[i].is_partial ? "at least" : "about", estimates[i].candidates);
    TRACE(rq, "Index candidates: %s.", buf_finish_str(&text, rq->arena));
    TRACE(rq, "Scanning with %s.", index_name(&p->clauses[p->chosen]));
}

int co_fn index_plan_make(index_plan *p, const index_query *of)
{
    *p = (index_plan){0};
    int r = list_clauses(p, of);
    for (unsigned i = 0; i < p->n && r == 0; i++)
        if ((r = candidates_choose_terms(&p->clauses[i].rows)) == 0)
            r = candidates_choose_terms(&p->clauses[i].partitions);
    if (r < 0 || p->n == 1)
        return r;
    index_estimate *estimates = arena_array(of->rq->arena, index_estimate, p->n);
    for (unsigned i = 0; i < p->n; i++)
        estimates[i].lookup = lookups_of(&p->clauses[i]);
    r = index_compare_lookups(of->c->storage, of->rq, estimates, p->n, of->cmd->limit);
    if (r < 0)
        return r;
    p->chosen =
        SURPRISE("a replica chooses another index") ? ((unsigned)r + 1) % p->n : (unsigned)r;
    if (of->rq->trace)
        trace_choice(p, of->rq, estimates);
    return 0;
}

void index_plan_done(index_plan *p)
{
    for (unsigned i = 0; i < p->n; i++) {
        candidates_done(&p->clauses[i].rows);
        candidates_done(&p->clauses[i].partitions);
    }
}

/* ---- the other clauses ---- */

/* Counts a row that a clause has rejected, and intersects the clause's index once that pays off. A
 * union, or a search that tests every term or row, is never intersected, because checking a row is
 * cheaper. No clause is intersected while nearly all candidates are stale, because storage
 * remembers only unbroken runs of stale entries. */
static void count_rejection(index_plan *p, planned_clause *by)
{
    const index_lookup *lookup = lookups_of(by);
    const term_search *terms = &lookup->terms;
    const uint64_t enough = terms->match == TERM_EQUAL ? EQUALITY_ROWS : RANGE_ROWS;
    if (!by->rejected && SURPRISE("indexes are intersected at once"))
        by->rejected = enough - 1;
    if (++by->rejected < enough || by->is_intersected || lookup->other ||
        terms->match == TERM_ANY || terms->accepts ||
        p->stale > STALE_PER_REJECTED_MAX * by->rejected)
        return;
    by->is_intersected = true;
    TRACE(by->q.rq, "Intersecting with %s.", index_name(by));
    candidates_intersect(&p->clauses[p->chosen].rows, terms);
}

/* Whether the row or its partition meets the clause. A static value that the command does not read
 * cannot be checked, and passes. */
static bool meets_clause(const index_query *q, const partition *in, const row *r, arena *a)
{
    const index_matcher *m = &q->matcher;
    return (m->reads_static && !q->cmd->with_static) || index_matcher_has_row(m, in->key, r, a) ||
           index_matcher_has_partition(m, in, a);
}

bool index_plan_check_row(index_plan *p, const partition *in, const row *r, arena *a)
{
    for (unsigned i = 0; i < p->n; i++)
        if (i != p->chosen && !meets_clause(&p->clauses[i].q, in, r, a)) {
            count_rejection(p, &p->clauses[i]);
            return false;
        }
    return true;
}
