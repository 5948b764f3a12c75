/* collections.h: the encoding of collections in CQL 3 over Thrift.
 *
 * Thrift clients use that of binary protocol version 2, in which the element count and each length
 * have 16 bits. The elements themselves have the usual encoding (model/type/type.h).
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/type/type.h"

/* Values that are not collections are unchanged. Returns ERR_INVALID for a malformed value. */
int collection_from_thrift(const type *t, bytes sent, arena *a, bytes *ret, err_info *e);
/* Omits what 16 bits cannot represent: longer elements, and those after the first 65535. */
bytes collection_to_thrift(const type *t, bytes value, arena *a);
