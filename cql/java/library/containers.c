/* Lists, and iterating and searching in any collection. */
#include "cql/java/library/containers.h"

static bool co_fn sequence_grow(machine *m, sequence *l, size_t cap)
{
    value *at = machine_alloc(m, cap * sizeof *at);
    if (!at)
        return false;
    l->at = l->n ? memcpy(at, l->at, l->n * sizeof *at) : at;
    l->cap = (unsigned)cap;
    return true;
}

value co_fn sequence_new(machine *m, class_id id, size_t expected)
{
    sequence *l = arena_new(m->arena, sequence);
    if (expected)
        sequence_grow(m, l, expected);
    return (value){id, .list = l};
}

bool co_fn sequence_add(machine *m, sequence *l, value v)
{
    if (m->stopped || (l->n == l->cap && !sequence_grow(m, l, l->cap ? 2 * (size_t)l->cap : 2)))
        return false;
    machine_touch(m, l, (touch){.index = l->n});
    l->at[l->n++] = v;
    l->changes++;
    return true;
}

/* To the first entry, if it is at none. */
static void co_fn advance(machine *m, iterator *it)
{
    const dictionary *t = it->of.table;
    if (t->order == LINKED) {
        it->next = it->next ? it->next->newer : t->oldest;
        return;
    }
    it->next = it->next ? it->next->next : NULL;
    while (!it->next && t->n && it->at < t->n_buckets && machine_walk(m, it->at))
        it->next = t->buckets[it->at++].first;
}

iterator co_fn iterator_of(machine *m, value of)
{
    iterator it = {of, value_is_list(of) ? of.list->changes : of.table->changes};
    if (!value_is_list(of)) {
        machine_spend(m, of.table->order == HASHED && of.table->n ? of.table->n_buckets / 16 : 0);
        advance(m, &it);
    }
    return it;
}

static bool has_next(const iterator *it)
{
    if (!value_is_list(it->of))
        return it->next;
    return it->of.id == C_ARRAY_LIST ? it->at != it->of.list->n : it->at < it->of.list->n;
}

bool co_fn iterator_next(machine *m, iterator *it, value *ret)
{
    value of = it->of;
    if (!machine_spend(m, 2) || !has_next(it))
        return false;
    if (it->changes != (value_is_list(of) ? of.list->changes : of.table->changes)) {
        machine_throw(m, C_MODIFICATION, "%s", "");
        return false;
    }
    if (value_is_list(of)) {
        *ret = of.list->at[it->at++];
        return true;
    }
    bool entries = of.id == C_ENTRIES || (of.id >= C_HASH_MAP && of.id <= C_TREE_MAP);
    *ret = entries             ? (value){C_ENTRY, .entry = it->next}
           : of.id == C_VALUES ? it->next->value
                               : it->next->key;
    advance(m, it);
    return true;
}

int64_t co_fn collection_index(machine *m, value in, value element)
{
    iterator it = iterator_of(m, in);
    value v;
    for (int64_t i = 0; iterator_next(m, &it, &v); i++)
        if (value_equal(m, element, v))
            return i;
    return -1;
}

static entry *co_fn find_value(machine *m, value values, value wanted)
{
    iterator it = iterator_of(m, (value){C_ENTRIES, .table = values.table});
    for (value e; iterator_next(m, &it, &e);)
        if (value_equal(m, wanted, e.entry->value))
            return e.entry;
    return NULL;
}

entry *co_fn collection_find(machine *m, value in, value element)
{
    if (in.id == C_VALUES)
        return find_value(m, in, element);
    if (in.id != C_ENTRIES)
        return dictionary_find(m, in.table, element);
    entry *e = element.id == C_ENTRY ? dictionary_find(m, in.table, element.entry->key) : NULL;
    return e && value_equal(m, e->value, element.entry->value) ? e : NULL;
}

bool co_fn collection_contains(machine *m, value in, value element)
{
    return value_is_list(in) ? collection_index(m, in, element) >= 0
                             : collection_find(m, in, element) != NULL;
}
