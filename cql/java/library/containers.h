/* containers.h: how lists, sets and maps are stored and iterated. */
#pragma once
#include "cql/java/machine.h"

typedef struct sequence {
    unsigned n, cap;
    unsigned changes; /* counts structural changes; an iterator that sees one throws */
    value *at;
} sequence;

typedef struct entry {
    value key, value;
    struct entry *next, *previous; /* in its bucket */
    struct entry *newer, *older;   /* in the order of insertion */
    struct entry *parent, *child[2];
    int32_t hash;
    bool red;
} entry;

typedef struct bucket {
    entry *first;
    entry *root; /* NULL: the entries form no tree */
} bucket;

/* A set is a table whose values are null. */
typedef struct dictionary {
    enum { HASHED, LINKED, SORTED } order;
    unsigned n, changes;
    unsigned n_buckets; /* a sorted table has one */
    bucket *buckets;    /* NULL until the first entry is added */
    entry *oldest, *newest;
} dictionary;

/* ---- containers.c ---- */

/* expected: the capacity, as a constructor takes it. */
value co_fn sequence_new(machine *m, class_id id, size_t expected);
bool co_fn sequence_add(machine *m, sequence *l, value v);
static inline bool value_is_list(value v)
{
    return v.id == C_ARRAY_LIST || v.id == C_LINKED_LIST || v.id == C_ARRAY;
}
static inline unsigned value_size(value v)
{
    return value_is_list(v) ? v.list->n : v.table->n;
}

/* Gives the elements of a collection or array, or the entries of a map. */
typedef struct iterator {
    value of;
    unsigned changes;
    unsigned at; /* index in a list; of a table, the bucket after that of `next` */
    entry *next;
} iterator;
iterator co_fn iterator_of(machine *m, value of);
/* Returns false at the end, or if the machine has stopped. */
bool co_fn iterator_next(machine *m, iterator *it, value *ret);
/* Returns the element's index in a list or in a map's values, or -1 if it is absent. */
int64_t co_fn collection_index(machine *m, value in, value element);
/* Returns the entry behind an element of a set or of a map's view, or NULL if it is absent. */
entry *co_fn collection_find(machine *m, value in, value element);
bool co_fn collection_contains(machine *m, value in, value element);

/* ---- dictionary.c ---- */

enum { DEFAULT_CAPACITY = 16 };
value dictionary_new(machine *m, class_id id, size_t capacity);
entry *co_fn dictionary_find(machine *m, const dictionary *t, value key);
/* Returns the entry of the key, which is added if it is absent. Returns NULL if the machine has
 * stopped. */
entry *co_fn dictionary_put(machine *m, dictionary *t, value key);
void dictionary_remove(dictionary *t, entry *e);
void co_fn dictionary_clear(machine *m, dictionary *t);

/* ---- red_black.c ---- */

/* parent: NULL for an empty tree. side: 0 for left, 1 for right. */
void red_black_insert(entry **root, entry *parent, int side, entry *e);
void red_black_remove(entry **root, entry *e);
