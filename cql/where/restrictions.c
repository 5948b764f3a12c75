/* WHERE, analysed: which relations name partitions, which rows, and which are left to filter. */
#include "cql/where/restrictions.h"

#include "cql/statement/strict.h"
#include "cql/where/index_unions.h"
#include "cql/where/usable_indexes.h"
#include "model/index/entries.h"

#define FILTERING                                                                                  \
    "Cannot execute this query as it might involve data filtering and thus may have "              \
    "unpredictable performance. If you want to execute this query despite the performance "        \
    "unpredictability, use ALLOW FILTERING"

enum { ALTERNATIVES_MAX = INDEX_CLAUSES_MAX - 1 };

typedef struct where {
    compiler *c;
    const table *t;
    where_use use;
    bool allow_filtering;
    unsigned n;
    restriction *all;
    bool *used; /* became part of a key or a slice */
    unsigned n_ors;
    restriction *ors; /* the ORs, which are not in `all` */
} where;

static bool is_lower(ast_operator op)
{
    return op == AST_GT || op == AST_GE;
}

/* Does it give the whole value of its columns? */
static bool is_exact(const restriction *r)
{
    return (r->op == AST_EQ || r->op == AST_IN) && !r->map_key;
}

/* ---- one relation ---- */

static int set_values(compiler *c, const ast_relation *rel, const type *type, const char *name,
                      restriction *r)
{
    bool in_one = rel->op == AST_IN && !rel->value && rel->values.n == 1;
    r->op = in_one ? AST_EQ : rel->op;
    if ((rel->op == AST_IN || rel->op == AST_NOT_IN) && rel->value)
        return compile_term(c, rel->value, type_list(c->rq.arena, type, true),
                            arena_printf(c->rq.arena, *name == '(' ? "in%s" : "in(%s)", name),
                            &r->list);
    r->n_values = rel->value ? 1 : rel->values.n;
    const term **values = arena_array(c->rq.arena, const term *, r->n_values + 1);
    r->values = values;
    for (unsigned i = 0; i < r->n_values; i++) {
        const ast_term *t = rel->value ? rel->value : rel->values.at[i];
        if (*name == '(' && t->kind == AST_TUPLE && t->items.n != type->n_args)
            return err_set(c->rq.err, ERR_INVALID,
                           "Expected %u elements in value tuple, but got %u: %s", type->n_args,
                           t->items.n, ast_term_text(t, c->rq.arena));
        int rc = compile_term(c, t, type, name, &values[i]);
        if (rc < 0)
            return rc;
    }
    return 0;
}

static int contains_type(compiler *c, const ast_relation *rel, const column *col, const type **ret)
{
    const type *t = col->type;
    bool key = operator_tests_keys(rel->op);
    if (key ? t->kind != TYPE_MAP : !type_is_collection(t))
        return err_set(c->rq.err, ERR_INVALID, "Cannot use %s on non-%s column %s",
                       ast_operator_text(rel->op), key ? "map" : "collection", col->name);
    *ret = t->kind == TYPE_MAP && !key ? t->args[1] : t->args[0];
    return 0;
}

const char *unordered_type(const type *t)
{
    if (!type_mentions(t, TYPE_DURATION))
        return NULL;
    return t->kind == TYPE_DURATION ? "duration columns"
           : t->kind == TYPE_TUPLE  ? "tuples containing durations"
           : t->kind == TYPE_UDT    ? "UDTs containing durations"
                                    : "collections containing durations";
}

static int refuse_frozen_entry(compiler *c, const column *col)
{
    return err_set(c->rq.err, ERR_INVALID,
                   "Map-entry equality predicates on frozen map column %s are not supported",
                   col->name);
}

/* A relation on one column, on its members or on an entry of a map. */
static int column_relation(where *w, const ast_relation *rel, restriction *r)
{
    compiler *c = w->c;
    const column *col;
    int rc = compile_column(c, &rel->columns.at[0], &col);
    if (rc < 0)
        return rc;
    const column **cols = arena_array(c->rq.arena, const column *, 1);
    cols[0] = col;
    r->columns = cols;
    r->n_columns = 1;
    const type *type = col->type;
    const char *name = col->name;
    if (operator_tests_null(rel->op)) {
        r->op = rel->op;
        return 0;
    }
    if (rel->key) {
        if (type->kind != TYPE_MAP)
            return err_set(c->rq.err, ERR_INVALID, "Column %s cannot be used as a map", name);
        if (!type_is_multicell(type) && (w->use != WHERE_SELECT || col->kind == COLUMN_CLUSTERING))
            return refuse_frozen_entry(c, col);
        rc = compile_term(c, rel->key, type->args[0], arena_printf(c->rq.arena, "key(%s)", name),
                          &r->map_key);
        type = type->args[1];
        name = arena_printf(c->rq.arena, "value(%s)", name);
    } else if (rel->op == AST_LIKE && !type_is_text(type)) {
        rc = err_set(c->rq.err, ERR_INVALID,
                     "LIKE is allowed only on string types, which %s is not", name);
    } else if (operator_tests_members(rel->op)) {
        rc = contains_type(c, rel, col, &type);
        name = arena_printf(c->rq.arena, "%s(%s)", operator_tests_keys(rel->op) ? "key" : "value",
                            name);
    } else if (type_is_multicell(type) && type->kind == TYPE_UDT) {
        rc = err_set(c->rq.err, ERR_INVALID,
                     "Non-frozen UDT column '%s' (%s) cannot be restricted by any relation", name,
                     type_cql_name(c->rq.arena, type));
    } else if (type_is_multicell(type)) {
        rc = err_set(c->rq.err, ERR_INVALID,
                     "Collection column '%s' (%s) cannot be restricted by a '%s' relation", name,
                     type_cql_name(c->rq.arena, type), ast_operator_text(rel->op));
    } else if ((operator_is_slice(rel->op) || rel->op == AST_BETWEEN) && unordered_type(type)) {
        rc = err_set(c->rq.err, ERR_INVALID, "Slice restrictions are not supported on %s",
                     unordered_type(type));
    }
    return rc < 0 ? rc : set_values(c, rel, type, name, r);
}

/* A single column's values are what tuples of one have in them. */
static void open_tuples(compiler *c, restriction *r)
{
    const term **values = (const term **)r->values;
    r->in_tuples = r->list != NULL;
    for (unsigned i = 0; i < r->n_values; i++) {
        term *t = term_new(c, TERM_FIELD, r->columns[0]->type, r->columns[0]->name);
        term_items(c, t, 1)[0] = values[i];
        values[i] = t;
    }
}

static int tuple_relation(where *w, const ast_relation *rel, restriction *r)
{
    compiler *c = w->c;
    unsigned n = rel->columns.n;
    const column **cols = arena_array(c->rq.arena, const column *, n);
    const type **types = arena_array(c->rq.arena, const type *, n);
    for (unsigned i = 0; i < n; i++) {
        int rc = compile_column(c, &rel->columns.at[i], &cols[i]);
        if (rc < 0)
            return rc;
        if (cols[i]->kind != COLUMN_CLUSTERING)
            return err_set(c->rq.err, ERR_INVALID,
                           "Multi-column relations can only be applied to clustering columns but "
                           "was applied to: %s",
                           cols[i]->name);
        if (i && cols[i]->position != cols[i - 1]->position + 1)
            return err_set(c->rq.err, ERR_INVALID,
                           "Clustering columns must appear in the PRIMARY KEY order in "
                           "multi-column relations: %s",
                           ast_relation_text(rel, c->rq.arena));
        types[i] = cols[i]->type;
    }
    r->columns = cols;
    r->n_columns = n;
    type *tuple = arena_new(c->rq.arena, type);
    const char **fields = arena_array(c->rq.arena, const char *, n);
    *tuple = *type_tuple(c->rq.arena, types, n);
    tuple->fields = fields; /* they name the markers of literals */
    buf names = {0};
    for (unsigned i = 0; i < n; i++) {
        fields[i] = cols[i]->name;
        buf_printf(&names, "%s%s%s", i ? "," : "(", cols[i]->name, i + 1 < n ? "" : ")");
    }
    const char *name = buf_finish_str(&names, c->rq.arena);
    int rc = set_values(c, rel, tuple, name, r);
    if (rc == 0 && n == 1)
        open_tuples(c, r);
    return rc;
}

static unsigned times_named(const ast_relation *rel, const char *name)
{
    unsigned n = 0;
    for (uint32_t i = 0; i < rel->columns.n; i++)
        n += bytes_eq_str(rel->columns.at[i].name, name);
    return n;
}

/* What is wrong with the columns of token(...), or NULL. */
static const char *misplaced_token_columns(const table *t, const ast_relation *rel, pace *pace)
{
    unsigned found = 0;
    bool ordered = rel->columns.n == t->n_partition;
    for (unsigned i = 0; i < t->n_partition; i++) {
        unsigned times = times_named(rel, t->partition_columns[i].name);
        pace_yield(pace, rel->columns.n);
        if (!times)
            return "() function must be applied to all partition key components or none of them";
        if (times > 1)
            return "() function contains duplicate partition key components";
        found++;
        ordered = ordered && bytes_eq_str(rel->columns.at[i].name, t->partition_columns[i].name);
    }
    if (found < rel->columns.n)
        return "() function must contains only partition key components";
    return ordered ? NULL : " function arguments must be in the partition key order";
}

static int token_bound(where *w, ast_operator op, const ast_term *value, restrictions *ret)
{
    compiler *c = w->c;
    const term *v;
    int rc = compile_term(c, value, token_cql_type(coordinator_info(c->q->c)->partitioner),
                          "partition key token", &v);
    if (rc < 0)
        return rc;
    bool lower = op == AST_EQ || is_lower(op);
    bool upper = op == AST_EQ || !is_lower(op);
    if ((lower && ret->token_from) || (upper && ret->token_to))
        return err_set(c->rq.err, ERR_INVALID,
                       "More than one restriction was found for the %s bound on %s",
                       lower ? "start" : "end", w->t->partition_columns[0].name);
    if (lower)
        ret->token_from = v, ret->token_from_inclusive = op != AST_GT;
    if (upper)
        ret->token_to = v, ret->token_to_inclusive = op != AST_LT;
    ret->has_token = true;
    return 0;
}

static int token_relation(where *w, const ast_relation *rel, restrictions *ret)
{
    compiler *c = w->c;
    const table *t = w->t;
    const char *wrong = misplaced_token_columns(t, rel, &c->pace);
    if (wrong)
        return err_set(c->rq.err, ERR_INVALID, "The token%s", wrong);
    if (w->use != WHERE_SELECT)
        return err_set(c->rq.err, ERR_INVALID,
                       "The token function cannot be used in WHERE clauses for %s statements",
                       w->use == WHERE_UPDATE ? "UPDATE" : "DELETE");
    if (rel->op == AST_BETWEEN) {
        int rc = token_bound(w, AST_GE, rel->values.at[0], ret);
        return rc < 0 ? rc : token_bound(w, AST_LE, rel->values.at[1], ret);
    }
    return token_bound(w, rel->op, rel->value, ret);
}

static void split_between(restriction *r, restriction *ret_upper)
{
    r->op = AST_GE;
    r->n_values = 1;
    *ret_upper = *r;
    ret_upper->op = AST_LE;
    ret_upper->values++;
}

static int or_relation(where *w, const ast_relation *rel);

static int one_relation(where *w, const ast_relation *rel, restrictions *ret)
{
    compiler *c = w->c;
    if (rel->kind == AST_REL_CUSTOM_INDEX)
        return err_set(
            c->rq.err, ERR_NOT_SUPPORTED,
            "Custom index expressions (expr()) are not supported; restrict the column instead");
    const bool only_filters =
        operator_tests_null(rel->op) || rel->op == AST_MATCHES || rel->op == AST_OR;
    if ((only_filters && w->use != WHERE_SELECT) ||
        (rel->op == AST_NE && rel->kind == AST_REL_TOKEN))
        return err_set(c->rq.err, ERR_INVALID, "Unsupported \"%s\" relation: %s",
                       ast_operator_text(rel->op), ast_relation_text(rel, c->rq.arena));
    if (rel->op == AST_LIKE && (w->use != WHERE_SELECT || rel->kind != AST_REL_COLUMN || rel->key))
        return err_set(c->rq.err, ERR_INVALID,
                       "LIKE restriction is only supported on properly indexed columns. %s is "
                       "not valid.",
                       ast_relation_text(rel, c->rq.arena));
    if (rel->kind == AST_REL_TOKEN)
        return token_relation(w, rel, ret);
    if (rel->kind == AST_REL_OR)
        return or_relation(w, rel);
    restriction *r = &w->all[w->n];
    int rc = rel->kind == AST_REL_TUPLE ? tuple_relation(w, rel, r) : column_relation(w, rel, r);
    if (rc == 0)
        w->n++;
    if (rc == 0 && rel->op == AST_BETWEEN)
        split_between(r, &w->all[w->n++]);
    return rc;
}

/* ---- conflicts between relations on one column ---- */

/* b comes after a, and they share a column. */
static int check_pair(where *w, const restriction *a, const restriction *b)
{
    const char *name = b->columns[0]->name;
    if (a->op == AST_EQ || b->op == AST_EQ)
        return err_set(w->c->rq.err, ERR_INVALID,
                       "%s cannot be restricted by more than one relation if it includes an Equal",
                       name);
    if (a->op == AST_IN || b->op == AST_IN)
        return err_set(w->c->rq.err, ERR_INVALID,
                       "%s cannot be restricted by more than one relation if it includes a IN",
                       name);
    if (is_lower(a->op) == is_lower(b->op))
        return err_set(w->c->rq.err, ERR_INVALID,
                       "More than one restriction was found for the %s bound on %s",
                       is_lower(a->op) ? "start" : "end", name);
    return 0;
}

static bytes column_key(const column *col)
{
    return bytes_of(&col->ordinal, sizeof col->ordinal);
}

/* Any number of exclusions may narrow a range, but none may stand beside = or IN. */
static int check_exclusions(where *w, const map *first)
{
    for (unsigned i = 0; i < w->n; i++) {
        const restriction *r = &w->all[i];
        for (unsigned k = 0; k < r->n_columns && operator_is_exclusion(r->op); k++) {
            const restriction *other = map_get(first, column_key(r->columns[k]));
            if (other && is_exact(other))
                return check_pair(w, other, r);
        }
    }
    return 0;
}

/* A column has at most two comparisons that do not conflict: a lower and an upper bound. */
static int check_conflicts(where *w)
{
    arena *a = w->c->rq.arena;
    map first = {.arena = a}, second = {.arena = a}; /* by column */
    int rc = 0;
    for (unsigned i = 0; i < w->n && w->n > 1 && rc == 0; i++) {
        restriction *r = &w->all[i];
        if (restriction_tests_members(r) || operator_is_exclusion(r->op) || r->op == AST_LIKE ||
            r->op == AST_MATCHES || operator_tests_null(r->op))
            continue;
        for (unsigned k = 0; k < r->n_columns && rc == 0; k++) {
            bytes key = column_key(r->columns[k]);
            const restriction *one = map_get(&first, key);
            const restriction *other = map_put(one ? &second : &first, key, r);
            if (one)
                rc = check_pair(w, one, r);
            if (rc == 0 && other)
                rc = check_pair(w, other, r);
        }
    }
    return rc < 0 ? rc : check_exclusions(w, &first);
}

/* ---- all relations ---- */

static bool maps_addresses(const table *t, const restriction *r)
{
    const index_def *ix = operator_is_slice(r->op) ? restriction_find_index(t, r) : NULL;
    return ix && index_maps_addresses(ix);
}

static int read_relations(where *w, const ast_relations *rels, restrictions *ret)
{
    *ret = (restrictions){.table = w->t};
    size_t n = rels->n;
    for (uint32_t i = 0; i < rels->n; i++)
        n += rels->at[i].op == AST_BETWEEN;
    int rc = request_reserve(&w->c->rq, n * sizeof *w->all);
    if (rc < 0)
        return rc;
    w->all = arena_array(w->c->rq.arena, restriction, n + 1);
    w->used = arena_array(w->c->rq.arena, bool, n + 1);
    for (uint32_t i = 0; i < rels->n; i++) {
        rc = one_relation(w, &rels->at[i], ret);
        if (rc < 0)
            return rc;
    }
    return check_conflicts(w);
}

/* Describes a restriction that Cassandra 5.0 can parse but does not support. Returns NULL for any
 * other. */
static const char *find_extension(const restriction *r)
{
    if (r->op == AST_NE)
        return "!= in WHERE";
    if (r->op == AST_IS_NOT)
        return "IS NOT NULL outside of a materialized view";
    if (r->op == AST_LIKE && (!r->rules || index_options_are_sai(r->rules->options)))
        return "LIKE without a SASI index";
    return r->map_key && !type_is_multicell(r->columns[0]->type)
               ? "a condition on an entry of a frozen map"
               : NULL;
}

/* Sets for each restriction of a SELECT the index whose analyzer decides what matches. Fails if the
 * operator ':' has no such index. */
static int apply_index_rules(where *w)
{
    for (restriction *r = w->all; r < w->all + w->n; r++) {
        r->rules = restriction_find_rules(w->t, r);
        r->maps_addresses = maps_addresses(w->t, r);
        if (r->op == AST_MATCHES && !r->rules)
            return err_set(w->c->rq.err, ERR_INVALID,
                           ": restriction is only supported on properly indexed columns. Create an "
                           "SAI index with the option index_analyzer on %s",
                           r->columns[0]->name);
    }
    return 0;
}

static int read_branch(const where *of, const ast_relations *rels, conjunction *ret)
{
    restrictions tokens;
    where w = {of->c, of->t, of->use};
    int rc = read_relations(&w, rels, &tokens);
    if (rc < 0 || (rc = apply_index_rules(&w)) < 0)
        return rc;
    if (tokens.has_token)
        return err_set(w.c->rq.err, ERR_INVALID,
                       "The token function cannot be used within OR. Use one query for each range");
    restriction *all = arena_array(w.c->rq.arena, restriction, w.n + w.n_ors);
    for (unsigned i = 0; i < w.n + w.n_ors; i++)
        all[i] = i < w.n ? w.all[i] : w.ors[i - w.n];
    *ret = (conjunction){w.n + w.n_ors, all};
    return 0;
}

static int or_relation(where *w, const ast_relation *rel)
{
    arena *a = w->c->rq.arena;
    conjunction *branches = arena_array(a, conjunction, rel->branches.n);
    int rc = 0;
    for (uint32_t i = 0; i < rel->branches.n && rc == 0; i++)
        rc = read_branch(w, &rel->branches.at[i], &branches[i]);
    *array_add(a, w->ors, w->n_ors) =
        (restriction){AST_OR, .n_branches = rel->branches.n, .branches = branches};
    return rc;
}

/* Removes IS NOT NULL on partition key columns, which are never null. */
static void drop_key_null_tests(where *w)
{
    unsigned n = 0;
    for (unsigned i = 0; i < w->n; i++)
        if (w->all[i].op != AST_IS_NOT || w->all[i].columns[0]->kind != COLUMN_PARTITION)
            w->all[n++] = w->all[i];
    w->n = n;
}

/* ---- partition key ---- */

static int place_key(where *w, restrictions *ret)
{
    const table *t = w->t;
    const restriction **key = arena_array(w->c->rq.arena, const restriction *, t->n_partition);
    unsigned n_exact = 0, n_eq = 0;
    for (unsigned i = 0; i < w->n; i++) {
        const restriction *r = &w->all[i];
        if (r->columns[0]->kind != COLUMN_PARTITION)
            continue;
        if (is_exact(r)) {
            key[r->columns[0]->position] = r;
            n_exact++;
            n_eq += r->op == AST_EQ;
        } else if (!w->allow_filtering && !restriction_tests_members(r)) {
            if (w->use == WHERE_SELECT && restriction_find_sai(t, r))
                continue;
            if (w->use == WHERE_SELECT)
                return err_set(w->c->rq.err, ERR_INVALID, FILTERING);
            return err_set(w->c->rq.err, ERR_INVALID,
                           "Only EQ and IN relation are supported on the partition key (unless "
                           "you use the token() function) for %s statements",
                           w->use == WHERE_UPDATE ? "UPDATE" : "DELETE");
        }
    }
    if (n_exact < t->n_partition)
        return 0;
    ret->key_complete = true;
    ret->key_single = n_eq == t->n_partition;
    ret->key = key;
    for (unsigned i = 0; i < w->n; i++)
        w->used[i] |= w->all[i].columns[0]->kind == COLUMN_PARTITION && is_exact(&w->all[i]);
    return 0;
}

/* ---- clustering ---- */

static const restriction *find_exact(where *w, unsigned position, unsigned *ret_i)
{
    for (unsigned i = 0; i < w->n; i++) {
        const restriction *r = &w->all[i];
        if (r->columns[0]->kind == COLUMN_CLUSTERING && r->columns[0]->position == (int)position &&
            is_exact(r)) {
            *ret_i = i;
            return r;
        }
    }
    return NULL;
}

static void place_clustering(where *w, restrictions *ret)
{
    arena *a = w->c->rq.arena;
    const table *t = w->t;
    const restriction **prefix = arena_array(a, const restriction *, t->n_clustering + 1);
    const restriction **bounds = arena_array(a, const restriction *, w->n + 1);
    unsigned at = 0, i = 0, n_eq = 0;
    const restriction *r;
    while (at < t->n_clustering && (r = find_exact(w, at, &i)) &&
           (ret->key_complete || !r->rules)) {
        pace_yield(&w->c->pace, i);
        prefix[ret->n_prefix++] = r;
        w->used[i] = true;
        n_eq += r->op == AST_EQ;
        at += r->n_columns;
    }
    for (i = 0; i < w->n && at < t->n_clustering; i++) {
        r = &w->all[i];
        /* In a scan, a filter costs less than a seek for each excluded value and partition. */
        bool cuts = operator_is_slice(r->op) || (operator_is_exclusion(r->op) && ret->key_complete);
        if (r->columns[0]->kind == COLUMN_CLUSTERING && r->columns[0]->position == (int)at &&
            cuts && !r->map_key) {
            bounds[ret->n_bounds++] = r;
            w->used[i] = true;
        }
    }
    ret->prefix = prefix;
    ret->prefix_columns = at;
    ret->bounds = bounds;
    ret->row_exact = at == t->n_clustering && n_eq == ret->n_prefix;
    ret->has_clustering = ret->n_prefix || ret->n_bounds;
}

static int clustering_gap(where *w, const restrictions *r, const column *col)
{
    if (col->kind != COLUMN_CLUSTERING || col->position <= (int)r->prefix_columns)
        return err_set(w->c->rq.err, ERR_INVALID,
                       "PRIMARY KEY column \"%s\" cannot be restricted by this relation without "
                       "an index or filtering",
                       col->name);
    if (r->n_bounds)
        return err_set(w->c->rq.err, ERR_INVALID,
                       "Clustering column \"%s\" cannot be restricted (preceding column \"%s\" is "
                       "restricted by a non-EQ relation)",
                       col->name, r->bounds[0]->columns[0]->name);
    return err_set(w->c->rq.err, ERR_INVALID,
                   "PRIMARY KEY column \"%s\" cannot be restricted as preceding column \"%s\" is "
                   "not restricted",
                   col->name, w->t->clustering_columns[r->prefix_columns].name);
}

/* ---- an index for one of those that are left ---- */

/* v > 1 AND v < 5 are one restriction. */
static bool place_other_end(where *w, restrictions *ret, const restriction *r)
{
    if (!ret->index || !ret->index->ordered || ret->until || !operator_is_slice(r->op) ||
        !operator_is_slice(ret->indexed->op) || !index_has_target(ret->index, r))
        return false;
    ret->until = r;
    w->used[r - w->all] = true;
    return true;
}

/* Without the whole partition key, clustering restrictions do not say where to read. */
static bool is_left(const where *w, const restrictions *ret, unsigned i)
{
    return !w->used[i] || (!ret->key_complete && w->all[i].columns[0]->kind == COLUMN_CLUSTERING);
}

/* Returns the index for restriction i, or NULL. A query with ALLOW FILTERING uses no index for a
 * tuple: with an index, it could not have ORDER BY or an IN on the partition key, and a guardrail
 * might refuse it. */
static const index_def *index_for(const where *w, const restrictions *ret, unsigned i)
{
    const restriction *r = &w->all[i];
    if (!is_left(w, ret, i))
        return NULL;
    const index_def *ix = restriction_find_index(w->t, r);
    return ix || w->allow_filtering ? ix : restriction_find_tuple_index(w->t, r);
}

/* The first restriction that has an index; one that names a value is preferred to a range. */
static void choose_index(const where *w, restrictions *ret)
{
    for (unsigned i = 0; i < w->n; i++) {
        const restriction *r = &w->all[i];
        const index_def *ix = index_for(w, ret, i);
        bool range = operator_is_slice(r->op) || r->op == AST_LIKE;
        if (!ix || (ret->index && range))
            continue;
        ret->index = ix;
        ret->indexed = r;
        if (!range)
            return;
    }
}

/* As in Cassandra, the relations on one column are one condition, and an SAI index that answers one
 * of them is enough: v > 0 AND v != 2, or m CONTAINS KEY 1 AND m CONTAINS 2. */
static bool all_have_sai(const where *w, const restrictions *ret, bool with_unions)
{
    arena *a = w->c->rq.arena;
    for (unsigned i = 0; i < w->n_ors; i++)
        if (!with_unions || !restriction_find_unions(w->t, &w->ors[i], a).is_sai)
            return false;
    bool *answered = arena_array(w->c->rq.arena, bool, w->t->n_columns);
    for (unsigned i = 0; i < w->n; i++)
        answered[w->all[i].columns[0]->ordinal] |=
            with_unions ? restriction_find_unions(w->t, &w->all[i], a).is_sai
                        : restriction_find_sai(w->t, &w->all[i]) != NULL;
    for (unsigned i = 0; i < w->n; i++) {
        const restriction *r = &w->all[i];
        const bool is_answered = r->n_columns == 1 && answered[r->columns[0]->ordinal];
        if (is_left(w, ret, i) && !is_answered && !restriction_find_tuple_index(w->t, r))
            return false;
    }
    return true;
}

/* Lists the other conditions that have an index. The two ends of a range become one. */
static void list_alternatives(const where *w, restrictions *ret)
{
    index_condition *all = arena_array(w->c->rq.arena, index_condition, ALTERNATIVES_MAX);
    unsigned n = 0;
    for (unsigned i = 0; i < w->n; i++) {
        const restriction *r = &w->all[i];
        const index_def *ix = r != ret->indexed && r != ret->until ? index_for(w, ret, i) : NULL;
        unsigned k = 0;
        if (!ix)
            continue;
        while (k < n &&
               !(all[k].index == ix && operator_is_slice(all[k].r->op) && operator_is_slice(r->op)))
            k++;
        if (k < n)
            all[k].until = r;
        else if (n < ALTERNATIVES_MAX)
            all[n++] = (index_condition){ix, r, NULL};
    }
    ret->alternatives = all;
    ret->n_alternatives = n;
}

/* Returns how many restrictions nothing but an index or a filter can serve. */
static unsigned place_index(where *w, restrictions *ret)
{
    unsigned n = w->n_ors;
    choose_index(w, ret);
    const bool sai_filters = ret->index && all_have_sai(w, ret, false);
    for (unsigned i = 0; i < w->n; i++) {
        const restriction *r = &w->all[i];
        if (is_left(w, ret, i) && (r == ret->indexed || !place_other_end(w, ret, r)))
            n += r->n_columns;
    }
    if (!ret->index)
        return n;
    ret->has_clustering |= ret->index->column->kind == COLUMN_CLUSTERING;
    w->used[ret->indexed - w->all] = true;
    list_alternatives(w, ret);
    w->allow_filtering |= sai_filters;
    return n;
}

/* ---- unions for IN and OR ---- */

/* Appends to `all` the union of index lookups that answers a restriction. Returns whether the
 * restriction would need no ALLOW FILTERING on its own. */
static bool add_unions(const where *w, const restriction *r, index_union *all, unsigned *n)
{
    const union_choices found = restriction_find_unions(w->t, r, w->c->rq.arena);
    if (found.n && *n < INDEX_CLAUSES_MAX)
        all[(*n)++] = found.at[0];
    return found.is_allowed;
}

/* Finds the unions of index lookups for the remaining IN and OR restrictions. is_sai means that SAI
 * answers all conditions. */
static void place_unions(where *w, restrictions *ret, unsigned n_left, bool is_sai)
{
    index_union *all = arena_array(w->c->rq.arena, index_union, INDEX_CLAUSES_MAX);
    bool is_allowed = false;
    for (unsigned i = 0; i < w->n; i++)
        if (restriction_is_union(&w->all[i]) && is_left(w, ret, i))
            is_allowed = add_unions(w, &w->all[i], all, &ret->n_unions);
    for (unsigned i = 0; i < w->n_ors; i++)
        is_allowed = add_unions(w, &w->ors[i], all, &ret->n_unions);
    ret->unions = all;
    ret->relies_on_unions =
        !w->allow_filtering && ret->n_unions && (is_sai || (is_allowed && n_left == 1));
    w->allow_filtering |= ret->relies_on_unions;
}

static bool has_unions(const where *w)
{
    bool any = w->n_ors;
    for (unsigned i = 0; i < w->n; i++)
        any |= restriction_is_union(&w->all[i]);
    return any;
}

/* ---- what is left is filtered ---- */

/* Where a column of the key has an index Cassandra answers by that, and filters by one more. */
static bool key_index_allows_filter(const where *w, const restrictions *ret)
{
    const column *filtered = NULL;
    bool indexed = false;
    for (unsigned i = 0; i < w->n; i++) {
        const column *col = w->all[i].columns[0];
        if (w->used[i])
            indexed |= restriction_find_index(w->t, &w->all[i]) != NULL;
        else if ((col->kind == COLUMN_CLUSTERING && ret->has_clustering) ||
                 (filtered && (col != filtered || restriction_tests_members(&w->all[i]))))
            return false;
        else
            filtered = col;
    }
    return indexed && ret->key_single && !w->n_ors;
}

/* Whether the indexed restriction must also be a filter. It must if the index might not be read, or
 * finds extra rows: values that have further terms, addresses of the other family, or rows that
 * match only the first column of a tuple. */
static bool filters_indexed(const restrictions *r)
{
    return r->n_alternatives || r->n_unions || restrictions_skip_index(r) ||
           r->indexed->n_columns > 1 || index_maps_addresses(r->index) ||
           (index_tokenizes(r->index) && r->indexed->op == AST_EQ);
}

/* Returns how many leading clustering columns are given or tested for null. As in ScyllaDB, a test
 * for null on a clustering column needs no ALLOW FILTERING if the columns before it are given or
 * tested too. */
static unsigned count_given_columns(const where *w, const restrictions *ret)
{
    bool *tested = arena_array(w->c->rq.arena, bool, w->t->n_clustering + 1);
    for (const restriction *r = w->all; r < w->all + w->n; r++)
        if (operator_tests_null(r->op) && r->columns[0]->kind == COLUMN_CLUSTERING)
            tested[r->columns[0]->position] = true;
    unsigned n = ret->prefix_columns;
    while (tested[n])
        n++;
    return n;
}

static int refuse_filter(where *w, const restrictions *ret, const restriction *r)
{
    const column *col = r->columns[0];
    if (col->kind != COLUMN_CLUSTERING || !ret->key_complete || restriction_tests_members(r))
        return err_set(w->c->rq.err, ERR_INVALID, FILTERING);
    return clustering_gap(w, ret, col);
}

/* Whether a filter can match the static row that is returned for a partition without rows. */
static bool can_pass_static_row(const restriction *r)
{
    for (const conjunction *b = r->branches; r->n_branches && b < r->branches + r->n_branches;
         b++) {
        unsigned i = 0;
        while (i < b->n && can_pass_static_row(&b->all[i]))
            i++;
        if (i == b->n)
            return true;
    }
    return r->op == AST_IS || (r->op != AST_OR && (r->columns[0]->kind == COLUMN_STATIC ||
                                                   r->columns[0]->kind == COLUMN_PARTITION));
}

static void add_compared(restrictions *ret, const restriction *r, arena *a)
{
    for (unsigned i = 0; i < r->n_branches; i++)
        for (unsigned k = 0; k < r->branches[i].n; k++)
            add_compared(ret, &r->branches[i].all[k], a);
    if (r->op == AST_OR)
        return;
    *array_add(a, ret->compared, ret->n_compared) = r;
    ret->has_clustering |= r->columns[0]->kind == COLUMN_CLUSTERING;
}

static void add_filter(restrictions *ret, const restriction *r, arena *a)
{
    *array_add(a, ret->filters, ret->n_filters) = r;
    ret->passes_static_row &= can_pass_static_row(r);
    add_compared(ret, r, a);
}

void restrictions_filter_indexed(restrictions *r, arena *a)
{
    if (!restrictions_need_index(r))
        return;
    add_filter(r, r->indexed, a);
    if (r->until)
        add_filter(r, r->until, a);
}

static int place_filters(where *w, restrictions *ret)
{
    arena *a = w->c->rq.arena;
    const bool may_have_unions = has_unions(w);
    const bool is_sai = may_have_unions && all_have_sai(w, ret, true);
    const unsigned n_left = place_index(w, ret);
    if (!ret->index || n_left <= 1)
        w->allow_filtering |= key_index_allows_filter(w, ret);
    if (may_have_unions)
        place_unions(w, ret, n_left, is_sai);
    if (!w->allow_filtering && (w->n_ors || (ret->index && n_left > 1)))
        return err_set(w->c->rq.err, ERR_INVALID, FILTERING);
    ret->passes_static_row =
        !ret->has_clustering && (!ret->index || ret->index->column->kind != COLUMN_REGULAR);
    int n_given = -1;
    for (const restriction *r = w->all; r < w->all + w->n; r++) {
        if (w->used[r - w->all])
            continue;
        const bool tests_key = operator_tests_null(r->op) && ret->key_complete &&
                               r->columns[0]->kind == COLUMN_CLUSTERING;
        if (tests_key && n_given < 0)
            n_given = (int)count_given_columns(w, ret);
        if (!w->allow_filtering && !(tests_key && r->columns[0]->position < n_given))
            return refuse_filter(w, ret, r);
        add_filter(ret, r, a);
    }
    for (unsigned i = 0; i < w->n_ors; i++)
        add_filter(ret, &w->ors[i], a);
    if (ret->index && filters_indexed(ret))
        restrictions_filter_indexed(ret, a);
    if (!ret->key_complete && ret->has_clustering && !w->allow_filtering && !ret->index)
        return err_set(w->c->rq.err, ERR_INVALID, FILTERING);
    return 0;
}

/* UPDATE and DELETE name their rows by the primary key alone. */
static int check_modify(where *w, const restrictions *ret)
{
    compiler *c = w->c;
    if (!ret->key_complete) {
        char missing[200] = "";
        for (unsigned p = 0; p < w->t->n_partition; p++) {
            bool found = false;
            for (unsigned i = 0; i < w->n; i++)
                found |= w->all[i].columns[0] == &w->t->partition_columns[p];
            size_t n = strlen(missing);
            if (!found)
                snprintf(missing + n, sizeof missing - n, "%s%s", n ? ", " : "",
                         w->t->partition_columns[p].name);
        }
        return err_set(c->rq.err, ERR_INVALID, "Some partition key parts are missing: %s", missing);
    }
    for (unsigned i = 0; i < w->n; i++) {
        const column *col = w->all[i].columns[0];
        if (col->kind != COLUMN_PARTITION && col->kind != COLUMN_CLUSTERING)
            return err_set(c->rq.err, ERR_INVALID,
                           "Non PRIMARY KEY columns found in where clause: %s ", col->name);
    }
    for (unsigned i = 0; i < w->n; i++)
        if (!w->used[i])
            return clustering_gap(w, ret, w->all[i].columns[0]);
    return 0;
}

int compile_comparisons(compiler *c, const ast_relations *rels, unsigned *ret_n,
                        const restriction **ret)
{
    restrictions ignored;
    where w = {.c = c, .t = c->table, .use = WHERE_SELECT};
    int rc = read_relations(&w, rels, &ignored);
    for (unsigned i = 0; rc == 0 && i < w.n; i++)
        if (w.all[i].op == AST_LIKE)
            rc = err_set(c->rq.err, ERR_NOT_SUPPORTED,
                         "The WHERE clause of a materialized view cannot have LIKE");
        else if (w.all[i].map_key && !type_is_multicell(w.all[i].columns[0]->type))
            rc = refuse_frozen_entry(c, w.all[i].columns[0]);
    *ret_n = w.n;
    *ret = w.all;
    return rc;
}

int compile_where(compiler *c, const ast_relations *rels, where_use use, bool allow_filtering,
                  restrictions *ret)
{
    where w = {c, c->table, use, allow_filtering};
    int rc = read_relations(&w, rels, ret);
    if (rc == 0 && use == WHERE_SELECT)
        rc = apply_index_rules(&w);
    for (unsigned i = 0; i < w.n && rc == 0; i++)
        rc = strict_check(c->q, &c->rq, ERR_INVALID, find_extension(&w.all[i]));
    if (rc < 0)
        return rc;
    drop_key_null_tests(&w);
    if ((rc = place_key(&w, ret)) < 0)
        return rc;
    place_clustering(&w, ret);
    return use == WHERE_SELECT ? place_filters(&w, ret) : check_modify(&w, ret);
}

const restriction *restriction_eq(compiler *c, const column *col, const term *value)
{
    restriction *r = arena_new(c->rq.arena, restriction);
    const column **cols = arena_array(c->rq.arena, const column *, 1);
    const term **values = arena_array(c->rq.arena, const term *, 1);
    cols[0] = col;
    values[0] = value;
    r->op = AST_EQ;
    r->n_columns = r->n_values = 1;
    r->columns = cols;
    r->values = values;
    return r;
}

unsigned restrictions_key_markers(const restrictions *r, arena *a, const uint16_t **ret)
{
    unsigned n = r->table->n_partition;
    if (!r->key_complete)
        return 0;
    uint16_t *out = arena_array(a, uint16_t, n);
    for (unsigned i = 0; i < n; i++) {
        const restriction *key = r->key[i];
        if (key->list || !key->n_values)
            return 0;
        const term *t = key->values[key->n_values - 1]; /* of IN (?, ?) the last, as Cassandra's */
        if (t->kind != TERM_MARKER)
            return 0;
        out[i] = (uint16_t)t->marker;
    }
    *ret = out;
    return n;
}
