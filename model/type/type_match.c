/* type_match.c: see type_match.h. */
#include "model/type/type_match.h"

#include "model/type/foreign.h"
#include "model/type/type_internal.h"

bool type_has_same_structure(const type *a, const type *b)
{
    if (a->kind != b->kind || a->dimension != b->dimension)
        return false;
    if (a->kind == TYPE_UDT || a->kind == TYPE_CUSTOM)
        return !strcmp(a->name, b->name);
    bool same = a->n_args == b->n_args;
    for (unsigned i = 0; same && i < a->n_args; i++)
        same = type_has_same_structure(a->args[i], b->args[i]);
    return same;
}

bool type_is_same_declaration(const type *a, const type *b)
{
    return type_is_multicell(a) == type_is_multicell(b) && type_has_same_structure(a, b);
}

/* Older protocol versions and Thrift's comparators give some types only as class names. */
static const type *resolve_class(const type *t, arena *a)
{
    const type *parsed;
    if (t->kind == TYPE_CUSTOM && type_parse_class(a, bytes_str(t->name), &parsed, NULL, NULL) == 0)
        return parsed;
    return t;
}

bool type_holds_values(const type *from, const type *to, arena *a)
{
    from = resolve_class(from, a);
    to = resolve_class(to, a);
    if (from->kind != to->kind)
        return (from->kind == TYPE_ASCII && to->kind == TYPE_TEXT) ||
               (from->kind == TYPE_CUSTOM && to->kind == TYPE_BLOB);
    if (from->kind == TYPE_CUSTOM)
        return !strcmp(from->name, to->name) || foreign_extends(from, to);
    bool same = from->kind == TYPE_UDT ? from->n_args <= to->n_args : from->n_args == to->n_args;
    same &= from->dimension == to->dimension;
    for (unsigned i = 0; same && i < from->n_args; i++)
        same = type_holds_values(from->args[i], to->args[i], a);
    return same;
}

bool type_moves_fields(const type *from, const type *to)
{
    for (unsigned i = 0; from->kind == to->kind && i < from->n_args; i++) {
        int at = from->kind == TYPE_UDT ? type_find_field(to, bytes_str(from->fields[i])) : -1;
        if ((at >= 0 && at != (int)i) ||
            (i < to->n_args && type_moves_fields(from->args[i], to->args[i])))
            return true;
    }
    return false;
}

static void put_against(buf *out, const type *t, const type *other, arena *a);

static bool has_same_field(const type *t, const type *other, unsigned i, arena *a)
{
    return i < other->n_args && !strcmp(t->fields[i], other->fields[i]) &&
           type_holds_values(t->args[i], other->args[i], a) &&
           type_holds_values(other->args[i], t->args[i], a) &&
           !type_moves_fields(t->args[i], other->args[i]);
}

/* " (..., city text)": one ellipsis stands for each run of equal fields. */
static void put_fields(buf *out, const type *t, const type *other, arena *a)
{
    bool elided = false;
    for (unsigned i = 0; i < t->n_args; i++) {
        bool same = has_same_field(t, other, i, a);
        if (!same || !elided)
            buf_printf(out, "%s%s", i ? ", " : " (", same ? "..." : t->fields[i]);
        if (!same) {
            buf_u8(out, ' ');
            put_against(out, t->args[i], i < other->n_args ? other->args[i] : t->args[i], a);
        }
        elided = same;
    }
    buf_str(out, t->n_args ? ")" : "");
}

static void put_against(buf *out, const type *t, const type *other, arena *a)
{
    if (t == other || t->kind != other->kind || !type_mentions(t, TYPE_UDT) ||
        (t->kind != TYPE_UDT && t->n_args != other->n_args)) {
        buf_str(out, type_cql_name(a, t));
        return;
    }
    buf_str(out, t->frozen ? "frozen<" : "");
    if (t->kind == TYPE_UDT) {
        buf_str(out, t->name);
        put_fields(out, t, other, a);
    } else {
        buf_str(out, type_infos[t->kind].cql);
        for (unsigned i = 0; i < t->n_args; i++) {
            buf_str(out, i ? ", " : "<");
            put_against(out, t->args[i], other->args[i], a);
        }
        if (t->dimension)
            buf_printf(out, ", %u", t->dimension);
        buf_u8(out, '>');
    }
    buf_str(out, t->frozen ? ">" : "");
}

static const char *name_against(arena *a, const type *t, const type *other)
{
    buf out = {0};
    put_against(&out, t, other, a);
    return buf_finish_str(&out, a);
}

type_contrast type_contrast_of(const type *from, const type *to, arena *a)
{
    const type_contrast plain = {type_cql_name(a, from), type_cql_name(a, to), ""};
    const type_contrast full = {name_against(a, from, to), name_against(a, to, from), ""};
    if (!strcmp(plain.from, plain.to))
        return full;
    if (!strcmp(plain.from, full.from) ||
        (type_holds_values(from, to, a) && !type_moves_fields(from, to)))
        return plain;
    return (type_contrast){plain.from, plain.to,
                           arena_printf(a, "; compare %s with %s", full.from, full.to)};
}
