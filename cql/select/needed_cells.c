/* needed_cells.c: see needed_cells.h. */
#include "cql/select/needed_cells.h"

enum { MANY_COLUMNS = 16 }; /* with fewer unused ones, it is faster to copy the whole row */

/* What a statement uses of a column. */
enum { USES_ELEMENTS = 1, USES_ALL_CELLS = 2, USES_VALUES = 4 };

typedef struct column_uses {
    arena *arena;
    uint8_t *of; /* by the column's ordinal */
    const term **elements;
    unsigned n_elements;
    bool has_whole_row; /* a term looks at the cells of all columns */
} column_uses;

static bool has_cells(const column *c)
{
    return c->kind == COLUMN_REGULAR || c->kind == COLUMN_STATIC;
}

/* Whether the term is one cell of a set or a map, whose key is known before the row is read. */
static bool is_given_element(const term *t)
{
    if (t->kind != TERM_ELEMENT || t->items[0]->kind != TERM_COLUMN)
        return false;
    const type *of = t->items[0]->column->type;
    return type_is_multicell(of) && of->kind != TYPE_LIST &&
           (t->items[1]->kind == TERM_CONST || t->items[1]->kind == TERM_MARKER);
}

static void note_term(column_uses *u, const term *t)
{
    const bool is_time =
        t->kind == TERM_WRITETIME || t->kind == TERM_MAXWRITETIME || t->kind == TERM_TTL;
    u->has_whole_row |= t->kind == TERM_ROW_WRITETIME || t->kind == TERM_ROW_TTL;
    if (is_given_element(t)) {
        u->of[t->items[0]->column->ordinal] |= USES_ELEMENTS | USES_VALUES;
        u->elements = arena_grow(u->arena, u->elements, u->n_elements, sizeof *u->elements);
        u->elements[u->n_elements++] = t;
    } else if (is_time && t->items[0]->kind == TERM_COLUMN) {
        u->of[t->items[0]->column->ordinal] |= USES_ALL_CELLS;
    } else {
        if (t->column)
            u->of[t->column->ordinal] |= USES_ALL_CELLS | USES_VALUES;
        for (unsigned i = 0; i < t->n_items; i++)
            if (t->items[i])
                note_term(u, t->items[i]);
    }
}

static column_uses find_uses(const select_plan *p, arena *a)
{
    column_uses u = {a, arena_array(a, uint8_t, p->table->n_columns)};
    for (unsigned i = 0; i < p->n_columns; i++)
        note_term(&u, p->columns[i]);
    for (unsigned i = 0; i < p->where.n_compared; i++) {
        const restriction *r = p->where.compared[i];
        u.of[r->columns[0]->ordinal] |=
            USES_ALL_CELLS | (operator_tests_null(r->op) ? 0 : USES_VALUES);
    }
    if (p->where.indexed)
        u.of[p->where.indexed->columns[0]->ordinal] |= USES_ALL_CELLS | USES_VALUES;
    return u;
}

static int compare_ids(const void *a, const void *b)
{
    column_id x = *(const column_id *)a, y = *(const column_id *)b;
    return (x > y) - (x < y);
}

/* The regular and static columns with any of these uses. */
static const column_filter *filter_of(const table *t, const column_uses *u, uint8_t uses)
{
    column_id *ids = arena_array(u->arena, column_id, t->n_columns);
    uint32_t n = 0;
    for (const column *c = t->columns; c < t->columns + t->n_columns; c++)
        if (has_cells(c) && u->of[c->ordinal] & uses)
            ids[n++] = c->id;
    qsort(ids, n, sizeof *ids, compare_ids);
    return table_column_filter(t, ids, n, u->arena);
}

void needed_cells_plan(select_plan *p, arena *a)
{
    const table *t = p->table;
    const column_uses u = find_uses(p, a);
    bool omits_values = false, omits_elements = false;
    for (const column *c = t->columns; c < t->columns + t->n_columns; c++) {
        const uint8_t uses = u.of[c->ordinal];
        omits_values |= has_cells(c) && !type_has_fixed_size(c->type) && !(uses & USES_VALUES);
        omits_elements |= type_is_multicell(c->type) && !(uses & USES_ALL_CELLS);
    }
    const column_filter *used = filter_of(t, &u, USES_ELEMENTS | USES_ALL_CELLS);
    p->queried = used->n ? used : NULL; /* as in Cassandra, only key columns ask for all */
    p->valued = omits_values ? filter_of(t, &u, USES_VALUES) : NULL;
    if (u.has_whole_row || (!omits_elements && t->n_regular < 2 * used->n + MANY_COLUMNS))
        return;
    p->narrow = filter_of(t, &u, USES_ALL_CELLS);
    p->n_elements = u.n_elements;
    p->elements = u.elements;
}

static int compare_cells(const void *a, const void *b)
{
    return cell_order(a, b);
}

/* A mask is a function of the whole collection. A bad key fails only if there is a row. */
const column_filter *co_fn needed_cells_bind(const select_plan *p, exec *x)
{
    if (!p->n_elements)
        return p->narrow;
    if (x->masks)
        return NULL;
    arena *a = x->rq.arena;
    cell *elements = arena_array(a, cell, p->n_elements);
    for (unsigned i = 0; i < p->n_elements; i++) {
        const column *of = p->elements[i]->items[0]->column;
        bytes key;
        if (term_key_value(p->elements[i]->items[1], x, &key) < 0) {
            *x->rq.err = (err_info){0};
            return NULL;
        }
        elements[i] = (cell){.column = of->id, .path = type_key_form(of->type->args[0], key, a)};
    }
    qsort(elements, p->n_elements, sizeof *elements, compare_cells);
    column_filter *f = arena_new(a, column_filter);
    *f = *p->narrow;
    f->n_elements = p->n_elements;
    f->elements = elements;
    return f;
}
