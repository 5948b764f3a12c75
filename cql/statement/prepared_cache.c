#include <pthread.h>

#include "base/alloc.h"
#include "cql/statement/statement.h"

#define SHARDS 16

/* A shard's reservations start over when they fill half of these slots: 512 KiB. */
enum { RESERVATION_SLOTS = 1 << 16 };

typedef struct reservation {
    uint32_t id, fingerprint; /* fingerprint 0: a free slot */
} reservation;

typedef struct entry {
    list link; /* least recently used first */
    statement *s;
    bytes id; /* in id_bytes */
    uint8_t id_bytes[16];
    size_t size;
} entry;

typedef struct shard {
    pthread_mutex_t lock;
    map by_id;
    list lru;
    size_t used;
    uint64_t evicted;
    reservation *reservations; /* open addressing; NULL until the first */
    unsigned n_reservations;
} shard;

struct prepared_cache {
    size_t shard_max;               /* bytes */
    _Atomic(const schema *) schema; /* of the last statement that was put; only compared */
    _Atomic uint64_t changes;
    shard shards[SHARDS];
};

prepared_cache *prepared_cache_new(size_t bytes_max)
{
    prepared_cache *c = xzalloc(sizeof *c);
    c->shard_max = bytes_max / SHARDS;
    for (unsigned i = 0; i < SHARDS; i++) {
        pthread_mutex_init(&c->shards[i].lock, NULL);
        list_init(&c->shards[i].lru);
    }
    return c;
}

static void entry_drop(shard *sh, entry *en)
{
    map_del(&sh->by_id, en->id);
    list_remove(&en->link);
    sh->used -= en->size;
    statement_unref(en->s);
    free(en);
}

prepared_cache *prepared_cache_free(prepared_cache *c)
{
    if (!c)
        return NULL;
    for (unsigned i = 0; i < SHARDS; i++) {
        shard *sh = &c->shards[i];
        while (!list_empty(&sh->lru))
            entry_drop(sh, container_of(sh->lru.next, entry, link));
        map_done(&sh->by_id);
        free(sh->reservations);
        pthread_mutex_destroy(&sh->lock);
    }
    free(c);
    return NULL;
}

/* Ids are hashes: any byte will do. */
static shard *cache_shard(prepared_cache *c, bytes id)
{
    must(id.n);
    return &c->shards[id.p[0] % SHARDS];
}

statement *prepared_cache_get(prepared_cache *c, bytes id)
{
    shard *sh = cache_shard(c, id);
    statement *s = NULL;
    pthread_mutex_lock(&sh->lock);
    entry *en = map_get(&sh->by_id, id);
    if (en) {
        list_remove(&en->link);
        list_push(&sh->lru, &en->link);
        s = statement_ref(en->s);
    }
    pthread_mutex_unlock(&sh->lock);
    return s;
}

static void entry_add(prepared_cache *c, shard *sh, bytes id, statement *s)
{
    entry *en = xzalloc(sizeof *en);
    must(id.n <= sizeof en->id_bytes);
    en->s = statement_ref(s);
    en->id = bytes_of(memcpy(en->id_bytes, id.p, id.n), id.n);
    en->size = s->arena.used + sizeof *en;
    map_put(&sh->by_id, en->id, en);
    list_push(&sh->lru, &en->link);
    sh->used += en->size;
    for (; sh->used > c->shard_max && sh->lru.next != &en->link; sh->evicted++)
        entry_drop(sh, container_of(sh->lru.next, entry, link));
}

/* Each statement could otherwise keep another version of the schema in memory. */
static void release_other_schemas(prepared_cache *c, const schema *current)
{
    for (shard *sh = c->shards; sh < c->shards + SHARDS; sh++) {
        pthread_mutex_lock(&sh->lock);
        for (list *l = sh->lru.next; l != &sh->lru; l = l->next) {
            entry *en = container_of(l, entry, link);
            statement *old = en->s;
            if (old->schema && schema_identity(old->schema) != current) {
                en->s = statement_without_plan(old);
                statement_unref(old);
            }
        }
        pthread_mutex_unlock(&sh->lock);
    }
}

bool prepared_cache_put(prepared_cache *c, bytes id, statement *s)
{
    const schema *current = s->schema ? schema_identity(s->schema) : NULL;
    if (current && atomic_exchange(&c->schema, current) != current)
        release_other_schemas(c, current);
    shard *sh = cache_shard(c, id);
    pthread_mutex_lock(&sh->lock);
    entry *old = map_get(&sh->by_id, id);
    bool available = !old || bytes_eq(old->s->ast->text, s->ast->text);
    if (!old || memcmp(old->s->promised, s->promised, sizeof s->promised) != 0)
        c->changes++;
    if (old && available)
        entry_drop(sh, old);
    if (available)
        entry_add(c, sh, id, s);
    pthread_mutex_unlock(&sh->lock);
    return available;
}

/* The slot that has the id, or a free one. */
static reservation *find_reservation(shard *sh, uint32_t id)
{
    if (!sh->reservations || sh->n_reservations == RESERVATION_SLOTS / 2) {
        free(sh->reservations);
        sh->reservations = xzalloc(RESERVATION_SLOTS * sizeof *sh->reservations);
        sh->n_reservations = 0;
    }
    for (uint32_t i = id / SHARDS;; i++) {
        reservation *at = &sh->reservations[i % RESERVATION_SLOTS];
        if (!at->fingerprint || at->id == id)
            return at;
    }
}

bool prepared_cache_reserve(prepared_cache *c, uint32_t id, uint32_t fingerprint)
{
    shard *sh = &c->shards[id % SHARDS];
    fingerprint |= 1;
    pthread_mutex_lock(&sh->lock);
    reservation *at = find_reservation(sh, id);
    if (!at->fingerprint) {
        *at = (reservation){id, fingerprint};
        sh->n_reservations++;
    }
    bool ours = at->fingerprint == fingerprint;
    pthread_mutex_unlock(&sh->lock);
    return ours;
}

void prepared_cache_drop(prepared_cache *c, bytes id)
{
    shard *sh = cache_shard(c, id);
    pthread_mutex_lock(&sh->lock);
    entry *en = map_get(&sh->by_id, id);
    if (en) {
        entry_drop(sh, en);
        c->changes++;
    }
    pthread_mutex_unlock(&sh->lock);
}

uint64_t prepared_cache_changes(const prepared_cache *c)
{
    return c->changes;
}

void prepared_cache_count(prepared_cache *c, uint64_t *ret_n, uint64_t *ret_evicted)
{
    *ret_n = *ret_evicted = 0;
    for (unsigned i = 0; i < SHARDS; i++) {
        shard *sh = &c->shards[i];
        pthread_mutex_lock(&sh->lock);
        *ret_n += sh->by_id.n;
        *ret_evicted += sh->evicted;
        pthread_mutex_unlock(&sh->lock);
    }
}

void prepared_cache_walk(prepared_cache *c, void (*fn)(void *arg, const statement *s), void *arg)
{
    for (unsigned i = 0; i < SHARDS; i++) {
        shard *sh = &c->shards[i];
        pthread_mutex_lock(&sh->lock);
        for (list *l = sh->lru.next; l != &sh->lru; l = l->next)
            fn(arg, container_of(l, entry, link)->s);
        pthread_mutex_unlock(&sh->lock);
    }
}
