/* composite.h: splits a CompositeType value. Each component is [u16 length][bytes][end].
 * composite_join (model/key.h) builds such values.
 *
 * The last end byte is 0 in a name. In a bound, 0xff sorts before and 1 after all names that start
 * with the components.
 *
 * Thread: pure functions.
 */
#pragma once
#include "base/arena.h"
#include "base/bytes.h"

typedef struct composite {
    bytes *parts; /* the caller provides space for `max` components */
    unsigned n;
    uint8_t end;     /* 0, 1 or 0xff */
    const char *why; /* the error at component n */
} composite;

bool composite_split(bytes name, unsigned max, composite *c);
