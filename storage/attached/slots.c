/* slots.c: the attached files of one SSTable, and their names. */
#include <inttypes.h>

#include "storage/attached/attached_internal.h"

/* ---- names ---- */

static char *name_of(const attached_kind *kind, uint64_t generation, uint64_t number)
{
    return xprintf("%" PRIu64 "-%0*" PRIx64 "%s", generation, kind->digits, number, kind->ending);
}

bool attached_parse_name(const attached_kind *kind, const char *name, uint64_t *ret_generation,
                         uint64_t *ret_number)
{
    char *end;
    *ret_generation = strtoull(name, &end, 10);
    *ret_number = *end ? strtoull(end + 1, NULL, 16) : 0;
    autofree char *expected = name_of(kind, *ret_generation, *ret_number);
    return strcmp(name, expected) == 0;
}

static char *path_of(const sstable *of, const attached_kind *kind, uint64_t number)
{
    const char *data = sstable_path(of);
    autofree char *name = name_of(kind, sstable_generation(of), number);
    return xprintf("%.*s/%s", (int)(strrchr(data, '/') - data), data, name);
}

/* ---- slots ---- */

void attached_file_unref(attached_file *f)
{
    if (f && atomic_fetch_sub(&f->refs, 1) == 1)
        f->kind->close(f);
}

/* With the SSTable's last reference, on any thread. */
static void release_slots(sstable_attached *base, bool is_obsolete)
{
    slots *x = (slots *)base;
    for (size_t i = 0; i < x->all.n; i++) {
        attached_file_unref(x->all.p[i]->file);
        if (is_obsolete)
            env_unlink(x->env, x->all.p[i]->path, NULL); /* else the next start removes it */
        free(x->all.p[i]->path);
        free(x->all.p[i]);
    }
    vec_done(&x->all);
    pthread_mutex_destroy(&x->lock);
    free(x);
}

slot *slots_find(const slots *all, const attached_kind *kind, uint64_t number)
{
    for (size_t i = 0; all && i < all->all.n; i++)
        if (all->all.p[i]->kind == kind && all->all.p[i]->number == number)
            return all->all.p[i];
    return NULL;
}

slot *slots_get(storage *s, sstable *of, const attached_kind *kind, uint64_t number)
{
    slots *all = slots_of(of);
    slot *x = slots_find(all, kind, number);
    if (x)
        return x;
    if (!all) {
        all = xzalloc(sizeof *all);
        all->base.release = release_slots;
        all->base.count_bytes = attached_count_bytes;
        all->env = s->env;
        pthread_mutex_init(&all->lock, NULL);
        sstable_set_attached(of, &all->base);
    }
    x = xmalloc(sizeof *x);
    *x = (slot){kind, number, path_of(of, kind, number)};
    pthread_mutex_lock(&all->lock);
    vec_push(&all->all, x);
    pthread_mutex_unlock(&all->lock);
    return x;
}

typedef struct closing {
    storage *storage;
    attached_file *file;
} closing;

static void unref_file(void *file)
{
    attached_file_unref(file);
}

/* On another thread, because closing a large file that was removed takes long. */
static void co_fn close_file(void *arg)
{
    closing c = *(closing *)arg;
    env_offload(c.storage->env, POOL_LONG, unref_file, c.file);
}

void slots_set_file(storage *s, const sstable *of, slot *x, attached_file *f)
{
    attached_file *old = x->file;
    if (old)
        old->is_retired = true;
    pthread_mutex_lock(&slots_of(of)->lock);
    x->file = f;
    pthread_mutex_unlock(&slots_of(of)->lock);
    if (old)
        background_spawn(&s->tasks, close_file, &(closing){s, old});
}

typedef struct removal {
    storage *storage;
    char *path; /* owned */
} removal;

static void unlink_file(void *arg)
{
    const removal *r = arg;
    env_unlink(r->storage->env, r->path, NULL);
}

static void co_fn remove_file(void *arg)
{
    removal r = *(removal *)arg; /* before it suspends */
    struct attached *all = r.storage->attached;
    all->removals++;
    env_offload(r.storage->env, POOL_IO, unlink_file, &r);
    all->removals--;
    co_signal(r.storage->env, &all->removed);
    free(r.path);
}

void co_fn slots_await_removals(storage *s)
{
    while (s->attached->removals)
        co_wait(s->env, &s->attached->removed, NO_DEADLINE);
}

void slots_remove(storage *s, const sstable *of, slot *x)
{
    slots *all = slots_of(of);
    size_t at = 0;
    slots_set_file(s, of, x, NULL);
    background_spawn(&s->tasks, remove_file, &(removal){s, x->path});
    while (all->all.p[at] != x)
        at++;
    pthread_mutex_lock(&all->lock);
    all->all.p[at] = all->all.p[--all->all.n];
    pthread_mutex_unlock(&all->lock);
    free(x);
}
