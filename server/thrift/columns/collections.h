/* collections.h: collections as CQL 3 has them over Thrift.
 *
 * Its clients know those of the binary protocol's version 2: the number of elements and the length
 * of each are 16 bits. What is inside of an element is as everywhere (model/type/type.h).
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/type/type.h"

/* Other values stay as they are. ERR_INVALID. */
int collection_from_thrift(const type *t, bytes sent, arena *a, bytes *ret, err_info *e);
/* What 16 bits cannot tell is left out: long elements, and those after the first 65535. */
bytes collection_to_thrift(const type *t, bytes value, arena *a);
