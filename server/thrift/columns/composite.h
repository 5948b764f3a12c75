/* composite.h: bytes of CompositeType: for each component [u16 length][bytes][end]; composite_join
 * (model/key.h) puts names together.
 *
 * The end of the last component is 0 in a name; in a bound 0xff stands before, and 1 after,
 * everything that starts with the components.
 *
 * Thread: pure functions.
 */
#pragma once
#include "base/arena.h"
#include "base/bytes.h"

typedef struct composite {
    bytes *parts; /* room for as many as there may be */
    unsigned n;
    uint8_t end;     /* 0, 1 or 0xff */
    const char *why; /* it could not be taken apart, at component n */
} composite;

bool composite_split(bytes name, unsigned max, composite *c);
