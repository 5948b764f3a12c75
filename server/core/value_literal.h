/* value_literal.h: reads a collection, tuple, user type or vector as type_to_text prints it.
 *
 * Pure.
 */
#pragma once
#include "model/type/type.h"

/* Parses the text as a value of `t`, which must be a type with elements. Spaces between the
 * elements are optional. A user type needs all its fields, and a set or a map must be in ascending
 * order. Returns false if the text is not a valid value. */
bool value_from_literal(arena *a, const type *t, bytes text, bytes *ret);
