/* Overload resolution: which method of methods.c a call means, and the type of its result. */
#include "cql/java/compiler/parser.h"
#include "cql/java/methods.h"

enum { OVERLOADS_MAX = 16, PARAMETERS_MAX = 3 };

typedef struct overload {
    const method *method;
    const java_type *parameters[PARAMETERS_MAX];
} overload;

static body_parser signature_reader(body_parser *p, const java_type *owner, const char *text)
{
    body_parser s = {.now = {.after = text}, .arena = p->arena, .err = p->err, .receiver = owner};
    body_next(&s);
    return s;
}

/* The members of a raw type are erased. */
static const java_type *take_signature_type(body_parser *s)
{
    const java_type *t = body_take_type(s), *owner = s->receiver;
    must(t);
    return java_classes[owner->id].n_parameters && !owner->args[0] && !t->primitive
               ? java_class(t->id)
               : t;
}

static bool read_parameters(body_parser *p, const call_site *c, overload *o)
{
    /* A diamond's constructor takes any elements. */
    const java_type *owner = c->owner->diamond ? java_class(c->owner->id) : c->owner;
    body_parser s = signature_reader(p, owner, o->method->parameters);
    unsigned n = 0;
    for (; s.now.kind != T_END; body_take(&s, ",")) {
        const java_type *t = take_signature_type(&s);
        o->parameters[n++] = t->bound == EXTENDS ? java_class(C_NULL) : t;
    }
    return n == c->n;
}

static bool is_candidate(const body_parser *p, const call_site *c, const method *m)
{
    return strcmp(m->name, c->name) == 0 && class_extends(c->owner->id, m->owner) &&
           (c->object || m->flags & STATIC) && (p->stored || !(m->flags & STORED));
}

static bool is_applicable(const call_site *c, const overload *o, conversion by)
{
    for (unsigned i = 0; i < c->n; i++)
        if (!body_fits(c->args[i], o->parameters[i],
                       c->args[i]->kind == N_CHOOSE && by > BY_BOXING ? BY_BOXING : by))
            return false;
    return true;
}

static bool is_as_specific(const overload *a, const overload *b, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        if (!body_fits(&(node){N_LOCAL, .type = a->parameters[i]}, b->parameters[i], BY_WIDENING))
            return false;
    return true;
}

/* NULL: none applies, or an error. */
static const overload *most_specific(body_parser *p, const call_site *c, const overload *all,
                                     unsigned n, conversion by)
{
    const overload *best = NULL;
    for (unsigned i = 0; i < n; i++)
        if (is_applicable(c, &all[i], by) && (!best || !is_as_specific(best, &all[i], c->n)))
            best = &all[i];
    for (unsigned i = 0; best && i < n; i++)
        if (is_applicable(c, &all[i], by) && !is_as_specific(best, &all[i], c->n))
            body_fail(p, "The method %s is ambiguous for these arguments", c->name);
    return best;
}

static bool resolve(body_parser *p, const call_site *c, overload *ret)
{
    overload all[OVERLOADS_MAX];
    unsigned n = 0;
    for (const method *m = java_methods; m->name; m++) {
        all[n].method = m;
        n += is_candidate(p, c, m) && read_parameters(p, c, &all[n]);
        must(n < OVERLOADS_MAX);
    }
    const overload *best = most_specific(p, c, all, n, BY_WIDENING);
    if (!best)
        best = most_specific(p, c, all, n, BY_BOXING);
    if (!best && p->stored)
        best = most_specific(p, c, all, n, BY_TOLERANCE);
    if (best) {
        *ret = *best;
        return !p->failed;
    }
    const char *owner = java_type_name(p->arena, c->owner), *given = "";
    for (unsigned i = 0; i < c->n; i++)
        given = arena_add_to_message(p->arena, given, java_type_name(p->arena, c->args[i]->type));
    if (n)
        body_fail(p, "%s.%s is not applicable for the arguments (%s)", owner, c->name, given);
    else
        body_fail(p, "%s is not known, or takes other arguments",
                  strcmp(c->name, "new") ? c->name : owner);
    return false;
}

/* Type arguments come from the arguments of the call: the copied collection, or class literals. */
static const java_type *inferred(body_parser *p, const call_site *c, const java_type *t)
{
    java_type out = *t;
    for (unsigned i = 0; i < 2 && t->args[i]; i++) {
        bool literals = c->object;
        const java_type *from = literals ? c->args[i + 1]->type : c->n ? c->args[0]->type : t;
        const java_type *argument = from->args[literals ? 0 : i];
        out.args[i] = argument ? java_upper_bound(p->arena, argument) : java_class(C_NULL);
    }
    out.diamond = !c->object;
    return java_type_new(p->arena, out);
}

static const java_type *result_type(body_parser *p, const call_site *c, const method *m)
{
    body_parser s = signature_reader(p, c->owner, m->returns);
    const java_type *t = take_signature_type(&s);
    return t->diamond ? inferred(p, c, t) : java_upper_bound(p->arena, t);
}

/* What can be seen to be outside the subset before the call. */
static void check_supported(body_parser *p, const call_site *c, const method *m)
{
    const node *last = c->n ? c->args[c->n - 1] : c->object;
    const char *why = NULL;
    if (last && m->flags & PRINTS && !class_is_printable(last->type->id))
        why = arena_printf(p->arena, "toString of %s is not supported",
                           java_classes[last->type->id].name);
    else if (last && last->kind == N_VALUE && last->value.id == C_STRING)
        why = m->run == run_split        ? split_unsupported(*last->value.string)
              : m->run == run_new_format ? format_unsupported(*last->value.string)
                                         : NULL;
    if (why)
        body_object(p, why);
}

static node *call_node(body_parser *p, const call_site *c, const overload *o)
{
    unsigned first = !(o->method->flags & STATIC);
    node *x = body_node(p, N_CALL, first + c->n);
    x->method = o->method;
    x->type = result_type(p, c, o->method);
    if (first)
        x->items[0] = c->object;
    for (unsigned i = 0; i < c->n; i++)
        x->items[first + i] = body_convert(p, c->args[i], o->parameters[i]);
    return body_measured(p, x);
}

node *body_call(body_parser *p, call_site c)
{
    overload o;
    if (c.owner->primitive) {
        body_object(p, arena_printf(p->arena, "Cannot invoke %s on the primitive type %s", c.name,
                                    class_primitive_name(c.owner->id)));
        c.owner = java_class(c.owner->id);
    }
    if (c.object)
        c.owner = java_settled(p->arena, c.owner);
    if (p->failed || !resolve(p, &c, &o))
        return body_value(p, NIL);
    if (c.object && o.method->flags & STATIC)
        return body_fail(p, "The static method %s must be called on its class", c.name);
    check_supported(p, &c, o.method);
    node *x = call_node(p, &c, &o);
    if (p->failed || (strcmp(o.method->returns, "E") && strcmp(o.method->returns, "V")))
        return x;
    /* A raw type may have put anything into a collection. */
    node *checked = body_operation(p, N_CAST, x->type, x, NULL);
    checked->depth = x->depth;
    checked->implicit = true;
    x->type = java_class(C_OBJECT);
    return checked;
}
