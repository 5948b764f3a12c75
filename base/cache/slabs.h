/* slabs.h: blocks of one size, cut from huge pages.
 *
 * Random access to much memory is cheaper with a few large pages than with many small ones. An
 * unused page is kept for reuse, because the system would have to zero a new one. The system may
 * still reclaim it when memory is short. A system without huge pages provides small ones.
 *
 * Owner:  embedded. The caller of slabs_take returns the block with slab_give. Thread: any.
 * Errors: none; a failed allocation aborts the process.
 */
#pragma once
#include <pthread.h>

#include "base/list.h"

enum { SLAB_BYTES = 2 << 20, SLAB_BLOCK = 256 << 10 };

typedef struct slabs {
    pthread_mutex_t lock;
    list open;   /* slabs with both free and used blocks */
    list unused; /* slabs with only free blocks */
} slabs;

typedef struct slab slab;

void slabs_init(slabs *s);
void slabs_done(slabs *s);
/* Returns SLAB_BLOCK uninitialized bytes. Pass *ret to slab_give together with the block. */
void *slabs_take(slabs *s, slab **ret);
void slab_give(slab *from, void *block);
