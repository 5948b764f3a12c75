/* Java's values from and to CQL's. */
#include "cql/java/methods.h"
#include "cql/terms/numbers.h"
#include "cql/terms/types.h"

#define EPOCH_DAY INT64_C(0x80000000)

/* ---- from CQL ---- */

static value co_fn tuple_of(machine *m, const type *t, bytes v)
{
    elements it;
    tuple *out = arena_new(m->arena, tuple);
    *out = (tuple){t, arena_array(m->arena, bytes, t->n_args + 1)};
    machine_spend(m, STEP + t->n_args);
    if (elements_open(t, v, &it, NULL) == 0)
        for (unsigned i = 0; i < t->n_args && elements_next(&it, &out->fields[i]);)
            i++;
    return (value){class_of_cql(t), .tuple = out};
}

static value co_fn collection_of(machine *m, const type *t, bytes v)
{
    elements it;
    bytes element;
    if (elements_open(t, v, &it, NULL) < 0)
        return NIL;
    size_t n = (size_t)it.left;
    bool list = class_of_cql(t) == C_LIST;
    value all = list                  ? sequence_new(m, C_ARRAY_LIST, n)
                : t->kind == TYPE_SET ? dictionary_new(m, C_LINKED_SET, n + n / 3 + 1)
                                      : dictionary_new(m, C_LINKED_MAP, n);
    while (machine_spend(m, STEP) && elements_next(&it, &element)) {
        value first = value_of_cql(m, t->args[0], element);
        entry *e = list || m->stopped ? NULL : dictionary_put(m, all.table, first);
        if (list)
            sequence_add(m, all.list, first);
        else if (e && t->kind == TYPE_MAP && elements_next(&it, &element))
            e->value = value_of_cql(m, t->args[1], element);
    }
    return all;
}

static value raw_of(machine *m, class_id id, bytes v)
{
    static const uint8_t ipv4_mapped[12] = {[10] = 0xff, 0xff};
    bytes *raw = arena_new(m->arena, bytes);
    bool mapped = id == C_INET && v.n == 16 && memcmp(v.p, ipv4_mapped, 12) == 0;
    *raw = mapped ? bytes_from(v, 12) : v;
    return (value){id, .raw = raw};
}

bool script_is_null(const type *t, bytes v)
{
    return !v.p || (!v.n && class_of_cql(t) != C_STRING && class_of_cql(t) != C_BUFFER);
}

value co_fn value_of_cql(machine *m, const type *t, bytes v)
{
    class_id id = class_of_cql(t);
    utf16 s = UTF16_EMPTY;
    if (script_is_null(t, v))
        return NIL;
    if (class_is_box(id))
        return value_box(m, class_is_real(id)
                                ? value_real(id, get_real(v))
                                : value_integer(id, id == C_BOOLEAN ? *v.p != 0 : get_signed(v)));
    switch (id) {
    case C_STRING:
        return v.n && utf16_add_utf8(m, &s, v) ? value_string(m, s) : value_constant(S_EMPTY);
    case C_BIG_INTEGER:
    case C_BIG_DECIMAL:
        return big_of_cql(m, id, v);
    case C_DATE:
        return value_fresh(m, value_integer(id, get_signed(v)));
    case C_LOCAL_DATE:
        return value_fresh(m, value_integer(id, get_be32(v.p) - EPOCH_DAY));
    case C_TUPLE:
    case C_UDT:
        return tuple_of(m, t, v);
    default:
        return type_has_elements(t) ? collection_of(m, t, v) : raw_of(m, id, v);
    }
}

/* ---- to CQL ---- */

static bytes co_fn mismatch(machine *m, const type *t, value v)
{
    machine_throw(m, C_INVALID_TYPE, "%s is not a %.200s", java_classes[v.id].name,
                  type_cql_name(m->arena, t));
    return BYTES_NULL;
}

static bytes co_fn validated(machine *m, const type *t, bytes v)
{
    err_info *err = m->x->rq.err;
    if (machine_spend(m, v.n / 16) && type_validate_input(t, v, err) < 0) {
        machine_throw(m, C_INVALID_TYPE, "%s", err->text);
        if (!m->ended)
            *err = (err_info){0};
    }
    return v;
}

static bytes co_fn build(machine *m, const type *t, bytes *parts, size_t n)
{
    size_t size = 0;
    for (size_t i = 0; i < n && !m->stopped; i++)
        size += 4 + parts[i].n;
    if (!machine_reserve(m, size))
        return BYTES_NULL;
    int64_t before_ns = machine_clock_ns(m);
    bytes built = term_collection(m->arena, t, parts, n);
    m->since_ns += machine_clock_ns(m) - before_ns; /* sorting yields */
    return built;
}

static bytes co_fn element_to(machine *m, const type *t, value v)
{
    if (!v.id)
        machine_null(m);
    return m->stopped ? BYTES_NULL : value_to_cql(m, t, v);
}

static bytes co_fn collection_to(machine *m, const type *t, value v)
{
    bool map = t->kind == TYPE_MAP;
    size_t n = 0;
    bytes *parts = machine_alloc(m, (size_t)value_size(v) * (1 + map) * sizeof *parts);
    iterator it = iterator_of(m, v);
    for (value e; iterator_next(m, &it, &e);) {
        parts[n++] = element_to(m, t->args[0], map ? e.entry->key : e);
        if (map)
            parts[n++] = element_to(m, t->args[1], e.entry->value);
    }
    if (t->kind == TYPE_VECTOR && !m->stopped && n != t->dimension)
        machine_throw(m, C_INVALID_TYPE, "A list of %zu elements is not a %.200s", n,
                      type_cql_name(m->arena, t));
    for (size_t i = 0; i < n && t->kind == TYPE_VECTOR && !m->stopped; i++)
        if (!elements_fit_vector(t, parts[i]))
            machine_null(m);
    return build(m, t, parts, n);
}

static bytes co_fn tuple_to(machine *m, const type *t, value v)
{
    const type *own = v.tuple->type;
    bool same = own->n_args == t->n_args;
    for (unsigned i = 0; same && i < t->n_args; i++)
        same = type_is_value_compatible(own->args[i], t->args[i]);
    return same ? build(m, t, v.tuple->fields, t->n_args) : mismatch(m, t, v);
}

/* A stored body, or a raw collection, may give a number of another class than that of t. */
static bytes co_fn number_to(machine *m, const type *t, value v)
{
    class_id id = class_of_cql(t);
    if (class_is_real(id))
        return number_of_real(m->arena, value_convert(v, id).d, t->kind);
    if (class_is_real(v.id) ||
        (id != C_BIG_INTEGER && (!class_is_integral(id) || value_convert(v, id).i != v.i)))
        return mismatch(m, t, v);
    return number_of_integer(m->arena, v.i, t->kind == TYPE_TIME ? TYPE_BIGINT : t->kind);
}

bytes co_fn value_to_cql(machine *m, const type *t, value v)
{
    class_id id = class_of_cql(t);
    if (!v.id || !machine_spend(m, STEP))
        return BYTES_NULL;
    if (class_is_numeric(v.id))
        return number_to(m, t, v);
    if (!class_extends(v.id, id))
        return mismatch(m, t, v);
    switch (id) {
    case C_BOOLEAN:
        return v.i ? BYTES_LIT("\1") : BYTES_LIT("\0");
    case C_STRING:
        return validated(m, t, utf16_to_utf8(m, *v.string));
    case C_BIG_INTEGER:
    case C_BIG_DECIMAL:
        return validated(m, t, big_to_cql(m, v));
    case C_DATE:
        return number_of_integer(m->arena, v.i, TYPE_BIGINT);
    case C_LOCAL_DATE:
        return number_of_integer(m->arena, v.i + EPOCH_DAY, TYPE_INT);
    case C_TUPLE:
    case C_UDT:
        return tuple_to(m, t, v);
    default:
        return type_has_elements(t) ? collection_to(m, t, v) : validated(m, t, *v.raw);
    }
}
