/* flush_write.c: a memtable becomes an SSTable. */
#include "storage/files/new_file.h"
#include "storage/flush/flush_internal.h"

enum { PROGRESS_BYTES = 128 << 10 };

/* How far it is, for the writers that wait for memory. */
static void note_progress(const flush_write *x, sstable_writer *w, double share)
{
    memtable *m = x->memtable;
    memtable_set_written(m, (size_t)((double)m->bytes * share));
    gate_open(x->storage);
    sstable_writer_hurry(w, pressure_is_felt(x->storage));
}

static int flush_entries(const flush_write *x, sstable_writer *w, err_info *err)
{
    size_t rows = 0, all = memtable_rows(x->memtable), since = 0;
    int r = 0;
    arena walk, room;
    arena_init(&walk, 4096);
    arena_init(&room, 4096);
    memtable_iter *it = memtable_iter_new(x->memtable, &walk);
    memtable_iter_seek(it, BYTES_NULL, false);
    for (; r == 0 && memtable_iter_valid(it); memtable_iter_next(it)) {
        sstable_entry e = {memtable_iter_key(it), memtable_iter_partition_size(it)};
        r = memtable_iter_value(it, &room, &e.value, err);
        if (r == 0)
            r = sstable_writer_add(w, &e, err);
        arena_reset(&room);
        rows++;
        since += e.key.n + e.value.n;
        if (since < PROGRESS_BYTES)
            continue;
        since = 0;
        note_progress(x, w, (double)rows / (double)all);
    }
    arena_done(&room);
    arena_done(&walk);
    return r;
}

int flush_write_run(flush_write *w, err_info *err)
{
    new_file f;
    must(w->memtable->sealed && w->directory);
    int r = new_file_begin(&f, w->storage, w->directory, &w->options, err);
    if (r < 0)
        return r;
    r = flush_entries(w, f.writer, err);
    if (r == 0)
        return new_file_finish(&f, 0, &w->fresh, err);
    new_file_abandon(&f);
    return r;
}
