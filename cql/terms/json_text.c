#include "cql/terms/json_text.h"

/* The text is charged three times: its buffer doubles, and it is copied at the end. */
static int co_fn charge_text(json_writer *w)
{
    json_text *t = (json_text *)w;
    size_t needed = 3 * (w->written + JSON_CHECK_BYTES);
    int r = request_reserve(t->rq, needed - t->charged);
    if (r == 0)
        account_resize(t->rq->account, &t->charged, needed);
    return r < 0 ? r : request_checkpoint(t->rq);
}

void json_text_begin(json_text *t, const request *rq)
{
    *t = (json_text){.writer = {.out = &t->text, .arena = rq->arena, .check = charge_text},
                     .rq = rq};
}

int co_fn json_text_end(json_text *t, bytes *ret)
{
    int r = t->writer.result;
    account_resize(t->rq->account, &t->charged, r == 0 && t->charged ? t->text.n : 0);
    if (r == 0)
        r = request_copy(t->rq, buf_view(&t->text), ret);
    account_resize(t->rq->account, &t->charged, 0);
    buf_done(&t->text);
    return r;
}
