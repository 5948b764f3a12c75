/* inflate.h: zlib data of a client, which may unfold to anything.
 *
 * Suspend: nothing here does.
 */
#pragma once
#include "runtime/request.h"

/* Into the request's arena. ERR_INVALID: no zlib data, or more than max bytes of text; it is given
 * up as soon as that is known. */
int co_fn inflate_text(request *rq, bytes in, size_t max, bytes *ret);
