#include "cql/java/classes.h"

#define DRIVER "org.apache.cassandra.cql3.functions.types"

const class_info java_classes[CLASS_COUNT] = {
#define CLASS(id, package, name, n, flags, ...) {package, name, n, flags, {__VA_ARGS__}},
#include "cql/java/classes.def"
#undef CLASS
};

bool class_extends(class_id sub, class_id super)
{
    const class_id *next = java_classes[sub].supers;
    return sub == super || (next[0] && class_extends(next[0], super)) ||
           (next[1] && class_extends(next[1], super));
}

class_id class_of_cql(const type *t)
{
    static const class_id ids[TYPE_KIND_COUNT] = {
        [TYPE_BOOLEAN] = C_BOOLEAN,
        [TYPE_TINYINT] = C_BYTE,
        [TYPE_SMALLINT] = C_SHORT,
        [TYPE_INT] = C_INT,
        [TYPE_BIGINT] = C_LONG,
        [TYPE_COUNTER] = C_LONG,
        [TYPE_TIME] = C_LONG,
        [TYPE_FLOAT] = C_FLOAT,
        [TYPE_DOUBLE] = C_DOUBLE,
        [TYPE_ASCII] = C_STRING,
        [TYPE_TEXT] = C_STRING,
        [TYPE_VARINT] = C_BIG_INTEGER,
        [TYPE_DECIMAL] = C_BIG_DECIMAL,
        [TYPE_UUID] = C_UUID,
        [TYPE_TIMEUUID] = C_UUID,
        [TYPE_TIMESTAMP] = C_DATE,
        [TYPE_DATE] = C_LOCAL_DATE,
        [TYPE_DURATION] = C_DURATION,
        [TYPE_INET] = C_INET,
        [TYPE_LIST] = C_LIST,
        [TYPE_VECTOR] = C_LIST,
        [TYPE_SET] = C_SET,
        [TYPE_MAP] = C_MAP,
        [TYPE_TUPLE] = C_TUPLE,
        [TYPE_UDT] = C_UDT,
    };
    return ids[t->kind] ? ids[t->kind] : C_BUFFER;
}

const char *class_primitive_name(class_id c)
{
    static const char *const names[] = {"boolean", "byte", "short", "char",
                                        "int",     "long", "float", "double"};
    return class_is_box(c) ? names[c - C_BOOLEAN] : NULL;
}

bool class_widens(class_id from, class_id to)
{
    return from == to ||
           (class_is_numeric(from) && class_is_numeric(to) && from < to && to != C_CHAR);
}

const java_type *java_class(class_id c)
{
    static const java_type all[] = {
#define CLASS(id, ...) {id},
#include "cql/java/classes.def"
#undef CLASS
    };
    return &all[c];
}

const java_type *java_primitive(class_id c)
{
    static const java_type all[] = {{C_BOOLEAN, true}, {C_BYTE, true},  {C_SHORT, true},
                                    {C_CHAR, true},    {C_INT, true},   {C_LONG, true},
                                    {C_FLOAT, true},   {C_DOUBLE, true}};
    return &all[c - C_BOOLEAN];
}

const java_type *java_type_new(arena *a, java_type t)
{
    java_type *copy = arena_new(a, java_type);
    *copy = t;
    return copy;
}

const java_type *java_type_of_cql(arena *a, const type *t)
{
    java_type out = {class_of_cql(t)};
    for (unsigned i = 0; i < java_classes[out.id].n_parameters; i++)
        out.args[i] = java_type_of_cql(a, t->args[i]);
    return java_type_new(a, out);
}

const java_type *java_upper_bound(arena *a, const java_type *argument)
{
    if (!argument || argument->bound == SUPER)
        return java_class(C_OBJECT);
    if (argument->bound == EXACT)
        return argument;
    java_type t = *argument;
    t.bound = EXACT;
    return java_type_new(a, t);
}

const java_type *java_settled(arena *a, const java_type *t)
{
    if (!t->diamond)
        return t;
    java_type out = {t->id};
    for (unsigned i = 0; i < 2 && t->args[i]; i++)
        out.args[i] = t->args[i]->id == C_NULL ? java_class(C_OBJECT) : t->args[i];
    return java_type_new(a, out);
}

static bool same_argument(const java_type *x, const java_type *y)
{
    if (!x || !y || x == y)
        return x == y;
    return x->id == y->id && x->primitive == y->primitive && x->bound == y->bound &&
           same_argument(x->args[0], y->args[0]) && same_argument(x->args[1], y->args[1]);
}

/* A raw type is no subtype of a parameterized one where it stands as a type argument. */
static bool is_checked_subtype(const java_type *sub, const java_type *super)
{
    return (sub->id == C_NULL || sub->args[0] || !super->args[0]) && java_is_subtype(sub, super);
}

static bool contains(const java_type *outer, const java_type *inner)
{
    if (outer->bound == EXTENDS)
        return inner->bound == SUPER ? outer->id == C_OBJECT : is_checked_subtype(inner, outer);
    if (outer->bound == SUPER)
        return inner->bound != EXTENDS && is_checked_subtype(outer, inner);
    return same_argument(outer, inner);
}

bool java_is_subtype(const java_type *sub, const java_type *super)
{
    if (sub->primitive || super->primitive)
        return sub->primitive == super->primitive && sub->id == super->id;
    if (sub->id == C_NULL)
        return true;
    if (!class_extends(sub->id, super->id))
        return false;
    for (unsigned i = 0; i < 2 && sub->args[i] && super->args[i]; i++) {
        const java_type *has = sub->args[i], *wants = super->args[i];
        bool fits = sub->id == C_ARRAY ? java_is_subtype(has, wants)
                    : sub->diamond     ? wants->bound == SUPER || is_checked_subtype(has, wants)
                                       : contains(wants, has);
        if (!fits)
            return false;
    }
    return true;
}

static bool may_be_same(const java_type *x, const java_type *y)
{
    if (x->bound == EXACT || y->bound == EXACT)
        return contains(x, y) || contains(y, x);
    return x->bound == SUPER || y->bound == SUPER || java_is_castable(x, y);
}

bool java_is_castable(const java_type *from, const java_type *to)
{
    unsigned x = java_classes[from->id].flags, y = java_classes[to->id].flags;
    if (java_is_subtype(from, to) || java_is_subtype(to, from))
        return true;
    if (from->primitive || to->primitive)
        return false;
    if (from->id == C_ARRAY && to->id == C_ARRAY)
        return java_is_castable(from->args[0], to->args[0]);
    bool related = class_extends(from->id, to->id) || class_extends(to->id, from->id);
    bool collections = class_extends(from->id, C_COLLECTION) && class_extends(to->id, C_COLLECTION);
    if (!related && (!((x | y) & INTERFACE) || (x | y) & FINAL))
        return false;
    for (unsigned i = 0; (related || collections) && i < 2 && from->args[i] && to->args[i]; i++)
        if (!may_be_same(from->args[i], to->args[i]))
            return false;
    return true;
}

const java_type *java_common_type(arena *a, const java_type *x, const java_type *y)
{
    if (x->id == C_NULL || y->id == C_NULL || same_argument(x, y))
        return x->id == C_NULL ? y : x;
    java_type out = {x->id};
    while (!class_extends(y->id, out.id) || out.id == C_BOX || out.id == C_COMPARABLE ||
           out.id == C_ARRAY || out.id == C_FIELDS)
        out.id = java_classes[out.id].supers[0];
    for (unsigned i = 0; i < java_classes[out.id].n_parameters && x->args[i] && y->args[i]; i++) {
        java_type either =
            *java_common_type(a, java_upper_bound(a, x->args[i]), java_upper_bound(a, y->args[i]));
        either.bound = EXTENDS;
        out.args[i] = same_argument(x->args[i], y->args[i]) ? x->args[i] : java_type_new(a, either);
    }
    return java_type_new(a, out);
}

const char *java_type_name(arena *a, const java_type *t)
{
    static const char *const bounds[] = {"", "? extends ", "? super "};
    if (t->primitive)
        return class_primitive_name(t->id);
    if (t->id == C_ARRAY)
        return arena_printf(a, "%s[]", java_type_name(a, t->args[0]));
    const char *name = arena_printf(a, "%s%s", bounds[t->bound], java_classes[t->id].name);
    if (!t->args[0] || (t->diamond && t->args[0]->id == C_NULL))
        return name;
    return arena_printf(a, "%s<%.200s%s%.200s>", name, java_type_name(a, t->args[0]),
                        t->args[1] ? "," : "", t->args[1] ? java_type_name(a, t->args[1]) : "");
}
