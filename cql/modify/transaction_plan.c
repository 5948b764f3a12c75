#include "cql/modify/transaction_plan.h"

#include "cql/modify/modify.h"
#include "cql/select/select.h"
#include "cql/terms/column_masks.h"

/* ---- the statements ---- */

static const ast_name *table_name_of(const ast_statement *ast)
{
    return ast->kind == AST_SELECT   ? &ast->select->table
           : ast->kind == AST_INSERT ? &ast->insert->table
           : ast->kind == AST_UPDATE ? &ast->update->table
                                     : &ast->delete->table;
}

static int refuse(compiler *c, const statement *part, const char *why)
{
    int line, column;
    ast_place(part->ast, table_name_of(part->ast)->raw, &line, &column);
    return err_set(c->rq.err, ERR_INVALID, "%s; %s statement at [%d:%d]", why,
                   ast_statement_name(part->ast), line, column);
}

static int co_fn check_mode(compiler *c, const statement *part)
{
    return table_is_transactional(part->table)
               ? pace_check(&c->pace, &c->rq, part->table->n_columns)
               : refuse(
                     c, part,
                     "Accord transactions are disabled on table (See transactional_mode in table "
                     "options)");
}

static int co_fn compile_read(compiler *c, statement *part)
{
    const ast_select *ast = part->ast->select;
    if (ast->order_by.n)
        return refuse(c, part, "No ORDER BY clause allowed within a transaction");
    if (ast->group_by.n)
        return refuse(c, part, "No GROUP BY clause allowed within a transaction");
    int r = compile_select(c, ast, part);
    if (r < 0)
        return r;
    part->table = part->select->table;
    if (part->select->aggregate)
        return refuse(c, part, "No aggregation functions allowed within a transaction");
    r = check_mode(c, part);
    return r < 0 ? r : masks_compile(&c->rq, c->schema, part->table, &part->masks);
}

/* The value of a marker is checked when the LET runs. */
static bool may_be_one(const term *limit)
{
    return limit &&
           (limit->kind != TERM_CONST || (limit->value.n == 4 && get_be32(limit->value.p) == 1));
}

static int co_fn compile_let(compiler *c, const ast_let *ast, statement *part)
{
    if (map_put(&c->references->let_by_name, ast->name.name, part))
        return err_set(c->rq.err, ERR_INVALID,
                       "The name '%s' has already been used by a LET assignment.",
                       arena_str(c->rq.arena, ast->name.name));
    int r = compile_read(c, part);
    if (r < 0)
        return r;
    const select_plan *p = part->select;
    if (p->json)
        return refuse(c, part, "No SELECT JSON allowed in a LET assignment");
    references_add_columns(c->references, (unsigned)(part - c->references->lets), c->rq.arena);
    bool one_row = p->where.row_exact || p->one_per_partition || may_be_one(p->limit);
    return p->where.key_single && one_row
               ? 0
               : refuse(c, part,
                        "SELECT must specify either all primary key elements or all partition key "
                        "elements and LIMIT 1. In both cases partition key elements must be always "
                        "specified with equality operators");
}

static int co_fn compile_returning_select(compiler *c, statement *part, statement_info *ret)
{
    int r = compile_read(c, part);
    if (r < 0)
        return r;
    ret->n_columns = part->info.n_columns;
    ret->columns = part->info.columns;
    return part->select->where.key_complete
               ? 0
               : refuse(c, part,
                        "SELECT must specify either all partition key elements. Partition key "
                        "elements must be always specified with equality operators");
}

static int co_fn compile_write(compiler *c, statement *part)
{
    if (ast_statement_is_conditional(part->ast))
        return refuse(c, part, "Updates within transactions may not specify their own conditions");
    int r = compile_modify(c, part->ast, &part->modify);
    if (r < 0)
        return r;
    part->table = part->modify->table;
    part->info.is_batchable = true;
    part->info.n_key = modify_key_markers(part->modify, c->rq.arena, &part->info.key_indexes);
    if (part->modify->timestamp)
        return refuse(c, part, "Updates within transactions may not specify custom timestamps");
    if (part->modify->ttl)
        return refuse(c, part, "Updates within transactions may not specify custom ttls");
    return check_mode(c, part);
}

/* ---- the SELECT of references ---- */

/* As in Cassandra, a constant key is shown in hexadecimal: x.m[0x61]. */
static const char *name_of(const ast_term *ast, const reference *r, arena *a)
{
    const term *key = r->n_steps ? r->steps[r->n_steps - 1].key : NULL;
    if (!key || key->kind != TERM_CONST)
        return ast_selected_text(ast, a);
    buf name = {0};
    buf_printf(&name, "%s[0x", ast_selected_text(ast->items.at[0], a));
    for (size_t i = 0; i < key->value.n; i++)
        buf_printf(&name, "%02x", key->value.p[i]);
    buf_str(&name, "]");
    const char *kept = arena_str(a, buf_view(&name));
    buf_done(&name);
    return kept;
}

static int co_fn compile_returned(compiler *c, const ast_selectors *ast, statement_info *ret)
{
    column_spec *specs = arena_array(c->rq.arena, column_spec, ast->n);
    for (unsigned i = 0, index; i < ast->n; i++) {
        const ast_selector *one = &ast->at[i];
        int r = compile_reference(c, one->term, USE_RETURNED, &index);
        if (r < 0)
            return r;
        const reference *ref = &c->references->at[index];
        specs[i] = ref->spec;
        specs[i].name = one->alias.name.p ? arena_str(c->rq.arena, one->alias.name)
                                          : name_of(one->term, ref, c->rq.arena);
    }
    ret->n_columns = ast->n;
    ret->columns = specs;
    return 0;
}

/* ---- IF ---- */

static int co_fn compile_test(compiler *c, const ast_test *ast, transaction_test *ret)
{
    *ret = (transaction_test){ast->reference->kind == AST_COLUMN, .op = ast->op,
                              .value_first = ast->value_first};
    if (ret->of_row)
        return compile_let_name(c, ast->reference, &ret->index);
    int r = compile_reference(c, ast->reference, USE_COMPARED, &ret->index);
    if (r < 0 || !ast->value)
        return r;
    const reference *ref = &c->references->at[ret->index];
    const type *t = ref->spec.type;
    const char *unordered = t->kind == TYPE_DURATION ? "durations" : unordered_type(t);
    if (unordered && ast->op != AST_EQ && ast->op != AST_NE)
        return err_set(c->rq.err, ERR_INVALID, "Slice conditions are not supported on %s",
                       unordered);
    c->table = c->references->lets[ref->let].table;
    return compile_term(c, ast->value, t, ref->spec.name, &ret->value);
}

/* ---- the whole ---- */

static transaction_plan *plan_new(compiler *c, const ast_transaction *ast, const statement *s)
{
    transaction_plan *p = arena_new(c->rq.arena, transaction_plan);
    p->n_lets = ast->lets.n;
    p->n_reads = p->n_lets + (ast->select != NULL);
    p->n_parts = p->n_reads + ast->writes.n;
    p->parts = arena_array(c->rq.arena, statement, p->n_parts + 1);
    p->references = (references){p->parts, {.arena = c->rq.arena}, {.arena = c->rq.arena}};
    p->n_returned = ast->returned.n;
    p->n_tests = ast->tests.n;
    p->tests = arena_array(c->rq.arena, transaction_test, p->n_tests + 1);
    for (unsigned i = 0; i < p->n_parts; i++) {
        p->parts[i].schema = s->schema;
        p->parts[i].keyspace = s->keyspace;
        p->parts[i].info = s->info;
        p->parts[i].ast = i < p->n_lets    ? ast->lets.at[i].select
                          : i < p->n_reads ? ast->select
                                           : ast->writes.at[i - p->n_reads];
    }
    return p;
}

static int co_fn compile_parts(compiler *c, const ast_transaction *ast, transaction_plan *p,
                               statement *s)
{
    int r = 0;
    for (unsigned i = 0; i < p->n_lets && r == 0; i++)
        r = compile_let(c, &ast->lets.at[i], &p->parts[i]);
    if (r == 0 && ast->select)
        r = compile_returning_select(c, &p->parts[p->n_lets], &s->info);
    if (r == 0 && p->n_returned)
        r = compile_returned(c, &ast->returned, &s->info);
    for (unsigned i = 0; i < p->n_tests && r == 0; i++)
        r = compile_test(c, &ast->tests.at[i], &p->tests[i]);
    for (unsigned i = p->n_reads; i < p->n_parts && r == 0; i++)
        r = compile_write(c, &p->parts[i]);
    return r;
}

/* Drivers route by the key of the last statement, which they take to be in the first marker's
 * keyspace. */
static void choose_routing_key(const compiler *c, const statement *last, statement_info *ret)
{
    if (!last->info.n_key || !c->markers[0].keyspace ||
        strcmp(c->markers[0].keyspace, last->table->keyspace) != 0)
        return;
    ret->n_key = last->info.n_key;
    ret->key_indexes = last->info.key_indexes;
}

int co_fn compile_transaction(compiler *c, const ast_transaction *ast, statement *s)
{
    if (!ast->select && !ast->returned.n && !ast->writes.n)
        return err_set(c->rq.err, ERR_INVALID, "Transaction contains no reads or writes");
    transaction_plan *p = plan_new(c, ast, s);
    c->references = &p->references;
    int r = compile_parts(c, ast, p, s);
    if (r == 0)
        choose_routing_key(c, &p->parts[p->n_parts - 1], &s->info);
    s->transaction = p;
    return r;
}

static bool mentions_masked(const term *t)
{
    bool found = t->column && t->column->mask.call;
    for (unsigned i = 0; i < t->n_items && !found; i++)
        found = t->items[i] && mentions_masked(t->items[i]);
    return found;
}

bool reference_is_masked(const transaction_plan *p, const reference *r)
{
    return mentions_masked(p->parts[r->let].select->columns[r->column]);
}
