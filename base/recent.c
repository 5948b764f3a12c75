#include "base/recent.h"

#include <stdlib.h>

#include "base/alloc.h"

void recent_init(recent *r)
{
    *r = (recent){0};
    pthread_mutex_init(&r->lock, NULL);
}

void recent_done(recent *r)
{
    for (unsigned i = 0; i < RECENT_MAX; i++)
        free((void *)r->entries[i].p);
    pthread_mutex_destroy(&r->lock);
}

void recent_add(recent *r, const void *entry, size_t size)
{
    bytes copy = bytes_of(memcpy(xzalloc(size), entry, size), size);
    pthread_mutex_lock(&r->lock);
    bytes *slot = &r->entries[r->added++ % RECENT_MAX], oldest = *slot;
    *slot = copy;
    pthread_mutex_unlock(&r->lock);
    free((void *)oldest.p);
}

unsigned recent_list(recent *r, arena *a, const void *ret[RECENT_MAX])
{
    unsigned n = 0;
    pthread_mutex_lock(&r->lock);
    for (; n < RECENT_MAX && n < r->added; n++) {
        bytes entry = r->entries[(r->added - 1 - n) % RECENT_MAX];
        ret[n] = memcpy(arena_alloc(a, entry.n), entry.p, entry.n);
    }
    pthread_mutex_unlock(&r->lock);
    return n;
}
