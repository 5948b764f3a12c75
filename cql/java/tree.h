/* tree.h: a compiled body. Every expression has a static type, and every conversion is a node. */
#pragma once
#include "cql/java/machine.h"

enum { LOCALS_MAX = 500, ARGUMENTS_MAX = 8 };

typedef enum node_kind {
    N_VALUE,
    N_LOCAL,
    N_NOT,
    N_BINARY, /* of primitives */
    N_SAME,   /* == of references */
    N_CONCAT,
    N_AND,
    N_OR,
    N_CHOOSE,  /* a ? b : c */
    N_ASSIGN,  /* local = items[0] */
    N_CONVERT, /* unboxes, or converts a primitive */
    N_BOX,
    N_CAST, /* of a reference */
    N_CALL, /* items[0]: the object, unless the method is static */
    /* Statements. */
    N_BLOCK,
    N_DECLARE, /* local */
    N_IF,
    N_WHILE, /* items: condition, body, step */
    N_DO,    /* the same */
    N_EACH,  /* items: collection, body, and an assignment to the variable from `local` */
    N_RETURN,
    N_THROW,
    N_TRY,    /* items: what is tried, and the handler; local: the exception */
    N_SWITCH, /* items: the selector, and the block with the cases */
    N_CASE,   /* value; NIL: default */
    N_BREAK,
    N_CONTINUE,
} node_kind;

typedef struct local {
    bytes name;
    const java_type *type;
    unsigned slot;     /* in the machine; never shared */
    unsigned position; /* among the variables in scope */
    bool final;
    const struct node *constant; /* its value, if it is a constant variable */
} local;

typedef struct node {
    node_kind kind;
    operator_id op;
    bool postfix;  /* N_ASSIGN gives the old value */
    bool implicit; /* N_BOX and N_CAST that the body does not spell out */
    bool parenthesized;
    unsigned line;
    unsigned depth; /* of the source's expression */
    const java_type *type;
    const local *local;
    value value;
    const struct method *method;
    unsigned n;
    struct node **items; /* of statements: may be NULL */
} node;

struct script {
    const function_def *function;
    const node *body;
    unsigned n_slots; /* the arguments first */
};

value co_fn machine_eval(machine *m, const node *x);
/* Runs the body and sets the machine's result. */
void co_fn machine_run(machine *m, const node *body);
