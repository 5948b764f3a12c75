/* source.c: see source.h. */
#include "tools/cdc/source.h"

enum { PAGE_ROWS = 5000, RETRY_MS = 1000 };

/* After a failure the page is smaller, because its size may have been the cause. */
static int read_page(source *s, read_scope scope, page_request *p, native_rows *ret, err_info *e)
{
    for (;;) {
        p->is_optional = scope == FROM_ALL || (scope == FROM_MOST && s->asks_all);
        p->cl = p->is_optional ? CL_ALL : scope == FROM_NODE ? CL_ONE : s->cl;
        int r = s->driver->fetch(s, p, ret, e);
        if (r != SOURCE_TRANSIENT)
            return r;
        if (scope == FROM_ALL)
            return ERR_UNAVAILABLE;
        if (p->is_optional) {
            s->asks_all = false;
            continue;
        }
        p->size = (p->size + 3) / 4;
        s->driver->pause_ms(s, RETRY_MS);
    }
}

int source_read(source *s, const paged_query *q, err_info *e)
{
    page_request p = {q->text, .size = PAGE_ROWS};
    native_rows page;
    buf state = {0};
    int r;
    while ((r = read_page(s, q->scope, &p, &page, e)) == 0) {
        state.n = 0;
        buf_bytes(&state, page.paging_state);
        p.state = buf_view(&state);
        p.size += p.size < PAGE_ROWS / 2 ? p.size : 0;
        if (page.n_columns != q->n_columns)
            r = err_set(e, ERR_PROTOCOL, "the response to a query has other columns");
        else if (page.n_rows)
            r = q->fn(q->arg, &page, e);
        if (r < 0 || !state.n)
            break;
    }
    buf_done(&state);
    return r;
}
