/* type_match.h: whether values keep their meaning when they move to a column of another schema.
 *
 * A value of a user type has no field names, only positions. Two user types therefore match by
 * position, and a name that both have at different positions shows that they mean different things.
 *
 * Thread: pure functions. Results live in the arena.
 */
#pragma once
#include "model/type/type.h"

/* Whether two types are equal apart from frozen<>. User types are compared by name alone. */
bool type_has_same_structure(const type *a, const type *b);
/* Like type_has_same_structure, but the outermost frozen<> counts. Everything inside it is one
 * value either way. */
bool type_is_same_declaration(const type *a, const type *b);
/* Whether each value of `from` is the same value of `to`. User types may have other names and gain
 * fields, and ascii may become text. Ignores whether the types are frozen. */
bool type_holds_values(const type *from, const type *to, arena *a);
/* Whether a user type in `from` has a field that its counterpart has at another position. */
bool type_moves_fields(const type *from, const type *to);

/* Two types for a message. If they have the same CQL name, `from` and `to` list the fields that
 * differ: "frozen<addr (..., city text)>". Otherwise `fields` lists them, as a clause to append, or
 * is "".
 */
typedef struct type_contrast {
    const char *from, *to, *fields;
} type_contrast;
type_contrast type_contrast_of(const type *from, const type *to, arena *a);
