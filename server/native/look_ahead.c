/* A read of a cached row spends a fifth of its time waiting for memory. So before a worker runs
 * pipelined requests, it tells storage which rows the next ones will read, and those waits overlap.
 * Nothing here is validated or has an effect: a wrong guess only wastes a prefetch. */
#include "server/native/connection.h"

/* False: the message is not known to read one row by its first value. */
static bool guess_row(const worker *w, const native_header *h, bytes body, expected_row *ret)
{
    bytes id;
    if (!native_peek_execute(h, body, &id, &ret->key))
        return false;
    const statement *s = w->recent[recent_statement_slot(id)].statement;
    const statement_info *info = s ? statement_get_info(s) : NULL;
    if (!info || !info->reads_row_by_value)
        return false;
    ret->table = &info->shape.table_id;
    return true;
}

void native_look_ahead(const worker *w, bytes messages)
{
    expected_row rows[EXPECTED_ROWS_MAX];
    native_header h;
    unsigned n = 0;
    while (n < EXPECTED_ROWS_MAX && native_read_header(messages, &h, NULL) == 0 &&
           h.length <= messages.n - NATIVE_HEADER &&
           guess_row(w, &h, bytes_of(messages.p + NATIVE_HEADER, h.length), &rows[n])) {
        messages = bytes_from(messages, NATIVE_HEADER + (size_t)h.length);
        n++;
    }
    if (n > 1)
        storage_expect_rows(w->node->storage, rows, n);
}
