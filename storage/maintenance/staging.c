#include "storage/maintenance/staging.h"

#include "storage/maintenance/verify.h"
#include "storage/memtable/memtable.h"

/* The first range that ends after the key; n_ranges: there is none. */
static unsigned range_at(const staging *s, bytes key)
{
    unsigned low = 0, high = s->n_ranges;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        if (s->ranges[middle].to.p && bytes_cmp(s->ranges[middle].to, key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool staging_wants(const staging *s, bytes key)
{
    unsigned i = range_at(s, key);
    return i < s->n_ranges && bytes_cmp(s->ranges[i].from, key) <= 0;
}

static int add_entry(const staging *s, sstable_writer *w, bytes key, bytes value, err_info *err)
{
    sstable_entry e = {key, key_partition_length(s->partitioner, key), value};
    if (atomic_load_explicit(s->stop, memory_order_relaxed))
        return err_set(err, ERR_CANCELLED, "it was stopped");
    if (!e.partition_size || e.partition_size >= key.n)
        return err_set(err, ERR_CORRUPT, "an SSTable has a malformed key");
    return sstable_writer_add(w, &e, err);
}

static int finish(sstable_writer *w, int result, err_info *err)
{
    uint64_t size;
    int r = result == 0 ? sstable_writer_finish(w, &size, err) : result;
    sstable_writer_free(w);
    return r;
}

/* ---- trimming ---- */

typedef struct trim {
    const staging *staging;
    const char *path;
    sstable_write_options options;
    sstable_writer *writer; /* NULL: no entry was wanted so far */
    buf last;
} trim;

static int keep_entry(trim *x, bytes key, bytes value, err_info *err)
{
    if (x->writer && bytes_cmp(buf_view(&x->last), key) >= 0)
        return err_set(err, ERR_CORRUPT, "the keys of an SSTable do not ascend");
    x->last.n = 0;
    buf_bytes(&x->last, key);
    int r =
        x->writer ? 0 : sstable_writer_open(x->staging->env, x->path, &x->options, &x->writer, err);
    return r < 0 ? r : add_entry(x->staging, x->writer, key, value, err);
}

static int keep_range(trim *x, sstable_iter *it, const key_range *k, err_info *err)
{
    int r = sstable_iter_seek(it, k->from, false, err);
    while (r == 0 && sstable_iter_valid(it) &&
           (!k->to.p || bytes_cmp(sstable_iter_key(it), k->to) < 0)) {
        r = keep_entry(x, sstable_iter_key(it), sstable_iter_value(it), err);
        if (r == 0)
            r = sstable_iter_next(it, err);
    }
    return r;
}

static int copy_wanted(const staging *s, sstable *t, const char *to, err_info *err)
{
    trim x = {s, to, s->options};
    sstable_iter *it = NULL;
    arena a;
    arena_init(&a, 1024);
    int r = sstable_read_columns(t, &a, &x.options.columns, err);
    if (r == 0)
        r = sstable_iter_new_sequential(t, SSTABLE_READ_AHEAD, &it, err);
    for (unsigned i = 0; i < s->n_ranges && r == 0; i++)
        r = keep_range(&x, it, &s->ranges[i], err);
    if (x.writer)
        r = finish(x.writer, r, err);
    else if (r == 0)
        r = env_write_new(s->env, to, BYTES_EMPTY, err);
    sstable_iter_free(it);
    buf_done(&x.last);
    arena_done(&a);
    return r;
}

int staging_trim(const staging *s, const char *from, const char *to, err_info *err)
{
    sstable *t;
    int r = sstable_open(s->env, &(sstable_source){from}, &t, err);
    if (r < 0)
        return r;
    const sstable_stats *st = sstable_get_stats(t);
    bool whole =
        staging_wants(s, st->min_key) && range_at(s, st->min_key) == range_at(s, st->max_key);
    r = verify_partitioner(t, s->partitioner, err);
    if (r == 0 && !whole)
        r = copy_wanted(s, t, to, err);
    sstable_unref(t);
    return r < 0 ? r : whole;
}

/* ---- mutations ---- */

struct staged_rows {
    memtable_budget budget;
    memtable *memtable;
    memtable_scratch scratch;
};

staged_rows *staged_rows_new(void)
{
    staged_rows *x = xzalloc(sizeof *x);
    x->memtable = memtable_new(1, 1, &x->budget);
    memtable_scratch_init(&x->scratch, 0);
    return x;
}

staged_rows *staged_rows_free(staged_rows *x)
{
    if (x) {
        memtable_unref(x->memtable);
        memtable_scratch_done(&x->scratch);
    }
    free(x);
    return NULL;
}

int staged_rows_add(staged_rows *x, const staging *s, const mutation *m, err_info *err)
{
    arena_reset(&x->scratch.arena);
    return memtable_apply(x->memtable, s->partitioner, m, &x->scratch, err);
}

size_t staged_rows_bytes(const staged_rows *x)
{
    return x->memtable->bytes;
}

int staged_rows_write(staged_rows *x, const staging *s, const char *path, err_info *err)
{
    sstable_writer *w;
    arena walk;
    if (memtable_is_empty(x->memtable))
        return 0;
    int r = sstable_writer_open(s->env, path, &s->options, &w, err);
    if (r < 0)
        return r;
    arena_init(&walk, 4096);
    memtable_iter *it = memtable_iter_new(x->memtable, &walk);
    for (memtable_iter_seek(it, BYTES_NULL, false); r == 0 && memtable_iter_valid(it);
         memtable_iter_next(it)) {
        bytes value;
        arena_reset(&x->scratch.arena);
        r = memtable_iter_value(it, &x->scratch.arena, &value, err);
        if (r == 0)
            r = add_entry(s, w, memtable_iter_key(it), value, err);
    }
    arena_done(&walk);
    return finish(w, r, err);
}
