#include "base/cache/slabs.h"

#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/alloc.h"
#include "base/must.h"

enum { BLOCKS = SLAB_BYTES / SLAB_BLOCK, ALL_FREE = (1 << BLOCKS) - 1, UNUSED_MARK = 1 };

struct slab {
    list link; /* of slabs.open or slabs.unused */
    slabs *of;
    uint8_t *at;
    unsigned free; /* a bit for each block */
};

void slabs_init(slabs *s)
{
    pthread_mutex_init(&s->lock, NULL);
    list_init(&s->open);
    list_init(&s->unused);
}

void slabs_done(slabs *s)
{
    must(list_empty(&s->open));
    while (!list_empty(&s->unused)) {
        slab *b = container_of(list_pop(&s->unused), slab, link);
        munmap(b->at, SLAB_BYTES);
        free(b);
    }
    pthread_mutex_destroy(&s->lock);
}

/* A huge page begins at a multiple of its size: what is mapped before and behind it goes. */
static uint8_t *map_page(void)
{
    uint8_t *p =
        mmap(NULL, 2 * SLAB_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    must(p != MAP_FAILED);
    size_t before = -(uintptr_t)p & (SLAB_BYTES - 1);
    if (before)
        munmap(p, before);
    munmap(p + before + SLAB_BYTES, SLAB_BYTES - before);
    madvise(p + before, SLAB_BYTES, MADV_HUGEPAGE); /* refused: then it is of small ones */
    return p + before;
}

static slab *slab_new(slabs *s)
{
    slab *b = xmalloc(sizeof *b);
    *b = (slab){.of = s, .at = map_page(), .free = ALL_FREE};
    return b;
}

/* Prepares an unused slab for reuse. If the system has reclaimed it, it reads as zeros and would
 * get small pages from then on, so it is mapped again. */
static slab *slab_reuse(slab *b)
{
    if (*b->at != UNUSED_MARK) {
        munmap(b->at, SLAB_BYTES);
        b->at = map_page();
    }
    return b;
}

/* Returns a slab with free blocks. One that is partly used comes first. */
static slab *slab_open(slabs *s)
{
    if (list_empty(&s->open)) {
        list *kept = list_pop(&s->unused);
        slab *b = kept ? slab_reuse(container_of(kept, slab, link)) : slab_new(s);
        list_push(&s->open, &b->link);
    }
    return container_of(s->open.next, slab, link);
}

void *slabs_take(slabs *s, slab **ret)
{
    pthread_mutex_lock(&s->lock);
    slab *b = slab_open(s);
    unsigned i = (unsigned)__builtin_ctz(b->free);
    b->free &= ~(1u << i);
    if (!b->free)
        list_remove(&b->link);
    pthread_mutex_unlock(&s->lock);
    *ret = b;
    return b->at + i * SLAB_BLOCK;
}

void slab_give(slab *b, void *block)
{
    slabs *s = b->of;
    pthread_mutex_lock(&s->lock);
    if (!b->free)
        list_push(&s->open, &b->link);
    b->free |= 1u << (unsigned)(((uint8_t *)block - b->at) / SLAB_BLOCK);
    if (b->free == ALL_FREE) {
        list_remove(&b->link);
        *b->at = UNUSED_MARK;
        madvise(b->at, SLAB_BYTES, MADV_FREE); /* refused: then it keeps its memory */
        list_push(&s->unused, &b->link);
    }
    pthread_mutex_unlock(&s->lock);
}
