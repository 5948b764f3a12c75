#include "cql/where/index_clauses.h"

#include "cql/statement/guards.h"
#include "cql/where/index_unions.h"
#include "cql/where/row_values.h"
#include "cql/where/usable_indexes.h"
#include "model/index/matcher.h"

/* The most lookups of a union in a query with ALLOW FILTERING. More may cost more than the scan. */
enum { OPTIONAL_UNION_MAX = 32 };
enum { ESTIMATED_ROWS = 100 }; /* the page size at which the lookups of a branch are compared */

/* The least form behind all that compare equal. */
static bytes successor_form(bytes form, arena *a)
{
    return arena_join(a, form, bytes_of((const uint8_t *)"", 1));
}

static void set_range_bound(index_clause *q, const index_def *ix, const filter *f, arena *a)
{
    ast_operator op = f->r->op;
    bytes form = index_form(ix, BYTES_NULL, f->values[0], a);
    q->match = INDEX_RANGE;
    *(op == AST_GT || op == AST_GE ? &q->value : &q->to) =
        op == AST_GT || op == AST_LE ? successor_form(form, a) : form;
}

/* Builds the index clause for value i of a condition. */
static int co_fn bind_value(const index_condition *by, const filter *f, unsigned i, exec *x,
                            index_clause *ret)
{
    const index_def *ix = by->index;
    arena *a = x->rq.arena;
    filter until = {0};
    bytes *parts = arena_array(a, bytes, by->r->n_columns); /* the index is on the first column */
    int r = by->until ? filter_bind(by->until, x, &until) : 0;
    if (r < 0 || (r = restriction_split(by->r, x, f->values[i], parts)) < 0)
        return r;
    *ret = (index_clause){.id = ix->shared_id, .value = BYTES_EMPTY};
    if (by->r->op == AST_LIKE)
        *ret = index_clause_like(ix, f->values[i], a);
    else if (operator_is_slice(by->r->op))
        set_range_bound(ret, ix, f, a);
    else
        *ret = index_clause_equal(ix, f->map_key, parts[0], a);
    if (by->until)
        set_range_bound(ret, ix, &until, a);
    return 0;
}

/* ---- the lookups of a union ---- */

/* Clauses that are linked by `other`. */
typedef struct lookups {
    index_clause *first, *last;
    unsigned n;                        /* TOO_MANY: the list cannot be used */
    bool names_rows, names_partitions; /* whether any of the indexes lists rows, or partitions */
} lookups;

enum { TOO_MANY = INDEX_UNION_MAX + 1 };

/* The clauses of a read, while they are being bound. */
typedef struct binding {
    exec *x;
    const keyspace *keyspace;
    read_command *cmd;
    lookups *clauses; /* the first is that in the command */
    unsigned n;
    bool finds_nothing;
    unsigned most;      /* the limit on the lookups of one clause */
    bool saves_lookups; /* choose each branch's union by fewest lookups, not by fewest rows */
} binding;

static int co_fn bind_condition(const binding *b, const index_condition *by, lookups *ret)
{
    filter f = {0};
    int r = filter_bind(by->r, b->x, &f);
    if (r < 0 || (f.search && !f.search->n))
        return r;
    const bool names_rows = index_names_rows(by->index);
    const bool is_usable = f.n_values <= b->most && replicas_share_rules(by->r, b->x);
    *ret = (lookups){NULL, NULL, is_usable ? f.n_values : TOO_MANY, names_rows, !names_rows};
    for (unsigned i = 0; ret->n != TOO_MANY && i < f.n_values && r == 0; i++) {
        index_clause *q = arena_new(b->x->rq.arena, index_clause);
        r = bind_value(by, &f, i, b->x, q);
        q->other = ret->first;
        ret->first = q;
        ret->last = i ? ret->last : q;
    }
    return r;
}

/* Asks a replica which of the n lists of lookups finds the fewest rows, and returns its
 * position. */
static unsigned co_fn estimate_cheapest(const binding *b, const lookups *all, unsigned n)
{
    index_clause clauses[INDEX_CLAUSES_MAX];
    for (unsigned i = 0; i < n; i++) {
        clauses[i] = *all[i].first;
        clauses[i].next = i + 1 < n ? &clauses[i + 1] : NULL;
    }
    const read_command cmd = {.table = b->cmd->table,
                              .partitioner = b->cmd->partitioner,
                              .key = b->cmd->key,
                              .from = b->cmd->from,
                              .to = b->cmd->to,
                              .limit = ESTIMATED_ROWS,
                              .now_s = b->cmd->now_s,
                              .index = clauses[0]};
    const read_request q = {b->keyspace, &cmd, CL_ONE};
    const unsigned position = coordinate_index_choice(b->x->q->c, &b->x->rq, &q);
    return position < n ? position : 0;
}

static bool is_search_for_words(const index_clause *q, const index_def *ix)
{
    return q->match == INDEX_EQUAL && !q->other && uuid_eq(q->id, ix->shared_id) &&
           index_tokenizes(ix) && ix->analyzer->tokenizer != TOKENIZE_DELIMITER;
}

static bytes text_of_clause(const index_clause *q, const index_def *ix, arena *a)
{
    reader r = reader_of(q->value);
    return type_key_decode(index_term_type(ix), &r, false, a);
}

/* Makes one search of two for words in the same column, if it can. */
static bool join_searches(index_clause *to, const index_clause *q, const index_def *ix, arena *a)
{
    if (!is_search_for_words(to, ix) || !is_search_for_words(q, ix))
        return false;
    const bytes first = arena_join(a, text_of_clause(to, ix, a), BYTES_LIT("\n"));
    const index_clause both =
        index_clause_equal(ix, BYTES_NULL, arena_join(a, first, text_of_clause(q, ix, a)), a);
    if (index_search_of(ix, &both, a).cut)
        return false;
    to->value = both.value;
    return true;
}

/* Whether the lookups of u have become a part of one of the n earlier ones, which a row must meet
 * too. A branch of an OR and several replicas read only one of them, but intersect its words. */
static bool joins_earlier(const binding *b, const index_union *u, const lookups *all, unsigned n)
{
    for (unsigned i = 0; i < n && all[n].first && !u->n_branches; i++)
        if (all[i].first && join_searches(all[i].first, all[n].first, u->by.index, b->x->rq.arena))
            return true;
    return false;
}

static int co_fn bind_lookups(const binding *b, const index_union *u, lookups *ret);

static int co_fn bind_branch(const binding *b, const union_choices *choices, lookups *ret)
{
    lookups usable[INDEX_CLAUSES_MAX];
    unsigned n = 0;
    ret->n = TOO_MANY;
    for (const index_union *u = choices->at; u < choices->at + choices->n; u++) {
        const int r = bind_lookups(b, u, &usable[n]);
        if (r < 0)
            return r;
        if (usable[n].n == TOO_MANY || joins_earlier(b, u, usable, n))
            continue;
        *ret = usable[n].n < ret->n ? usable[n] : *ret;
        n++;
    }
    if (n > 1 && ret->n && !b->saves_lookups)
        *ret = usable[estimate_cheapest(b, usable, n)];
    return 0;
}

static void join_lookups(lookups *all, lookups more, unsigned most)
{
    if (more.first)
        more.last->other = all->first;
    *all = (lookups){more.first ? more.first : all->first, all->first ? all->last : more.last,
                     all->n + more.n > most ? TOO_MANY : all->n + more.n,
                     all->names_rows || more.names_rows,
                     all->names_partitions || more.names_partitions};
}

static int co_fn bind_lookups(const binding *b, const index_union *u, lookups *ret)
{
    int r = 0;
    *ret = (lookups){0};
    if (!u->n_branches)
        return bind_condition(b, &u->by, ret);
    for (unsigned i = 0; i < u->n_branches && r == 0 && ret->n != TOO_MANY; i++) {
        lookups more = {0};
        r = bind_branch(b, &u->branches[i], &more);
        join_lookups(ret, more, b->most);
    }
    return r;
}

/* ---- the clauses of a read ---- */

/* Adds a union of index lookups to the read command as a further index clause, unless it has too
 * many lookups. A replica cannot read rows and whole partitions together in descending order. */
static int co_fn bind_union(binding *b, const index_union *u)
{
    lookups all;
    binding thrifty = *b;
    thrifty.saves_lookups = true;
    int r = bind_lookups(b, u, &all);
    if (r == 0 && all.n == TOO_MANY && u->n_branches)
        r = bind_lookups(&thrifty, u, &all);
    if (r < 0 || all.n == TOO_MANY || (b->cmd->reversed && all.names_rows && all.names_partitions))
        return r;
    b->finds_nothing |= !all.first;
    b->clauses[b->n] = all;
    if (!all.first || joins_earlier(b, u, b->clauses, b->n))
        return 0;
    if (b->n) {
        b->clauses[b->n - 1].first->next = all.first;
    } else {
        b->cmd->index = *all.first;
        b->clauses[0].first = &b->cmd->index;
    }
    b->n++;
    return 0;
}

/* Whether to read without the unions of index lookups for IN and OR: for a single row, or if the
 * statement may filter and a guardrail would refuse the unions. */
static bool skips_unions(const restrictions *w, const exec *x)
{
    const guardrails *g = guards_of_read(x, w->table->keyspace);
    return (w->key_complete && w->row_exact) ||
           (!w->relies_on_unions && !w->key_complete && g && g->forbidden[GUARD_SCATTERED_INDEX]);
}

static bool replicas_share_all_rules(const restrictions *w, const exec *x)
{
    for (unsigned i = 0; i < w->n_compared; i++)
        if (!replicas_share_rules(w->compared[i], x))
            return false;
    return true;
}

static int co_fn bind_unions(const restrictions *w, binding *b)
{
    exec *x = b->x;
    b->most = w->relies_on_unions ? INDEX_UNION_MAX : OPTIONAL_UNION_MAX;
    const unsigned n = skips_unions(w, x) ? 0 : w->n_unions;
    int r = 0;
    for (const index_union *u = w->unions; u < w->unions + n && b->n < INDEX_CLAUSES_MAX && r == 0;
         u++)
        r = bind_union(b, u);
    if (r < 0 || b->n || b->finds_nothing || !w->relies_on_unions || w->key_complete ||
        !replicas_share_all_rules(w, x))
        return r;
    return err_set(x->rq.err, ERR_INVALID,
                   "The IN and OR restrictions need more than %d index lookups. Use "
                   "several queries, or ALLOW FILTERING",
                   INDEX_UNION_MAX);
}

static bool compares_pattern_with_stems(const restriction *r)
{
    return r && r->op == AST_LIKE && r->rules && index_has_named_analyzer(r->rules) &&
           r->rules->analyzer && r->rules->analyzer->stemmer;
}

static void warn_of_stems(const restrictions *w, exec *x)
{
    const restriction *r = w->indexed;
    for (unsigned i = 0; i < w->n_compared && !compares_pattern_with_stems(r); i++)
        r = w->compared[i];
    if (compares_pattern_with_stems(r))
        exec_warn(x, arena_printf(x->rq.arena,
                                  "LIKE compares its pattern with the stems of the words in %s, so "
                                  "'configura%%' misses \"configuration\". Use : for whole words, "
                                  "or an index_analyzer without a stemmer for parts of words.",
                                  r->columns[0]->name));
}

/* Sets the read command's index clauses from the restrictions. */
int co_fn index_clauses_bind(const restrictions *w, exec *x, read_command *cmd, bool *ret_nothing)
{
    lookups clauses[INDEX_CLAUSES_MAX];
    binding b = {x, w->table->in, cmd, clauses, .most = 1};
    int r = 0;
    if (w->indexed || w->n_compared)
        warn_of_stems(w, x);
    if (w->index && !restrictions_skip_index(w)) {
        r = bind_union(&b, &(index_union){{w->index, w->indexed, w->until}});
        for (unsigned i = 0; i < w->n_alternatives && r == 0; i++)
            r = bind_union(&b, &(index_union){w->alternatives[i]});
    }
    if (r == 0 && w->n_unions)
        r = bind_unions(w, &b);
    *ret_nothing |= b.finds_nothing;
    return r;
}
