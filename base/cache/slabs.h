/* slabs.h: blocks of one size, cut from huge pages.
 *
 * Much memory that is read in no order costs a processor less in few large pages than in many small
 * ones. A page that nobody uses is kept for the next who needs one, for the system would have to
 * fill a fresh one with zeros; but the system may have its memory when it runs short. Where it has
 * no huge pages, these are small ones.
 *
 * Owner:  embeds; whoever takes a block gives it back. Thread: any.
 * Errors: none; memory that cannot be had aborts.
 */
#pragma once
#include <pthread.h>

#include "base/list.h"

enum { SLAB_BYTES = 2 << 20, SLAB_BLOCK = 256 << 10 };

typedef struct slabs {
    pthread_mutex_t lock;
    list open;   /* with free blocks and others */
    list unused; /* with free blocks only */
} slabs;

typedef struct slab slab;

void slabs_init(slabs *s);
void slabs_done(slabs *s);
/* SLAB_BLOCK bytes, as the system or the last owner left them. *ret goes with them to slab_give. */
void *slabs_take(slabs *s, slab **ret);
void slab_give(slab *from, void *block);
