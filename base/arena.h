/* arena.h: bump allocation for things that die together (a request, a statement, a snapshot).
 *
 * Owner:  embeds; arena_done() frees all. arena_reset() keeps one chunk for the next use, of up to
 *         16 times the first one's size.
 * Budget: an arena that grows while a request runs is charged to that request's account
 *         (memory_budget.h), unless it is shared. It keeps the account until arena_done().
 * Thread: one at a time.
 * Errors: none; memory that cannot be had aborts (alloc.h).
 */
#pragma once
#include <stdarg.h>
#include <stddef.h>

#include "base/bytes.h"
#include "base/memory_budget.h"

typedef struct arena_chunk arena_chunk;
struct slabs;

typedef struct arena {
    uint8_t *at, *end;       /* free space in the newest chunk */
    arena_chunk *chunks;     /* newest first */
    size_t first_size;       /* size of the first chunk, bytes */
    size_t chunk_max;        /* chunks double up to it */
    size_t used;             /* bytes of all chunks */
    struct slabs *slabs;     /* where chunks of SLAB_BLOCK come from; NULL: all are the heap's */
    memory_account *account; /* a reference; is charged for the chunks. NULL: none so far */
    bool shared;             /* is never charged */
} arena;

void arena_init(arena *a, size_t first_size);
/* With chunks that grow no larger than so (else 1 MiB), unless one thing is. */
void arena_init_chunks(arena *a, size_t first_size, size_t chunk_max);
/* For state of the node that a request may grow and that outlives the request, such as a schema or
 * a memtable. No request pays for it, so its owner must bound it. */
void arena_init_shared(arena *a, size_t first_size);
void arena_done(arena *a);
void arena_reset(arena *a);
/* What was allocated in `from` lives as long as `a` from now on; `from` is empty. */
void arena_adopt(arena *a, arena *from);
/* Releases the arena's charge and makes it shared. */
void arena_share(arena *a);
/* For the arena that holds a request itself: moves its charge to a new account of the budget. */
void arena_open_account(arena *a, memory_budget *budget);

/* The account that the arena's next chunk will be charged to; NULL: none. */
static inline memory_account *arena_account(const arena *a)
{
    return a->account || a->shared ? a->account : account_running;
}

/* For loops that cannot wait: whether the request that pays for the arena has passed its limit. */
static inline bool arena_is_over_limit(const arena *a)
{
    return a->account && account_exceeds(a->account, 0);
}

void *arena_alloc_slow(arena *a, size_t n);

/* 8-byte aligned, not zeroed. */
static inline void *arena_alloc(arena *a, size_t n)
{
    n = (n + 7 + !n) & ~(size_t)7; /* nothing has an address, too */
    if (__builtin_expect((size_t)(a->end - a->at) < n, 0))
        return arena_alloc_slow(a, n);
    void *p = a->at;
    a->at += n;
    return p;
}

static inline void *arena_zalloc(arena *a, size_t n)
{
    return memset(arena_alloc(a, n), 0, n);
}

#define arena_new(a, type) ((type *)arena_zalloc((a), sizeof(type)))
#define arena_array(a, type, n) ((type *)arena_zalloc((a), sizeof(type) * (size_t)(n)))

/* An array of n elements of that size that grows by one at a time: room for one more. The array
 * doubles whenever n is a power of 2, so n must count up from 0 (p NULL). */
static inline void *arena_grow(arena *a, void *p, uint32_t n, size_t size)
{
    if (n & (n - 1))
        return p;
    void *fresh = arena_alloc(a, (n ? 2 * (size_t)n : 1) * size);
    return n ? memcpy(fresh, p, n * size) : fresh;
}
/* Appends a zeroed element to the array p of n elements, with arena_grow. Updates p and n, and
 * returns the element. */
#define array_add(a, p, n)                                                                         \
    ((p) = arena_grow((a), (p), (n), sizeof *(p)),                                                 \
     (__typeof__(p))memset(&(p)[(n)++], 0, sizeof *(p)))

/* Copies; null stays null. */
bytes arena_copy(arena *a, bytes b);
bytes arena_join(arena *a, bytes first, bytes second);
/* Big-endian values, as CQL serializes numbers. size: the lowest 1 to 8 bytes of v. */
bytes arena_be(arena *a, uint64_t v, size_t size);
bytes arena_double(arena *a, double v);
bytes arena_float(arena *a, float v);
/* NUL-terminated copies. */
char *arena_str(arena *a, bytes b);
char *arena_strdup(arena *a, const char *s);
char *arena_printf(arena *a, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Adds an item to a comma-separated list for an error message; an empty list is "". The list stops
 * growing at the length of a message, so many items cost linear time and memory. */
const char *arena_add_to_message(arena *a, const char *list, const char *item);
char *arena_vprintf(arena *a, const char *fmt, va_list ap);
