/* Methods of List, Set and Map, of tuples and user types. */
#include "cql/script/methods.h"

METHOD(run_size)
{
    (void)m, (void)n;
    unsigned size = SELF.kind == V_TEXT ? (unsigned)SELF.text.n : items_count(&SELF);
    *ret = as->name[0] == 'i' ? value_bool(size == 0) : value_int(size);
    return 0;
}

static void add_all(machine *m, const value *to, const items *from)
{
    for (unsigned i = 0, n = from->n; i < n && machine_spend(m, 1); i++)
        if (to->kind != V_SET || items_find(m, to, &from->at[i]) < 0)
            items_add(m, to->items, from->at[i]);
}

METHOD(run_new_collection)
{
    value_kind kind = strstr(as->name, "Map") ? V_MAP : strstr(as->name, "Set") ? V_SET : V_LIST;
    bool copies = n && (kind == V_MAP ? args[0].kind == V_MAP : value_is_collection(&args[0]));
    *ret = value_new(m, kind);
    if (copies && items_expect(m, ret->items, items_in_order(m, &args[0])->n))
        add_all(m, ret, args[0].items);
    return 0;
}

METHOD(run_add)
{
    (void)as;
    *ret = value_bool(SELF.kind == V_LIST || items_find(m, &SELF, &args[1]) < 0);
    if (n == 3) {
        unsigned at = (unsigned)args[1].i;
        if (SELF.kind != V_LIST || args[1].i < 0 || at > SELF.items->n)
            return method_out_of_bounds(m, args[1].i);
        items_add(m, SELF.items, args[2]);
        machine_spend(m, (SELF.items->n - at) / 4);
        memmove(SELF.items->at + at + 1, SELF.items->at + at,
                (SELF.items->n - 1 - at) * sizeof *SELF.items->at);
        SELF.items->at[at] = args[2];
    } else if (ret->i) {
        items_add(m, SELF.items, args[1]);
    }
    return 0;
}

METHOD(run_add_all)
{
    (void)as, (void)n;
    *ret = value_bool(true);
    if (!value_is_collection(&args[1]))
        return machine_null(m);
    add_all(m, &SELF, items_in_order(m, &args[1]));
    return 0;
}

/* list.get(i), map.get(key) */
METHOD(run_get)
{
    (void)as;
    if (SELF.kind == V_MAP) {
        int64_t at = items_find(m, &SELF, &args[1]);
        *ret = at >= 0 ? SELF.items->at[at + 1] : n == 3 ? args[2] : (value){.kind = V_NULL};
        return 0;
    }
    if (args[1].kind == V_NULL)
        return machine_null(m);
    if (args[1].i < 0 || args[1].i >= SELF.items->n)
        return method_out_of_bounds(m, args[1].i);
    *ret = SELF.items->at[args[1].i];
    return 0;
}

METHOD(run_set)
{
    (void)as, (void)n;
    if (args[1].i < 0 || args[1].i >= SELF.items->n)
        return method_out_of_bounds(m, args[1].i);
    *ret = SELF.items->at[args[1].i];
    SELF.items->at[args[1].i] = args[2];
    return 0;
}

METHOD(run_put)
{
    int64_t at = items_find(m, &SELF, &args[1]);
    bool keeps = strcmp(as->name, "putIfAbsent") == 0;
    (void)n;
    *ret = at >= 0 ? SELF.items->at[at + 1] : (value){.kind = V_NULL};
    if (at >= 0) {
        if (!keeps || ret->kind == V_NULL)
            SELF.items->at[at + 1] = args[2];
        return 0;
    }
    items_add(m, SELF.items, args[1]);
    items_add(m, SELF.items, args[2]);
    return 0;
}

static int order(const void *a, const void *b, void *m)
{
    return value_compare(m, a, b);
}

METHOD(run_sort)
{
    (void)as, (void)n;
    if (args[0].kind != V_LIST)
        return machine_null(m);
    if (args[0].items->n)
        qsort_r(args[0].items->at, args[0].items->n, sizeof *args[0].items->at, order, m);
    *ret = (value){.kind = V_NULL};
    return 0;
}

METHOD(run_contains)
{
    (void)as, (void)n;
    *ret = value_bool(items_find(m, &SELF, &args[1]) >= 0);
    return 0;
}

METHOD(run_index_of)
{
    (void)as, (void)n;
    *ret = value_int(items_find(m, &SELF, &args[1]));
    return 0;
}

/* Of a list an int is the index. */
METHOD(run_remove)
{
    bool by_index = SELF.kind == V_LIST && args[1].kind == V_INT;
    int64_t at = by_index ? args[1].i : items_find(m, &SELF, &args[1]);
    (void)as, (void)n;
    if (by_index && (at < 0 || at >= SELF.items->n))
        return method_out_of_bounds(m, at);
    *ret = SELF.kind == V_MAP ? (value){.kind = V_NULL} : value_bool(at >= 0);
    if (at >= 0 && (by_index || SELF.kind == V_MAP))
        *ret = SELF.items->at[at + (SELF.kind == V_MAP)];
    if (at >= 0)
        items_remove(m, &SELF, (unsigned)at);
    return 0;
}

METHOD(run_clear)
{
    (void)m, (void)as, (void)n;
    *SELF.items = (items){0};
    *ret = (value){.kind = V_NULL};
    return 0;
}

/* keySet, values, entrySet */
METHOD(run_parts)
{
    *ret = value_new(m, as->name[0] == 'v' ? V_LIST : V_SET);
    (void)n;
    const items *all = items_in_order(m, &SELF);
    if (!items_expect(m, ret->items, all->n / 2))
        return machine_step(m);
    for (unsigned i = 0; i < all->n && machine_spend(m, STEP); i += 2) {
        value part = as->name[0] == 'e' ? value_new(m, V_TUPLE) : all->at[i + (as->name[0] == 'v')];
        for (unsigned k = 0; k < 2 && as->name[0] == 'e'; k++)
            items_add(m, part.items, all->at[i + k]);
        items_add(m, ret->items, part);
    }
    return 0;
}

METHOD(run_entry)
{
    (void)n;
    if (SELF.type)
        return machine_throw(m, "java.lang.ClassCastException", "that is no entry of a Map");
    *ret = SELF.items->at[strcmp(as->name, "getValue") == 0];
    return 0;
}

/* ---- tuples and user types ---- */

/* A field by its index, or by its name. */
static int find_field(machine *m, const value *v, const value *which, unsigned *ret)
{
    const type *t = v->type;
    int64_t at = which->kind == V_INT         ? which->i
                 : which->kind == V_TEXT && t ? type_find_field(t, which->text)
                                              : -1;
    *ret = (unsigned)at;
    if (at >= 0 && at < v->items->n)
        return 0;
    return machine_throw(m, "java.lang.IllegalArgumentException",
                         arena_printf(m->arena, "%s is not a field defined in this definition",
                                      value_excerpt(m, which)));
}

/* A field that is null is 0 where Java has no null. */
METHOD(run_get_field)
{
    static const struct {
        const char *name;
        value_kind kind;
    } primitive[] = {{"getInt", V_INT},      {"getLong", V_LONG},     {"getShort", V_SHORT},
                     {"getByte", V_BYTE},    {"getDouble", V_DOUBLE}, {"getFloat", V_FLOAT},
                     {"getBool", V_BOOLEAN}, {"getTime", V_LONG}};
    unsigned at;
    int r = find_field(m, &SELF, &args[1], &at);
    (void)n;
    if (r < 0)
        return r;
    *ret = SELF.items->at[at];
    for (size_t i = 0; i < ARRAY_LEN(primitive) && ret->kind == V_NULL; i++)
        if (strcmp(primitive[i].name, as->name) == 0)
            *ret = (value){.kind = primitive[i].kind};
    return 0;
}

METHOD(run_set_field)
{
    unsigned at;
    int r = find_field(m, &SELF, &args[1], &at);
    (void)as, (void)n;
    if (r == 0)
        SELF.items->at[at] = args[2];
    *ret = SELF;
    return r;
}

METHOD(run_is_null)
{
    unsigned at;
    int r = find_field(m, &SELF, &args[1], &at);
    (void)as, (void)n;
    *ret = value_bool(r == 0 && SELF.items->at[at].kind == V_NULL);
    return r;
}

/* udfContext.newReturnUDTValue(), newArgTupleValue("name") */
METHOD(run_new_tuple)
{
    const function_def *f = m->script->function;
    const type *t = strstr(as->name, "Return") ? f->returns : NULL;
    for (unsigned i = 0; n > 1 && i < f->as.n_args; i++)
        if (args[1].kind == V_TEXT ? bytes_eq_str(args[1].text, f->arg_names[i])
                                   : args[1].i == (int64_t)i)
            t = f->as.args[i];
    if (!t || (t->kind != TYPE_TUPLE && t->kind != TYPE_UDT))
        return machine_throw(m, "java.lang.IllegalArgumentException", "that is no tuple");
    *ret = value_new(m, V_TUPLE);
    ret->type = t;
    machine_spend(m, t->n_args);
    for (unsigned i = 0; i < t->n_args; i++)
        items_add(m, ret->items, (value){.kind = V_NULL});
    return 0;
}
