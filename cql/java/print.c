/* toString of every class. */
#include <stdio.h>

#include "cql/java/methods.h"

static void co_fn print(machine *m, value v, utf16 *out);

bool class_is_printable(class_id c)
{
    return c != C_ARRAY && c != C_BUFFER && c != C_FORMAT && c != C_CONTEXT && c != C_CLASS;
}

utf16 primitive_print(value v, uint16_t out[PRIMITIVE_TEXT_MAX])
{
    char ascii[PRIMITIVE_TEXT_MAX];
    size_t n = 0;
    if (v.id == C_BOOLEAN)
        return constant_strings[v.i];
    if (v.id == C_CHAR)
        return (utf16){out, utf16_encode((uint32_t)v.i, out)};
    if (class_is_real(v.id))
        real_print(v, ascii);
    else
        snprintf(ascii, sizeof ascii, "%lld", (long long)v.i);
    for (; ascii[n]; n++)
        out[n] = (uint16_t)ascii[n];
    return (utf16){out, n};
}

static void co_fn print_primitive(machine *m, value v, utf16 *out)
{
    uint16_t units[PRIMITIVE_TEXT_MAX];
    machine_spend(m, class_is_real(v.id) ? REAL_PRINT_WORK : STEP);
    utf16_add(m, out, primitive_print(v, units));
}

static void co_fn print_member(machine *m, value v, value of, utf16 *out)
{
    if (value_same(v, of))
        utf16_add_ascii(m, out, class_extends(of.id, C_MAP) ? "(this Map)" : "(this Collection)");
    else
        print(m, v, out);
}

static void co_fn print_entry(machine *m, const entry *e, value of, utf16 *out)
{
    print_member(m, e->key, of, out);
    utf16_add_char(m, out, '=');
    print_member(m, e->value, of, out);
}

static void co_fn print_collection(machine *m, value of, utf16 *out)
{
    bool map = class_extends(of.id, C_MAP);
    iterator it = iterator_of(m, of);
    value v;
    utf16_add_char(m, out, map ? '{' : '[');
    for (const char *gap = ""; iterator_next(m, &it, &v); gap = ", ") {
        utf16_add_ascii(m, out, gap);
        if (map)
            print_entry(m, v.entry, of, out);
        else
            print_member(m, v, of, out);
    }
    utf16_add_char(m, out, map ? '}' : ']');
}

/* ---- tuples and user types, whose fields are CQL literals ---- */

static void co_fn print_quoted(machine *m, utf16 s, utf16 *out)
{
    utf16_add_char(m, out, '\'');
    for (size_t i = 0; i < s.n && utf16_add_char(m, out, s.p[i]); i++)
        if (s.p[i] == '\'')
            utf16_add_char(m, out, '\'');
    utf16_add_char(m, out, '\'');
}

static void co_fn print_field(machine *m, const type *t, value v, utf16 *out);

static void co_fn print_elements(machine *m, const type *t, value of, utf16 *out)
{
    iterator it = of.id ? iterator_of(m, of) : (iterator){of};
    value v;
    utf16_add_char(m, out, t->kind == TYPE_LIST ? '[' : '{');
    for (const char *gap = ""; of.id && iterator_next(m, &it, &v); gap = ",") {
        utf16_add_ascii(m, out, gap);
        print_field(m, t->args[0], t->kind == TYPE_MAP ? v.entry->key : v, out);
        if (t->kind == TYPE_MAP && utf16_add_char(m, out, ':'))
            print_field(m, t->args[1], v.entry->value, out);
    }
    utf16_add_char(m, out, t->kind == TYPE_LIST ? ']' : '}');
}

static void co_fn print_field(machine *m, const type *t, value v, utf16 *out)
{
    if (m->stopped)
        return;
    if (type_is_collection(t))
        print_elements(m, t, v, out);
    else if (!v.id)
        utf16_add_ascii(m, out, "NULL");
    else if (v.id == C_STRING)
        print_quoted(m, *v.string, out);
    else if (v.id == C_DATE)
        print_primitive(m, value_integer(C_LONG, v.i), out);
    else if (t->kind != TYPE_TIME &&
             (class_extends(v.id, C_NUMBER) || class_extends(v.id, C_FIELDS) || v.id == C_BOOLEAN ||
              v.id == C_UUID))
        print(m, v, out);
    else
        machine_give_up(m, C_UNSUPPORTED,
                        arena_printf(m->arena,
                                     "toString of a field of type %.200s is not supported",
                                     type_cql_name(m->arena, t)));
}

static void co_fn print_tuple(machine *m, value v, utf16 *out)
{
    const type *t = v.tuple->type;
    utf16_add_char(m, out, v.id == C_UDT ? '{' : '(');
    for (unsigned i = 0; i < t->n_args && utf16_add_ascii(m, out, i ? "," : ""); i++) {
        if (v.id == C_UDT) {
            const char *name = t->fields[i];
            const char *quote =
                name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] ? "\"" : "";
            utf16_add_ascii(m, out, arena_printf(m->arena, "%s%s%s:", quote, name, quote));
        }
        print_field(m, t->args[i], tuple_field(m, v.tuple, i), out);
    }
    utf16_add_char(m, out, v.id == C_UDT ? '}' : ')');
}

/* ---- others ---- */

static void co_fn print_address(machine *m, bytes address, utf16 *out)
{
    for (size_t i = 0; i < address.n; i += address.n == 4 ? 1 : 2)
        utf16_add_ascii(m, out,
                        address.n == 4 ? arena_printf(m->arena, "%c%u", i ? '.' : '/', address.p[i])
                                       : arena_printf(m->arena, "%c%x", i ? ':' : '/',
                                                      get_be16(address.p + i)));
}

static void co_fn print_exception(machine *m, value e, utf16 *out)
{
    const class_info *c = &java_classes[e.id];
    utf16_add_ascii(m, out,
                    arena_printf(m->arena, "%s.%s%s", c->package, c->name, e.string ? ": " : ""));
    if (e.string)
        utf16_add(m, out, *e.string);
}

static void co_fn print_object(machine *m, value v, utf16 *out)
{
    if (v.id == C_BIG_INTEGER || v.id == C_BIG_DECIMAL)
        big_print(m, v, out);
    else if (v.id == C_DATE || v.id == C_LOCAL_DATE)
        date_format(m, v, out);
    else if (v.id == C_UUID || v.id == C_DURATION)
        utf16_add_ascii(m, out,
                        type_to_text(m->arena,
                                     type_native(v.id == C_UUID ? TYPE_UUID : TYPE_DURATION),
                                     *v.raw, false));
    else if (v.id == C_INET)
        print_address(m, *v.raw, out);
    else if (v.id == C_TUPLE || v.id == C_UDT)
        print_tuple(m, v, out);
    else if (v.id == C_ENTRY)
        print_entry(m, v.entry, v, out);
    else if (class_extends(v.id, C_THROWABLE))
        print_exception(m, v, out);
    else if (class_is_printable(v.id))
        print_collection(m, v, out);
    else
        machine_give_up(
            m, C_UNSUPPORTED,
            arena_printf(m->arena, "toString of %s is not supported", java_classes[v.id].name));
}

static void co_fn print(machine *m, value v, utf16 *out)
{
    if (!v.id || v.id == C_STRING || v.id == C_BUILDER) {
        utf16_add(m, out, value_print(m, v));
    } else if (class_is_box(v.id)) {
        print_primitive(m, v, out);
    } else if (machine_enter(m)) {
        print_object(m, v, out);
        m->nested--;
    }
}

utf16 co_fn value_print(machine *m, value v)
{
    utf16 out = UTF16_EMPTY;
    if (!v.id || v.id == C_STRING || v.id == C_BUILDER)
        return v.id ? *v.string : constant_strings[S_NULL];
    print(m, v, &out);
    return out;
}
