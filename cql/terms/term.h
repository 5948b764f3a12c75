/* term.h: what makes a value: literals, markers, functions of them, and in a SELECT clause columns
 * and their parts.
 *
 * Rooms:  resolve.c which types a term can be given to, and which function a call means;
 *         terms.c from syntax to terms; selected.c the same for what only SELECT may say;
 *         term_eval.c and selected_eval.c from terms to values.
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
    /* Of a row: in SELECT clauses. */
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
    TERM_AGGREGATE, /* of all rows; items[0], if any, is what each gives to it */
} term_kind;

typedef struct term {
    term_kind kind;
    const type *type;
    const char *name; /* what it is for, in messages; of a selected term: as it is shown */
    uint32_t marker;
    bool sorts;  /* a marker of a type with sets or maps in it: drivers send them in any order */
    bytes value; /* TERM_CONST */
    const function *function;
    const table *table;   /* TERM_JSON_COLUMN */
    const column *column; /* of it */
    bool default_unset;   /* what an absent key of the object means */
    unsigned field;
    aggregate_kind aggregate;
    unsigned slot; /* of its state */
    /* Of the users': */
    const function_def *user;
    const struct script *script;
    const struct user_aggregate *user_aggregate;
    bool has_aggregate; /* here or below */
    unsigned n_items;
    const struct term *const *items;
} term;

/* ---- from syntax (terms.c) ---- */

/* A value of the type, for what messages and markers call `name`. */
int compile_term(compiler *c, const ast_term *t, const type *type, const char *name,
                 const term **ret);
/* An integer for TTL, TIMESTAMP, LIMIT. t NULL: *ret = NULL. */
int compile_int_term(compiler *c, const ast_term *t, type_kind kind, const char *name,
                     const term **ret);
/* The value of each column out of a JSON object: for INSERT JSON. */
int compile_json_source(compiler *c, const ast_term *t, const term **ret);
const term *term_of_json(compiler *c, const term *source, const column *col, bool default_unset);

term *term_new(compiler *c, term_kind kind, const type *type, const char *name);
/* Room for n items. */
const term **term_items(compiler *c, term *t, unsigned n);

/* ---- selected.c ---- */
/* What a SELECT clause says: of the type that it has by itself, or else of `wanted` (may be NULL).
 */
int compile_selected(compiler *c, const ast_term *t, const type *wanted, const term **ret);
/* Without the CASTs to a type that a term has already: they do nothing, and no name shows them. */
const ast_term *selected_without_casts(compiler *c, const ast_term *t);
/* In `v + sum(w)` v is that of the first row, as it is when it stands alone. */
const term *selected_with_firsts(compiler *c, const term *t);
/* Columns, their parts, and functions over rows. */
int compile_selected_part(compiler *c, const ast_term *t, const term **ret);
const term *term_of_column(compiler *c, const column *col);
/* A column with a cell for each element or field, or a slice of one. */
bool selected_is_multicell(const term *t);
/* The type that a term has by itself, or NULL: literals, null and markers take any that fits. */
const type *term_type(compiler *c, const ast_term *t);

/* ---- resolve.c ---- */

/* Could a term be a value of the type? FIT_EXACT: it is one by itself. */
typedef enum fit { FIT_NO, FIT_WEAK, FIT_EXACT } fit;
fit term_fits(compiler *c, const ast_term *t, const type *to);
/* Whether a tuple literal is just one value of this type in parentheses, and not its first field.
 */
bool term_is_parenthesized(compiler *c, const ast_term *t, const type *to);
/* In a SELECT clause {a: b} looks like a user type, and may be a map whose key is a column. */
const ast_term *term_as_map(compiler *c, const ast_term *t);
/* A single value, not a collection; and what messages call it. */
bool term_is_literal(const ast_term *t);
const char *term_literal_name(const ast_term *t);
/* Whether a literal may be given to the type: term_fits, without looking at its value. */
bool term_literal_fits(const ast_term *t, const type *to);
/* The type that a literal has where nothing asks for one, or NULL. */
const type *term_preferred_type(compiler *c, const ast_term *t);

/* A call, an operator or a CAST. */
bool term_is_call(const ast_term *t);
/* A call of token, from_json or an aggregate: these are in no table, they take any type. */
bool term_is_special(const ast_term *t);
bool term_is_from_json(const ast_term *t);
/* Whether a call names a native function, whatever its arguments. */
bool term_names_native(const ast_term *t);
/* Which function it means, for a result of type `to`; NULL: any. ERR_INVALID: none, or several. */
int resolve_function(compiler *c, const ast_term *t, const type *to, const function **ret);
/* The same for a call whose name is function_is_generic (generics.c). */
int resolve_generic(compiler *c, const ast_term *t, const type *to, function *ret);
/* ERR_INVALID: there is no function of that name. */
int resolve_name(compiler *c, const ast_term *t);

/* ---- to values ---- */

int term_eval(const term *t, exec *x, bytes *ret);
/* Of x->row: columns and what is made of them. Values may lie in the row. */
int selected_eval(const term *t, exec *x, bytes *ret);
/* The kinds from TERM_WRITETIME to TERM_ROW_TTL. */
int write_times_eval(const term *t, exec *x, bytes *ret);
/* The value; may be null or unset. Bound values are checked against the type. */
static inline int term_value(const term *t, exec *x, bytes *ret)
{
    if (t->kind == TERM_CONST) {
        *ret = t->value;
        return 0;
    }
    return term_eval(t, x, ret);
}

/* ---- functions over rows (aggregates.c) ---- */
/* As an arena aligns. */
typedef __int128 wide_integer __attribute__((aligned(8)));
typedef long double wide_real __attribute__((aligned(8)));
typedef struct aggregate_state {
    int64_t count;
    wide_integer sum; /* of integers */
    double real, compensation, simple;
    wide_real wide; /* of doubles whose sum is none */
    bytes best;     /* in room, which is the state's own */
    uint8_t *room;
    size_t cap;
} aggregate_state;
/* Feeds the aggregates in t with x->row. What stays lies in a. */
int aggregates_feed(const term *t, exec *x, aggregate_state *states, arena *a);
/* Feeds one native aggregate with a value. */
int aggregate_add(const term *t, exec *x, aggregate_state *st, bytes v, arena *a);
/* Takes a state that lies where the row does. */
void aggregate_keep(aggregate_state *st, bytes v, arena *a);
bytes aggregate_result(const term *t, const aggregate_state *st, arena *a);

/* Neither null nor unset, else Cassandra's sentence for a condition on that column. */
int term_key_value(const term *t, exec *x, bytes *ret);
/* The items of a list that a marker gives to IN, some of which may be null. *ret_list is
 * null or unset where there is none. */
int term_list(const term *t, exec *x, bytes *ret_list, unsigned *ret_n, bytes **ret);
/* NO value (null, unset): returns `otherwise`. */
int term_int(const term *t, exec *x, int64_t otherwise, int64_t *ret);
