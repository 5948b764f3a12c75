/* Methods of List, Set and Map. */
#include "cql/java/methods.h"

/* Returns whether the collection has changed. */
static bool co_fn add(machine *m, value to, value element)
{
    if (value_is_list(to))
        return sequence_add(m, to.list, element);
    if (to.id >= C_KEYS) {
        machine_throw(m, C_UNSUPPORTED, "%s", "");
        return false;
    }
    unsigned before = to.table->n;
    return dictionary_put(m, to.table, element) && to.table->n > before;
}

static bool co_fn add_all(machine *m, value to, value from)
{
    bool changed = false;
    iterator it = iterator_of(m, from);
    value v;
    /* A list may be added to itself. */
    for (unsigned n = value_size(from); n-- && iterator_next(m, &it, &v);) {
        changed |= add(m, to, v);
        it.changes += value_same(to, from) && value_is_list(to);
    }
    return changed;
}

static value co_fn copy(machine *m, class_id id, value from)
{
    size_t n = value_size(from), capacity = (size_t)((float)n / 0.75f) + 1;
    bool map = class_extends(id, C_MAP);
    if (map ? n == 0 : capacity < DEFAULT_CAPACITY)
        capacity = DEFAULT_CAPACITY;
    value to = class_extends(id, C_LIST) ? sequence_new(m, id, n) : dictionary_new(m, id, capacity);
    if (!map) {
        add_all(m, to, from);
        return to;
    }
    iterator it = iterator_of(m, from);
    entry *e;
    for (value v; iterator_next(m, &it, &v) && (e = dictionary_put(m, to.table, v.entry->key));)
        e->value = v.entry->value;
    return to;
}

METHOD(run_new_collection)
{
    class_id id = c->returns->id;
    if (c->n && SELF.id != C_INT)
        return copy(m, id, SELF);
    if (c->n && SELF.i < 0)
        return machine_throw(m, C_ARGUMENT, "Illegal %s: %d",
                             id == C_ARRAY_LIST ? "Capacity" : "initial capacity", (int)SELF.i);
    return class_extends(id, C_LIST)
               ? sequence_new(m, id, 0)
               : dictionary_new(m, id, c->n ? (size_t)SELF.i : DEFAULT_CAPACITY);
}

/* size, isEmpty */
METHOD(run_size)
{
    return c->returns->id == C_INT ? value_int(value_size(SELF)) : value_bool(!value_size(SELF));
}

METHOD(run_add)
{
    return value_bool(add(m, SELF, LAST));
}

METHOD(run_add_all)
{
    if (SELF.id == C_ARRAY_LIST && !value_size(LAST))
        SELF.list->changes++;
    return value_bool(add_all(m, SELF, LAST));
}

METHOD(run_contains)
{
    return value_bool(collection_contains(m, SELF, LAST));
}

METHOD(run_clear)
{
    if (value_is_list(SELF)) {
        SELF.list->n = 0;
        SELF.list->changes++;
    } else {
        dictionary_clear(m, SELF.table);
    }
    return NIL;
}

/* ---- lists ---- */

static bool co_fn check_index(machine *m, value of, int64_t i, bool inserting)
{
    if (i >= 0 && i < (int64_t)of.list->n + inserting)
        return true;
    if (inserting || of.id == C_LINKED_LIST)
        machine_throw(m, C_INDEX, "Index: %d, Size: %u", (int)i, of.list->n);
    else
        machine_throw(m, of.id == C_ARRAY ? C_ARRAY_INDEX : C_INDEX,
                      "Index %d out of bounds for length %u", (int)i, of.list->n);
    return false;
}

METHOD(run_insert)
{
    sequence *l = SELF.list;
    int64_t i = c->args[1].i;
    if (!check_index(m, SELF, i, true) || !sequence_add(m, l, LAST))
        return NIL;
    memmove(l->at + i + 1, l->at + i, (size_t)(l->n - 1 - i) * sizeof *l->at);
    l->at[i] = LAST;
    machine_spend(m, (size_t)(l->n - i) / 8);
    return NIL;
}

/* get, set */
METHOD(run_element)
{
    if (!check_index(m, SELF, c->args[1].i, false))
        return NIL;
    value *at = &SELF.list->at[c->args[1].i], old = *at;
    machine_touch(m, SELF.list, (touch){.index = (unsigned)c->args[1].i});
    if (c->n == 3)
        *at = LAST;
    return old;
}

static value co_fn remove_at(machine *m, sequence *l, int64_t i)
{
    value old = l->at[i];
    size_t moved = (size_t)(--l->n - i);
    memmove(l->at + i, l->at + i + 1, moved * sizeof *l->at);
    l->changes++;
    machine_spend(m, moved / 8);
    return old;
}

METHOD(run_remove_at)
{
    return check_index(m, SELF, LAST.i, false) ? remove_at(m, SELF.list, LAST.i) : NIL;
}

METHOD(run_remove)
{
    int64_t i = value_is_list(SELF) ? collection_index(m, SELF, LAST) : -1;
    entry *e = value_is_list(SELF) ? NULL : collection_find(m, SELF, LAST);
    if (i >= 0)
        remove_at(m, SELF.list, i);
    if (e)
        dictionary_remove(SELF.table, e);
    return value_bool(i >= 0 || e);
}

METHOD(run_index_of)
{
    return value_int(collection_index(m, SELF, LAST));
}

/* Stable. Leaves all elements in place in some order if a comparison throws. */
static void co_fn merge_sort(machine *m, value *at, size_t n, value *scratch)
{
    size_t half = n / 2, left = 0, right = half;
    if (n < 2 || m->stopped)
        return;
    merge_sort(m, at, half, scratch);
    merge_sort(m, at + half, n - half, scratch);
    memcpy(scratch, at, half * sizeof *at);
    for (size_t out = 0; left < half; out++)
        at[out] = right < n && value_compare(m, at[right], scratch[left]) < 0 ? at[right++]
                                                                              : scratch[left++];
}

METHOD(run_sort)
{
    sequence *l = SELF.list;
    value *scratch = machine_alloc(m, l->n / 2 * sizeof *scratch);
    merge_sort(m, l->at, l->n, scratch);
    l->changes += SELF.id == C_ARRAY_LIST;
    return NIL;
}

/* ---- maps ---- */

/* get, getOrDefault */
METHOD(run_get)
{
    const entry *e = dictionary_find(m, SELF.table, c->args[1]);
    return e ? e->value : c->n == 3 ? LAST : NIL;
}

/* variant: putIfAbsent */
METHOD(run_put)
{
    entry *e = dictionary_put(m, SELF.table, c->args[1]);
    value old = e ? e->value : NIL;
    if (e && (!c->variant || !old.id))
        e->value = LAST;
    return old;
}

METHOD(run_remove_key)
{
    entry *e = dictionary_find(m, SELF.table, LAST);
    if (e)
        dictionary_remove(SELF.table, e);
    return e ? e->value : NIL;
}

METHOD(run_view)
{
    return (value){(class_id)c->variant, .table = SELF.table};
}

METHOD(run_entry)
{
    return c->variant ? SELF.entry->value : SELF.entry->key;
}
