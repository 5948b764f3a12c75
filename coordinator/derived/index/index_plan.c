/* index_plan.c: see index_plan.h. */
#include "coordinator/derived/index/index_plan.h"

#include <inttypes.h>

#include "model/index/vector_options.h"
#include "runtime/rare_path.h"
#include "runtime/trace.h"

/* Opening a list in each SSTable costs about as much as reading so many rows. */
enum { EQUALITY_ROWS = 8, RANGE_ROWS = 64 };
enum { STALE_PER_REJECTED_MAX = 16 };

/* ---- the choice ---- */

/* Breaks ties between estimates, whatever the order of the statement's conditions. */
static int by_match_and_name(const void *first, const void *second)
{
    const index_query *a = &((const planned_clause *)first)->candidates.q;
    const index_query *b = &((const planned_clause *)second)->candidates.q;
    int order = (int)a->clause->match - (int)b->clause->match;
    order = order ? order : strcmp(a->index->name, b->index->name);
    return order ? order : bytes_cmp(a->clause->value, b->clause->value);
}

static int list_clauses(index_plan *p, const index_query *of)
{
    unsigned n = 0, position = 0;
    for (const index_clause *q = &of->cmd->index; q; q = q->next)
        n++;
    planned_clause *all = arena_array(of->rq->arena, planned_clause, n);
    index_query own = *of;
    n = 0;
    for (own.clause = &of->cmd->index; own.clause; own.clause = own.clause->next, position++) {
        own.index = index_of_clause(of->table, own.clause);
        if (own.index && index_is_vector(own.index))
            return err_set(of->rq->err, ERR_INVALID, VECTOR_INDEX_ONLY_ANN);
        if (own.index)
            all[n++] = (planned_clause){{own}, position};
    }
    qsort(all, n, sizeof *all, by_match_and_name);
    for (p->clauses = all; p->n < n; p->n++) {
        own = all[p->n].candidates.q;
        candidates_init(&all[p->n].candidates, &own);
    }
    return n ? 0 : err_set(of->rq->err, ERR_IO, "The secondary index is not known to this node");
}

static void trace_choice(const index_plan *p, request *rq, const index_estimate *estimates)
{
    buf text = {0};
    for (unsigned i = 0; i < p->n; i++)
        buf_printf(&text, "%s%s %s %" PRIu64, i ? ", " : "", p->clauses[i].candidates.q.index->name,
                   estimates[i].is_partial ? "at least" : "about", estimates[i].candidates);
    TRACE(rq, "Index candidates: %s.", buf_finish_str(&text, rq->arena));
    TRACE(rq, "Scanning with %s.", p->clauses[p->chosen].candidates.q.index->name);
}

int index_plan_make(index_plan *p, const index_query *of)
{
    *p = (index_plan){0};
    int r = list_clauses(p, of);
    if (r < 0 || p->n == 1)
        return r;
    index_estimate *estimates = arena_array(of->rq->arena, index_estimate, p->n);
    for (unsigned i = 0; i < p->n; i++)
        estimates[i].lookup = &p->clauses[i].candidates.lookup;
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
    for (unsigned i = 0; i < p->n; i++)
        candidates_done(&p->clauses[i].candidates);
}

/* ---- the other clauses ---- */

/* A search that tests every term or row is never intersected: a row is cheaper to check. Nor is any
 * while nearly all candidates are stale, because only an unbroken run of those is remembered. */
static void count_rejection(index_plan *p, planned_clause *by)
{
    const term_search *terms = &by->candidates.lookup.terms;
    const uint64_t enough = terms->match == TERM_EQUAL ? EQUALITY_ROWS : RANGE_ROWS;
    if (!by->rejected && SURPRISE("indexes are intersected at once"))
        by->rejected = enough - 1;
    if (++by->rejected < enough || by->is_intersected || terms->match == TERM_ANY ||
        terms->accepts || p->stale > STALE_PER_REJECTED_MAX * by->rejected)
        return;
    by->is_intersected = true;
    TRACE(by->candidates.q.rq, "Intersecting with %s.", by->candidates.q.index->name);
    candidates_intersect(&p->clauses[p->chosen].candidates, &by->candidates);
}

/* A static value cannot be checked if the command does not read it. */
static bool meets_clause(const candidates *of, const partition *in, const row *r, arena *a)
{
    const index_query *q = &of->q;
    const bool is_static = of->lookup.terms.is_static;
    return (is_static && !q->cmd->with_static) ||
           index_search_matches(q->table, q->index, &of->search, in->key,
                                is_static ? in->static_row : r, q->cmd->now_s, a);
}

bool index_plan_check_row(index_plan *p, const partition *in, const row *r, arena *a)
{
    for (unsigned i = 0; i < p->n; i++)
        if (i != p->chosen && !meets_clause(&p->clauses[i].candidates, in, r, a)) {
            count_rejection(p, &p->clauses[i]);
            return false;
        }
    return true;
}
