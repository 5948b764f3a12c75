#include "cql/where/index_clauses.h"

#include "coordinator/cluster/features.h"
#include "cql/statement/guards.h"
#include "cql/where/row_values.h"
#include "model/index/matcher.h"

/* With ALLOW FILTERING, more lookups may cost more than the scan. */
enum { OPTIONAL_UNION_MAX = 32 };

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

/* The clause for one of the values of a condition. */
static int bind_value(const index_condition *by, const filter *f, unsigned i, exec *x,
                      index_clause *ret)
{
    const index_def *ix = by->index;
    arena *a = x->rq.arena;
    filter until = {0};
    bytes *parts = arena_array(a, bytes, by->r->n_columns); /* the index is that of the first */
    int r = by->until ? filter_bind(by->until, x, &until) : 0;
    if (r < 0 || (r = restriction_split(by->r, x, f->values[i], parts)) < 0)
        return r;
    *ret = (index_clause){.id = ix->shared_id, .value = BYTES_EMPTY};
    if (by->r->op == AST_LIKE)
        *ret = index_clause_like(ix, f->values[i], a);
    else if (operator_is_slice(by->r->op))
        set_end(ret, ix, f, a);
    else
        *ret = index_clause_equal(ix, f->map_key, parts[0], a);
    if (by->until)
        set_end(ret, ix, &until, a);
    return 0;
}

/* The clauses of a read, while they are being bound. */
typedef struct binding {
    exec *x;
    read_command *cmd;
    index_clause *last; /* NULL: there is none yet */
    unsigned n;
    bool finds_nothing;
} binding;

/* Adds the union as a further clause, unless it has more than `most` lookups. */
static int co_fn bind_union(binding *b, const index_condition *any, unsigned n, unsigned most)
{
    exec *x = b->x;
    index_clause *first = NULL;
    unsigned lookups = 0;
    for (const index_condition *by = any + n; by-- > any;) {
        filter f = {0};
        int r = filter_bind(by->r, x, &f);
        if (r < 0)
            return r;
        if (f.search && !f.search->n)
            continue;
        if ((lookups += f.n_values) > most)
            return 0;
        for (unsigned i = 0; i < f.n_values; i++) {
            index_clause *q = arena_new(x->rq.arena, index_clause);
            if ((r = bind_value(by, &f, i, x, q)) < 0)
                return r;
            q->other = first;
            first = q;
        }
    }
    b->finds_nothing |= !first;
    if (!first)
        return 0;
    if (b->last)
        b->last->next = first;
    else
        b->cmd->index = *first;
    b->last = b->n++ ? first : &b->cmd->index;
    return 0;
}

/* A replica cannot read rows and whole partitions together in descending order. */
static bool has_both_kinds(const index_union *u)
{
    for (unsigned i = 1; i < u->n; i++)
        if (index_names_rows(u->any[i].index) != index_names_rows(u->any->index))
            return true;
    return false;
}

static bool is_upgraded(const exec *x)
{
    return coordinator_all_run(x->q->c, x->rq.env, RELEASE_0_8);
}

/* A statement that may filter does without its unions where they would get it refused. */
static bool skips_unions(const restrictions *w, const exec *x)
{
    const guardrails *g = guards_of_read(x, w->table->keyspace);
    return (w->key_complete && w->row_exact) || !is_upgraded(x) ||
           (!w->relies_on_unions && !w->key_complete && g && g->forbidden[GUARD_SCATTERED_INDEX]);
}

static int co_fn bind_unions(const restrictions *w, binding *b)
{
    exec *x = b->x;
    const unsigned most = w->relies_on_unions ? INDEX_UNION_MAX : OPTIONAL_UNION_MAX;
    const unsigned n = skips_unions(w, x) ? 0 : w->n_unions;
    int r = 0;
    for (const index_union *u = w->unions; u < w->unions + n && b->n < INDEX_CLAUSES_MAX && r == 0;
         u++)
        if (!b->cmd->reversed || !has_both_kinds(u))
            r = bind_union(b, u->any, u->n, most);
    if (r < 0 || b->n || b->finds_nothing || !w->relies_on_unions || w->key_complete)
        return r;
    r = coordinator_require_release(x->q->c, &x->rq, RELEASE_0_8,
                                    "Index queries with IN or OR, and without ALLOW FILTERING,");
    return r < 0 ? r
                 : err_set(x->rq.err, ERR_INVALID,
                           "The IN and OR restrictions need more than %d index lookups. Use "
                           "several queries, or ALLOW FILTERING",
                           INDEX_UNION_MAX);
}

/* 0.7.0 cannot read an index in descending order, so the partition is then filtered. */
int co_fn index_clauses_bind(const restrictions *w, exec *x, read_command *cmd, bool *ret_nothing)
{
    binding b = {x, cmd};
    int r = 0;
    if (w->index && !restrictions_skip_index(w) && (!cmd->reversed || is_upgraded(x))) {
        r = bind_union(&b, &(index_condition){w->index, w->indexed, w->until}, 1, 1);
        for (unsigned i = 0; i < w->n_alternatives && r == 0; i++)
            r = bind_union(&b, &w->alternatives[i], 1, 1);
    }
    if (r == 0 && w->n_unions)
        r = bind_unions(w, &b);
    *ret_nothing |= b.finds_nothing;
    return r;
}
