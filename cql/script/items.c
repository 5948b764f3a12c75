/* The elements of lists, sets and maps.
 *
 * Elements stay in the order in which they were added. Sets and maps find theirs through a hash
 * table, which is brought up to date by the next search. Removing from them leaves a hole, and
 * holes are closed when they are half of all, or before the elements are read in order.
 */
#include "cql/script/items.h"

#include "base/hash.h"

enum { WALKED_MAX = 16 }; /* so few items are searched without the table */

typedef struct slot {
    uint32_t hash;
    uint32_t after; /* the position after the key; 0: the slot is free */
} slot;

static unsigned width(const value *v)
{
    return v->kind == V_MAP ? 2 : 1;
}

static void grow(machine *m, items *all, size_t cap)
{
    value *at = arena_alloc(m->arena, cap * sizeof *at);
    if (all->n)
        memcpy(at, all->at, all->n * sizeof *at);
    all->at = at;
    all->cap = (unsigned)cap;
}

bool items_expect(machine *m, items *all, size_t n)
{
    if (!machine_reserve(m, n * sizeof *all->at))
        return false;
    grow(m, all, n);
    return true;
}

void items_add(machine *m, items *to, value v)
{
    if (to->n == to->cap) {
        size_t cap = to->cap ? 2 * (size_t)to->cap : 2;
        machine_reserve(m, cap * sizeof *to->at);
        grow(m, to, cap);
    }
    to->at[to->n++] = v;
}

items *items_in_order(machine *m, const value *of)
{
    items *all = of->items;
    unsigned kept = 0;
    if (!all->holes)
        return all;
    for (unsigned i = 0; i < all->n; i++)
        if (all->at[i].kind != V_HOLE)
            all->at[kept++] = all->at[i];
    machine_spend(m, all->n);
    all->n = kept;
    all->holes = all->indexed = all->n_slots = 0;
    return all;
}

unsigned items_count(const value *of)
{
    return (of->items->n - of->items->holes) / width(of);
}

void items_remove(machine *m, const value *from, unsigned at)
{
    items *all = from->items;
    if (from->kind == V_LIST) {
        memmove(all->at + at, all->at + at + 1, (all->n - at - 1) * sizeof *all->at);
        machine_spend(m, (--all->n - at) / 4);
        return;
    }
    for (unsigned i = 0; i < width(from); i++, all->holes++)
        all->at[at + i].kind = V_HOLE;
    if (all->holes > all->n / 2)
        items_in_order(m, from);
}

/* ---- searching ---- */

static uint64_t hash_value(machine *m, const value *v, uint64_t seed);

static uint64_t hash_items(machine *m, const value *v, uint64_t seed)
{
    if (!machine_enter(m))
        return 0;
    const items *all = items_in_order(m, v);
    for (unsigned i = 0; i < all->n && machine_spend(m, 1); i++)
        seed = hash_value(m, &all->at[i], seed);
    m->nested--;
    return seed;
}

/* Equal values have equal hashes: a whole float has that of the integer. */
static uint64_t hash_value(machine *m, const value *v, uint64_t seed)
{
    int64_t word = v->kind == V_NULL || v->kind == V_CONTEXT ? 0 : v->i;
    if (v->kind == V_TEXT || v->kind == V_RAW) {
        machine_spend(m, v->text.n / 32);
        return hash_seeded(v->text, seed);
    }
    if (v->kind >= V_LIST && v->kind <= V_FORMAT)
        return hash_items(m, v, seed);
    if (value_is_real(v) && v->d >= -0x1p63 && v->d < 0x1p63 && v->d == (double)(int64_t)v->d)
        word = (int64_t)v->d;
    return hash_seeded(bytes_of(&word, sizeof word), seed);
}

static uint32_t hash_key(machine *m, const value *key)
{
    return (uint32_t)hash_value(m, key, (uintptr_t)m);
}

/* Empties the table and makes it at most half full for all keys. */
static bool reset_table(machine *m, items *all, unsigned keys)
{
    unsigned n = 64;
    while (n < 2 * keys)
        n *= 2;
    if (n > all->slots_cap) {
        if (!machine_reserve(m, n * sizeof *all->slots))
            return false;
        all->slots = arena_alloc(m->arena, n * sizeof *all->slots);
        all->slots_cap = n;
    }
    memset(all->slots, 0, n * sizeof *all->slots);
    all->n_slots = n;
    all->indexed = 0;
    return true;
}

static void insert(items *all, uint32_t hash, unsigned at)
{
    unsigned i = hash & (all->n_slots - 1);
    while (all->slots[i].after && all->at[all->slots[i].after - 1].kind != V_HOLE)
        i = (i + 1) & (all->n_slots - 1);
    all->slots[i] = (slot){hash, at + 1};
}

/* False: the call has to end. A key may contain its own collection, but then hashing it ends the
 * call before the table is used again. */
static bool update_table(machine *m, const value *of)
{
    items *all = of->items;
    unsigned keys = all->n / width(of);
    if (2 * keys > all->n_slots && !reset_table(m, all, keys))
        return false;
    for (; all->indexed < all->n; all->indexed += width(of)) {
        if (all->at[all->indexed].kind == V_HOLE)
            continue;
        uint32_t hash = hash_key(m, &all->at[all->indexed]);
        if (!machine_spend(m, STEP))
            return false;
        insert(all, hash, all->indexed);
    }
    return true;
}

static int64_t look_up(machine *m, const value *in, const value *key)
{
    const items *all = in->items;
    uint32_t hash = hash_key(m, key);
    if (!machine_spend(m, STEP) || !update_table(m, in))
        return -1;
    for (unsigned i = hash & (all->n_slots - 1); all->n_slots && all->slots[i].after;
         i = (i + 1) & (all->n_slots - 1)) {
        slot s = all->slots[i];
        if (s.hash == hash && value_equal(m, &all->at[s.after - 1], key))
            return all->n_slots ? (int64_t)s.after - 1 : -1;
        if (!machine_spend(m, 1))
            break;
    }
    return -1;
}

int64_t items_find(machine *m, const value *in, const value *key)
{
    if (in->kind != V_LIST && in->items->n > WALKED_MAX)
        return look_up(m, in, key);
    const items *all = items_in_order(m, in);
    for (unsigned i = 0; i < all->n && machine_spend(m, 1); i += width(in))
        if (value_equal(m, &all->at[i], key))
            return i;
    return -1;
}
