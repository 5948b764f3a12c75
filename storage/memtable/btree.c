/* btree.c: see btree.h.
 *
 * A node below an inner one holds the keys from its `least` on, which was its first entry when it
 * was split off; the first node of each level holds all that is lower, too. So the key of an inner
 * node's first slot is never looked at. Nodes are never merged. A leaf that becomes empty leaves
 * its keys to its left neighbour, unless it is the first child of its parent.
 */
#include "storage/memtable/btree.h"

#include "base/buf.h"

enum { FIRST_SLOTS = 4, FANOUT = 36, SHARED_MAX = 36 };

typedef struct btree_slot {
    uint64_t prefix; /* the key's 8 bytes behind the shared ones; zeros where it has ended */
    union {
        btree_entry *entry;
        struct btree_node *child;
    };
} btree_slot;

typedef struct btree_node {
    struct btree_node *next, *prev; /* of its level */
    btree_entry *least;
    uint8_t height;             /* 0: a leaf */
    uint8_t n, room;            /* slots */
    uint8_t shared;             /* bytes that all its keys begin with */
    uint8_t common[SHARED_MAX]; /* these */
    btree_slot slots[];
} btree_node;
enum { NODE_BYTES = sizeof(btree_node) + FANOUT * sizeof(btree_slot) };

static btree_entry *only_entry(const btree *t)
{
    return (uintptr_t)t->root & 1 ? (btree_entry *)((char *)t->root - 1) : NULL;
}

/* ---- searching a node ---- */

/* The first slot whose key counts. */
static unsigned first_keyed(const btree_node *x)
{
    return x->height > 0;
}

static btree_entry *entry_of(const btree_node *x, btree_slot s)
{
    return x->height ? s.child->least : s.entry;
}

static bytes key_at(const btree_node *x, unsigned i)
{
    return btree_key(entry_of(x, x->slots[i]));
}

static inline uint64_t prefix_of(bytes key, size_t from)
{
    if (key.n >= from + 8)
        return get_be64(key.p + from);
    uint64_t prefix = 0;
    for (size_t i = from; i < key.n; i++)
        prefix |= (uint64_t)key.p[i] << (56 - 8 * (i - from));
    return prefix;
}

static inline size_t shared_with(const btree_node *x, bytes key)
{
    return bytes_common(bytes_of(x->common, x->shared), key);
}

/* The first slot whose prefix is not less. Which half that is in cannot be foretold, so nothing
 * branches on it. */
static inline unsigned search_prefix(const btree_node *x, uint64_t prefix)
{
    const btree_slot *at = x->slots + first_keyed(x);
    size_t n = x->n - first_keyed(x);
    if (n == 0)
        return x->n;
    for (size_t half; n > 1; n -= half) {
        half = n / 2;
        at += half & -(size_t)(at[half - 1].prefix < prefix);
    }
    return (unsigned)(at - x->slots) + (at->prefix < prefix);
}

typedef struct btree_place {
    unsigned at; /* the first slot whose key is not less */
    bool found;  /* it is equal */
} btree_place;

/* Among the slots from `lo` on that have its prefix. */
static btree_place search_keys(const btree_node *x, unsigned lo, bytes key)
{
    unsigned hi = lo + 1;
    btree_prefetch(entry_of(x, x->slots[lo]));
    for (; hi < x->n && x->slots[hi].prefix == x->slots[lo].prefix; hi++)
        __builtin_prefetch(entry_of(x, x->slots[hi])->key);
    while (lo < hi) {
        unsigned mid = (lo + hi) / 2;
        int c = bytes_cmp(key_at(x, mid), key);
        if (c == 0)
            return (btree_place){mid, true};
        if (c < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return (btree_place){lo, false};
}

static inline btree_place search_node(const btree_node *x, bytes key)
{
    size_t alike = shared_with(x, key);
    if (alike < x->shared) {
        bool below = alike == key.n || key.p[alike] < x->common[alike];
        return (btree_place){below ? first_keyed(x) : x->n, false};
    }
    uint64_t prefix = prefix_of(key, x->shared);
    unsigned at = search_prefix(x, prefix);
    return at < x->n && x->slots[at].prefix == prefix ? search_keys(x, at, key)
                                                      : (btree_place){at, false};
}

static inline btree_node *child_for(const btree_node *x, bytes key)
{
    btree_place p = search_node(x, key);
    return x->slots[p.at + p.found - 1].child;
}

/* Of a tree that has nodes. Each comes in one wait for memory, instead of one for each probe. */
static inline btree_node *node_for(const btree *t, bytes key, unsigned height)
{
    btree_node *x = t->root;
    while (x->height > height) {
        x = child_for(x, key);
        prefetch_to_read(x, NODE_BYTES);
    }
    return x;
}

/* The same for who will change it. */
static inline btree_node *leaf_to_change(const btree *t, bytes key)
{
    btree_node *x = node_for(t, key, 1);
    if (x->height == 0)
        return x;
    x = child_for(x, key);
    prefetch_to_write(x, NODE_BYTES);
    return x;
}

/* ---- changing a node ---- */

static btree_node *node_new(arena *a, unsigned height, unsigned room)
{
    btree_node *x = arena_alloc(a, sizeof *x + room * sizeof *x->slots);
    *x = (btree_node){.height = (uint8_t)height, .room = (uint8_t)room};
    return x;
}

/* All that its first and its last key have in common. */
static void share_most(btree_node *x)
{
    bytes first = key_at(x, first_keyed(x));
    size_t n = bytes_common(first, key_at(x, x->n - 1));
    x->shared = n < SHARED_MAX ? (uint8_t)n : SHARED_MAX;
    memcpy(x->common, first.p, x->shared);
    for (unsigned i = first_keyed(x); i < x->n; i++)
        x->slots[i].prefix = prefix_of(key_at(x, i), x->shared);
}

/* What is not shared any more goes into the prefixes; no entry is touched. */
static void share_less(btree_node *x, size_t shared)
{
    uint64_t head = prefix_of(bytes_of(x->common, x->shared), shared);
    size_t bits = 8 * (x->shared - shared);
    for (unsigned i = first_keyed(x); i < x->n; i++)
        x->slots[i].prefix = head | (bits < 64 ? x->slots[i].prefix >> bits : 0);
    x->shared = (uint8_t)shared;
}

/* Only where prefixes fail to tell keys apart is it worth a look at all entries. */
static void share_anew(btree_node *x)
{
    bool ties = false;
    for (unsigned i = first_keyed(x) + 1; i < x->n; i++)
        ties |= x->slots[i - 1].prefix == x->slots[i].prefix;
    if (ties)
        share_most(x);
}

/* It has room. */
static inline void node_put(btree_node *x, unsigned at, btree_slot s, bytes key)
{
    size_t alike = shared_with(x, key);
    if (alike < x->shared)
        share_less(x, alike);
    if (at < x->n)
        memmove(x->slots + at + 1, x->slots + at, (x->n - at) * sizeof s);
    s.prefix = prefix_of(key, x->shared);
    x->slots[at] = s;
    if (x->n++ == first_keyed(x))
        share_most(x);
}

/* A node like it, with its slots from `from` on. */
static btree_node *node_copy(const btree_node *x, arena *a, unsigned from, unsigned room)
{
    btree_node *y = arena_alloc(a, sizeof *y + room * sizeof *y->slots);
    *y = *x;
    y->n = (uint8_t)(x->n - from);
    y->room = (uint8_t)room;
    memcpy(y->slots, x->slots + from, y->n * sizeof *y->slots);
    return y;
}

/* How many slots a full node keeps. Keys that come in order, ascending or descending, leave full
 * nodes behind them. */
static unsigned slots_kept(const btree_node *x, unsigned at)
{
    if (!x->next && at == FANOUT)
        return FANOUT - 1;
    return !x->prev && at == first_keyed(x) ? 1 : FANOUT / 2;
}

/* Returns its new neighbour. */
static btree_node *node_split(btree_node *x, arena *a, unsigned keep)
{
    btree_node *right = node_copy(x, a, keep, FANOUT);
    right->least = entry_of(right, right->slots[0]);
    right->prev = x;
    if (x->next)
        x->next->prev = right;
    x->next = right;
    x->n = (uint8_t)keep;
    share_anew(x);
    share_anew(right);
    return right;
}

/* ---- changing the tree ---- */

static void grow_root(btree *t, arena *a)
{
    btree_node *old = t->root, *root = node_new(a, old->height + 1u, FIRST_SLOTS);
    root->slots[root->n++] = (btree_slot){.child = old};
    t->root = root;
}

/* A full node in which the key belongs at slot `at` grows, which only a root does, or is split. */
static void make_room(btree *t, arena *a, btree_node *x, unsigned at);

/* Into the node where the key belongs, at that height; it is not there yet. */
static void tree_put(btree *t, arena *a, unsigned height, btree_slot s, bytes key)
{
    btree_node *x = node_for(t, key, height);
    if (x->n == x->room) {
        make_room(t, a, x, search_node(x, key).at);
        x = node_for(t, key, height);
    }
    node_put(x, search_node(x, key).at, s, key);
}

static void make_room(btree *t, arena *a, btree_node *x, unsigned at)
{
    if (x->room < FANOUT) {
        t->root = node_copy(x, a, 0, 3u * x->room);
        return;
    }
    if (x == t->root)
        grow_root(t, a);
    btree_node *right = node_split(x, a, slots_kept(x, at));
    tree_put(t, a, x->height + 1u, (btree_slot){.child = right}, btree_key(right->least));
}
_Static_assert(FANOUT == 3 * 3 * FIRST_SLOTS, "a root grows to the size of other nodes");

static btree_entry *entry_new(arena *a, bytes key)
{
    btree_entry *e = arena_alloc(a, offsetof(btree_entry, key) + key.n);
    *e = (btree_entry){.key_size = (uint32_t)key.n};
    put_bytes(e->key, key);
    return e;
}

static btree_entry *insert_into_leaf(btree *t, arena *a, bytes key)
{
    btree_node *x = leaf_to_change(t, key);
    btree_place p = search_node(x, key);
    if (p.found)
        return x->slots[p.at].entry;
    if (x->n == x->room) { /* first: an entry is allocated right before its value */
        make_room(t, a, x, p.at);
        return insert_into_leaf(t, a, key);
    }
    btree_entry *e = entry_new(a, key);
    node_put(x, p.at, (btree_slot){.entry = e}, key);
    return e;
}

btree_entry *btree_insert(btree *t, arena *a, bytes key)
{
    btree_entry *only = only_entry(t);
    if (!t->root) {
        only = entry_new(a, key);
        t->root = (char *)only + 1;
        return only;
    }
    if (only && bytes_eq(btree_key(only), key))
        return only;
    if (only) {
        t->root = node_new(a, 0, FIRST_SLOTS);
        node_put(t->root, 0, (btree_slot){.entry = only}, btree_key(only));
    }
    return insert_into_leaf(t, a, key);
}

static void node_take(btree_node *x, unsigned at)
{
    memmove(x->slots + at, x->slots + at + 1, (--x->n - at) * sizeof *x->slots);
}

/* Unlinks the empty leaf in which `key` belongs, so that a walk does not have to pass it. */
static void unlink_leaf(btree *t, btree_node *leaf, bytes key)
{
    btree_node *parent = node_for(t, key, 1);
    btree_place p = search_node(parent, key);
    unsigned at = p.at + p.found - 1;
    if (at == 0)
        return;
    node_take(parent, at);
    leaf->prev->next = leaf->next;
    if (leaf->next)
        leaf->next->prev = leaf->prev;
}

void btree_remove(btree *t, bytes key)
{
    if (!btree_find(t, key))
        return;
    if (only_entry(t)) {
        t->root = NULL;
        return;
    }
    btree_node *x = node_for(t, key, 0);
    node_take(x, search_node(x, key).at);
    if (x->n == 0 && x != t->root)
        unlink_leaf(t, x, key);
}

/* ---- reading ---- */

btree_entry *btree_find(const btree *t, bytes key)
{
    btree_entry *only = only_entry(t);
    if (only || !t->root)
        return only && bytes_eq(btree_key(only), key) ? only : NULL;
    const btree_node *x = node_for(t, key, 0);
    btree_place p = search_node(x, key);
    return p.found ? x->slots[p.at].entry : NULL;
}

size_t btree_forward(const btree *t, bytes from, bool after, btree_entry **ret, size_t max)
{
    *ret = only_entry(t);
    if (*ret || !t->root)
        return *ret && bytes_cmp(btree_key(*ret), from) >= (int)after;
    const btree_node *x = node_for(t, from, 0);
    btree_place p = search_node(x, from);
    size_t n = 0;
    for (unsigned i = p.at + (p.found && after); x && n < max; x = x->next, i = 0)
        while (i < x->n && n < max)
            ret[n++] = x->slots[i++].entry;
    if (x && n > FANOUT / 2) /* a long walk, which goes on there */
        prefetch_to_read(x, NODE_BYTES);
    return n;
}

static const btree_node *last_leaf(const btree *t)
{
    const btree_node *x = t->root;
    while (x->height)
        x = x->slots[x->n - 1].child;
    return x;
}

size_t btree_backward(const btree *t, bytes before, btree_entry **ret, size_t max)
{
    *ret = only_entry(t);
    if (*ret || !t->root)
        return *ret && (!before.p || bytes_cmp(btree_key(*ret), before) < 0);
    const btree_node *x = before.p ? node_for(t, before, 0) : last_leaf(t);
    unsigned passed = before.p ? x->n - search_node(x, before).at : 0;
    size_t n = 0;
    for (; x && n < max; x = x->prev, passed = 0)
        for (unsigned i = x->n - passed; i > 0 && n < max;)
            ret[n++] = x->slots[--i].entry;
    return n;
}
