/* What the next pipelined requests of a connection will do. Nothing here is validated or has an
 * effect, so a wrong guess only costs time.
 *
 * A read of a cached row spends a fifth of its time waiting for memory, and so does a write that
 * updates it. So a worker tells storage which rows the next requests name, and those waits overlap.
 */
#include "server/native/connection.h"

typedef struct next_message {
    const statement_info *info; /* NULL: it is no EXECUTE of a statement in recent use */
    bytes values;
} next_message;

/* Returns false if no whole message is left. */
static bool take_next(const worker *w, bytes *messages, next_message *ret)
{
    native_header h;
    bytes id;
    if (native_read_header(*messages, &h, NULL) < 0 || h.length > messages->n - NATIVE_HEADER)
        return false;
    const statement *s =
        native_peek_execute(&h, bytes_of(messages->p + NATIVE_HEADER, h.length), &id, &ret->values)
            ? w->recent[recent_statement_slot(id)].statement
            : NULL;
    ret->info = s ? statement_get_info(s) : NULL;
    *messages = bytes_from(*messages, NATIVE_HEADER + (size_t)h.length);
    return true;
}

bool native_look_ahead(const worker *w, bytes messages)
{
    expected_row rows[EXPECTED_ROWS_MAX];
    next_message m;
    unsigned n = 0;
    bool has_read = false;
    for (unsigned i = 0; i < EXPECTED_ROWS_MAX && take_next(w, &messages, &m); i++) {
        if (!m.info || !m.info->names_row_by_value)
            continue;
        rows[n] = (expected_row){&m.info->shape.table_id,
                                 native_peek_value(m.values, m.info->key_indexes[0])};
        n += rows[n].key.p != NULL;
        has_read |= m.info->is_select;
    }
    if (has_read && n > 1)
        storage_expect_rows(w->node->storage, rows, n);
    return has_read;
}

unsigned native_count_writes(const worker *w, bytes messages, unsigned most)
{
    next_message m;
    unsigned n = 0;
    while (n < most && take_next(w, &messages, &m) && m.info && m.info->is_batchable)
        n++;
    return n;
}
