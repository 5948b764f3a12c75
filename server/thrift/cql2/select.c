/* SELECT in CQL 2: finds the rows and reads them as the Thrift calls do. answer.c builds the
 * result.
 *
 * A statement selects rows by keys, by a key range or by an index (WHERE column = value). A range
 * read includes both bounds, so a row at an exclusive bound is dropped afterwards.
 */
#include "server/thrift/columns/checks.h"
#include "server/thrift/cql2/cql2.h"

typedef struct cql2_reading {
    const cql2_run *q;
    const cql2_select *select;
    thrift_target target;
    column_query query;
    thrift_list_bytes keys; /* empty unless the statement names keys */
    bytes from, to;         /* a range of keys; null: open */
    bool after_from, before_to;
    thrift_list_index_expression expressions;
    cql2_rows rows;
} cql2_reading;

static int refuse(const cql2_reading *g, const char *why)
{
    return err_set(g->q->x->rq.err, ERR_INVALID, "%s", why);
}

/* ---- which rows ---- */

static int parse_keys(cql2_reading *g)
{
    thrift_list_bytes all;
    int r = cql2_keys_of(g->q, &g->select->keys, &g->target.layout, &all);
    if (r < 0)
        return r;
    g->keys = thrift_each_once(g->q->x, &all);
    return 0;
}

static int parse_key_relation(cql2_reading *g, const cql2_relation *r)
{
    bytes key;
    int e = cql2_value(g->q, &r->value, g->target.layout.table->key_type, &key);
    if (e == 0)
        e = thrift_check_key(&g->target.layout, key, g->q->x->rq.err);
    if (e < 0)
        return e;
    if (r->op == CQL2_EQ && g->keys.n)
        return refuse(g, "You cannot use more than one KEY = in a SELECT");
    if (r->op == CQL2_EQ) {
        g->keys.v[g->keys.n++] = key;
    } else if (r->op == CQL2_GT || r->op == CQL2_GE) {
        g->from = key;
        g->after_from = r->op == CQL2_GT;
    } else {
        g->to = key;
        g->before_to = r->op == CQL2_LT;
    }
    return 0;
}

static int parse_column_relation(cql2_reading *g, const cql2_relation *r)
{
    static const int32_t operators[] = {
        [CQL2_EQ] = THRIFT_INDEX_OPERATOR_EQ,  [CQL2_LT] = THRIFT_INDEX_OPERATOR_LT,
        [CQL2_LE] = THRIFT_INDEX_OPERATOR_LTE, [CQL2_GT] = THRIFT_INDEX_OPERATOR_GT,
        [CQL2_GE] = THRIFT_INDEX_OPERATOR_GTE,
    };
    thrift_index_expression *e = &g->expressions.v[g->expressions.n++];
    e->op = operators[r->op];
    int err = cql2_column_name(g->q, &r->name, &g->target.layout, &e->column_name);
    const type *t = column_value_type(&g->target.layout, e->column_name);
    return err < 0 ? err : cql2_value(g->q, &r->value, t, &e->value);
}

static int check_combination(const cql2_reading *g)
{
    if (g->keys.n && (g->from.p || g->to.p))
        return refuse(g, "You cannot combine key range and by-key clauses in a SELECT");
    if (g->to.p && !g->from.p)
        return refuse(g, "Key range clauses must include a start key (i.e. KEY > term)");
    if (g->to.p && g->expressions.n)
        return refuse(g, "You cannot combine key range and by-column clauses in a SELECT");
    return 0;
}

static int parse_relations(cql2_reading *g)
{
    const cql2_relations *all = &g->select->relations;
    g->keys.v = arena_array(g->q->x->rq.arena, bytes, 1);
    g->expressions.v = arena_array(g->q->x->rq.arena, thrift_index_expression, all->n);
    for (uint32_t i = 0; i < all->n; i++) {
        bool key = cql2_is_key(g->q, &all->at[i].name, g->target.layout.table);
        int r = key ? parse_key_relation(g, &all->at[i]) : parse_column_relation(g, &all->at[i]);
        if (r < 0)
            return r;
    }
    int r = check_combination(g);
    return r < 0 ? r
                 : thrift_check_expressions(&g->target.layout, &g->expressions, g->q->x->rq.err);
}

/* ---- which columns ---- */

static int parse_names(cql2_reading *g, thrift_slice_predicate *p)
{
    const cql2_terms *columns = &g->select->columns;
    p->has_column_names = true;
    p->column_names.v = arena_array(g->q->x->rq.arena, bytes, columns->n);
    for (uint32_t i = 0; i < columns->n; i++) {
        if (cql2_is_key(g->q, &columns->at[i], g->target.layout.table))
            continue;
        bytes *name = &p->column_names.v[p->column_names.n++];
        int r = cql2_column_name(g->q, &columns->at[i], &g->target.layout, name);
        if (r < 0)
            return r;
    }
    return 0;
}

/* COUNT(*) and COUNT(1) count rows. */
static int check_counted(const cql2_reading *g)
{
    const cql2_terms *columns = &g->select->columns;
    bool one = g->select->selected == CQL2_NAMES && columns->n == 1 &&
               bytes_eq_str(cql2_term_text(g->q, &columns->at[0]), "1");
    return !g->select->counts || one || g->select->selected == CQL2_STAR
               ? 0
               : refuse(g, "Only COUNT(*) and COUNT(1) operations are currently supported.");
}

static int parse_columns(cql2_reading *g)
{
    const cql2_select *s = g->select;
    if (s->counts) { /* regardless of their columns */
        column_query_init(&g->query, &g->target.layout, BYTES_NULL,
                          &(thrift_slice_predicate){.has_column_names = true});
        return check_counted(g);
    }
    const column_layout *v = &g->target.layout;
    thrift_slice_range range = {.start = BYTES_EMPTY,
                                .finish = BYTES_EMPTY,
                                .reversed = s->reversed,
                                .count = s->first < INT32_MAX ? (int32_t)s->first : INT32_MAX};
    thrift_slice_predicate p = {.slice_range = s->selected == CQL2_NAMES ? NULL : &range};
    int r = 0;
    if (s->selected == CQL2_NAMES)
        r = parse_names(g, &p);
    if (s->selected == CQL2_RANGE)
        r = cql2_column_name(g->q, &s->columns.at[0], v, &range.start);
    if (s->selected == CQL2_RANGE && r == 0)
        r = cql2_column_name(g->q, &s->columns.at[1], v, &range.finish);
    if (r == 0)
        r = thrift_check_predicate(v, BYTES_NULL, &p, g->q->x->rq.err);
    if (r == 0)
        column_query_init(&g->query, v, BYTES_NULL, &p);
    g->query.keeps_shards = true;
    return r;
}

/* ---- reading ---- */

static int co_fn read_keys(cql2_reading *g)
{
    thrift_context *x = g->q->x;
    g->rows.by_key = true;
    g->rows.list.v = arena_array(x->rq.arena, thrift_key_slice, g->keys.n);
    for (size_t i = 0; i < g->keys.n; i++) {
        column_collector c;
        int r = thrift_read_row(x, &g->target, &g->query, g->keys.v[i], &c);
        if (r < 0)
            return r;
        g->rows.list.v[g->rows.list.n++] = (thrift_key_slice){g->keys.v[i], c.out};
    }
    return 0;
}

/* Includes the rows at exclusive bounds, which are read and then dropped. */
static int32_t row_count(const cql2_reading *g)
{
    int64_t n = g->select->limit + g->after_from + g->before_to;
    return n < INT32_MAX ? (int32_t)n : INT32_MAX;
}

static int co_fn read_by_index(cql2_reading *g)
{
    thrift_index_clause clause = {.expressions = g->expressions,
                                  .start_key = g->keys.n   ? g->keys.v[0]
                                               : g->from.p ? g->from
                                                           : BYTES_EMPTY,
                                  .count = g->keys.n ? 1 : row_count(g)};
    int r = thrift_read_indexed(g->q->x, &g->target, &g->query, &clause, &g->rows.list);
    if (r == 0 && g->keys.n && g->rows.list.n && !bytes_eq(g->rows.list.v[0].key, g->keys.v[0]))
        g->rows.list.n = 0;
    return r;
}

static int co_fn read_range(cql2_reading *g)
{
    thrift_key_range range = {.start_key = g->from.p ? g->from : BYTES_EMPTY,
                              .end_key = g->to.p ? g->to : BYTES_EMPTY,
                              .count = row_count(g)};
    return thrift_read_range(g->q->x, &g->target, &g->query, &range, &g->rows.list);
}

static void drop_excluded_bounds(cql2_reading *g)
{
    thrift_list_key_slice *rows = &g->rows.list;
    if (g->after_from && rows->n && bytes_eq(rows->v[0].key, g->from)) {
        rows->v++;
        rows->n--;
    }
    if (g->before_to && rows->n && bytes_eq(rows->v[rows->n - 1].key, g->to))
        rows->n--;
    if (!g->keys.n && rows->n > (size_t)g->select->limit)
        rows->n = (size_t)g->select->limit;
}

static int co_fn read_rows(cql2_reading *g)
{
    int r;
    if (g->select->limit <= 0)
        return 0;
    if (g->expressions.n)
        r = read_by_index(g);
    else if (g->keys.n)
        r = read_keys(g);
    else
        r = read_range(g);
    if (r == 0)
        drop_excluded_bounds(g);
    return r;
}

int co_fn cql2_select_rows(const cql2_run *q, thrift_cql_result *ret)
{
    const cql2_select *s = &q->statement->select;
    cql2_reading g = {.q = q, .select = s};
    cql2_set_keyspace(q, &s->table);
    int r = thrift_open(q->x, s->table.name, THRIFT_CONSISTENCY_LEVEL_ONE, THRIFT_READ, &g.target);
    if (r < 0)
        return r;
    if (s->using.has_level)
        g.target.cl = s->using.level;
    r = cql2_check_table(q, &g.target.layout);
    if (r == 0)
        r = s->keys.values.n ? parse_keys(&g) : parse_relations(&g);
    if (r == 0)
        r = parse_columns(&g);
    if (r == 0)
        r = read_rows(&g);
    if (r == 0)
        r = cql2_answer_rows(q, &g.target.layout, &g.rows, ret);
    return r;
}
