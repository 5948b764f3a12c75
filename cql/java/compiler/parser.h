/* parser.h: compiles the text of a body to a typed tree, in one pass and a flow analysis.
 *
 * After an error the rest of the text reads as its end, and functions return placeholder nodes and
 * types, never NULL, unless they say so.
 */
#pragma once
#include "base/map.h"
#include "cql/java/tree.h"

enum { DEPTH_MAX = 30, TREE_DEPTH_MAX = 60 }; /* stacks are small */

typedef enum token_kind { T_END, T_NAME, T_NUMBER, T_STRING, T_CHAR, T_SIGN } token_kind;

/* A position in the text; assigning it goes back there. */
typedef struct token {
    token_kind kind;
    bytes text; /* of strings and characters: what is between the quotes */
    const char *after;
    unsigned line;
} token;

typedef struct body_parser {
    token now;
    arena *arena;
    err_info *err;
    bool failed;
    bool stored; /* see script_compile */
    unsigned depth;
    const java_type *returns;
    unsigned n_locals, n_slots; /* the variables in scope, and all variables */
    local **locals;
    map strings;               /* interned constants */
    size_t folded;             /* the UTF-16 units of all folded string concatenations */
    const java_type *receiver; /* set while a method's signature is read */
} body_parser;

/* ---- lex.c ---- */
/* Reports ERR_INVALID with the line number. Returns a placeholder. */
node *body_fail(body_parser *p, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Reports an error, unless the body is a stored one, in which it is tolerated. */
void body_object(body_parser *p, const char *what);
/* Starts at the first token, after translating Unicode escapes. */
void body_open(body_parser *p, const char *source);
void body_next(body_parser *p);
bool body_is(const body_parser *p, const char *text);
bool body_take(body_parser *p, const char *text);
void body_expect(body_parser *p, const char *text);
const char *body_word(body_parser *p); /* the current token's text */
/* Takes a name that is no keyword. */
bytes body_identifier(body_parser *p);

/* ---- literals.c ---- */
/* Takes a number, character or string. negated: it follows a minus sign. */
node *body_literal(body_parser *p, bool negated);
value body_intern(body_parser *p, utf16 s);

/* ---- type_names.c ---- */
const local *body_find_local(const body_parser *p, bytes name); /* NULL: none */
/* Consumes a class name, which may be qualified. Returns C_NULL if there is none. */
class_id body_take_class(body_parser *p);
/* Consumes a type with its arguments. Returns NULL if there is none. */
const java_type *body_take_type(body_parser *p);

/* ---- conversions.c ---- */
node *body_node(body_parser *p, node_kind kind, unsigned n);
/* An expression with one or two operands; b may be NULL. */
node *body_operation(body_parser *p, node_kind kind, const java_type *t, node *a, node *b);
/* Sets the depth of x from its operands. */
node *body_measured(body_parser *p, node *x);
node *body_value(body_parser *p, value v);
bool node_is_constant(const node *x);
/* Each allows what those before it allow. */
typedef enum conversion {
    BY_WIDENING,
    BY_BOXING,
    BY_ASSIGNMENT, /* narrows constants */
    BY_TOLERANCE,  /* widens numbers into any box: stored bodies only */
} conversion;
bool body_fits(const node *x, const java_type *to, conversion by);
/* Applies a conversion that is known to be allowed. */
node *body_convert(body_parser *p, node *x, const java_type *to);
/* Converts x as an assignment does. */
node *body_coerce(body_parser *p, node *x, const java_type *to);
node *body_cast(body_parser *p, node *x, const java_type *to);
/* Returns x without the implicit cast that follows a generic method, for a result that is used as
 * an Object. */
node *body_erased(node *x);

/* ---- typing.c ---- */
node *body_local(body_parser *p, const local *variable);
node *body_unary(body_parser *p, char sign, node *x);
node *body_binary(body_parser *p, operator_id op, const char *sign, node *a, node *b);
node *body_logical(body_parser *p, node_kind kind, node *a, node *b);
node *body_conditional(body_parser *p, node *condition, node *a, node *b);
node *body_store(body_parser *p, const local *variable, node *x);
/* The variable that x names, if it may be assigned; else NULL, after an error. */
const local *body_target(body_parser *p, const node *x);
node *body_increment(body_parser *p, node *x, operator_id op, bool postfix);

/* ---- calls.c ---- */
typedef struct call_site {
    const java_type *owner;
    node *object;     /* NULL for a static method or a constructor */
    const char *name; /* "new": a constructor */
    node **args;
    unsigned n;
} call_site;
/* Chooses among the overloads. */
node *body_call(body_parser *p, call_site c);

/* ---- expression.c, flow.c ---- */
node *body_expression(body_parser *p);
/* Reachability, definite assignment and checked exceptions. */
void body_check_flow(body_parser *p, const node *body);
