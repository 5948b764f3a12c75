/* Sets and maps.
 *
 * A body can see the order in which a HashMap iterates, so this table has the JDK's layout: Java's
 * hash codes, a power of two of buckets that doubles beyond three quarters, and chains in the order
 * of insertion. A long chain also gets a search tree; its root is then first in the chain, and a
 * new entry follows its parent. A sorted table is a single such bucket, with its chain in key
 * order.
 */
#include "cql/java/library/containers.h"

enum { CHAIN_MAX = 8, SPLIT_CHAIN_MAX = 6, BUCKETS_FOR_TREES = 64, BUCKETS_MAX = 1 << 30 };

value dictionary_new(machine *m, class_id id, size_t capacity)
{
    dictionary *t = arena_new(m->arena, dictionary);
    t->order = id == C_TREE_MAP || id == C_TREE_SET       ? SORTED
               : id == C_LINKED_MAP || id == C_LINKED_SET ? LINKED
                                                          : HASHED;
    for (t->n_buckets = 1;
         t->order != SORTED && t->n_buckets < capacity && t->n_buckets < BUCKETS_MAX;)
        t->n_buckets *= 2;
    return (value){id, .table = t};
}

static bucket *bucket_of(const dictionary *t, int32_t hash)
{
    return &t->buckets[(uint32_t)hash & (t->n_buckets - 1)];
}

/* ---- chains ---- */

/* after: NULL for the front. */
static void chain_insert(bucket *b, entry *after, entry *e)
{
    entry **link = after ? &after->next : &b->first;
    e->previous = after;
    e->next = *link;
    if (e->next)
        e->next->previous = e;
    *link = e;
}

static void chain_remove(bucket *b, const entry *e)
{
    *(e->previous ? &e->previous->next : &b->first) = e->next;
    if (e->next)
        e->next->previous = e->previous;
}

static void put_root_first(bucket *b)
{
    chain_remove(b, b->root);
    chain_insert(b, NULL, b->root);
}

/* ---- searching ---- */

/* 0: hashes and the keys' own order do not decide. */
static int co_fn hashed_order(machine *m, const entry *a, const entry *b)
{
    if (a->hash != b->hash)
        return a->hash < b->hash ? -1 : 1;
    bool comparable = a->key.id == b->key.id && class_extends(a->key.id, C_COMPARABLE) &&
                      a->key.id != C_BUILDER && a->key.id != C_BUFFER;
    return comparable ? value_compare(m, a->key, b->key) : 0;
}

static entry *co_fn find_hashed(machine *m, const bucket *b, const entry *wanted)
{
    entry *e = b->root;
    for (int order; e && (order = hashed_order(m, wanted, e));)
        e = e->child[order > 0];
    if (b->root && (!e || value_equal(m, wanted->key, e->key)))
        return e;
    for (e = b->first; e && machine_spend(m, 1); e = e->next)
        if (e->hash == wanted->hash && value_equal(m, wanted->key, e->key))
            return e;
    return NULL;
}

static entry *co_fn find_sorted(machine *m, const bucket *b, const entry *wanted)
{
    entry *e = b->root;
    for (int order; e && (order = value_compare(m, wanted->key, e->key));)
        e = e->child[order > 0];
    return e;
}

/* Sets the hash of `wanted`. */
static entry *co_fn find(machine *m, const dictionary *t, entry *wanted)
{
    if (t->order != SORTED) {
        uint32_t hash = value_hash(m, wanted->key);
        wanted->hash = (int32_t)(hash ^ hash >> 16);
    } else if (!value_check(m, wanted->key, C_COMPARABLE).id) {
        machine_null(m);
    }
    if (!t->buckets || m->stopped)
        return NULL;
    entry *e =
        (t->order == SORTED ? find_sorted : find_hashed)(m, bucket_of(t, wanted->hash), wanted);
    if (e)
        machine_touch(m, t, (touch){e});
    return m->stopped ? NULL : e;
}

entry *co_fn dictionary_find(machine *m, const dictionary *t, value key)
{
    return find(m, t, &(entry){key});
}

/* ---- adding ---- */

static int class_order(class_id a, class_id b)
{
    int order = strcmp(java_classes[a].package, java_classes[b].package);
    return order ? order : strcmp(java_classes[a].name, java_classes[b].name);
}

/* Returns the entry that it should follow in the chain. */
static entry *co_fn tree_insert(machine *m, const dictionary *t, bucket *b, entry *e)
{
    entry *parent = NULL;
    int side = 0;
    for (entry *at = b->root; at; at = at->child[side]) {
        int order = t->order == SORTED ? value_compare(m, e->key, at->key) : hashed_order(m, e, at);
        side =
            (order || !e->key.id || !at->key.id ? order : class_order(e->key.id, at->key.id)) > 0;
        parent = at;
        machine_spend(m, 1);
    }
    red_black_insert(&b->root, parent, side, e);
    return t->order == SORTED && parent && !side ? parent->previous : parent;
}

static void co_fn build_tree(machine *m, const dictionary *t, bucket *b)
{
    for (entry *e = b->first; e; e = e->next)
        tree_insert(m, t, b, e);
    put_root_first(b);
}

/* Distributes a bucket of the table before it doubled. */
static void co_fn split(machine *m, dictionary *t, const bucket *old, unsigned index)
{
    unsigned half = t->n_buckets / 2, counts[2] = {0};
    entry *last[2] = {0};
    for (entry *e = old->first, *next; e; e = next) {
        unsigned high = ((uint32_t)e->hash & half) != 0;
        next = e->next;
        chain_insert(&t->buckets[index + high * half], last[high], e);
        last[high] = e;
        counts[high]++;
    }
    machine_spend(m, 1 + counts[0] + counts[1]);
    for (unsigned high = 0; old->root && high < 2; high++) {
        bucket *b = &t->buckets[index + high * half];
        if (counts[high] > SPLIT_CHAIN_MAX && counts[!high])
            build_tree(m, t, b);
        else if (counts[high] > SPLIT_CHAIN_MAX)
            b->root = old->root;
    }
}

static void co_fn grow(machine *m, dictionary *t)
{
    bucket *old = t->buckets;
    size_t n = (size_t)t->n_buckets * (old ? 2 : 1);
    bucket *fresh = machine_alloc(m, n * sizeof *fresh);
    if (!fresh)
        return;
    t->buckets = memset(fresh, 0, n * sizeof *fresh);
    t->n_buckets = (unsigned)n;
    for (unsigned i = 0; old && i < n / 2; i++)
        split(m, t, &old[i], i);
}

static void co_fn add_hashed(machine *m, dictionary *t, bucket *b, entry *e)
{
    unsigned length = 1;
    entry *last = NULL;
    if (b->root) {
        chain_insert(b, tree_insert(m, t, b, e), e);
        put_root_first(b);
    } else {
        for (entry *at = b->first; at; at = at->next, length++)
            last = at;
        chain_insert(b, last, e);
    }
    if (length > CHAIN_MAX && t->n_buckets < BUCKETS_FOR_TREES)
        grow(m, t);
    else if (length > CHAIN_MAX)
        build_tree(m, t, b);
    if (t->n > t->n_buckets * 3 / 4)
        grow(m, t);
}

entry *co_fn dictionary_put(machine *m, dictionary *t, value key)
{
    entry wanted = {key}, *e = find(m, t, &wanted);
    if (!e && !t->buckets)
        grow(m, t);
    if (e || !(e = machine_alloc(m, sizeof *e)))
        return e;
    *e = wanted;
    machine_touch(m, t, (touch){e, .is_new = true});
    e->older = t->newest;
    t->newest = *(t->newest ? &t->newest->newer : &t->oldest) = e;
    t->n++;
    t->changes++;
    bucket *b = bucket_of(t, e->hash);
    if (t->order == SORTED)
        chain_insert(b, tree_insert(m, t, b, e), e);
    else
        add_hashed(m, t, b, e);
    return m->stopped ? NULL : e;
}

/* ---- removing ---- */

static bool is_small_tree(const entry *root)
{
    return !root->child[1] || !root->child[0] || !root->child[0]->child[0];
}

void dictionary_remove(dictionary *t, entry *e)
{
    bucket *b = bucket_of(t, e->hash);
    *(e->older ? &e->older->newer : &t->oldest) = e->newer;
    *(e->newer ? &e->newer->older : &t->newest) = e->older;
    t->n--;
    t->changes++;
    chain_remove(b, e);
    if (t->order != SORTED && b->root && is_small_tree(b->root))
        b->root = NULL;
    if (b->root)
        red_black_remove(&b->root, e);
    if (t->order != SORTED && b->root)
        put_root_first(b);
}

void co_fn dictionary_clear(machine *m, dictionary *t)
{
    if (t->n && machine_spend(m, t->n_buckets / 16))
        memset(t->buckets, 0, t->n_buckets * sizeof *t->buckets);
    t->oldest = t->newest = NULL;
    t->n = 0;
    t->changes++;
}
