/* classes.h: the classes of the subset, and static types made of them. */
#pragma once
#include "model/type/type.h"

typedef enum class_id {
#define CLASS(id, ...) id,
#include "cql/java/classes.def"
#undef CLASS
    CLASS_COUNT
} class_id;

typedef struct class_info {
    const char *package, *name;
    unsigned n_parameters;
    enum { FINAL = 1, INTERFACE = 2, HIDDEN = 4 /* a body cannot name it */ } flags;
    class_id supers[2];
} class_info;
extern const class_info java_classes[CLASS_COUNT];

bool class_extends(class_id sub, class_id super);
/* The class of the values of a CQL type. */
class_id class_of_cql(const type *t);
/* Returns a name such as "int", or NULL if the class is not a box class. */
const char *class_primitive_name(class_id c);

static inline bool class_is_box(class_id c)
{
    return c >= C_BOOLEAN && c <= C_DOUBLE;
}
static inline bool class_is_numeric(class_id c)
{
    return c >= C_BYTE && c <= C_DOUBLE;
}
static inline bool class_is_integral(class_id c)
{
    return c >= C_BYTE && c <= C_LONG;
}
static inline bool class_is_real(class_id c)
{
    return c == C_FLOAT || c == C_DOUBLE;
}
/* Identity or a widening primitive conversion. */
bool class_widens(class_id from, class_id to);

typedef enum wildcard { EXACT, EXTENDS, SUPER } wildcard;

typedef struct java_type {
    class_id id;
    bool primitive;
    bool diamond;                    /* of new X<>(): args are only lower bounds */
    wildcard bound;                  /* as a type argument */
    const struct java_type *args[2]; /* NULL: raw, or not generic; an array's element type */
} java_type;

const java_type *java_class(class_id c); /* raw, if it is generic */
const java_type *java_primitive(class_id c);
const java_type *java_type_new(arena *a, java_type t);
const java_type *java_type_of_cql(arena *a, const type *t);
/* Returns the type of the values that are read through a type argument. `argument` may be NULL. */
const java_type *java_upper_bound(arena *a, const java_type *argument);
/* Resolves a diamond (new X<>()) that has no target type, by using its lower bounds as type
 * arguments. */
const java_type *java_settled(arena *a, const java_type *t);
/* For reference types only. Includes the unchecked conversion from a raw type. */
bool java_is_subtype(const java_type *sub, const java_type *super);
bool java_is_castable(const java_type *from, const java_type *to);
const java_type *java_common_type(arena *a, const java_type *x, const java_type *y);
const char *java_type_name(arena *a, const java_type *t);
