/* A read of a cached row spends a fifth of its time waiting for memory, and so does a write that
 * updates it. So before a worker runs pipelined requests, it tells storage which rows the next ones
 * name, and those waits overlap. Nothing here is validated or has an effect: a wrong guess only
 * wastes a prefetch. */
#include "server/native/connection.h"

/* NULL: the message is not known to name one row by one of its values. */
static const statement_info *guess_row(const worker *w, const native_header *h, bytes body,
                                       expected_row *ret)
{
    bytes id, values;
    if (!native_peek_execute(h, body, &id, &values))
        return NULL;
    const statement *s = w->recent[recent_statement_slot(id)].statement;
    const statement_info *info = s ? statement_get_info(s) : NULL;
    if (!info || !info->names_row_by_value)
        return NULL;
    *ret = (expected_row){&info->shape.table_id, native_peek_value(values, info->key_indexes[0])};
    return ret->key.p ? info : NULL;
}

bool native_look_ahead(const worker *w, bytes messages)
{
    expected_row rows[EXPECTED_ROWS_MAX];
    native_header h;
    unsigned n = 0;
    bool has_read = false;
    for (unsigned i = 0; i < EXPECTED_ROWS_MAX && native_read_header(messages, &h, NULL) == 0 &&
                         h.length <= messages.n - NATIVE_HEADER;
         i++) {
        const statement_info *info =
            guess_row(w, &h, bytes_of(messages.p + NATIVE_HEADER, h.length), &rows[n]);
        has_read |= info && info->is_select;
        n += info != NULL;
        messages = bytes_from(messages, NATIVE_HEADER + (size_t)h.length);
    }
    if (has_read && n > 1)
        storage_expect_rows(w->node->storage, rows, n);
    return has_read;
}
