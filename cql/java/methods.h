/* methods.h: the methods of the subset. methods.c lists them; the other files implement them. */
#pragma once
#include "cql/java/library/containers.h"

/* The arguments have the types of the method's signature, and are not null unless it has NULLS. */
typedef struct invocation {
    const value *args; /* the object first, unless the method is static */
    unsigned n;
    int variant; /* selects among methods that share an implementation */
    const java_type *returns;
} invocation;

#define METHOD(name) value co_fn name(machine *m __attribute__((unused)), const invocation *c)
#define SELF c->args[0]
#define LAST c->args[c->n - 1]

typedef struct method {
    class_id owner;                   /* its subclasses have the method too */
    const char *name;                 /* "new": a constructor */
    const char *parameters, *returns; /* Java types; type_names.c has the type variables */
    enum {
        STATIC = 1,
        NULLS = 2,  /* takes null arguments */
        PRINTS = 4, /* converts its last argument, or its object, to a string */
        STORED = 8, /* not in Java: only for stored bodies */
    } flags;
    METHOD((*run));
    int variant;
} method;
extern const method java_methods[]; /* ends with an entry that has no name */

/* Returns a constant such as Integer.MAX_VALUE, or NIL if it is unknown. */
value constant_find(class_id owner, const char *name);

/* ---- numbers.c ---- */
enum {
    M_ACOS,
    M_ASIN,
    M_ATAN,
    M_CBRT,
    M_CEIL,
    M_COS,
    M_EXP,
    M_FLOOR,
    M_LOG,
    M_LOG10,
    M_RINT,
    M_SIGNUM,
    M_SIN,
    M_SQRT,
    M_TAN,
    M_DEGREES,
    M_RADIANS
};
enum { M_POW, M_ATAN2, M_HYPOT };
/* Parses as Double.parseDouble does, but without surrounding white space. Returns NIL if the text
 * is malformed. */
value real_parse(const char *text, class_id id);
/* Returns the value of a digit in any Unicode script, or -1 if c is not a digit. */
int digit_value(uint16_t c);
value co_fn number_malformed(machine *m, utf16 s);
METHOD(run_number_value);
METHOD(run_new_box);
METHOD(run_parse);
METHOD(run_is_nan);
METHOD(run_math);
METHOD(run_math_of_two);
METHOD(run_round);
METHOD(run_abs);
METHOD(run_extreme);

/* ---- big.c, big_text.c ---- */
enum { BIG_MOD = O_REMAINDER + 1 };
value co_fn big_of_cql(machine *m, class_id id, bytes v);
bytes co_fn big_to_cql(machine *m, value v);
value co_fn big_convert(machine *m, value v, class_id primitive);
int co_fn big_compare(machine *m, value a, value b);
bool co_fn big_equal(machine *m, value a, value b);
uint32_t co_fn big_hash(machine *m, value v);
void co_fn big_print(machine *m, value v, utf16 *out);
METHOD(run_big);
METHOD(run_new_big);

/* ---- dates.c ---- */
void co_fn date_format(machine *m, value date, utf16 *out); /* toString of Date and LocalDate */
/* Returns why the pattern is not supported, or NULL if it is supported. */
const char *format_unsupported(utf16 pattern);
METHOD(run_clock);
METHOD(run_get_time);
METHOD(run_new_date);
METHOD(run_date_part);
METHOD(run_new_format);
METHOD(run_format);

/* ---- text.c, letters.c ---- */
enum { FIND_FIRST, FIND_LAST, FIND_ANY };
const char *split_unsupported(utf16 regex);
METHOD(run_length);
METHOD(run_char_at);
METHOD(run_substring);
METHOD(run_find);
METHOD(run_begins_ends);
METHOD(run_trim);
METHOD(run_replace);
METHOD(run_concat);
METHOD(run_split);
METHOD(run_join);
METHOD(run_new_string);
METHOD(run_new_builder);
METHOD(run_append);
METHOD(run_reverse);
METHOD(run_case);
METHOD(run_equals_any_case);

/* ---- collections.c ---- */
METHOD(run_new_collection);
METHOD(run_size);
METHOD(run_add);
METHOD(run_insert);
METHOD(run_add_all);
METHOD(run_element);
METHOD(run_remove_at);
METHOD(run_remove);
METHOD(run_contains);
METHOD(run_index_of);
METHOD(run_clear);
METHOD(run_sort);
METHOD(run_get);
METHOD(run_put);
METHOD(run_remove_key);
METHOD(run_view);
METHOD(run_entry);

/* ---- tuples.c ---- */
value co_fn tuple_field(machine *m, const tuple *t, unsigned i);
METHOD(run_get_field);
METHOD(run_set_field);
METHOD(run_is_null);
METHOD(run_new_tuple);
