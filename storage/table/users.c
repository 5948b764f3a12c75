/* users.c: which version a table has, and who uses it.
 *
 * Each worker counts its readers and writers on its own cache lines, because a shared counter would
 * make the workers wait for each other. Reading the version needs one worker's lock, and replacing
 * it needs all of them. A replacement moves the counts to the old version and memtable, which their
 * users then release like any other reference.
 */
#include "storage/table/table.h"

#include "base/short_mutex.h"

void table_users_init(storage_table *t, unsigned n)
{
    t->n_users = n;
    t->users = xzalloc_apart(n * sizeof *t->users);
    for (unsigned i = 0; i < n; i++)
        short_mutex_init(&t->users[i].lock);
}

void table_users_done(storage_table *t)
{
    for (unsigned i = 0; i < t->n_users; i++) {
        must(!t->users[i].readers && !t->users[i].writers);
        free(t->users[i].counters);
        pthread_mutex_destroy(&t->users[i].lock);
    }
    free(t->users);
}

void table_lock(storage_table *t)
{
    for (unsigned i = 0; i < t->n_users; i++)
        pthread_mutex_lock(&t->users[i].lock);
}

void table_unlock(storage_table *t)
{
    for (unsigned i = 0; i < t->n_users; i++)
        pthread_mutex_unlock(&t->users[i].lock);
}

/* ---- a reference, for whatever takes long ---- */

table_version *table_version_ref(storage_table *t)
{
    pthread_mutex_lock(&t->users[0].lock);
    table_version *v = t->version;
    atomic_fetch_add_explicit(&v->refs, 1, memory_order_relaxed);
    pthread_mutex_unlock(&t->users[0].lock);
    return v;
}

table_version *table_files_ref(storage_table *t)
{
    table_version *all = table_version_ref(t);
    table_version *v = table_version_new(
        &(version_parts){.sstables = all->sstables, .n_sstables = all->n_sstables});
    table_version_unref(all);
    return v;
}

static void do_unref(void *version)
{
    table_version_unref(version);
}

void co_fn table_version_release(storage *s, table_version *v)
{
    must_be_home(s);
    env_offload(s->env, POOL_LONG, do_unref, v);
}

typedef struct last_version {
    storage *storage;
    table_version *version;
} last_version;

static void co_fn release_version(void *arg)
{
    const last_version *l = arg;
    table_version_release(l->storage, l->version);
}

static void co_fn release_last_version(void *arg)
{
    last_version l = *(last_version *)arg;
    free(arg);
    background_run(&l.storage->tasks, release_version, &l);
}

void table_version_leave(storage *s, table_version *v)
{
    int refs = atomic_load_explicit(&v->refs, memory_order_relaxed);
    while (refs > 1)
        if (atomic_compare_exchange_weak(&v->refs, &refs, refs - 1))
            return;
    last_version *l = xmalloc(sizeof *l);
    *l = (last_version){s, v};
    env_post(s->env, release_last_version, l);
}

/* ---- one request's use of it ---- */

table_version *table_begin_read(storage_table *t, unsigned worker)
{
    table_user *u = &t->users[worker];
    pthread_mutex_lock(&u->lock);
    table_version *v = t->version;
    u->readers++;
    pthread_mutex_unlock(&u->lock);
    return v;
}

void table_end_read(storage *s, storage_table *t, unsigned worker, table_version *v)
{
    table_user *u = &t->users[worker];
    pthread_mutex_lock(&u->lock);
    bool counted = t->version == v;
    u->readers -= counted;
    pthread_mutex_unlock(&u->lock);
    if (!counted)
        table_version_leave(s, v);
}

memtable *table_begin_write(storage_table *t, unsigned worker)
{
    table_user *u = &t->users[worker];
    pthread_mutex_lock(&u->lock);
    memtable *m = t->dropped ? NULL : t->version->memtables[0];
    u->writers += m != NULL;
    pthread_mutex_unlock(&u->lock);
    return m;
}

void table_end_write(storage_table *t, unsigned worker, memtable *m)
{
    table_user *u = &t->users[worker];
    pthread_mutex_lock(&u->lock);
    bool counted = t->version->memtables[0] == m;
    u->writers -= counted;
    pthread_mutex_unlock(&u->lock);
    if (!counted)
        memtable_end_write(m);
}

bool table_has_writers(storage_table *t)
{
    unsigned n = 0;
    table_lock(t);
    for (unsigned i = 0; i < t->n_users; i++)
        n += t->users[i].writers;
    table_unlock(t);
    return n;
}

table_counters *table_counters_of(storage_table *t, unsigned worker)
{
    table_counters *_Atomic *own = &t->users[worker].counters;
    table_counters *c = atomic_load_explicit(own, memory_order_relaxed);
    if (__builtin_expect(!c, 0)) {
        c = xzalloc_apart(sizeof *c);
        atomic_store_explicit(own, c, memory_order_release);
    }
    return c;
}

/* ---- changing it ---- */

static void hand_users_over(storage_table *t, const table_version *fresh)
{
    memtable *old = t->version->memtables[0];
    for (unsigned i = 0; i < t->n_users; i++) {
        table_user *u = &t->users[i];
        atomic_fetch_add(&t->version->refs, (int)u->readers);
        u->readers = 0;
        if (fresh->memtables[0] == old)
            continue;
        memtable_begin_writes(old, u->writers);
        u->writers = 0;
    }
}

void table_set_version(storage_table *t, const version_parts *p)
{
    table_version *fresh = table_version_new(p);
    must_be(t, TABLE_MAGIC);
    must(p->n_memtables > 0); /* one takes the writes */
    table_lock(t);
    table_version *old = t->version;
    hand_users_over(t, fresh);
    table_version_number(fresh, old->files + !table_version_has_same_files(fresh, old),
                         old->epoch + !p->keeps_rows);
    t->taking_writes = fresh->memtables[0];
    t->version = fresh;
    table_unlock(t);
    table_version_unref(old);
}
