/* equals, hashCode and compareTo of every class. */
#include <math.h>

#include "cql/java/methods.h"
#include "model/type/calendar.h"

value co_fn value_check(machine *m, value v, class_id to)
{
    if (!v.id || class_extends(v.id, to))
        return v;
    const class_info *has = &java_classes[v.id], *wants = &java_classes[to];
    return machine_throw(m, C_CLASS_CAST, "class %s.%s cannot be cast to class %s.%s", has->package,
                         has->name, wants->package, wants->name);
}

/* Of a box or a date. All NaNs have the same. */
static int64_t bits_of(value v)
{
    if (!class_is_real(v.id))
        return v.i;
    union {
        double d;
        float f;
        int64_t wide;
        int32_t narrow;
    } u = {.d = isnan(v.d) ? NAN : v.d};
    if (v.id == C_DOUBLE)
        return u.wide;
    u.f = (float)u.d;
    return u.narrow;
}

static bool is_scalar(class_id id)
{
    return class_is_box(id) || id == C_DATE || id == C_LOCAL_DATE;
}

/* Objects are equal only within such a family. C_OBJECT: only to themselves. */
static class_id family_of(class_id id)
{
    static const class_id families[] = {C_LIST, C_SET,         C_MAP,         C_ENTRY,  C_TUPLE,
                                        C_UDT,  C_BIG_INTEGER, C_BIG_DECIMAL, C_FORMAT, C_UUID,
                                        C_INET, C_BUFFER,      C_DURATION};
    for (size_t i = 0; i < ARRAY_LEN(families); i++)
        if (class_extends(id, families[i]))
            return families[i];
    return C_OBJECT;
}

/* ---- equals ---- */

static bool co_fn equal_bytes(machine *m, bytes a, bytes b)
{
    return machine_spend(m, a.n / 256) && bytes_eq(a, b);
}

static bool co_fn equal_lists(machine *m, const sequence *a, const sequence *b)
{
    bool equal = a->n == b->n;
    for (unsigned i = 0; equal && i < a->n; i++)
        equal = value_equal(m, a->at[i], b->at[i]);
    return equal;
}

/* A sorted collection throws when it is searched for a foreign element; that means "not equal". */
static bool co_fn contains_all(machine *m, value in, value of)
{
    bool all = value_size(in) == value_size(of);
    iterator it = iterator_of(m, of);
    for (value v; all && iterator_next(m, &it, &v);)
        all = collection_contains(m, in, v);
    m->stopped = m->ended;
    return all;
}

static bool co_fn equal_tuples(machine *m, const tuple *a, const tuple *b)
{
    bool equal = a->type->n_args == b->type->n_args &&
                 (a->type->kind == TYPE_TUPLE || strcmp(a->type->name, b->type->name) == 0);
    for (unsigned i = 0; equal && i < a->type->n_args; i++)
        equal = type_equal(a->type->args[i], b->type->args[i]) &&
                value_equal(m, tuple_field(m, a, i), tuple_field(m, b, i));
    return equal;
}

static bool co_fn equal_objects(machine *m, class_id family, value a, value b)
{
    switch (family) {
    case C_LIST:
        return equal_lists(m, a.list, b.list);
    case C_SET:
        return contains_all(m, a, b);
    case C_MAP:
        return contains_all(m, (value){C_ENTRIES, .table = b.table}, a);
    case C_ENTRY:
        return value_equal(m, a.entry->key, b.entry->key) &&
               value_equal(m, a.entry->value, b.entry->value);
    case C_TUPLE:
    case C_UDT:
        return equal_tuples(m, a.tuple, b.tuple);
    case C_BIG_INTEGER:
    case C_BIG_DECIMAL:
        return big_equal(m, a, b);
    case C_FORMAT:
        return equal_bytes(m, utf16_bytes(*a.string), utf16_bytes(*b.string));
    default:
        return family != C_OBJECT && equal_bytes(m, *a.raw, *b.raw);
    }
}

bool co_fn value_equal(machine *m, value a, value b)
{
    if (!machine_spend(m, 1) || value_same(a, b))
        return !m->stopped;
    if (is_scalar(a.id))
        return a.id == b.id && bits_of(a) == bits_of(b);
    if (a.id == C_STRING)
        return b.id == C_STRING && equal_bytes(m, utf16_bytes(*a.string), utf16_bytes(*b.string));
    class_id family = family_of(a.id);
    if (family != family_of(b.id) || !machine_enter(m))
        return false;
    bool equal = equal_objects(m, family, a, b);
    m->nested--;
    return equal && !m->stopped;
}

/* ---- hashCode ---- */

static uint32_t hash_long(uint64_t u)
{
    return (uint32_t)(u ^ u >> 32);
}

static uint32_t co_fn hash_string(machine *m, utf16 s)
{
    uint32_t hash = 0;
    for (size_t i = 0; i < s.n && machine_walk(m, i); i++)
        hash = 31 * hash + s.p[i];
    machine_spend(m, s.n % 4096 / 16);
    return hash;
}

static uint32_t co_fn hash_collection(machine *m, value of)
{
    uint32_t hash = value_is_list(of), factor = value_is_list(of) ? 31 : 1;
    iterator it = iterator_of(m, of);
    for (value v; iterator_next(m, &it, &v);)
        hash = factor * hash + value_hash(m, v);
    return hash;
}

static uint32_t co_fn hash_tuple(machine *m, const tuple *t)
{
    uint32_t hash = 31;
    for (unsigned i = 0; i < t->type->n_args && !m->stopped; i++)
        hash += t->fields[i].p ? value_hash(m, tuple_field(m, t, i)) : 1;
    return hash;
}

static uint32_t co_fn hash_raw(machine *m, class_id id, bytes v)
{
    uint32_t hash = id != C_INET;
    int64_t parts[3];
    if (id == C_UUID)
        return hash_long(get_be64(v.p) ^ get_be64(v.p + 8));
    if (id == C_DURATION && duration_read(v, parts))
        return ((31 + (uint32_t)parts[1]) * 31 + (uint32_t)parts[0]) * 31 +
               hash_long((uint64_t)parts[2]);
    if (id == C_INET && v.n == 4)
        return get_be32(v.p);
    for (size_t i = v.n; i-- > 0 && machine_walk(m, i);) {
        uint32_t byte = (uint32_t)(int8_t)v.p[i];
        hash = id == C_INET ? hash + (byte << (24 - i % 4 * 8)) : 31 * hash + byte;
    }
    return hash;
}

static uint32_t co_fn hash_object(machine *m, value v)
{
    switch (family_of(v.id)) {
    case C_LIST:
    case C_SET:
    case C_MAP:
        return hash_collection(m, v);
    case C_ENTRY:
        return value_hash(m, v.entry->key) ^ value_hash(m, v.entry->value);
    case C_TUPLE:
    case C_UDT:
        return hash_tuple(m, v.tuple);
    case C_BIG_INTEGER:
    case C_BIG_DECIMAL:
        return big_hash(m, v);
    case C_OBJECT:
        return v.identity;
    default:
        return hash_raw(m, v.id, *v.raw);
    }
}

uint32_t co_fn value_hash(machine *m, value v)
{
    if (v.id == C_BOOLEAN)
        return v.i ? 1231 : 1237;
    if (v.id == C_LONG || v.id == C_DOUBLE || v.id == C_DATE)
        return hash_long((uint64_t)bits_of(v));
    if (is_scalar(v.id))
        return (uint32_t)bits_of(v);
    if (v.id == C_STRING || v.id == C_FORMAT)
        return hash_string(m, *v.string);
    if (!v.id || !machine_enter(m))
        return 0;
    uint32_t hash = hash_object(m, v);
    m->nested--;
    return hash;
}

/* ---- compareTo ---- */

static int order_of(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

static int co_fn compare_strings(machine *m, utf16 a, utf16 b)
{
    size_t i = bytes_common(utf16_bytes(a), utf16_bytes(b)) / 2;
    machine_spend(m, i / 16);
    return i < a.n && i < b.n ? a.p[i] - b.p[i] : (int)a.n - (int)b.n;
}

static int co_fn compare_buffers(machine *m, bytes a, bytes b)
{
    size_t i = bytes_common(a, b);
    machine_spend(m, i / 32);
    return i < a.n && i < b.n ? (int8_t)a.p[i] - (int8_t)b.p[i] : (int)a.n - (int)b.n;
}

static int compare_uuids(const uint8_t *a, const uint8_t *b)
{
    size_t half = get_be64(a) == get_be64(b) ? 8 : 0;
    return order_of((int64_t)get_be64(a + half), (int64_t)get_be64(b + half));
}

int co_fn value_compare(machine *m, value a, value b)
{
    if (!value_check(m, a, C_COMPARABLE).id || !value_check(m, b, a.id).id)
        machine_null(m);
    if (!machine_spend(m, 2))
        return 0;
    switch (a.id) {
    case C_BYTE:
    case C_SHORT:
    case C_CHAR:
        return (int)(a.i - b.i);
    case C_FLOAT:
    case C_DOUBLE: /* -0.0 is below 0.0, and NaN above all */
        return a.d < b.d ? -1 : a.d > b.d ? 1 : order_of(bits_of(a), bits_of(b));
    case C_STRING:
    case C_BUILDER:
        return compare_strings(m, *a.string, *b.string);
    case C_BIG_INTEGER:
    case C_BIG_DECIMAL:
        return big_compare(m, a, b);
    case C_UUID:
        return compare_uuids(a.raw->p, b.raw->p);
    case C_BUFFER:
        return compare_buffers(m, *a.raw, *b.raw);
    default:
        return order_of(a.i, b.i);
    }
}
