/* sstable_columns.c: reads the column types that a file records. See sstable.h. */
#include "storage/sstable/sstable_internal.h"

int co_fn sstable_read_columns(sstable *t, arena *a, bytes *ret, err_info *err)
{
    const bytes key = BYTES_LIT("\x02" SSTABLE_COLUMNS);
    sstable_index *x;
    table_cursor c;
    err_info why;
    int r = sstable_get_index(t, &x, err);
    if (r < 0)
        return r;
    if (x->content.paged) {
        bytes columns = paged_index_facts(x->content.paged)->columns;
        *ret = columns.n ? arena_copy(a, columns) : BYTES_NULL;
        return 0;
    }
    table_cursor_init(&c, x->content.table, false);
    r = table_cursor_seek(&c, key, &why);
    if (r == 0)
        *ret = c.valid && bytes_eq(bytes_of(c.key.p, c.key.n), key) ? arena_copy(a, c.value)
                                                                    : BYTES_NULL;
    table_cursor_done(&c);
    return r == 0 ? 0 : sstable_failure(t, x->content.opening_at, &why, err);
}
