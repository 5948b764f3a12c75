/* inflate.h: decompresses a client's zlib data, which may expand to any size.
 *
 * Suspend: inflate_text may suspend.
 */
#pragma once
#include "runtime/request.h"

/* Decompresses into the request's arena. ERR_INVALID: the input is not zlib data, or the text
 * exceeds max bytes. Decompression stops as soon as either is known. */
int co_fn inflate_text(request *rq, bytes in, size_t max, bytes *ret);
