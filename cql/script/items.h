/* items.h: the elements of lists, sets and maps, and the fields of tuples.
 *
 * Adding to a set or map, finding and removing take constant time. When the call has to end,
 * searches find nothing; the next step reports why.
 */
#pragma once
#include "cql/script/tree.h"

/* Makes room for n items in an empty collection. False: the call has to end. */
bool items_expect(machine *m, items *all, size_t n);
void items_add(machine *m, items *to, value v);
/* The items without holes, for reading them by position. */
items *items_in_order(machine *m, const value *of);
/* Of elements, or of a map's entries. */
unsigned items_count(const value *of);
/* The position of an element, or of a map's key; -1: there is none. */
int64_t items_find(machine *m, const value *in, const value *key);
void items_remove(machine *m, const value *from, unsigned at);
