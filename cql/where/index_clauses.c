#include "cql/where/index_clauses.h"

#include "cql/where/row_values.h"
#include "model/index/entries.h"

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
    bytes *parts = arena_array(a, bytes, by->r->n_columns); /* the index is that of the first */
    if (r == 0)
        r = restriction_split(by->r, x, f.values[0], parts);
    if (r < 0)
        return r;
    *ret = (index_clause){.id = ix->shared_id, .value = BYTES_EMPTY};
    if (by->r->op == AST_LIKE)
        *ret = index_clause_like(ix, f.values[0], a);
    else if (operator_is_slice(by->r->op))
        set_end(ret, ix, &f, a);
    else
        *ret = index_clause_equal(ix, f.map_key, parts[0], a);
    if (by->until)
        set_end(ret, ix, &until, a);
    *ret_nothing |= f.search && !f.search->n;
    return 0;
}

int co_fn index_clauses_bind(const restrictions *w, exec *x, read_command *cmd, bool *ret_nothing)
{
    if (!w->index || restrictions_skip_index(w))
        return 0;
    index_clause *last = &cmd->index;
    int r = bind_clause(&(index_condition){w->index, w->indexed, w->until}, x, last, ret_nothing);
    for (unsigned i = 0; i < w->n_alternatives && r == 0; i++) {
        index_clause *next = arena_new(x->rq.arena, index_clause);
        r = bind_clause(&w->alternatives[i], x, next, ret_nothing);
        last->next = next;
        last = next;
    }
    return r;
}
