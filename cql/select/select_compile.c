/* SELECT, analysed. */
#include "cql/select/ann.h"
#include "cql/select/needed_cells.h"
#include "cql/select/select.h"
#include "cql/select/select_row.h"
#include "cql/statement/strict.h"
#include "model/index/index_options.h"

/* ---- result columns ---- */

static column_spec spec_of(const compiler *c, const term *t, const char *name)
{
    return (column_spec){c->table->keyspace, c->table->name, name, t->type};
}

/* SELECT DISTINCT * is the partition key and the static columns. */
static int select_all(compiler *c, select_plan *p)
{
    const table *t = c->table;
    const term **cols = arena_array(c->rq.arena, const term *, t->n_select);
    column_spec *specs = arena_array(c->rq.arena, column_spec, t->n_select);
    for (unsigned i = 0; i < t->n_select; i++) {
        cols[i] = term_of_column(c, t->select_order[i]);
        specs[i] = spec_of(c, cols[i], t->select_order[i]->name);
    }
    p->n_columns = t->n_select;
    p->columns = cols;
    p->specs = specs;
    return 0;
}

static const char *shown_name(compiler *c, const ast_selector *sel, const ast_term *t)
{
    return sel->alias.name.p ? arena_str(c->rq.arena, sel->alias.name)
                             : ast_selected_text(t, c->rq.arena);
}

static int select_some(compiler *c, const ast_select *ast, select_plan *p)
{
    unsigned n = ast->selectors.n;
    const term **cols = arena_array(c->rq.arena, const term *, n + 1);
    column_spec *specs = arena_array(c->rq.arena, column_spec, n + 1);
    c->selecting = true;
    for (unsigned i = 0; i < n; i++) {
        const ast_selector *sel = &ast->selectors.at[i];
        const ast_term *t = selected_without_casts(c, sel->term);
        int r = compile_selected(c, t, NULL, &cols[i]);
        if (r < 0)
            return r;
        specs[i] = spec_of(c, cols[i], shown_name(c, sel, t));
        cols[i] = selected_with_firsts(c, cols[i]);
    }
    c->selecting = false;
    p->n_columns = n;
    p->columns = cols;
    p->specs = specs;
    p->n_slots = c->n_aggregates;
    p->aggregate = p->n_slots != 0;
    return 0;
}

/* Which kinds of columns the selection touches, anywhere. */
static void note_columns(const term *s, select_plan *p)
{
    if (s->column) {
        p->wants_statics |= s->column->kind == COLUMN_STATIC;
        p->wants_clustering |= s->column->kind == COLUMN_CLUSTERING;
    }
    for (unsigned i = 0; i < s->n_items; i++)
        if (s->items[i])
            note_columns(s->items[i], p);
}

static int cmp_targets(const void *a, const void *b)
{
    column_id x = ((const cell_target *)a)->column->id, y = ((const cell_target *)b)->column->id;
    return x < y ? -1 : x > y;
}

static void build_projector(compiler *c, select_plan *p)
{
    cell_target *by_kind[4];
    unsigned n[4] = {0};
    p->plain = !p->aggregate && !p->grouped;
    for (unsigned k = 0; k < 4; k++)
        by_kind[k] = arena_array(c->rq.arena, cell_target, p->n_columns + 1);
    for (unsigned i = 0; i < p->n_columns; i++) {
        const column *col = p->columns[i]->column;
        if (p->columns[i]->kind != TERM_COLUMN) {
            p->plain = false;
            continue;
        }
        by_kind[col->kind][n[col->kind]++] = (cell_target){col, i, type_is_multicell(col->type)};
    }
    qsort(by_kind[COLUMN_STATIC], n[COLUMN_STATIC], sizeof(cell_target), cmp_targets);
    qsort(by_kind[COLUMN_REGULAR], n[COLUMN_REGULAR], sizeof(cell_target), cmp_targets);
    p->keys = (cell_targets){n[COLUMN_PARTITION], by_kind[COLUMN_PARTITION]};
    p->clusterings = (cell_targets){n[COLUMN_CLUSTERING], by_kind[COLUMN_CLUSTERING]};
    p->statics = (cell_targets){n[COLUMN_STATIC], by_kind[COLUMN_STATIC]};
    p->cells = (cell_targets){n[COLUMN_REGULAR], by_kind[COLUMN_REGULAR]};
}

/* ---- DISTINCT, ORDER BY ---- */

static bool mentions(const term *s, const column *column)
{
    for (unsigned i = 0; i < s->n_items; i++)
        if (s->items[i] && mentions(s->items[i], column))
            return true;
    return s->column == column;
}

/* A column in it that has a value for each row, or NULL. */
static const column *column_of_rows(const term *s)
{
    const column *found = s->column;
    if (found && found->kind != COLUMN_CLUSTERING && found->kind != COLUMN_REGULAR)
        found = NULL;
    for (unsigned i = 0; i < s->n_items && !found; i++)
        found = s->items[i] ? column_of_rows(s->items[i]) : NULL;
    return found;
}

static bool selects(const select_plan *p, const column *column)
{
    for (unsigned i = 0; i < p->n_columns; i++)
        if (mentions(p->columns[i], column))
            return true;
    return false;
}

static bool restricts_rows(const restrictions *w)
{
    bool by_row = w->has_clustering || (w->index && w->index->column->kind == COLUMN_REGULAR);
    for (unsigned i = 0; i < w->n_compared; i++)
        by_row |= w->compared[i]->columns[0]->kind == COLUMN_REGULAR;
    return by_row;
}

static int check_distinct(compiler *c, const ast_select *ast, const select_plan *p)
{
    if (restricts_rows(&p->where))
        return err_set(c->rq.err, ERR_INVALID,
                       "SELECT DISTINCT with WHERE clause only supports restriction by partition "
                       "key and/or static columns.");
    for (unsigned i = 0; i < p->n_columns; i++) {
        const column *col = column_of_rows(p->columns[i]);
        if (col)
            return err_set(c->rq.err, ERR_INVALID,
                           "SELECT DISTINCT queries must only request partition key columns "
                           "and/or static columns (not %s)",
                           col->name);
    }
    if (p->sort_rows)
        return err_set(c->rq.err, ERR_INVALID,
                       "SELECT DISTINCT queries must only request partition key columns and/or "
                       "static columns (not %s)",
                       ast_ident_text(ast->order_by.at[0].column.name, c->rq.arena));
    /* Given keys need not be told apart in the answer. */
    for (unsigned i = 0; !p->where.key_complete && !p->aggregate && i < c->table->n_partition; i++)
        if (!selects(p, &c->table->partition_columns[i]))
            return err_set(c->rq.err, ERR_INVALID,
                           "SELECT DISTINCT queries must request all the partition key columns "
                           "(missing %s)",
                           c->table->partition_columns[i].name);
    return 0;
}

static bool is_fixed(const restrictions *w, const column *col)
{
    for (unsigned i = 0; i < w->n_prefix; i++)
        for (unsigned k = 0; k < w->prefix[i]->n_columns; k++)
            if (w->prefix[i]->columns[k] == col && w->prefix[i]->n_values == 1)
                return true;
    return false;
}

/* The columns named, in their order, and desc by position. One named several times counts where it
 * came first, with the direction given last. */
static int read_order(compiler *c, const ast_select *ast, const column **columns, unsigned *ret_n,
                      bool *desc)
{
    bool *seen = arena_array(c->rq.arena, bool, c->table->n_clustering + 1);
    *ret_n = 0;
    for (uint32_t i = 0; i < ast->order_by.n; i++) {
        const column *col;
        int r = compile_column(c, &ast->order_by.at[i].column, &col);
        if (r < 0)
            return r;
        if (col->kind != COLUMN_CLUSTERING)
            return err_set(c->rq.err, ERR_INVALID,
                           "Order by is currently only supported on the clustered columns of the "
                           "PRIMARY KEY, got %s",
                           col->name);
        if (!seen[col->position])
            columns[(*ret_n)++] = col;
        seen[col->position] = true;
        desc[col->position] = ast->order_by.at[i].desc;
    }
    return 0;
}

static int compile_order(compiler *c, const ast_select *ast, select_plan *p)
{
    int reversed = -1, next = 0;
    unsigned n;
    const column **columns = arena_array(c->rq.arena, const column *, c->table->n_clustering + 1);
    bool *desc = arena_array(c->rq.arena, bool, c->table->n_clustering + 1);
    if (!ast->order_by.n || p->ann_index)
        return 0;
    if (!p->where.key_complete)
        return err_set(c->rq.err, ERR_INVALID,
                       "ORDER BY is only supported when the partition key is restricted by an EQ "
                       "or an IN.");
    int r = read_order(c, ast, columns, &n, desc);
    if (r < 0)
        return r;
    for (unsigned i = 0; i < n; i++) {
        const column *col = columns[i];
        while (next < col->position && is_fixed(&p->where, &c->table->clustering_columns[next]))
            next++;
        if (col->position != next++)
            return err_set(c->rq.err, ERR_INVALID,
                           "Order by currently only supports the ordering of columns following "
                           "their declared order in the PRIMARY KEY");
        int is_reversed = desc[col->position] != col->desc;
        if (reversed >= 0 && reversed != is_reversed)
            return err_set(c->rq.err, ERR_INVALID, "Unsupported order by relation");
        reversed = is_reversed;
    }
    p->reversed = reversed == 1;
    if (p->reversed && p->where.index)
        restrictions_filter_indexed(&p->where, c->rq.arena);
    p->sort_rows = !p->where.key_single;
    p->wants_clustering |= p->sort_rows;
    p->order_columns = (unsigned)next;
    return 0;
}

/* Whether the rows of a partition are read in the order of this column. Equal values must have
 * equal bytes, so that it does not matter which of them comes first. */
static bool orders_rows(const restrictions *w, const column *col)
{
    bool orders = col->kind == COLUMN_CLUSTERING && type_key_is_exact(col->type);
    for (int i = 0; orders && i < col->position; i++)
        orders = is_fixed(w, &w->table->clustering_columns[i]);
    return orders;
}

/* The last selector, unless an earlier one is other than a column of the only partition's key. */
static const term *only_selector_of_rows(const select_plan *p)
{
    for (unsigned i = 0; i + 1 < p->n_columns; i++)
        if (!p->where.key_single || p->columns[i]->kind != TERM_COLUMN ||
            p->columns[i]->column->kind != COLUMN_PARTITION)
            return NULL;
    return p->columns[p->n_columns - 1];
}

/* The min or the max of such a column is in the first row of a read from the right end. */
static void plan_extreme(select_plan *p)
{
    const restrictions *w = &p->where;
    const term *t = p->aggregate ? only_selector_of_rows(p) : NULL;
    if (!t || t->kind != TERM_AGGREGATE || (t->aggregate != AGG_MIN && t->aggregate != AGG_MAX))
        return;
    const column *col = t->items[0]->kind == TERM_COLUMN ? t->items[0]->column : NULL;
    const bool may_be_null = table_is_compact(p->table) || p->table->pivot_of;
    if (!col || !w->key_complete || w->index || may_be_null || !orders_rows(w, col))
        return;
    p->reversed = (t->aggregate == AGG_MAX) != col->desc;
    p->first_row_decides = true;
}

static bool is_eq(const restrictions *w, const column *col)
{
    if (col->kind == COLUMN_PARTITION)
        return w->key_complete && w->key[col->position]->op == AST_EQ;
    return is_fixed(w, col);
}

/* The columns in a term, each time that it names one. */
static unsigned count_columns(const term *t, const column **ret)
{
    unsigned n = t->column != NULL;
    if (n)
        *ret = t->column;
    for (unsigned i = 0; i < t->n_items; i++)
        n += t->items[i] ? count_columns(t->items[i], ret) : 0;
    return n;
}

/* What rows are grouped by: a column, or at the end a function of one. */
static int compile_grouping(compiler *c, const ast_term *ast, select_plan *p, const column **ret)
{
    const term *t;
    c->selecting = true;
    int r = compile_selected(c, ast, NULL, &t);
    c->selecting = false;
    if (r < 0)
        return r;
    unsigned n = count_columns(t, ret);
    if (t->has_aggregate)
        return err_set(c->rq.err, ERR_INVALID,
                       "Aggregate functions are not supported within the GROUP BY clause, got: %s",
                       ast_term_text(ast, c->rq.arena));
    if (n != 1)
        return err_set(c->rq.err, ERR_INVALID,
                       "GROUP BY functions must have one clustering column name as parameter");
    if ((*ret)->kind == COLUMN_CLUSTERING || t->kind == TERM_COLUMN)
        p->group_by = t->kind == TERM_COLUMN ? NULL : t;
    else
        return err_set(c->rq.err, ERR_INVALID,
                       "Group by functions are only supported on clustering columns, got %s",
                       (*ret)->name);
    return 0;
}

/* Columns of the primary key in their order; those that = fixes may be left out. */
static int compile_group(compiler *c, const ast_select *ast, select_plan *p)
{
    const table *t = c->table;
    unsigned next = 0, n_key = t->n_partition + t->n_clustering;
    for (uint32_t i = 0; i < ast->group_by.n; i++) {
        const column *col;
        if (p->group_by)
            return err_set(c->rq.err, ERR_INVALID,
                           "Functions are only supported on the last element of the GROUP BY "
                           "clause");
        int r = compile_grouping(c, ast->group_by.at[i], p, &col);
        if (r < 0)
            return r;
        if (col->kind != COLUMN_PARTITION && col->kind != COLUMN_CLUSTERING)
            return err_set(c->rq.err, ERR_INVALID,
                           "Group by is currently only supported on the columns of the PRIMARY "
                           "KEY, got %s",
                           col->name);
        while (next < n_key && &t->columns[next] != col && is_eq(&p->where, &t->columns[next]))
            next++;
        if (next == n_key || &t->columns[next++] != col)
            return err_set(c->rq.err, ERR_INVALID,
                           "Group by currently only support groups of columns following their "
                           "declared order in the PRIMARY KEY");
    }
    if (!ast->group_by.n)
        return 0;
    if (next < t->n_partition)
        return err_set(c->rq.err, ERR_INVALID,
                       "Group by is not supported on only a part of the partition key");
    p->grouped = true;
    p->aggregate = false;
    p->group_columns = next - t->n_partition;
    if (p->group_columns && p->distinct)
        return err_set(c->rq.err, ERR_INVALID,
                       "Grouping on clustering columns is not allowed for SELECT DISTINCT queries");
    return 0;
}

static bool mentions_static(const term *s)
{
    bool found = s->column && s->column->kind == COLUMN_STATIC;
    for (unsigned i = 0; i < s->n_items && !found; i++)
        found = s->items[i] && mentions_static(s->items[i]);
    return found;
}

/* Rows cannot be chosen where only what they have in common is asked for. */
static int check_statics(compiler *c, const select_plan *p)
{
    bool statics = false, others = false;
    for (unsigned i = 0; i < p->n_columns; i++) {
        others |= column_of_rows(p->columns[i]) != NULL;
        statics |= mentions_static(p->columns[i]);
    }
    if (!statics || others || !p->where.has_clustering || table_is_static_compact(c->table))
        return 0;
    return err_set(c->rq.err, ERR_INVALID,
                   "Cannot restrict clustering columns when selecting only static columns");
}

static int refuse_select(compiler *c, const ast_select *ast)
{
    if (ast->distinct && ast->per_partition_limit)
        return err_set(c->rq.err, ERR_INVALID,
                       "PER PARTITION LIMIT is not allowed with SELECT DISTINCT queries");
    return 0;
}

static void plan_statics(const compiler *c, select_plan *p)
{
    const table *t = p->table;
    p->wants_clustering |= p->group_columns != 0;
    p->one_per_partition = p->distinct || (table_is_static_compact(t) && !c->names_hidden);
    for (unsigned i = 0; i < p->n_columns; i++)
        note_columns(p->columns[i], p);
    for (unsigned i = 0; i < p->where.n_compared; i++) {
        const column *col = p->where.compared[i]->columns[0];
        p->wants_statics |= col->kind == COLUMN_STATIC;
        p->wants_clustering |= col->kind == COLUMN_CLUSTERING;
    }
    p->static_alone = table_has_static(t) && p->where.passes_static_row;
    p->wants_statics |= p->static_alone || (p->one_per_partition && table_has_static(t));
}

/* As in Cassandra, the tables of system_views are filtered without ALLOW FILTERING. */
static int compile_rows(compiler *c, const ast_select *ast, select_plan *p)
{
    bool may_filter = ast->allow_filtering || !strcmp(c->table->keyspace, "system_views");
    int r = ann_ordering(ast) ? compile_ann(c, ast, p)
                              : compile_where(c, &ast->where, WHERE_SELECT, may_filter, &p->where);
    return r < 0 ? r : ann_refuse_restrictions(c, &p->where);
}

/* Whether a restriction is a range on a text column with an SAI index. Cassandra's SAI cannot
 * answer such a range, and filters instead. */
static bool is_text_range(const index_def *ix, const restriction *r)
{
    const type_kind kind = ix->column->type->kind;
    return index_options_are_sai(ix->options) && operator_is_slice(r->op) &&
           (kind == TYPE_TEXT || kind == TYPE_ASCII);
}

/* Describes a use of indexes in the statement that Cassandra 5.0 does not support, or returns
 * NULL. */
static const char *find_index_extension(const ast_select *ast, const select_plan *p)
{
    const restrictions *w = &p->where;
    if (w->relies_on_unions)
        return "IN on an indexed column without ALLOW FILTERING";
    bool uses_index = w->index && !is_text_range(w->index, w->indexed);
    if (w->index && !uses_index && !ast->allow_filtering)
        return "a range on a text column by SAI, without ALLOW FILTERING";
    for (unsigned i = 0; i < w->n_alternatives; i++)
        uses_index |= !is_text_range(w->alternatives[i].index, w->alternatives[i].r);
    if (uses_index && w->key_complete && !w->key_single)
        return "an index together with IN on the partition key";
    return uses_index && ast->order_by.n && !p->ann_index ? "an index together with ORDER BY"
                                                          : NULL;
}

static int compile_selection(compiler *c, const ast_select *ast, statement *s)
{
    int r = compile_table(c, &ast->table, &c->table);
    if (r < 0 || (r = refuse_select(c, ast)) < 0)
        return r;
    compile_pivot(c);
    c->selects_captured = c->table->options.capture.enabled && !c->references;
    select_plan *p = arena_new(c->rq.arena, select_plan);
    p->table = c->table;
    p->keyspace = c->table->in;
    p->distinct = ast->distinct;
    if ((r = ast->all ? select_all(c, p) : select_some(c, ast, p)) < 0 ||
        (r = compile_rows(c, ast, p)) < 0 || (!ast->all && (r = check_statics(c, p)) < 0) ||
        (r = compile_order(c, ast, p)) < 0 || (r = compile_group(c, ast, p)) < 0 ||
        (ast->distinct && (r = check_distinct(c, ast, p)) < 0) ||
        (r = compile_int_term(c, ast->per_partition_limit, TYPE_INT, "[per_partition_limit]",
                              &p->per_partition_limit)) < 0 ||
        (r = compile_int_term(c, ast->limit, TYPE_INT, "[limit]", &p->limit)) < 0)
        return r;
    if ((r = strict_check(c->q, &c->rq, ERR_INVALID, find_index_extension(ast, p))) < 0)
        return r;
    if (p->aggregate && p->per_partition_limit)
        return err_set(c->rq.err, ERR_INVALID,
                       "PER PARTITION LIMIT is not allowed with aggregate queries.");
    p->sort_rows &= !p->aggregate; /* one row has no order */
    build_projector(c, p);
    plan_statics(c, p);
    /* Drivers must always be able to read the schema, however many tombstones it has. */
    p->has_thresholds = !p->ann_index && !keyspace_is_local(p->table->keyspace);
    if (!ast->all && !p->table->pivot_of)
        needed_cells_plan(p, c->rq.arena);
    plan_extreme(p);
    if (ast->json) {
        column_spec *json = arena_new(c->rq.arena, column_spec);
        *json = (column_spec){p->table->keyspace, p->table->name, "[json]", type_native(TYPE_TEXT)};
        p->json = json;
    }
    p->row_command = select_row_plan(p, c->rq.arena);
    s->select = p;
    s->info.n_columns = p->json ? 1 : p->n_columns;
    s->info.columns = p->json ? p->json : p->specs;
    s->info.n_key = restrictions_key_markers(&p->where, c->rq.arena, &s->info.key_indexes);
    s->info.names_row_by_value = p->row_command && !p->table->n_clustering && s->info.n_key == 1;
    return 0;
}

int compile_select(compiler *c, const ast_select *ast, statement *s)
{
    c->as_stored = ast->json; /* as INSERT JSON takes it */
    int r = compile_selection(c, ast, s);
    return r < 0 && c->as_stored ? compile_selection(c, ast, s) : r;
}
