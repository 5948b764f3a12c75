#include "storage/read/row_cursors.h"

#include "storage/sstable/sstable.h"

enum { KEPT_ROW_BYTES_MAX = 16 << 10 };

sstable_iter *row_cursors_take(row_cursors *c, sstable *of, const arena *a)
{
    for (unsigned i = 0; i < ROW_CURSORS_MAX; i++)
        if (c->open[i].of == of)
            return c->open[i].it;
    return sstable_iter_new_for(of, a);
}

static void close_cursor(row_cursors *c, unsigned i)
{
    c->open[i].it = sstable_iter_free(c->open[i].it);
    c->open[i].of = sstable_unref(c->open[i].of);
}

void row_cursors_give_back(row_cursors *c, sstable *of, sstable_iter *it, bool is_usable)
{
    const bool keeps =
        is_usable && sstable_iter_valid(it) && sstable_iter_value(it).n <= KEPT_ROW_BYTES_MAX;
    for (unsigned i = 0; i < ROW_CURSORS_MAX; i++) {
        if (c->open[i].of != of)
            continue;
        if (!keeps)
            close_cursor(c, i);
        return;
    }
    if (!keeps) {
        sstable_iter_free(it);
        return;
    }
    const unsigned i = c->next++ % ROW_CURSORS_MAX;
    close_cursor(c, i);
    c->open[i].of = sstable_ref(of);
    c->open[i].it = it;
}

void row_cursors_done(row_cursors *c)
{
    for (unsigned i = 0; i < ROW_CURSORS_MAX; i++)
        close_cursor(c, i);
}
