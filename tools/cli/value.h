/* value.h: keys, names and values as the old shell reads and shows them.
 *
 * Mostly as model/type has them. Its own: bytes are hexadecimal digits without 0x, timestamps are
 * in local time, composites show their parts with ':' between them, decimals have no exponent.
 *
 * Owner:  results live in the arena.
 * Thread: any; pure, but for the time zone.
 */
#pragma once
#include "model/type/type.h"

/* A function's name (utf8, long, lexicaluuid, ...) or a class, short or full. */
int value_type(arena *a, bytes name, const type **ret, err_info *e);
/* The functions' names with commas between them. */
const char *value_functions(arena *a);
/* Only the functions; ERR_INVALID names them all. */
int value_function(arena *a, bytes name, const type **ret, err_info *e);

int value_from_text(arena *a, const type *t, bytes text, bytes *ret, err_info *e);
/* What a function without an argument makes: an id made now, or no bytes at all. False: nothing. */
bool value_make(arena *a, const type *t, bytes *ret);
/* Values that are not of the type show their bytes. */
bytes value_to_text(arena *a, const type *t, bytes value);
