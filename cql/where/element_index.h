/* element_index.h: finds elements in a serialized collection, tuple or user type.
 *
 * The first searches walk the elements. Further ones sort them once and bisect, so that n
 * conditions on a collection of n elements take n log n time.
 *
 * Owner:  the arena.
 * Thread: one coroutine's.
 */
#pragma once
#include "cql/statement/pace.h"
#include "model/type/type.h"

typedef struct element_index element_index;

/* A null or malformed value has no elements. */
element_index *co_fn element_index_new(const type *t, bytes value, arena *a);
/* Returns a list's element or a field by position, or null if there is none. */
bytes element_index_at(const element_index *x, uint64_t position);
/* Returns a map's value or a set's element by key, or null if there is none. */
bytes co_fn element_index_get(element_index *x, bytes key);
/* Evaluates CONTAINS, or CONTAINS KEY if `key` is set. */
bool co_fn element_index_contains(element_index *x, bool key, bytes wanted);
