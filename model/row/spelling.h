/* spelling.h: the keys of a set or map as their writer gave them.
 *
 * An element's path is the byte-comparable form of its key, and some forms lose bytes of the value
 * (type.h: 10.00 and 1E+1 have the same form). A set's cell keeps these as its value. A map's cell
 * has a value of its own, so a second cell follows it, its spelling: a tombstone of the same
 * timestamp whose path is the element's and then the key's bytes. No form is a prefix of another,
 * so this tombstone deletes nothing, and code that does not look for spellings ignores it. It is
 * purged with its element (row_purge).
 *
 * Thread: pure functions. Format: docs/internals/formats.md, "row".
 */
#pragma once
#include "model/row/row.h"
#include "model/type/type.h"

/* Returns whether decoding the path gives bytes that differ from the original key. */
bool path_loses_bytes(const type *key_type, bytes path, bytes key, arena *a);
/* The cell that keeps the key of a map's element. */
cell spelling_of(const cell *element, bytes key, arena *a);
/* The key of an element of a set or map, which is one of the cells before `end`. */
bytes element_key(const type *collection, const cell *element, const cell *end, arena *a);

/* Returns whether c is a spelling of that element's key, from the current or an earlier write. */
static inline bool cell_spells(const cell *c, const cell *element)
{
    return (c->flags & CELL_TOMBSTONE) && c->column == element->column && element->path.n &&
           c->path.n > element->path.n && !memcmp(c->path.p, element->path.p, element->path.n);
}
