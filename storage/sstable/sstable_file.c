/* sstable_file.c: the descriptor of an SSTable.
 *
 * Only a limited number of SSTables keep one. The others open their file for each read, and keep it
 * once the limit allows. No descriptor is ever taken away, so a read needs no lock.
 * The kernel reads ahead only through descriptors that are not kept.
 */
#include "runtime/rare_path.h"
#include "storage/sstable/sstable_internal.h"

/* The manifest may rename the file at any time, from unnamed to named and back. When both names
 * exist, the plain one is a foreign file. */
static int open_by_name(const sstable *t, file **ret, err_info *err)
{
    autofree char *unnamed = xprintf("%s" SSTABLE_UNNAMED, t->path);
    err_info why;
    int r = ERR_NOT_FOUND;
    for (int tries = 0; r == ERR_NOT_FOUND && tries < 3; tries++)
        r = env_open(t->env, env_exists(t->env, unnamed) ? unnamed : t->path, FILE_READ, ret, &why);
    if (r < 0 && err)
        *err = why;
    return r;
}

int sstable_open_file(sstable *t, err_info *err)
{
    file *f;
    int r = open_by_name(t, &f, err);
    if (r == 0)
        t->file = f;
    return r;
}

static bool take_descriptor(atomic_int *descriptors)
{
    int left = *descriptors;
    while (left > 0 && !atomic_compare_exchange_weak(descriptors, &left, left - 1))
        ;
    return left > 0;
}

void sstable_limit_file(sstable *t, atomic_int *descriptors)
{
    t->descriptors = descriptors;
    if (descriptors && (SURPRISE("an SSTable gets no descriptor") || !take_descriptor(descriptors)))
        file_close(atomic_exchange(&t->file, NULL));
    else
        file_own_read_ahead(t->file);
}

void sstable_close_file(sstable *t)
{
    if (t->file && t->descriptors)
        ++*t->descriptors;
    file_close(t->file);
}

static void keep_or_close(sstable *t, file *f)
{
    file *none = NULL;
    if (take_descriptor(t->descriptors)) {
        file_own_read_ahead(f);
        if (atomic_compare_exchange_strong(&t->file, &none, f))
            return;
        ++*t->descriptors;
    }
    file_close(f);
}

typedef struct closed_read {
    sstable *table;
    uint64_t offset;
    void *p;
    size_t n;
} closed_read;

static int open_and_read(void *arg, err_info *err)
{
    const closed_read *x = arg;
    file *f;
    int r = open_by_name(x->table, &f, err);
    if (r < 0)
        return r;
    r = file_pread(f, x->p, x->n, x->offset, err);
    keep_or_close(x->table, f);
    return r;
}

int co_fn sstable_read_bytes(sstable *t, uint64_t offset, void *p, size_t n, err_info *err)
{
    file *f = atomic_load_explicit(&t->file, memory_order_acquire);
    if (__builtin_expect(f != NULL, 1))
        return file_pread_co(f, p, n, offset, err);
    closed_read x = {t, offset, p, n};
    env *e = env_here();
    return e ? env_offload_job(e, POOL_IO, open_and_read, &x, err) : open_and_read(&x, err);
}

void sstable_prefetch_bytes(const sstable *t, uint64_t offset, uint64_t n)
{
    file *f = atomic_load_explicit(&t->file, memory_order_acquire);
    if (f && offset < t->size)
        file_prefetch(f, offset, n < t->size - offset ? n : t->size - offset);
}
