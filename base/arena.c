#include "base/arena.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/cache/slabs.h"
#include "base/errors.h"

enum { KEPT_MAX = 16 };

struct arena_chunk {
    arena_chunk *next;
    size_t size; /* of data */
    slab *slab;  /* it is a block of; NULL: the heap's */
    uint8_t data[] __attribute__((aligned(16)));
};

void arena_init(arena *a, size_t first_size)
{
    arena_init_chunks(a, first_size, 1 << 20);
}

void arena_init_chunks(arena *a, size_t first_size, size_t chunk_max)
{
    *a = (arena){.first_size = first_size < 64 ? 64 : first_size, .chunk_max = chunk_max};
}

void arena_init_shared(arena *a, size_t first_size)
{
    arena_init(a, first_size);
    a->shared = true;
}

/* Moves the charge for the chunks to an account, or to none, and takes over its reference. */
static void move_charge(arena *a, memory_account *to)
{
    account_release(a->account, a->used);
    account_unref(a->account);
    a->account = to;
    account_charge(to, a->used);
}

void arena_share(arena *a)
{
    move_charge(a, NULL);
    a->shared = true;
}

void arena_open_account(arena *a, memory_budget *budget)
{
    move_charge(a, account_new(budget));
}

/* Counts n more bytes of chunks. The running request pays if no account does yet. */
static void add_used(arena *a, size_t n)
{
    if (!a->account && arena_account(a))
        move_charge(a, account_ref(account_running));
    a->used += n;
    account_charge(a->account, n);
}

static void chunk_free(arena_chunk *c)
{
    if (c->slab)
        slab_give(c->slab, c);
    else
        free(c);
}

void arena_done(arena *a)
{
    while (a->chunks) {
        arena_chunk *c = a->chunks;
        a->chunks = c->next;
        chunk_free(c);
    }
    if (a->account)
        move_charge(a, NULL);
    a->at = a->end = NULL;
    a->used = 0;
}

void arena_reset(arena *a)
{
    arena_chunk *c = a->chunks; /* the newest is the largest */
    if (!c)
        return;
    while (c->next && c->size > KEPT_MAX * a->first_size) {
        arena_chunk *next = c->next;
        chunk_free(c);
        c = next;
    }
    while (c->next) {
        arena_chunk *next = c->next->next;
        chunk_free(c->next);
        c->next = next;
    }
    a->chunks = c;
    if (a->used != c->size)
        account_release(a->account, a->used - c->size);
    a->used = c->size;
    a->at = c->data;
    a->end = c->data + c->size;
}

/* Behind the newest chunk, which goes on being filled. */
void arena_adopt(arena *a, arena *from)
{
    arena_chunk *oldest = from->chunks;
    if (!oldest)
        return;
    while (oldest->next)
        oldest = oldest->next;
    if (a->chunks) {
        oldest->next = a->chunks->next;
        a->chunks->next = from->chunks;
    } else {
        a->chunks = from->chunks;
        a->at = from->at;
        a->end = from->end;
    }
    size_t used = from->used;
    from->chunks = NULL;
    arena_done(from);
    add_used(a, used);
}

static arena_chunk *chunk_new(const arena *a, size_t all)
{
    slab *from = NULL;
    arena_chunk *c =
        a->slabs && all == SLAB_BLOCK ? slabs_take(a->slabs, &from) : (arena_chunk *)xmalloc(all);
    *c = (arena_chunk){.size = all - sizeof *c, .slab = from};
    return c;
}

void *arena_alloc_slow(arena *a, size_t n)
{
    arena_chunk *c; /* all of it is a power of two, for malloc rounds up what is a little more */
    size_t all = a->chunks ? 2 * (sizeof *c + a->chunks->size) : a->first_size;
    if (all > a->chunk_max)
        all = a->chunk_max;
    if (all < sizeof *c + n)
        all = sizeof *c + n;
    c = chunk_new(a, all);
    c->next = a->chunks;
    a->chunks = c;
    add_used(a, c->size);
    a->at = c->data + n;
    a->end = c->data + c->size;
    return c->data;
}

bytes arena_copy(arena *a, bytes b)
{
    if (!b.p)
        return b;
    uint8_t *p = arena_alloc(a, b.n);
    put_bytes(p, b);
    return bytes_of(p, b.n);
}

bytes arena_join(arena *a, bytes first, bytes second)
{
    uint8_t *p = arena_alloc(a, first.n + second.n);
    put_bytes(put_bytes(p, first), second);
    return bytes_of(p, first.n + second.n);
}

bytes arena_be(arena *a, uint64_t v, size_t size)
{
    uint8_t *p = arena_alloc(a, 8);
    put_be64(p, v);
    return bytes_of(p + 8 - size, size);
}

bytes arena_double(arena *a, double v)
{
    uint64_t bits;
    memcpy(&bits, &v, sizeof bits);
    return arena_be(a, bits, sizeof bits);
}

bytes arena_float(arena *a, float v)
{
    uint32_t bits;
    memcpy(&bits, &v, sizeof bits);
    return arena_be(a, bits, sizeof bits);
}

char *arena_str(arena *a, bytes b)
{
    char *s = arena_alloc(a, b.n + 1);
    if (b.n)
        memcpy(s, b.p, b.n);
    s[b.n] = 0;
    return s;
}

char *arena_strdup(arena *a, const char *s)
{
    return arena_str(a, bytes_str(s));
}

char *arena_vprintf(arena *a, const char *fmt, va_list ap)
{
    va_list again;
    char first[256]; /* most texts fit, and are formatted only once */
    va_copy(again, ap);
    int n = vsnprintf(first, sizeof first, fmt, ap);
    char *s = arena_alloc(a, (size_t)n + 1);
    if ((size_t)n < sizeof first)
        memcpy(s, first, (size_t)n + 1);
    else
        vsnprintf(s, (size_t)n + 1, fmt, again);
    va_end(again);
    return s;
}

char *arena_printf(arena *a, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    char *s = arena_vprintf(a, fmt, ap);
    va_end(ap);
    return s;
}

const char *arena_add_to_message(arena *a, const char *list, const char *item)
{
    const size_t most = sizeof(err_info){0}.text;
    return strnlen(list, most) == most ? list
           : *list                     ? arena_printf(a, "%s, %s", list, item)
                                       : item;
}
