/* json_text.h: JSON that a request writes, within its memory limit and without holding up the
 * worker. Escaping can make a text many times larger than its value.
 */
#pragma once
#include "model/type/json_write.h"
#include "runtime/request.h"

typedef struct json_text {
    json_writer writer; /* must be the first member; use it between begin and end */
    buf text;
    const request *rq;
    size_t charged;
} json_text;

void json_text_begin(json_text *t, const request *rq);
/* The text, in the request's arena. */
int co_fn json_text_end(json_text *t, bytes *ret);
