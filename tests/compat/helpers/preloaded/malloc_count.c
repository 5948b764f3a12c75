/* Preloaded into a daemon: counts allocations in a file that the test maps as well. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static _Atomic unsigned long *counter;
/* The allocator behind this one, whichever the daemon is linked with. */
static void *(*next_malloc)(size_t n), *(*next_calloc)(size_t n, size_t m);
static void *(*next_realloc)(void *p, size_t n);

static void count(void)
{
    if (counter)
        atomic_fetch_add(counter, 1);
}

static void *next(const char *name)
{
    return dlsym(RTLD_NEXT, name);
}

void *malloc(size_t n)
{
    count();
    if (!next_malloc)
        next_malloc = (void *(*)(size_t))next("malloc");
    return next_malloc(n);
}

/* dlsym may ask for memory itself, which it keeps. */
static void *early_calloc(size_t n, size_t m)
{
    static char room[4096];
    static size_t used;
    size_t size = (n * m + 15) & ~(size_t)15;
    if (used + size > sizeof room)
        abort();
    used += size;
    return room + used - size;
}

void *calloc(size_t n, size_t m)
{
    static _Thread_local bool looking;
    count();
    if (looking)
        return early_calloc(n, m);
    if (!next_calloc) {
        looking = true;
        next_calloc = (void *(*)(size_t, size_t))next("calloc");
        looking = false;
    }
    return next_calloc(n, m);
}

void *realloc(void *p, size_t n)
{
    count();
    if (!next_realloc)
        next_realloc = (void *(*)(void *, size_t))next("realloc");
    return next_realloc(p, n);
}

__attribute__((constructor)) static void start(void)
{
    const char *path = getenv("MALLOC_COUNT_FILE");
    int fd = path ? open(path, O_RDWR) : -1;
    void *p = fd >= 0 ? mmap(NULL, sizeof *counter, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0)
                      : MAP_FAILED;
    if (p != MAP_FAILED)
        counter = p;
}
