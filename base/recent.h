/* recent.h: the newest RECENT_MAX entries of something, in memory.
 *
 * Owner:  embedded; it copies its entries, which must not point to memory that may be freed.
 * Thread: any.
 */
#pragma once
#include <pthread.h>

#include "base/arena.h"

enum { RECENT_MAX = 100 };

typedef struct recent {
    pthread_mutex_t lock;
    uint64_t added;
    bytes entries[RECENT_MAX];
} recent;

void recent_init(recent *r);
void recent_done(recent *r);
void recent_add(recent *r, const void *entry, size_t size);
/* Copies the entries into the arena, newest first, and returns their number. */
unsigned recent_list(recent *r, arena *a, const void *ret[RECENT_MAX]);
