#include "cql/where/index_choice.h"

#include "coordinator/derived/index/indexes.h"
#include "cql/where/row_values.h"
#include "model/index/entries.h"
#include "runtime/trace.h"

enum { FEW_ENTRIES = 8 }; /* reading their rows costs less than sampling another index */

/* ---- clauses ---- */

/* The least form behind all that compare equal. */
static bytes form_behind(bytes form, arena *a)
{
    return arena_join(a, form, bytes_of((const uint8_t *)"", 1));
}

static void set_end(index_clause *q, const index_def *ix, const filter *f, arena *a)
{
    ast_operator op = f->r->op;
    bytes form = index_form(ix, BYTES_NULL, f->values[0], a);
    q->match = INDEX_RANGE;
    *(op == AST_GT || op == AST_GE ? &q->value : &q->to) =
        op == AST_GT || op == AST_LE ? form_behind(form, a) : form;
}

static int co_fn bind_clause(const index_condition *by, exec *x, index_clause *ret,
                             bool *ret_nothing)
{
    const index_def *ix = by->index;
    arena *a = x->rq.arena;
    filter f = {0}, until = {0};
    int r = filter_bind(by->r, x, &f);
    if (r == 0 && by->until)
        r = filter_bind(by->until, x, &until);
    if (r < 0)
        return r;
    *ret = (index_clause){.id = ix->shared_id, .value = BYTES_EMPTY};
    if (by->r->op == AST_LIKE)
        *ret = index_clause_like(ix, f.values[0], a);
    else if (operator_is_slice(by->r->op))
        set_end(ret, ix, &f, a);
    else
        *ret = index_clause_equal(ix, f.map_key, f.values[0], a);
    if (by->until)
        set_end(ret, ix, &until, a);
    *ret_nothing |= f.search && !f.search->n;
    return 0;
}

/* ---- the choice ---- */

static bool is_more_selective(index_sample a, index_sample b)
{
    if (a.complete || b.complete)
        return a.complete && (!b.complete || a.n < b.n);
    return a.reach.p && (!b.reach.p || bytes_cmp(a.reach, b.reach) > 0);
}

static int co_fn try_alternatives(const restrictions *w, exec *x, read_command *cmd,
                                  bool *ret_nothing)
{
    const index_def *chosen = w->index;
    index_sample best = indexes_sample(x->q->c, &x->rq, cmd);
    for (unsigned i = 0; i < w->n_alternatives && !(best.complete && best.n <= FEW_ENTRIES); i++) {
        const index_condition *by = &w->alternatives[i];
        read_command other = *cmd;
        int r = bind_clause(by, x, &other.index, ret_nothing);
        if (r < 0)
            return r;
        index_sample sample = indexes_sample(x->q->c, &x->rq, &other);
        if (is_more_selective(sample, best)) {
            best = sample;
            chosen = by->index;
            cmd->index = other.index;
        }
    }
    TRACE(&x->rq, "Scanning with %s.", chosen->name);
    return 0;
}

int co_fn index_choice_bind(const restrictions *w, exec *x, read_command *cmd, bool *ret_nothing)
{
    if (!w->index || restrictions_skip_index(w))
        return 0;
    int r = bind_clause(&(index_condition){w->index, w->indexed, w->until}, x, &cmd->index,
                        ret_nothing);
    return r < 0 || !w->n_alternatives ? r : try_alternatives(w, x, cmd, ret_nothing);
}
