/* machine.h: Java's values, and one call of a function with its limits.
 *
 * Errors are a state of the machine: once it has stopped, by an exception or at a limit, every
 * operation returns early, and its result must not be used.
 */
#pragma once
#include "base/must.h"
#include "cql/java/classes.h"
#include "cql/java/script.h"

/* UTF-16. Units never change once they are written, so strings share them. */
typedef struct utf16 {
    const uint16_t *p;
    size_t n;
    struct spare *spare; /* free units after the allocation's last string; may be NULL */
} utf16;

typedef struct value {
    class_id id;       /* its class; a primitive value has that of its box */
    uint32_t identity; /* distinguishes equal boxes and dates for == */
    union {
        int64_t i;           /* boolean and integral types; Date in ms; LocalDate in days */
        double d;            /* float too */
        const utf16 *string; /* any CharSequence; a format's pattern; an exception's message */
        utf16 *builder;
        const bytes *raw; /* UUID, InetAddress, ByteBuffer, Duration: as in CQL */
        const struct big *big;
        struct sequence *list;    /* arrays too */
        struct dictionary *table; /* sets, maps and their views */
        struct entry *entry;
        struct tuple *tuple;
    };
} value;
#define NIL ((value){C_NULL})

typedef struct tuple {
    const type *type;
    bytes *fields;
} tuple;

/* The elements of one collection that a call has added or reached (kept_state.h). */
typedef struct touch {
    struct entry *entry; /* of a set or map */
    unsigned index;      /* of a list */
    bool is_new;
} touch;
typedef struct watch {
    const void *collection;
    touch *at;
    unsigned n, most; /* n is greater if there were too many */
} watch;

/* Time is measured by the clock, which is read after every so much work. So whatever grows with a
 * value's size reports work (machine_spend), and allocates with machine_alloc. */
typedef struct machine {
    const script *script;
    exec *x;
    arena *arena;      /* the call's own */
    size_t memory_max; /* of the arena's chunks */
    watch *watch;      /* may be NULL */
    value *locals;
    size_t work; /* since the clock was read; a step counts as STEP */
    /* When the clock was last read, and the call's running time until then, without its pauses. */
    int64_t since_ns, used_ns;
    unsigned nested; /* the nesting depth of the collections being read */
    uint32_t identities;
    bool stopped;
    bool ended;   /* stopped for good; the request's error says why */
    value thrown; /* the exception, if it has stopped but not ended */
    value result; /* the value of the return statement */
} machine;

enum { STEP = 8, WORK_INTERVAL = 1024 * STEP, FIRST_MEMORY = 960, MEMORY_MAX = 64 << 20 };

/* ---- machine.c ---- */

machine machine_begin(const script *s, exec *x, arena *a);
/* Converts the arguments from the first one on, and runs the body. */
void co_fn machine_call(machine *m, const bytes *args, unsigned first);
/* Converts the result into the request's arena, or returns the error. Frees the machine's arena. */
int co_fn machine_end(machine *m, value result, bytes *ret);
void machine_touch(machine *m, const void *collection, touch x);

/* These return NIL, and keep an earlier reason to stop. */
value co_fn machine_throw(machine *m, class_id exception, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
value machine_raise(machine *m, value exception);
value machine_null(machine *m);
/* Ends the call where the subset cannot give the JDK's result. A body cannot catch it. */
value machine_give_up(machine *m, class_id exception, const char *why);
int64_t machine_clock_ns(const machine *m);
/* Reads the clock, applies the limits and yields. */
void co_fn machine_check(machine *m);
/* This and the next three return false when the machine has stopped. */
static inline bool co_fn machine_spend(machine *m, size_t work)
{
    m->work += work;
    if (m->work >= WORK_INTERVAL)
        machine_check(m);
    return !m->stopped;
}
/* Call it for each index i in a loop over characters. */
static inline bool co_fn machine_walk(machine *m, size_t i)
{
    return i % 4096 != 4095 || machine_spend(m, 256);
}
/* Call it before other code allocates in the arena. */
bool co_fn machine_reserve(machine *m, size_t size);
/* Enters a nested collection, which may contain itself. Decrement m->nested to leave it. */
bool co_fn machine_enter(machine *m);
/* Returns memory that is not zeroed, or NULL if the machine has stopped. */
void *co_fn machine_alloc(machine *m, size_t size);

/* ---- operators.c: primitive values ---- */

static inline value value_integer(class_id id, int64_t i)
{
    return (value){id, .i = i};
}
static inline value value_int(int64_t i)
{
    return value_integer(C_INT, (int32_t)i);
}
static inline value value_bool(bool b)
{
    return value_integer(C_BOOLEAN, b);
}
static inline value value_real(class_id id, double d)
{
    return (value){id, .d = id == C_FLOAT ? (float)d : d};
}
/* As == compares references. */
static inline bool value_same(value a, value b)
{
    return a.id == b.id && a.identity == b.identity && a.i == b.i;
}
/* A box or date as a new object. */
static inline value value_fresh(machine *m, value v)
{
    v.identity = ++m->identities;
    return v;
}
value value_box(machine *m, value primitive);
/* A cast between primitive types. */
value value_convert(value v, class_id to);

typedef enum operator_id {
    O_OR,
    O_XOR,
    O_AND,
    O_EQ,
    O_NE,
    O_LT,
    O_LE,
    O_GT,
    O_GE,
    O_SHL,
    O_SHR,
    O_USHR,
    O_ADD,
    O_SUBTRACT,
    O_MULTIPLY,
    O_DIVIDE,
    O_REMAINDER,
} operator_id;
/* The operands must already be promoted. Returns NIL if an integer is divided by zero. */
value value_operate(operator_id op, value a, value b);

/* ---- strings.c ---- */

/* The JDK returns these strings as constants, which a body can observe with ==. */
enum { S_FALSE, S_TRUE, S_NULL, S_EMPTY, CONSTANT_STRINGS };
extern const utf16 constant_strings[CONSTANT_STRINGS];
static inline value value_constant(unsigned which)
{
    return (value){C_STRING, .string = &constant_strings[which]};
}
static inline utf16 utf16_part(utf16 s, size_t from, size_t to)
{
    return (utf16){s.p + from, to - from, s.spare};
}
static inline bytes utf16_bytes(utf16 s)
{
    return bytes_of(s.p, 2 * s.n);
}
#define UTF16_EMPTY (constant_strings[S_EMPTY])
value value_string(machine *m, utf16 s); /* a new object */
/* The code point at *i, or a lone surrogate; moves *i past it. */
uint32_t utf16_next(utf16 s, size_t *i);
/* Returns the number of units, 1 or 2. */
unsigned utf16_encode(uint32_t code_point, uint16_t *out);
/* Appending to the result of the last append takes amortized constant time a unit. */
bool co_fn utf16_add(machine *m, utf16 *to, utf16 more);
bool co_fn utf16_add_char(machine *m, utf16 *to, uint32_t code_point);
bool co_fn utf16_add_utf8(machine *m, utf16 *to, bytes more);
bool co_fn utf16_add_ascii(machine *m, utf16 *to, const char *more);
/* A lone surrogate becomes '?', as in the JDK. */
bytes co_fn utf16_to_utf8(machine *m, utf16 s);
/* Returns the beginning of s, for a message. */
const char *co_fn utf16_excerpt(machine *m, utf16 s);

/* ---- print.c, reals.c ---- */

enum { PRIMITIVE_TEXT_MAX = 40, REAL_PRINT_WORK = 32 * STEP };
/* As String.valueOf. */
utf16 co_fn value_print(machine *m, value v);
utf16 primitive_print(value v, uint16_t out[PRIMITIVE_TEXT_MAX]);
void real_print(value v, char out[PRIMITIVE_TEXT_MAX]);
/* Returns false if the JDK prints an address or other state that is not in the value. */
bool class_is_printable(class_id c);

/* ---- compare.c ---- */

/* As Objects.equals, Objects.hashCode and Comparable.compareTo. */
bool co_fn value_equal(machine *m, value a, value b);
uint32_t co_fn value_hash(machine *m, value v);
int co_fn value_compare(machine *m, value a, value b);
/* A cast of a reference. */
value co_fn value_check(machine *m, value v, class_id to);

/* ---- values.c ---- */

value co_fn value_of_cql(machine *m, const type *t, bytes v);
bytes co_fn value_to_cql(machine *m, const type *t, value v);
