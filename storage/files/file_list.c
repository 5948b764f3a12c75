#include "storage/files/file_list.h"

sstable_list file_list_take(const storage_table *t)
{
    sstable_list l = {0};
    for (unsigned i = 0; i < t->version->n_sstables; i++)
        vec_push(&l, sstable_ref(t->version->sstables[i]));
    return l;
}

typedef struct release_job {
    sstable *const *files;
    size_t n;
} release_job;

static void unref_files(void *arg)
{
    const release_job *j = arg;
    for (size_t i = 0; i < j->n; i++)
        sstable_unref(j->files[i]);
}

void co_fn file_list_release(storage *s, sstable *const *files, size_t n)
{
    if (n)
        env_offload(s->env, POOL_LONG, unref_files, &(release_job){files, n});
}
