/* table.c: see table.h. */
#include "storage/table/table.h"

#include <sys/param.h>

#include "base/hash.h"
#include "base/map.h"
#include "base/vec.h"
#include "storage/table/purge_rule.h"

enum { TABLE_BUCKETS = 1024, STRIPES_SMALL = 16, STRIPES_MAX = 256, BUDGET_PER_STRIPE = 8 << 20 };

/* A table that lookups no longer find, but that a worker may still hold. */
typedef struct unlinked_table {
    storage_table *table;
    bool held;
} unlinked_table;
typedef vec(unlinked_table) unlinked_tables;

struct tables {
    storage_table *_Atomic buckets[TABLE_BUCKETS];
    pthread_mutex_t lock; /* for changes of the buckets, and for the next two */
    unsigned last_number;
    map dropped_ids;          /* each value is the allocated id that its key points to */
    unlinked_tables unlinked; /* worker 0 */
    memtable_budget *budget;
    table_hooks hooks;
};

struct tables *tables_new(const table_hooks *h, memtable_budget *budget)
{
    must(h->made && h->freed && budget);
    struct tables *all = xzalloc(sizeof *all);
    all->hooks = *h;
    all->budget = budget;
    pthread_mutex_init(&all->lock, NULL);
    return all;
}

static void release_indexers(storage_table *t)
{
    for (size_t i = 0; i < t->indexers.n; i++)
        storage_index_unref(&t->indexers.p[i]->base);
    vec_done(&t->indexers);
}

static void table_free(const struct tables *all, storage_table *t)
{
    must_be(t, TABLE_MAGIC);
    all->hooks.freed(t);
    release_indexers(t);
    table_users_done(t);
    table_version_unref(t->version);
    free(t->partition_writes);
    free(t->directory);
    vec_done(&t->drops);
    t->magic = 0;
    free(t);
}

/* Frees all tables, including those that were waiting to be freed. */
struct tables *tables_free(struct tables *all)
{
    const map_slot *at;
    for (size_t i = 0; (at = map_next(&all->dropped_ids, &i));)
        free(at->value);
    map_done(&all->dropped_ids);
    for (size_t i = 0; i < all->unlinked.n; i++)
        table_free(all, all->unlinked.p[i].table);
    vec_done(&all->unlinked);
    for (unsigned b = 0; b < TABLE_BUCKETS; b++)
        for (storage_table *t = all->buckets[b], *next; t; t = next) {
            next = t->next;
            table_free(all, t);
        }
    pthread_mutex_destroy(&all->lock);
    free(all);
    return NULL;
}

/* ---- finding them ---- */

static unsigned table_bucket_of(const uuid *id)
{
    return (unsigned)(hash_fast(uuid_bytes(id)) % TABLE_BUCKETS);
}

storage_table *table_find(storage *s, const uuid *id)
{
    storage_table *_Atomic *bucket = &s->tables->buckets[table_bucket_of(id)];
    storage_table *t = atomic_load_explicit(bucket, memory_order_acquire);
    while (t && !uuid_eq(t->id, *id))
        t = atomic_load_explicit(&t->next, memory_order_acquire);
    return t;
}

storage_table_options storage_table_defaults(void)
{
    return (storage_table_options){
        .bloom_fp_chance = table_options_default.bloom_filter_fp_chance,
        .gc_grace_s = table_options_default.gc_grace_s,
        .tombstone_gc.mode = TOMBSTONE_GC_TIMEOUT,
        .compaction = compaction_params_default,
        .compression = compression_params_default,
        .caching = caching_params_default,
    };
}

/* Four stripes for each worker, so that they seldom want the same one. Each takes 320 bytes in
 * every table, so a small budget limits them. */
static memtable *new_memtable(storage *s)
{
    uint64_t workers = s->env->workers, wanted = workers > 1 ? 4 * workers : 1;
    uint64_t most = MIN(MAX(s->o.memtable_bytes / BUDGET_PER_STRIPE, STRIPES_SMALL), STRIPES_MAX);
    return memtable_new((unsigned)MIN(wanted, most), s->env->workers + 1, s->tables->budget);
}

/* The caller holds the lock. The caches may still have entries of an earlier table with this id, so
 * the new one numbers its sets of files in a range of its own. */
static storage_table *table_new(storage *s, const uuid *id)
{
    storage_table *t = xzalloc(sizeof *t);
    t->magic = TABLE_MAGIC;
    t->number = ++s->tables->last_number;
    t->id = *id;
    t->dropped = map_get(&s->tables->dropped_ids, uuid_bytes(id));
    t->options = storage_table_defaults();
    t->priority = PRIORITY_ESSENTIAL;
    t->cached_keys = t->options.caching.keys;
    table_users_init(t, s->env->workers);
    co_mutex_init(&t->round_lock);
    memtable *m = new_memtable(s);
    t->version = table_version_new(&(version_parts){.memtables = &m, .n_memtables = 1});
    table_version_number(t->version, (uint64_t)t->number << 32, 0);
    t->taking_writes = m;
    memtable_unref(m);
    s->tables->hooks.made(s, t);
    return t;
}

/* The caller holds the lock. */
static storage_table *find_or_add(storage *s, const uuid *id)
{
    storage_table *t = table_find(s, id);
    if (t)
        return t;
    t = table_new(s, id);
    storage_table *_Atomic *bucket = &s->tables->buckets[table_bucket_of(id)];
    t->next = *bucket;
    *bucket = t;
    return t;
}

storage_table *table_get(storage *s, const uuid *id)
{
    storage_table *t = table_find(s, id);
    if (__builtin_expect(!!t, 1))
        return t;
    must_be(s, STORAGE_MAGIC);
    pthread_mutex_lock(&s->tables->lock);
    t = find_or_add(s, id);
    pthread_mutex_unlock(&s->tables->lock);
    return t;
}

storage_table *table_next(storage *s, storage_table *t)
{
    storage_table *next = t ? t->next : NULL;
    if (next)
        return next;
    unsigned b = t ? table_bucket_of(&t->id) + 1 : 0;
    for (; b < TABLE_BUCKETS; b++) {
        t = atomic_load_explicit(&s->tables->buckets[b], memory_order_acquire);
        if (t)
            return t;
    }
    return NULL;
}

void table_push_memtable(storage *s, storage_table *t)
{
    const table_version *v = t->version; /* only worker 0 changes it */
    memtable **mems = xmalloc((v->n_memtables + 1) * sizeof *mems);
    mems[0] = new_memtable(s);
    memtable_set_indexers(mems[0], t->indexers.p, (unsigned)t->indexers.n);
    memcpy(mems + 1, v->memtables, v->n_memtables * sizeof *mems);
    table_set_version(t,
                      &(version_parts){mems, v->sstables, v->n_memtables + 1, v->n_sstables, true});
    memtable_unref(mems[0]);
    free(mems);
}

/* ---- what is known of a table ---- */

void table_set_indexers(storage_table *t, indexer_kind kind, indexer *const *all, unsigned n)
{
    const bool of_terms = kind == INDEXERS_OF_TERMS;
    __typeof__(t->indexers) fresh = {0};
    for (size_t i = 0; !of_terms && i < t->n_term_indexers; i++)
        vec_push(&fresh, t->indexers.p[i]);
    for (unsigned i = 0; i < n; i++)
        vec_push(&fresh, all[i]);
    for (size_t i = t->n_term_indexers; of_terms && i < t->indexers.n; i++)
        vec_push(&fresh, t->indexers.p[i]);
    for (size_t i = 0; i < fresh.n; i++)
        storage_index_ref(&fresh.p[i]->base);
    release_indexers(t);
    t->indexers = fresh;
    t->n_term_indexers = of_terms ? n : t->n_term_indexers;
    t->has_declared_indexers |= of_terms;
    memtable_set_indexers(t->version->memtables[0], fresh.p, (unsigned)fresh.n);
}

void table_set_options(storage_table *t, const storage_table_options *o)
{
    must_be(t, TABLE_MAGIC);
    table_lock(t);
    t->options = *o;
    atomic_store(&t->cached_rows, o->caching.rows_per_partition);
    atomic_store(&t->cached_keys, o->caching.keys);
    atomic_store(&t->priority, o->priority);
    atomic_store(&t->is_synced, o->is_synced);
    atomic_store(&t->is_change_log, o->is_change_log);
    atomic_store(&t->is_series, purge_options_suit_series(o));
    table_unlock(t);
}

void table_set_dropped(storage *s, const uuid *id, bool dropped)
{
    struct tables *all = s->tables;
    pthread_mutex_lock(&all->lock);
    free(map_del(&all->dropped_ids, uuid_bytes(id)));
    if (dropped) {
        uuid *kept = xmalloc(sizeof *kept);
        *kept = *id;
        map_put(&all->dropped_ids, uuid_bytes(kept), kept);
    }
    pthread_mutex_unlock(&all->lock);
    storage_table *t = table_find(s, id);
    if (!t)
        return;
    table_lock(t);
    t->dropped = dropped;
    table_unlock(t);
}

bool table_is_dropped(storage *s, const uuid *id)
{
    pthread_mutex_lock(&s->tables->lock);
    bool dropped = map_get(&s->tables->dropped_ids, uuid_bytes(id));
    pthread_mutex_unlock(&s->tables->lock);
    return dropped;
}

/* Under the lock, so that the table is not unlinked between the lookup and the addition. */
int table_add_purge_holds(storage *s, const uuid *id, int n)
{
    pthread_mutex_lock(&s->tables->lock);
    int before = atomic_fetch_add(&find_or_add(s, id)->purge_holds, n);
    pthread_mutex_unlock(&s->tables->lock);
    return before;
}

void table_set_directory(storage_table *t, char *path, bool saved)
{
    must_be(t, TABLE_MAGIC);
    must(path || !saved);
    if (path != t->directory) { /* a stream reads the name on another thread */
        free(t->directory);
        t->directory = path;
        t->directory_created = false;
    }
    t->directory_saved = saved;
}

bool table_was_read(storage_table *t)
{
    uint64_t reads = 0;
    for (unsigned i = 0; i < t->n_users; i++)
        reads += t->users[i].counters ? t->users[i].counters->reads.n : 0;
    bool was = reads != t->reads_seen;
    t->reads_seen = reads;
    return was;
}

/* ---- freeing dropped tables ----
 *
 * Worker 0 unlinks a table from its chain, and then asks each worker, on that worker's thread,
 * whether it holds the table. A worker that answers has finished every lookup that began before the
 * unlinking, and later ones cannot find the table. So if no worker holds it, it can be freed.
 */

/* A table that worker 0 holds stays linked. So a walk can continue from it, and two tables with one
 * id never change the manifest at the same time. */
static bool can_unlink(const storage_table *t)
{
    return t->dropped && !t->version->n_sstables && t->version->n_memtables == 1 &&
           !t->users[0].holds && !t->purge_holds;
}

/* An unlinked table keeps its `next`, because a lookup may be passing through it. */
static void unlink_dropped(struct tables *all)
{
    pthread_mutex_lock(&all->lock);
    for (unsigned b = 0; b < TABLE_BUCKETS; b++) {
        storage_table *_Atomic *link = &all->buckets[b];
        for (storage_table *t; (t = *link);) {
            if (!can_unlink(t)) {
                link = &t->next;
                continue;
            }
            *link = t->next;
            vec_push(&all->unlinked, (unlinked_table){t});
        }
    }
    pthread_mutex_unlock(&all->lock);
}

/* Marks the tables of the list that the calling worker holds. */
static void mark_held(void *arg)
{
    unlinked_tables *list = arg;
    for (size_t i = 0; i < list->n; i++)
        list->p[i].held |= list->p[i].table->users[env_here()->worker].holds > 0;
}

/* Takes the list of unlinked tables, because another call may begin while this one waits, and puts
 * back those that are held. */
static void co_fn free_unlinked(void *arg)
{
    storage *s = arg;
    struct tables *all = s->tables;
    unlinked_tables list = all->unlinked;
    all->unlinked = (unlinked_tables){0};
    for (unsigned i = 0; i < s->env->workers; i++)
        env_call(s->env, s->env->peers[i], mark_held, &list);
    for (size_t i = 0; i < list.n; i++) {
        if (list.p[i].held)
            vec_push(&all->unlinked, (unlinked_table){list.p[i].table});
        else
            table_free(all, list.p[i].table);
    }
    vec_done(&list);
}

void tables_free_dropped(storage *s)
{
    must_be_home(s);
    unlink_dropped(s->tables);
    if (s->tables->unlinked.n)
        background_spawn(&s->tasks, free_unlinked, s);
}
