/* Methods of TupleValue and UDTValue. Fields are kept serialized, so getters and setters copy. */
#include <ctype.h>

#include "cql/java/methods.h"
#include "cql/java/tree.h"

value co_fn tuple_field(machine *m, const tuple *t, unsigned i)
{
    return value_of_cql(m, t->type->args[i], t->fields[i]);
}

/* As in CQL, a name is case-insensitive unless it is in double quotes. */
static bytes co_fn field_name(machine *m, utf16 given)
{
    char *name = (char *)utf16_excerpt(m, given);
    size_t n = strlen(name), plain = 0;
    if (n >= 2 && name[0] == '"' && name[n - 1] == '"')
        return bytes_of(name + 1, n - 2);
    while (isalnum((unsigned char)name[plain]) || name[plain] == '_')
        plain++;
    for (size_t i = 0; plain == n && i < n; i++)
        name[i] = (char)tolower((unsigned char)name[i]);
    return bytes_of(name, n);
}

/* The field that the first argument gives by index or name. -1: it has thrown. */
static int co_fn find_field(machine *m, const invocation *c)
{
    const type *t = SELF.tuple->type;
    value which = c->args[1];
    int at = which.id == C_INT ? (int)which.i
             : which.id        ? type_find_field(t, field_name(m, *which.string))
                               : -1;
    if (at >= 0 && at < t->n_args)
        return at;
    if (which.id == C_INT)
        machine_throw(m, C_ARRAY_INDEX, "Index %d out of bounds for length %u", at, t->n_args);
    else if (which.id)
        machine_throw(m, C_ARGUMENT, "%s is not a field defined in this UDT",
                      utf16_excerpt(m, *which.string));
    else
        machine_null(m);
    return -1;
}

/* The same, if the accessor and its class literals suit the field's type. */
static int co_fn find_typed_field(machine *m, const invocation *c)
{
    int at = find_field(m, c);
    if (at < 0)
        return at;
    const type *t = SELF.tuple->type->args[at];
    bool suits = class_of_cql(t) == class_of_cql(&(type){(type_kind)c->variant});
    for (unsigned i = 2; suits && i < c->n && c->args[i].id == C_CLASS; i++)
        suits = class_of_cql(t->args[i - 2]) == c->args[i].i;
    if (!suits)
        machine_throw(m, C_NO_CODEC,
                      "Codec not found for requested operation: field %d has type %.200s", at,
                      type_cql_name(m->arena, t));
    return suits ? at : -1;
}

/* A null field reads as zero, or as an empty collection. */
METHOD(run_get_field)
{
    int at = find_typed_field(m, c);
    if (at < 0)
        return NIL;
    const type *t = SELF.tuple->type->args[at];
    value v = tuple_field(m, SELF.tuple, (unsigned)at);
    if (c->returns->primitive)
        return (value){c->returns->id, .i = v.i};
    return !v.id && type_is_collection(t) ? value_of_cql(m, t, BYTES_LIT("\0\0\0\0")) : v;
}

METHOD(run_set_field)
{
    int at = find_typed_field(m, c);
    bytes field = at < 0 ? BYTES_NULL : value_to_cql(m, SELF.tuple->type->args[at], LAST);
    if (!m->stopped)
        SELF.tuple->fields[at] = field;
    return SELF;
}

METHOD(run_is_null)
{
    int at = find_field(m, c);
    return value_bool(at >= 0 && !SELF.tuple->fields[at].p);
}

/* udfContext.newReturnUDTValue(), newArgTupleValue("name") */
METHOD(run_new_tuple)
{
    const function_def *f = m->script->function;
    const type *t = c->n == 1 ? f->returns : NULL;
    const char *name = LAST.id == C_STRING ? utf16_excerpt(m, *LAST.string) : NULL;
    for (unsigned i = 0; c->n > 1 && i < f->as.n_args; i++)
        if (name ? strcmp(name, f->arg_names[i]) == 0 : LAST.i == i)
            t = f->as.args[i];
    if (!t)
        return machine_throw(m, C_ARGUMENT, "The function has no such argument");
    if (class_of_cql(t) != c->returns->id)
        return machine_throw(m, C_STATE, "%.200s is not a %s", type_cql_name(m->arena, t),
                             java_classes[c->returns->id].name);
    return value_of_cql(m, t, BYTES_LIT("\xff\xff\xff\xff"));
}
