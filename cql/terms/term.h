/* term.h: terms, the expressions that produce a value. They are literals, bind markers, function
 * calls and, in a SELECT clause, columns and their parts.
 *
 * Parts:  resolve.c decides which types a term is assignable to, and which function a call means;
 *         terms.c compiles syntax to terms; selected.c does so for syntax that only SELECT allows;
 *         term_eval.c and selected_eval.c evaluate terms.
 */
#pragma once
#include "cql/statement/compiler.h"
#include "cql/terms/functions.h"

typedef enum term_kind {
    TERM_CONST,
    TERM_MARKER,
    TERM_CALL,        /* a function of items */
    TERM_USER_CALL,   /* user_functions.h */
    TERM_TOKEN,       /* token(items) */
    TERM_COLLECTION,  /* list, set, map, tuple or UDT of items */
    TERM_FROM_JSON,   /* fromJson(items[0]) */
    TERM_JSON_COLUMN, /* a column's value in INSERT JSON's object, which is items[0] */
    TERM_REFERENCE,   /* references.h; `marker` is its index */
    /* The following kinds read a row, and occur in SELECT clauses. */
    TERM_COLUMN,
    TERM_WRITETIME, /* of items[0], a column or a part of one; so are the next two */
    TERM_MAXWRITETIME,
    TERM_TTL,
    TERM_ELEMENT_IDS, /* of the list items[0]; this and the next two: cdc_columns.h */
    TERM_ROW_WRITETIME,
    TERM_ROW_TTL,
    TERM_FIELD,     /* items[0].field */
    TERM_ELEMENT,   /* items[0][items[1]] */
    TERM_SLICE,     /* items[0][items[1]..items[2]]; NULL: open */
    TERM_AGGREGATE, /* over all rows; items[0], if any, is evaluated for each row */
} term_kind;

typedef struct term {
    term_kind kind;
    const type *type;
    /* The name of the term's receiver, for messages. For a selected term, its name in the
     * result. */
    const char *name;
    uint32_t marker;
    /* The marker's type contains sets or maps, which must be sorted because drivers send them in
     * any order. */
    bool sorts;
    bytes value; /* TERM_CONST */
    const function *function;
    const table *table;   /* TERM_JSON_COLUMN */
    const column *column; /* a column of `table` */
    bool default_unset;   /* a key that the JSON object lacks means unset, not null */
    unsigned field;
    aggregate_kind aggregate;
    unsigned slot; /* the index of the aggregate's state */
    /* For user-defined functions and aggregates: */
    const function_def *user;
    const struct script *script;
    const struct user_aggregate *user_aggregate;
    bool has_aggregate; /* this term or a nested one is an aggregate */
    unsigned n_items;
    const struct term *const *items;
} term;

/* ---- from syntax (terms.c) ---- */

/* Compiles a value of the given type. `name` identifies it in messages and bind markers. */
int co_fn compile_term(compiler *c, const ast_term *t, const type *type, const char *name,
                       const term **ret);
/* Compiles an integer for TTL, TIMESTAMP or LIMIT. Sets *ret to NULL if t is NULL. */
int co_fn compile_int_term(compiler *c, const ast_term *t, type_kind kind, const char *name,
                           const term **ret);
/* For INSERT JSON: these compile the JSON object, and the term that extracts one column from it. */
int co_fn compile_json_source(compiler *c, const ast_term *t, const term **ret);
const term *term_of_json(compiler *c, const term *source, const column *col, bool default_unset);

term *term_new(compiler *c, term_kind kind, const type *type, const char *name);
/* Allocates n items for t. */
const term **term_items(compiler *c, term *t, unsigned n);

/* ---- selected.c ---- */
/* Compiles a selector. The term has its own type if it has one, and otherwise `wanted`, which may
 * be NULL. */
int co_fn compile_selected(compiler *c, const ast_term *t, const type *wanted, const term **ret);
/* Removes the CASTs to a type that the term already has. They do nothing, and do not appear in
 * column names. */
const ast_term *co_fn selected_without_casts(compiler *c, const ast_term *t);
/* Rewrites a term such as `v + sum(w)` so that v comes from the first row, as it does when it is
 * selected alone. */
const term *selected_with_firsts(compiler *c, const term *t);
/* Compiles a column, a part of one, or a function over rows. */
int co_fn compile_selected_part(compiler *c, const ast_term *t, const term **ret);
const term *term_of_column(compiler *c, const column *col);
/* Whether t is a column with a cell for each element or field, or a slice of such a column. */
bool selected_is_multicell(const term *t);
/* The type that a term has by itself, or NULL: literals, null and markers take any that fits. */
const type *co_fn term_type(compiler *c, const ast_term *t);

/* ---- resolve.c ---- */

/* Whether a term is assignable to a type. FIT_EXACT means that the term has this type by itself. */
typedef enum fit { FIT_NO, FIT_WEAK, FIT_EXACT } fit;
fit co_fn term_fits(compiler *c, const ast_term *t, const type *to);
/* Whether a tuple literal is just one value of this type in parentheses, and not its first field.
 */
bool co_fn term_is_parenthesized(compiler *c, const ast_term *t, const type *to);
/* Reinterprets {a: b} as a map whose keys are columns. In a SELECT clause, such a map parses as a
 * user type literal. */
const ast_term *term_as_map(compiler *c, const ast_term *t);
/* Whether t is a scalar literal rather than a collection, and its name in messages. */
bool term_is_literal(const ast_term *t);
const char *term_literal_name(const ast_term *t);
/* Whether a literal may be given to the type: term_fits, without looking at its value. */
bool term_literal_fits(const ast_term *t, const type *to);
/* Returns the type that a literal has if its context requires none, or NULL. */
const type *term_preferred_type(compiler *c, const ast_term *t);

/* Whether t is a function call, an operator or a CAST. */
bool term_is_call(const ast_term *t);
/* Whether t calls token, from_json or an aggregate. These accept any type, so they are in no
 * function table. */
bool term_is_special(const ast_term *t);
bool term_is_from_json(const ast_term *t);
/* Whether a call names a native function, whatever its arguments. */
bool term_names_native(const ast_term *t);
/* Resolves a call for a result of type `to`, or of any type if `to` is NULL. Returns ERR_INVALID if
 * no function or several functions match. */
int co_fn resolve_function(compiler *c, const ast_term *t, const type *to, const function **ret);
/* The same for a call whose name is function_is_generic (generics.c). */
int co_fn resolve_generic(compiler *c, const ast_term *t, const type *to, function *ret);
/* Returns ERR_INVALID if there is no function of that name. */
int resolve_name(compiler *c, const ast_term *t);

/* ---- to values ---- */

int co_fn term_eval(const term *t, exec *x, bytes *ret);
/* Evaluates a selector on x->row. The result may point into the row. */
int co_fn selected_eval(const term *t, exec *x, bytes *ret);
/* Evaluates the kinds from TERM_WRITETIME to TERM_ROW_TTL. */
int co_fn write_times_eval(const term *t, exec *x, bytes *ret);
/* The value; may be null or unset. Bound values are checked against the type. */
static inline int co_fn term_value(const term *t, exec *x, bytes *ret)
{
    if (t->kind == TERM_CONST) {
        *ret = t->value;
        return 0;
    }
    return term_eval(t, x, ret);
}

/* ---- functions over rows (aggregates.c) ---- */
/* These types need only the 8-byte alignment that an arena provides. */
typedef __int128 wide_integer __attribute__((aligned(8)));
typedef long double wide_real __attribute__((aligned(8)));
typedef struct aggregate_state {
    int64_t count;
    wide_integer sum; /* of integers */
    double real, compensation, simple;
    wide_real wide; /* the sum in extended precision, used if the double sum is not finite */
    bytes best;     /* points into `room`, which the state owns */
    uint8_t *room;
    size_t cap;
    struct kept_state *kept; /* of a user's aggregate; has the value while `best` is unset */
} aggregate_state;
/* Empties the states for the next group. */
void aggregates_reset(aggregate_state *states, unsigned n);
/* Feeds x->row to the aggregates in t. Values that are kept are allocated in `a`. */
int co_fn aggregates_feed(const term *t, exec *x, aggregate_state *states, arena *a);
/* Feeds one native aggregate with a value. */
int co_fn aggregate_add(const term *t, exec *x, aggregate_state *st, bytes v, arena *a);
/* Copies v, which may point into the row, to the state's own memory as st->best. */
void aggregate_keep(aggregate_state *st, bytes v, arena *a);
bytes aggregate_result(const term *t, const aggregate_state *st, arena *a);

/* Evaluates a term in a condition on a column. Fails with Cassandra's error message if the value is
 * null or unset. */
int co_fn term_key_value(const term *t, exec *x, bytes *ret);
/* The items of a list that a marker gives to IN, some of which may be null. *ret_list is
 * null or unset where there is none. */
int co_fn term_list(const term *t, exec *x, bytes *ret_list, unsigned *ret_n, bytes **ret);
/* Evaluates an integer term. Sets *ret to `otherwise` if there is no value (null or unset). */
int co_fn term_int(const term *t, exec *x, int64_t otherwise, int64_t *ret);
