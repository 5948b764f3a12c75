#include "cql/transaction.h"

#include "cql/auth/access.h"
#include "cql/auth/auth.h"
#include "cql/modify/batch.h"
#include "cql/modify/transaction_plan.h"
#include "cql/select/select.h"
#include "cql/statement/guards.h"
#include "cql/statement/transact.h"
#include "cql/where/row_values.h"

enum { COLUMN_SPEC_BYTES = 128 /* of a result's metadata, besides the column's name */ };

/* What a LET has read. */
typedef struct let_row {
    const bytes *values; /* with the masks that apply to the role; NULL: there is no row */
    /* The selectors of masked columns that the role may compare, and their unmasked results. */
    unsigned n_compared;
    const term **compared;
    const bytes *unmasked;
} let_row;

typedef struct execution {
    const transaction_plan *p;
    const statement *whole;
    bound_modify *writes;
    let_row *rows;
    bytes *references;
    int *compared_at; /* by reference: its index in let_row.compared, or -1 */
    cql_result *result;
} execution;

/* ---- reading ---- */

static const struct masks *masks_of(const exec *x, const statement *part)
{
    bool masked = part->masks && access_is_checked(x->q) &&
                  access_is_masked(x->q, &x->rq, access_owner(part->schema, part->table));
    return masked ? part->masks : NULL;
}

static int co_fn run_select(exec *x, const statement *part, const struct masks *m, cql_result *ret)
{
    x->s = part;
    x->masks = m;
    int r = m ? execute_masked_select(x, ret) : execute_select(x, part->select, ret);
    x->masks = NULL;
    return r < 0 ? r : request_checkpoint(&x->rq);
}

/* The one place where selectors get the stored values of a role without UNMASK. It runs only those
 * whose use has passed the permission check, and their errors lose the message. */
static int co_fn read_compared(exec *x, const statement *part, let_row *let)
{
    cql_result rows;
    select_plan plan = *part->select;
    plan.plain = false;
    plan.n_columns = let->n_compared;
    plan.columns = let->compared;
    int r = execute_select(x, &plan, &rows);
    if (r < 0) {
        snprintf(x->rq.err->text, sizeof x->rq.err->text,
                 "A LET failed on a masked column of %s.%s: %s. Run the transaction as a role with "
                 "UNMASK to see why",
                 part->table->keyspace, part->table->name, err_text(r));
        return r;
    }
    let->unmasked = rows.n_rows ? rows.values : NULL;
    return request_checkpoint(&x->rq);
}

static int co_fn read_let(exec *x, const statement *part, let_row *let)
{
    cql_result rows;
    int64_t limit = 1;
    int r = part->select->where.row_exact || part->select->one_per_partition
                ? 0
                : term_int(part->select->limit, x, 0, &limit);
    if (r == 0 && limit != 1)
        return err_set(x->rq.err, ERR_INVALID, "The LIMIT of a LET assignment must be 1");
    if (r == 0)
        r = run_select(x, part, masks_of(x, part), &rows);
    let->values = r == 0 && rows.n_rows ? rows.values : NULL;
    let->unmasked = NULL;
    return let->values && let->n_compared ? read_compared(x, part, let) : r;
}

/* A returned reference is masked. Any other use of a masked column needs a permission
 * (access_statements.c), and gets the stored value. */
static void find_compared(exec *x, execution *e)
{
    const transaction_plan *p = e->p;
    for (unsigned i = 0; i < p->references.n; i++) {
        const reference *ref = &p->references.at[i];
        const statement *part = &p->parts[ref->let];
        let_row *let = &e->rows[ref->let];
        e->compared_at[i] = -1;
        if (ref->use == USE_RETURNED || !masks_of(x, part) || !reference_is_masked(p, ref))
            continue;
        let->compared = arena_grow(x->rq.arena, let->compared, let->n_compared, sizeof(term *));
        let->compared[let->n_compared] = part->select->columns[ref->column];
        e->compared_at[i] = (int)let->n_compared++;
    }
}

/* ---- references ---- */

static int co_fn take_step(exec *x, const reference_step *step, bytes *value)
{
    bytes key = BYTES_NULL;
    int r = step->key ? term_value(step->key, x, &key) : 0;
    if (r < 0 || (r = pace_check(&x->pace, &x->rq, value->n)) < 0)
        return r;
    bool by_index = step->of->kind == TYPE_LIST;
    if (step->key && (!key.p || bytes_is_unset(key) || (by_index && key.n != 4)))
        return err_set(x->rq.err, ERR_INVALID, "Invalid null or unset value for %s",
                       step->key->name);
    row_values shared = {.a = x->rq.arena, .cache = x->row_cache};
    element_index *all = row_values_elements(&shared, step->of, *value);
    *value = !step->key ? element_index_at(all, step->field)
             : by_index ? element_index_at(all, get_be32(key.p))
                        : element_index_get(all, key);
    return 0;
}

static int co_fn evaluate_references(exec *x, execution *e)
{
    const references *all = &e->p->references;
    int r = 0;
    for (unsigned i = 0; i < all->n && r == 0; i++) {
        const reference *ref = &all->at[i];
        const let_row *let = &e->rows[ref->let];
        const int at = e->compared_at[i];
        const bytes *row = at < 0 ? let->values : let->unmasked;
        e->references[i] = row ? row[at < 0 ? ref->column : (unsigned)at] : BYTES_NULL;
        for (unsigned k = 0; k < ref->n_steps && r == 0; k++)
            r = take_step(x, &ref->steps[k], &e->references[i]);
    }
    return r;
}

/* ---- IF ---- */

/* No comparison holds for a null, not even `!=`. */
static int co_fn test_holds(exec *x, const execution *e, const transaction_test *t, bool *ret)
{
    if (!t->value) {
        bool is_null = t->of_row ? !e->rows[t->index].values : !e->references[t->index].p;
        *ret = is_null == (t->op == AST_EQ);
        return 0;
    }
    bytes have = e->references[t->index], given;
    int r = term_value(t->value, x, &given);
    if (r < 0)
        return r;
    if (!given.p || bytes_is_unset(given))
        return err_set(x->rq.err, ERR_INVALID,
                       "Invalid comparison of %s with %s; use IS NULL or IS NOT NULL",
                       t->value->name, given.p ? "an unset value" : "null");
    const type *of = e->p->references.at[t->index].spec.type;
    *ret = have.p && operator_holds(t->op, t->value_first ? type_compare(of, given, have)
                                                          : type_compare(of, have, given));
    return pace_check(&x->pace, &x->rq, have.n);
}

/* Every test is evaluated, so that an invalid one fails whatever the rows are. */
static int co_fn tests_hold(exec *x, const execution *e, bool *ret)
{
    int r = 0;
    *ret = true;
    for (unsigned i = 0; i < e->p->n_tests && r == 0; i++) {
        bool holds = false;
        r = test_holds(x, e, &e->p->tests[i], &holds);
        *ret &= holds;
    }
    return r;
}

/* ---- the whole ---- */

static int co_fn add_partitions(exec *x, void *arg)
{
    execution *e = arg;
    const transaction_plan *p = e->p;
    int r = 0;
    for (unsigned i = 0; i < p->n_reads && r == 0; i++)
        r = restrictions_add_partitions(&p->parts[i].select->where, x, RATE_READS,
                                        &(partition_keys){0});
    return r < 0 ? r : batch_add_partitions(x, e->writes, p->n_parts - p->n_reads);
}

/* A value may be a constant of the statement, which the result outlives. */
static int co_fn return_references(exec *x, const execution *e)
{
    int r = 0;
    for (unsigned i = 0; i < e->p->n_returned && r == 0; i++)
        r = request_copy(&x->rq, e->references[i], &e->references[i]);
    *e->result = (cql_result){.kind = RESULT_ROWS,
                              .n_columns = e->p->n_returned,
                              .columns = e->whole->info.columns,
                              .n_rows = 1,
                              .values = e->references};
    return r;
}

/* A result that is too large to send must be refused before the writes are applied. */
static int check_result_size(exec *x, const cql_result *result)
{
    size_t size = 0;
    for (size_t i = 0; i < result->n_rows * result->n_columns; i++)
        size += sizeof(int32_t) + result->values[i].n;
    for (unsigned i = 0; i < result->n_columns; i++)
        size += COLUMN_SPEC_BYTES + strlen(result->columns[i].name);
    return request_check_size(&x->rq, size);
}

static int co_fn evaluate(exec *x, void *arg, mutations *ret)
{
    execution *e = arg;
    const transaction_plan *p = e->p;
    bool holds = false;
    int r = 0;
    for (unsigned i = 0; i < p->n_lets && r == 0; i++)
        r = read_let(x, &p->parts[i], &e->rows[i]);
    if (r == 0 && p->n_reads > p->n_lets)
        r = run_select(x, &p->parts[p->n_lets], masks_of(x, &p->parts[p->n_lets]), e->result);
    x->s = e->whole;
    if (r == 0)
        r = evaluate_references(x, e);
    if (r == 0 && p->n_returned)
        r = return_references(x, e);
    if (r == 0 && (p->n_returned || p->n_reads > p->n_lets))
        r = check_result_size(x, e->result);
    if (r == 0)
        r = tests_hold(x, e, &holds);
    return r < 0 || !holds ? r : batch_mutations(x, e->writes, p->n_parts - p->n_reads, ret);
}

static execution execution_of(exec *x, const transaction_plan *p, cql_result *ret)
{
    arena *a = x->rq.arena;
    execution e = {p,
                   x->s,
                   arena_array(a, bound_modify, p->n_parts - p->n_reads + 1),
                   arena_array(a, let_row, p->n_lets + 1),
                   arena_array(a, bytes, p->references.n + 1),
                   arena_array(a, int, p->references.n + 1),
                   ret};
    find_compared(x, &e);
    for (unsigned i = p->n_reads; i < p->n_parts; i++)
        e.writes[i - p->n_reads] = (bound_modify){p->parts[i].modify, x->s, x->values, x->n_values};
    return e;
}

int co_fn execute_transaction(exec *x, const transaction_plan *p, cql_result *ret)
{
    const query *given = x->query;
    query unpaged = *given;
    execution e = execution_of(x, p, ret);
    int r = 0;
    for (unsigned i = 0; i < p->n_parts && r == 0; i++)
        r = guard_statement(x, &p->parts[i]);
    if (r < 0)
        return r;
    unpaged.page_size = 0;
    unpaged.paging_state = BYTES_NULL;
    x->query = &unpaged;
    x->references = e.references;
    x->row_cache = &(map){.arena = x->rq.arena};
    x->masks = NULL;
    r = exec_transact(x, &(transact){add_partitions, evaluate, &e, p->n_parts == p->n_reads});
    x->query = given;
    x->row_cache = NULL;
    x->s = e.whole;
    return r;
}
