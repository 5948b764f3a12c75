/* read_places.c: a read looks up in the key cache which files to ask, or notes it there. See
 * cache/places.h. */
#include "storage/read/read_internal.h"

bytes read_cache_key(const reading *r, bytes prefix)
{
    enum { ID = sizeof r->table->id.b };
    uint8_t *p = arena_alloc(r->arena, ID + prefix.n);
    memcpy(p, r->table->id.b, ID);
    memcpy(p + ID, prefix.p, prefix.n);
    return bytes_of(p, ID + prefix.n);
}

/* Not with few files. */
static bool pays(const reading *r)
{
    return r->version->n_sstables >= r->storage->o.key_cache_min_files &&
           lru_cache_is_on(r->storage->caches[CACHE_KEYS]) &&
           atomic_load_explicit(&r->table->cached_keys, memory_order_relaxed);
}

typedef bool file_test(const reading *r, unsigned i, bytes prefix);

static places *co_fn places_make(const reading *r, bytes key, bytes prefix, file_test *may_hold)
{
    const table_version *v = r->version;
    places *p = places_new(key, v->files, v->n_sstables);
    for (unsigned i = 0; i < v->n_sstables; i++)
        if (may_hold(r, i, prefix))
            places_add(p, i);
    lru_cache_put(r->storage->caches[CACHE_KEYS], &p->cached);
    return p;
}

bool read_warm_places(const reading *r, bytes prefix)
{
    if (!pays(r))
        return false;
    read_prefetch_files(r, prefix);
    places_unref(places_make(r, read_cache_key(r, prefix), prefix, read_file_may_hold));
    return true;
}

void read_expect_files(const reading *r)
{
    if (!pays(r))
        read_prefetch_files(r, r->prefix);
}

/* Probes no filter, because the read may need only the newest files, and a filter may be on disk.
 */
bool read_places(reading *r, bytes prefix)
{
    if (!pays(r))
        return false;
    lru_cache *c = r->storage->caches[CACHE_KEYS];
    bytes key = read_cache_key(r, prefix);
    r->places = (places *)lru_cache_get(c, key);
    if (r->places && r->places->files == r->version->files)
        return false;
    places_unref(r->places);
    lru_cache_missed(c, key);
    r->places = places_make(r, key, prefix, read_file_spans);
    return true;
}
