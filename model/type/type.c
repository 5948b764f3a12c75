/* type.c: the tree of a type: making it, names, equality, compatibility. */
#include "model/type/type.h"
#include "model/type/foreign.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/must.h"
#include "model/type/type_internal.h"

const type_info type_infos[TYPE_KIND_COUNT] = {
#define X(kind, cql, class_name, id, size) [kind] = {cql, class_name, id, size},
    TYPE_KINDS(X)
#undef X
};

static const type natives[TYPE_KIND_COUNT] = {
#define X(kind_, cql, class_name, id, size) [kind_] = {.kind = kind_},
    TYPE_KINDS(X)
#undef X
};

bool type_has_fixed_size(const type *t)
{
    return type_infos[t->kind].size > 0;
}

const type *type_native(type_kind kind)
{
    must(type_is_native(kind));
    return &natives[kind];
}

const type *type_copy(arena *a, const type *t)
{
    if (type_is_native(t->kind))
        return t;
    type *c = arena_new(a, type);
    *c = *t;
    const type **args = arena_array(a, const type *, t->n_args);
    const char **fields = arena_array(a, const char *, t->n_args);
    for (unsigned i = 0; i < t->n_args; i++) {
        args[i] = type_copy(a, t->args[i]);
        fields[i] = t->fields ? arena_strdup(a, t->fields[i]) : NULL;
    }
    c->args = args;
    c->fields = t->fields ? fields : NULL;
    c->by_name = NULL;
    c->keyspace = t->keyspace ? arena_strdup(a, t->keyspace) : NULL;
    c->name = t->name ? arena_strdup(a, t->name) : NULL;
    return c;
}

bool type_mentions(const type *t, type_kind kind)
{
    bool found = t->kind == kind;
    for (unsigned i = 0; i < t->n_args && !found; i++)
        found = type_mentions(t->args[i], kind);
    return found;
}

const type *type_without_names(arena *a, const type *t)
{
    if (type_is_native(t->kind))
        return t;
    type *c = arena_new(a, type);
    *c = *t;
    const type **args = arena_array(a, const type *, t->n_args);
    for (unsigned i = 0; i < t->n_args; i++)
        args[i] = type_without_names(a, t->args[i]);
    c->args = args;
    if (t->kind == TYPE_UDT)
        return type_freeze(a, type_tuple(a, args, t->n_args));
    return c;
}

static type *with_args(arena *a, type_kind kind, bool frozen, const type *const *args, unsigned n)
{
    must(n <= UINT16_MAX);
    const type **copy = arena_array(a, const type *, n);
    for (unsigned i = 0; i < n; i++)
        copy[i] = args[i];
    type *t = arena_new(a, type);
    *t = (type){.kind = kind, .frozen = frozen, .n_args = (uint16_t)n, .args = copy};
    return t;
}

const type *type_list(arena *a, const type *element, bool frozen)
{
    return with_args(a, TYPE_LIST, frozen, &element, 1);
}

const type *type_set(arena *a, const type *element, bool frozen)
{
    return with_args(a, TYPE_SET, frozen, &element, 1);
}

const type *type_map(arena *a, const type *key, const type *value, bool frozen)
{
    return with_args(a, TYPE_MAP, frozen, (const type *[]){key, value}, 2);
}

const type *type_tuple(arena *a, const type *const *args, unsigned n)
{
    return with_args(a, TYPE_TUPLE, false, args, n);
}

const type *type_vector(arena *a, const type *element, uint32_t dimension)
{
    type *t = with_args(a, TYPE_VECTOR, false, &element, 1);
    t->dimension = dimension;
    return t;
}

static int by_field_name(const void *a, const void *b, void *fields)
{
    const char *const *names = fields;
    return strcmp(names[*(const uint16_t *)a], names[*(const uint16_t *)b]);
}

void type_index_fields(arena *a, type *t)
{
    uint16_t *order = arena_array(a, uint16_t, t->n_args);
    for (uint16_t i = 0; i < t->n_args; i++)
        order[i] = i;
    qsort_r(order, t->n_args, sizeof *order, by_field_name, (void *)t->fields);
    t->by_name = order;
}

int type_find_field(const type *t, bytes name)
{
    unsigned low = 0, high = t->kind == TYPE_UDT ? t->n_args : 0;
    while (low < high) {
        unsigned at = t->by_name ? low + (high - low) / 2 : low;
        unsigned field = t->by_name ? t->by_name[at] : at;
        int c = bytes_cmp(bytes_str(t->fields[field]), name);
        if (c == 0)
            return (int)field;
        if (c < 0 || !t->by_name)
            low = at + 1;
        else
            high = at;
    }
    return -1;
}

const type *type_custom(arena *a, bytes class_name)
{
    type *t = arena_new(a, type);
    t->kind = TYPE_CUSTOM;
    t->name = arena_str(a, class_name);
    return t;
}

bool type_is_collection(const type *t)
{
    return t->kind == TYPE_LIST || t->kind == TYPE_SET || t->kind == TYPE_MAP;
}

bool type_is_multicell(const type *t)
{
    return (type_is_collection(t) || t->kind == TYPE_UDT) && !t->frozen;
}

static bool is_frozen_deep(const type *t)
{
    if (type_is_multicell(t))
        return false;
    for (unsigned i = 0; i < t->n_args && t->kind != TYPE_VECTOR; i++)
        if (!is_frozen_deep(t->args[i]))
            return false;
    return true;
}

/* left: parts that may still be looked at. */
static unsigned depth_within(const type *t, unsigned level, unsigned *left)
{
    unsigned deepest = 1;
    if (level > TYPE_DEPTH_MAX || !*left)
        return TYPE_DEPTH_MAX + 1;
    --*left;
    for (unsigned i = 0; i < t->n_args && deepest <= TYPE_DEPTH_MAX; i++) {
        unsigned d = 1 + depth_within(t->args[i], level + 1, left);
        deepest = d > deepest ? d : deepest;
    }
    return deepest;
}

unsigned type_depth(const type *t)
{
    unsigned left = 2 * TYPE_ARGS_MAX;
    return depth_within(t, 1, &left);
}

const type *type_freeze(arena *a, const type *t)
{
    if (is_frozen_deep(t))
        return t;
    type *copy = arena_new(a, type);
    *copy = *t;
    copy->frozen = t->frozen || type_is_multicell(t);
    const type **args = arena_array(a, const type *, t->n_args);
    for (unsigned i = 0; i < t->n_args; i++)
        args[i] = type_freeze(a, t->args[i]);
    copy->args = args;
    return copy;
}

int type_peek(type_parser *p)
{
    while (p->at < p->text.n && isspace(p->text.p[p->at]))
        p->at++;
    return p->at < p->text.n ? p->text.p[p->at] : -1;
}

bool type_accept(type_parser *p, char c)
{
    if (type_peek(p) != c)
        return false;
    p->at++;
    return true;
}

int type_parse_dimension(type_parser *p, uint32_t *ret)
{
    bool negative = type_accept(p, '-');
    size_t start = p->at;
    int64_t n = 0;
    for (; p->at < p->text.n && isdigit(p->text.p[p->at]) && n <= INT32_MAX; p->at++)
        n = n * 10 + (p->text.p[p->at] - '0');
    if (p->at == start || n > INT32_MAX)
        return err_set(p->e, ERR_SYNTAX, "The dimension of a vector must be a number from 1 to %d",
                       INT32_MAX);
    if (negative || n == 0)
        return err_set(p->e, ERR_INVALID, "vectors may only have positive dimensions; given %d",
                       (int)(negative ? -n : n));
    *ret = (uint32_t)n;
    return 0;
}

void type_args_push(arena *a, type_args *args, const type *t, const char *name)
{
    if (args->n == args->cap) {
        type_args old = *args;
        args->cap = old.cap ? 2 * old.cap : 2;
        args->p = arena_alloc(a, args->cap * sizeof *args->p);
        args->names = arena_alloc(a, args->cap * sizeof *args->names);
        if (old.n) {
            memcpy(args->p, old.p, old.n * sizeof *args->p);
            memcpy(args->names, old.names, old.n * sizeof *args->names);
        }
    }
    args->p[args->n] = t;
    args->names[args->n++] = name;
}

static bool same_name(const char *a, const char *b)
{
    return a == b || (a && b && strcmp(a, b) == 0);
}

bool type_equal(const type *a, const type *b)
{
    if (a == b)
        return true;
    if (a->kind != b->kind || a->frozen != b->frozen || a->n_args != b->n_args ||
        a->dimension != b->dimension)
        return false;
    if (!same_name(a->keyspace, b->keyspace) || !same_name(a->name, b->name))
        return false;
    for (unsigned i = 0; i < a->n_args; i++) {
        if (!type_equal(a->args[i], b->args[i]))
            return false;
        if (a->kind == TYPE_UDT && strcmp(a->fields[i], b->fields[i]) != 0)
            return false;
    }
    return true;
}

static bool is_byte_string(type_kind k)
{
    return k == TYPE_ASCII || k == TYPE_TEXT || k == TYPE_BLOB;
}

typedef bool compatible_fn(const type *from, const type *to);

/* All of from's arguments, which may be fewer where `to` has fields (fields can be added). */
static bool args_compatible(const type *from, const type *to, compatible_fn *compatible)
{
    bool enough = type_has_fields(to) ? from->n_args <= to->n_args : from->n_args == to->n_args;
    if (from->kind != to->kind || from->frozen != to->frozen || !enough)
        return false;
    if (to->kind == TYPE_VECTOR &&
        (from->dimension != to->dimension || vector_element_size(from) != vector_element_size(to)))
        return false;
    if (to->kind == TYPE_UDT &&
        (!same_name(from->keyspace, to->keyspace) || !same_name(from->name, to->name)))
        return false;
    bool keyed = type_is_multicell(to) && (to->kind == TYPE_SET || to->kind == TYPE_MAP);
    if (keyed && !type_is_order_compatible(from->args[0], to->args[0]))
        return false; /* cells are kept by their keys' forms */
    for (unsigned i = 0; i < from->n_args; i++)
        if (!compatible(from->args[i], to->args[i]))
            return false;
    return true;
}

bool type_is_order_compatible(const type *from, const type *to)
{
    if (type_equal(from, to))
        return true;
    if (to->kind == TYPE_BLOB)
        return is_byte_string(from->kind);
    if (to->kind == TYPE_TEXT)
        return from->kind == TYPE_ASCII;
    if (to->kind == TYPE_CUSTOM)
        return foreign_extends(from, to);
    return to->n_args && args_compatible(from, to, type_is_order_compatible);
}

bool type_is_value_compatible(const type *from, const type *to)
{
    if (type_equal(from, to) || type_is_order_compatible(from, to))
        return true;
    switch (to->kind) {
    case TYPE_BLOB:
        return !type_is_multicell(from) && from->kind != TYPE_COUNTER;
    case TYPE_VARINT:
        return from->kind == TYPE_INT || from->kind == TYPE_BIGINT || from->kind == TYPE_TIMESTAMP;
    case TYPE_BIGINT:
        return from->kind == TYPE_TIMESTAMP;
    case TYPE_TIMESTAMP:
    case TYPE_TIME:
        return from->kind == TYPE_BIGINT;
    case TYPE_DATE:
        return from->kind == TYPE_INT;
    case TYPE_UUID:
        return from->kind == TYPE_TIMEUUID;
    default:
        return to->n_args && args_compatible(from, to, type_is_value_compatible);
    }
}
