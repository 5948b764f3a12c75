/* tree.h: what parse.c makes, run.c and evaluate.c walk; values and methods. */
#pragma once
#include "base/must.h"
#include "cql/script/script.h"

/* ---- values ---- */

typedef enum value_kind {
    V_NULL,
    V_BOOLEAN,
    V_BYTE, /* from here on: numbers, each wider than those before */
    V_SHORT,
    V_CHAR,
    V_INT,
    V_LONG,
    V_FLOAT,
    V_DOUBLE,
    V_TEXT,
    V_RAW, /* of a type of CQL that needs no more than to be passed on: uuid, inet, varint, ... */
    V_LIST,
    V_SET,
    V_MAP,
    V_TUPLE,   /* a user type's too; and an entry of a map */
    V_BUILDER, /* StringBuilder: one text */
    V_FORMAT,  /* SimpleDateFormat: its pattern */
    V_CONTEXT, /* udfContext */
    V_HOLE,    /* what was removed from a set or map (items.c) */
} value_kind;
#define OF(kind) (1u << (kind))

typedef struct value {
    value_kind kind;
    union {
        int64_t i; /* booleans too */
        double d;
        bytes text; /* and V_RAW */
        struct items *items;
    };
    const type *type; /* of CQL: V_RAW, V_TUPLE (NULL: an entry) */
} value;

/* Shared by all who hold the value. Of a map: key, value, key, ... */
typedef struct items {
    unsigned n, cap;
    value *at;
    /* Of sets and maps (items.c): */
    unsigned holes, indexed;
    unsigned n_slots, slots_cap;
    struct slot *slots;
} items;

/* One call under way. Its time is measured by the clock, which is read after every so much work: so
 * whatever grows with a value's size reports work (machine_spend), and asks before it allocates
 * (machine_reserve). */
typedef struct machine {
    const script *script;
    exec *x;
    arena *arena; /* the call's own */
    err_info *err;
    value *locals;
    size_t work;               /* since the clock was read; a step counts as STEP */
    int64_t since_ns, used_ns; /* when that was; the call's time until then, without its pauses */
    size_t buffered;           /* bytes outside the arena that the request is charged for */
    unsigned nested;           /* collections that are being read, one in another */
    const err_info *ended;     /* why the call has to end; NULL: it may go on */
    int64_t now_us;
    value result; /* of return */
} machine;

/* ERR_FUNCTION_FAILURE: what Java would throw. */
int machine_throw(machine *m, const char *what, const char *message);
int machine_null(machine *m);
enum { STEP = 8, WORK_INTERVAL = 1024 * STEP, MEMORY_MAX = 64 << 20 };
/* Fails once the call has to end. */
int machine_step(machine *m);
int64_t machine_clock_ns(const machine *m);
/* Reads the clock, applies the limits and yields. */
void machine_check(machine *m);
/* Work that is no step of its own. This and the next three return false when the call has to end;
 * the next step says why. */
static inline bool machine_spend(machine *m, size_t work)
{
    m->work += work;
    if (m->work >= WORK_INTERVAL)
        machine_check(m);
    return !m->ended;
}
/* In a loop over bytes, at the i-th. */
static inline bool machine_walk(machine *m, size_t i)
{
    return i % 4096 != 4095 || machine_spend(m, 256);
}
bool machine_reserve(machine *m, size_t size);
/* Into a nested collection, which may be the same again; nested-- leaves it. */
bool machine_enter(machine *m);

/* ---- values.c ---- */
static inline bool value_is_number(const value *v)
{
    return v->kind >= V_BYTE && v->kind <= V_DOUBLE;
}
static inline bool value_is_real(const value *v)
{
    return v->kind == V_FLOAT || v->kind == V_DOUBLE;
}
static inline bool value_is_collection(const value *v)
{
    return v->kind == V_LIST || v->kind == V_SET;
}
static inline double value_real(const value *v)
{
    return value_is_real(v) ? v->d : (double)v->i;
}
value value_text(bytes text);
value value_int(int64_t i);
value value_bool(bool b);
value value_new(machine *m, value_kind kind);
value value_of_cql(machine *m, const type *t, bytes v);
/* The work of an operation that reads all of a text or of a big number. */
size_t value_work(const value *v);
int value_to_cql(machine *m, const type *t, const value *v, bytes *ret);
/* As a cast, or putting it into such a variable, does; V_NULL: into any. */
int value_convert(machine *m, value_kind to, value *v);
/* What was put into it, which is freed. */
bytes text_end(machine *m, buf *b);
bytes text_join(machine *m, bytes text, bytes more);
/* Adds to a text that may get too large. False: the call has to end. */
bool value_put(machine *m, buf *to, bytes text);
/* As toString does. */
bytes value_print(machine *m, const value *v);
/* Its beginning, for a message. */
const char *value_excerpt(machine *m, const value *v);
bool value_equal(machine *m, const value *a, const value *b);
/* Of the same kind; others have no order. */
bool value_has_order(const value *a, const value *b);
int value_compare(machine *m, const value *a, const value *b);

/* ---- the tree ---- */

typedef enum node_kind {
    N_VALUE,
    N_LOCAL,
    N_NOT,
    N_NEGATE,
    N_BINARY,
    N_AND,
    N_OR,
    N_CHOOSE, /* a ? b : c */
    N_ASSIGN, /* slot = items[0], converted */
    N_STEP,   /* slot++: adds value.i; gives the old one if `after` */
    N_CAST,
    N_CALL, /* items[0]: the object, unless it is static */
    /* Statements. */
    N_BLOCK,
    N_IF,
    N_LOOP, /* items: condition, body, step; op: the body goes first */
    N_EACH, /* slot: each element of items[0] in items[1] */
    N_RETURN,
    N_THROW,
    N_TRY,    /* items: what is tried, and what follows if it throws value; slot: says what */
    N_SWITCH, /* items: of what, and the block that has the cases */
    N_CASE,   /* items[0]: which; NULL: default */
    N_BREAK,
    N_CONTINUE,
} node_kind;

typedef struct node {
    node_kind kind;
    char op[4];    /* of N_BINARY: "+", "<=", ">>>" */
    bool after;    /* N_STEP */
    value_kind to; /* N_ASSIGN, N_CAST, N_STEP: V_NULL: as it is */
    unsigned slot;
    unsigned depth; /* of the tree under it */
    value value;
    const struct method *method; /* the first of that name */
    unsigned n;
    const struct node **items; /* may be NULL each */
} node;

/* ---- evaluate.c ---- */
int machine_eval(machine *m, const node *x, value *ret);
/* Of a condition. */
int machine_eval_truth(machine *m, const node *x, bool *ret);

struct script {
    const function_def *function;
    const node *body;
    unsigned n_locals; /* the arguments first */
};

/* ---- methods.c ---- */
typedef struct method {
    const char *name; /* "size"; of static ones "Math.max" */
    unsigned of;      /* OF(kind) | ... whose it is; 0: static */
    int least, most;  /* arguments */
    /* args[0]: the object, unless it is static. */
    int (*run)(machine *m, const struct method *as, value *args, unsigned n, value *ret);
} method;
/* The first with that name that takes so many; NULL: none. */
const method *method_find(const char *name, unsigned n);
/* The one of these for the object. ERR_FUNCTION_FAILURE. */
int method_run(machine *m, const method *first, value *args, unsigned n, value *ret);
/* Integer.MAX_VALUE and the like. */
bool constant_find(const char *name, value *ret);
