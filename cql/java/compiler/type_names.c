/* Names of variables and types, in bodies and in the signatures of methods.c. */
#include "cql/java/compiler/parser.h"

const local *body_find_local(const body_parser *p, bytes name)
{
    for (unsigned i = p->n_locals; i-- > 0;)
        if (bytes_eq(p->locals[i]->name, name))
            return p->locals[i];
    return NULL;
}

static class_id class_named(const body_parser *p)
{
    for (class_id c = 0; c < CLASS_COUNT; c++)
        if (body_is(p, java_classes[c].name) && (p->receiver || !(java_classes[c].flags & HIDDEN)))
            return c;
    return C_NULL;
}

/* Takes "java.util." and the like; "" if the name is not qualified. */
static const char *take_package(body_parser *p)
{
    const char *package = "";
    if (!body_is(p, "java") && !body_is(p, "org") && !body_is(p, "com"))
        return package;
    for (unsigned i = 0; i < 8 && p->now.kind == T_NAME && !class_named(p); i++) {
        package = arena_printf(p->arena, "%s%s%.20s", package, i ? "." : "", body_word(p));
        body_next(p);
        if (!body_take(p, "."))
            return "?";
    }
    return package;
}

static bool is_in_package(class_id c, const char *package)
{
    bool of_driver = c == C_TUPLE || c == C_UDT || c == C_LOCAL_DATE;
    return !*package || strcmp(package, java_classes[c].package) == 0 ||
           (of_driver && strcmp(package, "com.datastax.driver.core") == 0);
}

class_id body_take_class(body_parser *p)
{
    token start = p->now;
    const char *package = take_package(p);
    class_id c = class_named(p);
    if (!c || !is_in_package(c, package)) {
        p->now = start;
        return C_NULL;
    }
    body_next(p);
    token after = p->now;
    if (c == C_MAP && body_take(p, ".") && body_take(p, "Entry"))
        return C_ENTRY;
    p->now = after;
    return c;
}

/* Takes one '>', which may be the start of ">>". */
static void close_arguments(body_parser *p)
{
    if (p->now.kind == T_SIGN && *p->now.text.p == '>') {
        p->now.after = (const char *)p->now.text.p + 1;
        body_next(p);
    } else {
        body_expect(p, ">");
    }
}

/* In signatures: E and V are the receiver's type arguments, S is its type, P its primitive type. */
static const java_type *take_variable(body_parser *p)
{
    const java_type *of = p->receiver;
    if (body_take(p, "E"))
        return of->args[0] ? of->args[0] : java_class(C_OBJECT);
    if (body_take(p, "V"))
        return of->args[1] ? of->args[1] : java_class(C_OBJECT);
    if (body_take(p, "S"))
        return of;
    return body_take(p, "P") ? java_primitive(of->id) : NULL;
}

static const java_type *take_argument(body_parser *p)
{
    wildcard bound = EXACT;
    if (body_take(p, "?")) {
        bound = body_take(p, "super") ? SUPER : EXTENDS;
        if (bound == EXTENDS && !body_take(p, "extends"))
            return java_type_new(p->arena, (java_type){C_OBJECT, .bound = EXTENDS});
    }
    const java_type *t = body_take_type(p);
    if (!t || t->primitive || t->diamond)
        return body_fail(p, "Syntax error, a class expected as type argument")->type;
    if (bound == EXACT)
        return t;
    /* A signature's "? extends E" takes nothing if E is a wildcard with an upper bound. */
    java_type wild = t->bound == EXTENDS ? *java_class(C_NULL) : *t;
    wild.bound = bound;
    return java_type_new(p->arena, wild);
}

static const java_type *take_arguments(body_parser *p, class_id c)
{
    java_type t = {c, .diamond = body_is(p, ">")};
    if (++p->depth > DEPTH_MAX)
        return body_fail(p, "The type is nested too deep")->type;
    for (unsigned i = 0; i < java_classes[c].n_parameters; i++) {
        if (i && !t.diamond)
            body_expect(p, ",");
        t.args[i] = t.diamond ? java_class(C_NULL) : take_argument(p);
    }
    close_arguments(p);
    p->depth--;
    return java_type_new(p->arena, t);
}

static const java_type *take_element_type(body_parser *p)
{
    const java_type *variable = p->receiver ? take_variable(p) : NULL;
    if (variable)
        return variable;
    for (class_id c = C_BOOLEAN; c <= C_DOUBLE; c++)
        if (body_take(p, class_primitive_name(c)))
            return java_primitive(c);
    class_id c = body_take_class(p);
    if (!c)
        return NULL;
    return java_classes[c].n_parameters && body_take(p, "<") ? take_arguments(p, c) : java_class(c);
}

const java_type *body_take_type(body_parser *p)
{
    const java_type *t = p->now.kind == T_NAME ? take_element_type(p) : NULL;
    if (!t || !body_take(p, "["))
        return t;
    body_expect(p, "]");
    if (!p->receiver && !class_extends(C_STRING, t->id))
        return body_fail(p, "Only arrays of strings are supported")->type;
    return java_type_new(p->arena, (java_type){C_ARRAY, .args = {t}});
}
