/* Rows as selectors and filters see them: wire values by column, and filters over them. */
#include "cql/where/row_values.h"
#include "cql/where/like.h"
#include "cql/where/usable_indexes.h"
#include "model/index/entries.h"
#include "model/row/spelling.h"

const cell *row_values_cells(const row_values *v, const column *col, unsigned *ret_n)
{
    const row *r = col->kind == COLUMN_STATIC ? v->statics : v->row;
    *ret_n = 0;
    if (!r)
        return NULL;
    const cell *first = row_find(r, col->id), *at = first;
    if (!first)
        return NULL;
    const cell *end = r->cells + r->n_cells;
    while (at < end && at->column == col->id)
        at++;
    *ret_n = (unsigned)(at - first);
    return first;
}

static unsigned take_items(const type *t, const cell *c, bytes key, bytes *items, unsigned n)
{
    reader r = reader_of(c->path);
    switch (t->kind) {
    case TYPE_SET:
        items[n] = key;
        return n + 1;
    case TYPE_MAP:
        items[n] = key;
        items[n + 1] = c->value;
        return n + 2;
    case TYPE_UDT: {
        unsigned field = rd_be16(&r);
        if (field < t->n_args)
            items[field] = c->value;
        return t->n_args;
    }
    default:
        items[n] = c->value;
        return n + 1;
    }
}

static bytes co_fn multicell_value(const type *t, const cell *cells, unsigned n, int64_t now_s,
                                   arena *a)
{
    unsigned n_items = 0, live = 0;
    size_t room = t->kind == TYPE_UDT ? t->n_args : 2 * (size_t)n;
    bytes *items = arena_array(a, bytes, room + 1);
    pace pace = {0};
    for (unsigned i = 0; i < n; i++) {
        pace_yield(&pace, cells[i].path.n);
        if (!cell_is_live(&cells[i], now_s))
            continue;
        live++;
        bool has_keys = t->kind == TYPE_SET || t->kind == TYPE_MAP;
        bytes key = has_keys ? element_key(t, &cells[i], cells + n, a) : BYTES_NULL;
        n_items = take_items(t, &cells[i], key, items, n_items);
    }
    return live ? elements_build(a, t, items, n_items) : BYTES_NULL;
}

static bytes counter_value(bytes shards, arena *a)
{
    return arena_be(a, counter_total(shards), 8);
}

/* ---- the cache: by a column's first cell its value, and by a value its index ---- */

typedef struct cached {
    uintptr_t key[2];
    bytes value;
    element_index *index;
    text_terms forms; /* by a row and a secondary index: the live values after analysis, sorted */
} cached;

/* Returns whether the entry is new. */
static bool cache_enter(const row_values *v, const void *at, const void *t, cached **ret)
{
    cached fresh = {.key = {(uintptr_t)at, (uintptr_t)t}};
    *ret = map_get(v->cache, bytes_of(fresh.key, sizeof fresh.key));
    if (*ret)
        return false;
    *ret = arena_new(v->a, cached);
    **ret = fresh;
    map_put(v->cache, bytes_of((*ret)->key, sizeof fresh.key), *ret);
    return true;
}

static bytes co_fn multicell_column(const row_values *v, const column *col)
{
    unsigned n;
    cached *kept = &(cached){0};
    const row *r = col->kind == COLUMN_STATIC ? v->statics : v->row;
    if (v->cache && r && !cache_enter(v, row_find(r, col->id), col->type, &kept))
        return kept->value;
    const cell *cells = row_values_cells(v, col, &n);
    kept->value = n ? multicell_value(col->type, cells, n, v->now_s, v->a) : BYTES_NULL;
    return kept->value;
}

element_index *co_fn row_values_elements(const row_values *v, const type *t, bytes value)
{
    cached *kept = &(cached){0};
    if (!v->cache || !value.n || cache_enter(v, value.p, t, &kept))
        kept->index = element_index_new(t, value, v->a);
    return kept->index;
}

bytes co_fn row_values_value(const row_values *v, const column *col)
{
    if (col->kind == COLUMN_PARTITION)
        return v->key_parts[col->position];
    if (col->kind == COLUMN_CLUSTERING)
        return v->clustering ? v->clustering[col->position] : BYTES_NULL;
    if (type_is_multicell(col->type))
        return multicell_column(v, col);
    unsigned n;
    const cell *cells = row_values_cells(v, col, &n);
    if (!n || !cell_is_live(cells, v->now_s))
        return BYTES_NULL;
    return cells->flags & CELL_COUNTER ? counter_value(cells->value, v->a) : cells->value;
}

/* ---- filters ---- */

static int co_fn bind_values(const restriction *r, exec *x, filter *f)
{
    int rc = 0;
    f->r = r;
    if (r->map_key && (rc = term_key_value(r->map_key, x, &f->map_key)) < 0)
        return rc;
    if (r->list)
        return restriction_list(r, x, &f->n_values, &f->values);
    f->n_values = 0;
    f->values = arena_array(x->rq.arena, bytes, r->n_values + 1);
    for (unsigned i = 0; i < r->n_values; i++) {
        bytes v;
        rc = term_value(r->values[i], x, &v);
        if (rc == 0)
            rc = pace_check(&x->pace, &x->rq, v.n);
        if (rc < 0)
            return rc;
        if (bytes_is_unset(v) && r->op == AST_IN && r->n_values > 1) /* it matches nothing */
            continue;
        if (!v.p || bytes_is_unset(v))
            return err_set(x->rq.err, ERR_INVALID, "Unsupported %s value for column %s%s",
                           v.p ? "unset" : "null", r->columns[0]->name,
                           !v.p && r->op == AST_EQ && r->columns[0]->kind == COLUMN_REGULAR
                               ? ". To find the rows without a value, use IS NULL"
                               : "");
        f->values[f->n_values++] = v;
    }
    return 0;
}

static int co_fn by_form(const void *a, const void *b, void *pace)
{
    pace_yield(pace, ((const bytes *)a)->n);
    return bytes_cmp(*(const bytes *)a, *(const bytes *)b);
}

static int co_fn bind_pattern(filter *f, exec *x)
{
    if (f->values[0].n > LIKE_PATTERN_MAX)
        return err_set(x->rq.err, ERR_INVALID,
                       "The LIKE pattern for column %s has more than %d bytes",
                       f->r->columns[0]->name, LIKE_PATTERN_MAX);
    return like_compile(&x->rq, f->values[0], &f->pattern);
}

static int bind_search(filter *f, exec *x)
{
    const bool is_like = f->r->op == AST_LIKE;
    index_clause q = is_like
                         ? index_clause_like(f->r->rules, f->values[0], x->rq.arena)
                         : index_clause_equal(f->r->rules, BYTES_NULL, f->values[0], x->rq.arena);
    index_search *s = arena_new(x->rq.arena, index_search);
    *s = index_search_of(f->r->rules, &q, x->rq.arena);
    f->search = s;
    return s->cut ? err_set(x->rq.err, ERR_INVALID, "The %s for column %s has more than %d terms",
                            is_like ? "LIKE pattern" : "search", f->r->columns[0]->name,
                            INDEX_TERMS_MAX)
                  : 0;
}

static int co_fn bind_forms(filter *f, exec *x)
{
    const index_def *ix = f->r->rules;
    arena *a = x->rq.arena;
    f->forms = arena_array(a, bytes, f->n_values);
    for (unsigned i = 0; i < f->n_values; i++) {
        f->forms[i] = index_analyze(ix, index_form(ix, f->map_key, f->values[i], a), a).p[0].form;
        int rc = pace_check(&x->pace, &x->rq, f->forms[i].n);
        if (rc < 0)
            return rc;
    }
    qsort_r(f->forms, f->n_values, sizeof *f->forms, by_form, &x->pace);
    return 0;
}

/* An excluded tuple needs all its values, as it does where it cuts a slice. */
static int check_tuples(const filter *f, exec *x)
{
    bytes *parts = arena_array(x->rq.arena, bytes, f->r->n_columns);
    int rc = 0;
    for (unsigned i = 0; i < f->n_values && rc == 0; i++)
        rc = restriction_split(f->r, x, f->values[i], parts);
    return rc;
}

static int bind_branches(const restriction *r, exec *x, filter *f)
{
    int rc = 0;
    f->r = r;
    f->branches = arena_array(x->rq.arena, filter *, r->n_branches);
    for (unsigned i = 0; i < r->n_branches && rc == 0; i++) {
        const conjunction *b = &r->branches[i];
        f->branches[i] = arena_array(x->rq.arena, filter, b->n);
        for (unsigned k = 0; k < b->n && rc == 0; k++)
            rc = filter_bind(&b->all[k], x, &f->branches[i][k]);
    }
    return rc;
}

int filter_bind(const restriction *r, exec *x, filter *f)
{
    if (r->op == AST_OR)
        return bind_branches(r, x, f);
    int rc = bind_values(r, x, f);
    if (rc == 0 && operator_is_exclusion(r->op))
        rc = check_tuples(f, x);
    if (rc == 0 && f->n_values > 1)
        f->n_values = restriction_sort(r, f->values, f->n_values);
    if (rc < 0)
        return rc;
    if (r->op == AST_LIKE || r->op == AST_MATCHES)
        return r->rules ? bind_search(f, x) : bind_pattern(f, x);
    return r->rules ? bind_forms(f, x) : 0;
}

int filters_bind(const restrictions *r, exec *x, unsigned *ret_n, filter **ret)
{
    const bool adds_indexed = restrictions_need_index(r) && !replicas_share_rules(r->indexed, x);
    const unsigned n = r->n_filters + adds_indexed;
    filter *all = n ? arena_array(x->rq.arena, filter, n) : NULL;
    for (unsigned i = 0; i < n; i++) {
        int rc = filter_bind(i < r->n_filters ? r->filters[i] : r->indexed, x, &all[i]);
        if (rc < 0)
            return rc;
    }
    *ret_n = n;
    *ret = all;
    return 0;
}

/* The row's values against one wanted value (a tuple when there are several columns). */
static int compare_columns(const restriction *r, const row_values *v, bytes wanted, bool *ret_null)
{
    *ret_null = false;
    if (r->n_columns == 1 && !r->map_key) {
        bytes have = row_values_value(v, r->columns[0]);
        *ret_null = !have.p;
        if (have.p && r->maps_addresses)
            return bytes_cmp(index_map_address(have, v->a), index_map_address(wanted, v->a));
        return have.p ? type_compare(r->columns[0]->type, have, wanted) : 0;
    }
    elements it;
    bytes item;
    const type *tuple = r->list ? r->list->type->args[0] : r->values[0]->type;
    if (elements_open(tuple, wanted, &it, NULL) < 0) {
        *ret_null = true;
        return 0;
    }
    for (unsigned i = 0; i < r->n_columns && elements_next(&it, &item); i++) {
        bytes have = row_values_value(v, r->columns[i]);
        *ret_null |= !have.p;
        int c = have.p ? type_compare(r->columns[i]->type, have, item) : 0;
        if (c)
            return c;
    }
    return 0;
}

bool operator_holds(ast_operator op, int c)
{
    switch (op) {
    case AST_LT:
        return c < 0;
    case AST_LE:
        return c <= 0;
    case AST_GT:
        return c > 0;
    case AST_GE:
        return c >= 0;
    case AST_NE:
        return c != 0;
    default:
        return c == 0;
    }
}

/* A comparison with one value; for IN and NOT IN, whether the list has the row's value. */
static bool co_fn match_values(const filter *f, const row_values *v, pace *pace)
{
    unsigned low = 0, high = f->n_values;
    while (low < high) {
        bool null;
        unsigned middle = low + (high - low) / 2;
        int c = compare_columns(f->r, v, f->values[middle], &null);
        pace_yield(pace, f->values[middle].n);
        if (null || operator_holds(f->r->op, c))
            return !null;
        if (c > 0)
            low = middle + 1;
        else
            high = middle;
    }
    return false;
}

static text_terms co_fn analyzed_forms(const row_values *v, const index_def *ix, const row *r,
                                       pace *pace)
{
    cached *kept = &(cached){0};
    if (v->cache && !cache_enter(v, r, ix, &kept))
        return kept->forms;
    index_values all = index_values_of(v->table, ix, v->key, r, v->a);
    text_terms *forms = &kept->forms;
    forms->p = arena_array(v->a, bytes, all.n);
    for (uint32_t i = 0; i < all.n; i++)
        if (liveness_is_live(all.p[i].live, v->now_s))
            forms->p[forms->n++] = all.p[i].form;
    qsort_r(forms->p, forms->n, sizeof *forms->p, by_form, pace);
    return *forms;
}

/* Is one of the forms of a map's entries that of the filter's key? */
static bool has_entry_key(const filter *f, text_terms have, arena *a)
{
    reader r = reader_of(f->forms[0]);
    type_key_decode(index_term_type(f->r->rules), &r, false, a);
    size_t n = f->forms[0].n - rd_left(&r);
    for (uint32_t i = 0; i < have.n; i++)
        if (have.p[i].n >= n && !memcmp(have.p[i].p, f->forms[0].p, n))
            return true;
    return false;
}

/* The test of one row against all filters. */
typedef struct matching {
    const request *rq;
    pace pace;
    searched_row row, statics; /* their arena ends with the test */
} matching;

/* [NOT] IN looks for one stored value among many; the others look for one wanted value. */
static bool co_fn match_by_rules(const filter *f, const row_values *v, matching *m)
{
    const index_def *ix = f->r->rules;
    bool shared =
        ix->column->kind == COLUMN_STATIC || (ix->column->kind == COLUMN_PARTITION && !v->row);
    const row *r = shared ? v->statics : v->row;
    if (!r)
        return false;
    if (f->search)
        return f->search->n && index_search_matches(ix, f->search, shared ? &m->statics : &m->row);
    text_terms have = analyzed_forms(v, ix, r, &m->pace);
    ast_operator op = f->r->op;
    if (!have.n) /* an empty frozen collection is not null */
        return operator_tests_members(op) && operator_is_negated(op) &&
               row_values_value(v, ix->column).p;
    if (op == AST_NE && f->r->map_key && !has_entry_key(f, have, v->a))
        return false;
    bool found = op == AST_IN || op == AST_NOT_IN
                     ? bsearch(have.p, f->forms, f->n_values, sizeof *f->forms, bytes_order)
                     : bsearch(f->forms, have.p, have.n, sizeof *have.p, bytes_order);
    return found != operator_is_negated(op);
}

/* Whether a row passes one filter. A null matches only IS NULL, not even a negated operator. */
static bool co_fn filter_match(const filter *f, const row_values *v, matching *m)
{
    pace *pace = &m->pace;
    const restriction *r = f->r;
    const column *col = r->columns[0];
    bool contains = operator_tests_members(r->op);
    if (operator_tests_null(r->op))
        return !row_values_value(v, col).p == (r->op == AST_IS);
    if (r->rules)
        return match_by_rules(f, v, m);
    if (r->op == AST_NOT_IN)
        return row_values_value(v, col).p && !match_values(f, v, pace);
    if (!contains && !r->map_key)
        return match_values(f, v, pace);
    bytes whole = row_values_value(v, col);
    element_index *all = row_values_elements(v, col->type, whole);
    if (contains)
        return whole.p && element_index_contains(all, operator_tests_keys(r->op), f->values[0]) !=
                              operator_is_negated(r->op);
    bytes have = element_index_get(all, f->map_key);
    pace_yield(pace, have.n);
    return have.p && operator_holds(r->op, type_compare(col->type->args[1], have, f->values[0]));
}

static int co_fn match_pattern(const filter *f, const row_values *v, matching *m)
{
    bytes text = row_values_value(v, f->r->columns[0]);
    return text.p ? like_matches(f->pattern, text, m->rq, &m->pace) : 0;
}

static int co_fn match_all(const filter *f, unsigned n, const row_values *v, matching *m);

static int co_fn match_any(const filter *f, const row_values *v, matching *m)
{
    int r = 0;
    for (unsigned i = 0; i < f->r->n_branches && r == 0; i++)
        r = match_all(f->branches[i], f->r->branches[i].n, v, m);
    return r;
}

static int co_fn match_all(const filter *f, unsigned n, const row_values *v, matching *m)
{
    int r = 1;
    for (const filter *end = f + n; f < end && r > 0; f++)
        r = f->branches  ? match_any(f, v, m)
            : f->pattern ? match_pattern(f, v, m)
                         : filter_match(f, v, m);
    return r;
}

int co_fn filters_match(const filter *f, unsigned n, const row_values *v, const request *rq)
{
    arena texts;
    arena_init(&texts, 2048);
    matching m = {rq, .row = {v->table, v->key, v->row, v->now_s, &texts},
                  .statics = {v->table, v->key, v->statics, v->now_s, &texts}};
    map cache = {.arena = v->a};
    row_values own = *v;
    if ((n > 1 || (n && f->branches)) && !own.cache)
        own.cache = &cache;
    const int r = match_all(f, n, &own, &m);
    arena_done(&texts);
    return r;
}
