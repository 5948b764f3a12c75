/* composite.h: composite names as text, such as "a:12:x\:y".
 *
 * ':' separates the components, and "\:" is a literal ':'. "!" in place of the next component marks
 * a bound that sorts after all names with this prefix. Components of a DynamicCompositeType begin
 * with their type, by alias or class: "u@text:LongType@5". A component that ends in '\' or '!' gets
 * one more '!'.
 */
#pragma once
#include "model/type/type.h"

bool composite_is(const type *t);
int composite_from_text(arena *a, const type *t, bytes text, bytes *ret, err_info *e);
bytes composite_to_text(arena *a, const type *t, bytes value);
