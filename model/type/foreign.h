/* foreign.h: the sort order of types that only Thrift column families use as comparators:
 * LexicalUUIDType, DynamicCompositeType, and CompositeType where a composite is one value. They are
 * custom types (type.h) to all other code.
 *
 * A dynamic composite records the type of each component, by an alias of the comparator
 * ("a=>AsciiType") or by its class: [u16 8000 + alias, or length and class][u16
 * length][value][end]. Components compare by their classes' names, then by value, then by end, as
 * Cassandra does it.
 *
 * Byte-comparable form: the value's sort key, then the value itself, both escaped. For a `unified`
 * type the second part is the value's canonical spelling, so that an alias, a short and a full
 * class name give one key.
 */
#pragma once
#include "model/type/type.h"

/* Parses the CompositeType that a class name contains or begins with
 * ("ReversedType(CompositeType(...))"). Values of the resulting type sort by their components,
 * whereas values of TYPE_COMPOSITE sort by their bytes. Fails with ERR_CONFIG. */
int foreign_composite(arena *a, bytes class_name, const type **ret, err_info *e);
bool foreign_is_composite(const type *t);
bool foreign_is_known(const type *custom);
/* Returns whether t is a custom type whose values sort in Cassandra's order. */
static inline bool foreign_has_order(const type *t)
{
    return t->kind == TYPE_CUSTOM && foreign_is_known(t);
}
int foreign_compare(const type *t, bytes a, bytes b);
int foreign_validate(const type *t, bytes value, err_info *e);
void foreign_key_encode(const type *t, bytes value, buf *out);
bytes foreign_key_decode(reader *r, uint8_t flip, arena *a);
/* Returns whether both types are dynamic composites, and `to` has all aliases of `from`. It may
 * have more. */
bool foreign_extends(const type *from, const type *to);
/* Whether values of the type can contain dynamic composites. */
bool foreign_has_dynamic(const type *t);
/* The same type, with all dynamic composites in it `unified`. */
const type *foreign_unify(arena *a, const type *t);
