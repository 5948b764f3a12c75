#include "base/text.h"
#include "server/thrift/cql2/cql2.h"
#include "server/thrift/schema/cf_def.h"

typedef struct cql2_answer {
    const cql2_run *q;
    const column_layout *layout;
    arena *arena;
    thrift_cql_metadata *schema;
    const bytes *names;            /* the selected columns; null for the key */
    thrift_list_column columns;    /* of the current row */
    map typed_names, typed_values; /* the names that the schema has already */
} cql2_answer;

/* ---- types ---- */

/* The class name without its package and parameters. */
static bytes short_class(const cql2_answer *a, const type *t)
{
    char *name = arena_strdup(a->arena, cf_class_name(t, a->arena));
    name[strcspn(name, "(")] = 0;
    return bytes_str(text_short_class(name));
}

static bytes comparator_class(const cql2_answer *a)
{
    bool reversed = !a->layout->composite && a->layout->table->clustering_columns[0].desc;
    return reversed ? BYTES_LIT("ReversedType") : short_class(a, column_name_type(a->layout));
}

static void describe(const cql2_answer *a, thrift_map_bytes_bytes *m, bytes name, bytes class)
{
    m->v = arena_grow(a->arena, m->v, (uint32_t)m->n, sizeof *m->v);
    m->v[m->n++] = (thrift_pair_bytes_bytes){name, class};
}

/* ---- columns ---- */

static void add_column(cql2_answer *a, thrift_column c)
{
    a->columns.v = arena_grow(a->arena, a->columns.v, (uint32_t)a->columns.n, sizeof c);
    a->columns.v[a->columns.n++] = c;
}

static void add_key(cql2_answer *a, bytes name, bytes key)
{
    if (!map_put(&a->typed_names, name, a))
        describe(a, &a->schema->name_types, name, BYTES_LIT("AsciiType"));
    if (!map_put(&a->typed_values, name, a))
        describe(a, &a->schema->value_types, name, short_class(a, a->layout->table->key_type));
    add_column(a,
               (thrift_column){.name = name, .value = key, .timestamp = -1, .has_timestamp = true});
}

/* found NULL: the row has no such column, and the client gets only the name. */
static void add_found(cql2_answer *a, bytes name, const thrift_column_or_super_column *found)
{
    const column *declared = column_named(a->layout, name);
    thrift_column c = {.name = name, .value = BYTES_NULL};
    if (declared && !map_put(&a->typed_values, name, a))
        describe(a, &a->schema->value_types, name, short_class(a, declared->type));
    if (found) {
        c = *found->column;
        c.has_ttl = false;
    }
    if (found && table_is_counter(a->layout->table))
        c.value = arena_be(a->arena, counter_total(found->column->value), 8);
    add_column(a, c);
}

static void reverse(thrift_list_column *all)
{
    for (size_t i = 0; i < all->n / 2; i++) {
        thrift_column swap = all->v[i];
        all->v[i] = all->v[all->n - 1 - i];
        all->v[all->n - 1 - i] = swap;
    }
}

/* ---- rows ---- */

/* For a requested key whose row has none of the columns, only the key is returned. */
static void add_names(cql2_answer *a, const thrift_key_slice *row, bool by_key)
{
    const cql2_select *s = &a->q->statement->select;
    map found = {.arena = a->arena};
    for (size_t i = 0; i < row->columns.n; i++)
        map_put(&found, row->columns.v[i].column->name, &row->columns.v[i]);
    for (uint32_t i = 0; i < s->columns.n; i++)
        if (!a->names[i].p)
            add_key(a, cql2_term_text(a->q, &s->columns.at[i]), row->key);
        else if (row->columns.n || !by_key)
            add_found(a, a->names[i], map_get(&found, a->names[i]));
    if (s->reversed)
        reverse(&a->columns);
}

/* SELECT * shows the key first, SELECT REVERSED * last, SELECT FIRST n * not at all. */
static void add_all(cql2_answer *a, const thrift_key_slice *row)
{
    const cql2_select *s = &a->q->statement->select;
    bool with_key = s->selected == CQL2_STAR && !s->has_first;
    if (with_key && !s->reversed)
        add_key(a, cql2_key_name(a->layout->table), row->key);
    for (size_t i = 0; i < row->columns.n; i++)
        add_found(a, row->columns.v[i].column->name, &row->columns.v[i]);
    if (with_key && s->reversed)
        add_key(a, cql2_key_name(a->layout->table), row->key);
}

static void answer_count(cql2_answer *a, size_t n, thrift_cql_result *ret)
{
    static const bytes name = {(const uint8_t *)"count", 5};
    a->schema->default_name_type = BYTES_LIT("AsciiType");
    a->schema->default_value_type = BYTES_LIT("LongType");
    add_column(a, (thrift_column){.name = name, .value = arena_be(a->arena, n, 8)});
    ret->rows.v = arena_new(a->arena, thrift_cql_row);
    ret->rows.v[ret->rows.n++] = (thrift_cql_row){name, a->columns};
}

static const bytes *selected_names(const cql2_answer *a)
{
    const cql2_terms *terms = &a->q->statement->select.columns;
    bytes *names = arena_array(a->arena, bytes, terms->n);
    for (uint32_t i = 0; i < terms->n; i++)
        if (!cql2_is_key(a->q, &terms->at[i], a->layout->table))
            cql2_column_name(a->q, &terms->at[i], a->layout, &names[i]); /* already validated */
    return names;
}

int co_fn cql2_answer_rows(const cql2_run *q, const column_layout *v, const cql2_rows *rows,
                           thrift_cql_result *ret)
{
    const cql2_select *s = &q->statement->select;
    cql2_answer a = {.q = q, .layout = v, .arena = q->x->rq.arena};
    a.typed_names.arena = a.typed_values.arena = a.arena;
    a.schema = arena_new(a.arena, thrift_cql_metadata);
    ret->type = THRIFT_CQL_RESULT_TYPE_ROWS;
    ret->has_rows = true;
    ret->schema = a.schema;
    if (s->counts) {
        answer_count(&a, rows->list.n, ret);
        return 0;
    }
    a.names = selected_names(&a);
    a.schema->default_name_type = comparator_class(&a);
    a.schema->default_value_type = v->others ? short_class(&a, v->others) : BYTES_LIT("BytesType");
    ret->rows.n = rows->list.n;
    ret->rows.v = arena_array(a.arena, thrift_cql_row, rows->list.n);
    int r = 0;
    for (size_t i = 0; i < rows->list.n && r == 0; i++) {
        a.columns = (thrift_list_column){0};
        if (s->selected == CQL2_NAMES)
            add_names(&a, &rows->list.v[i], rows->by_key);
        else
            add_all(&a, &rows->list.v[i]);
        ret->rows.v[i] = (thrift_cql_row){rows->list.v[i].key, a.columns};
        r = request_checkpoint(&q->x->rq);
    }
    return r;
}
