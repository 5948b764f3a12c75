/* resident_filter.c: see resident_filter.h.
 *
 * A section's last byte holds its number of probes, as in the file, and is not inverted. It is zero
 * until the section is stored.
 */
#include "storage/sstable/resident_filter.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/alloc.h"
#include "storage/sstable/bloom.h"

enum { MAPPED_MIN = 16 << 10 };

size_t resident_filter_size(uint64_t filter_bytes)
{
    if (filter_bytes < MAPPED_MIN)
        return filter_bytes;
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    return (filter_bytes + page_bytes - 1) / page_bytes * page_bytes;
}

bool resident_filter_is_evictable(const resident_filter *f)
{
    return f->size >= MAPPED_MIN;
}

/* Maps zeroed memory without huge pages, or returns NULL. A huge page could span two filters, and
 * bring back the memory of an evicted one. */
static void *map_zeros(size_t size)
{
    void *p = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED)
        return NULL;
    madvise(p, size, MADV_NOHUGEPAGE);
    return p;
}

bool resident_filter_begin(resident_filter *f, uint64_t filter_bytes)
{
    f->size = resident_filter_size(filter_bytes);
    if (!f->memory)
        f->memory = resident_filter_is_evictable(f) ? map_zeros(f->size) : xzalloc(f->size);
    atomic_store_explicit(&f->bits, f->memory, memory_order_release);
    return f->memory;
}

void resident_filter_store(resident_filter *f, uint32_t at, bytes filter)
{
    uint32_t probes = bloom_of(filter).probes;
    if (probes == 0)
        return;
    _Atomic uint8_t *to = f->memory + at;
    for (size_t i = 0; i < filter.n - 1; i++)
        atomic_store_explicit(&to[i], (uint8_t)~filter.p[i], memory_order_relaxed);
    atomic_store_explicit(&to[filter.n - 1], (uint8_t)probes, memory_order_release);
}

void resident_filter_evict(resident_filter *f)
{
    atomic_store(&f->bits, NULL);
    madvise((void *)f->memory, f->size, MADV_DONTNEED);
}

void resident_filter_done(resident_filter *f)
{
    if (f->memory && resident_filter_is_evictable(f))
        munmap((void *)f->memory, f->size);
    else
        free((void *)f->memory);
}

static uint32_t probes_of(const _Atomic uint8_t *bits, filter_span s)
{
    return bits && s.n ? atomic_load_explicit(&bits[s.at + s.n - 1], memory_order_acquire) : 0;
}

bool resident_filter_has_section(const resident_filter *f, filter_span s)
{
    return probes_of(atomic_load_explicit(&f->bits, memory_order_acquire), s) > 0;
}

filter_answer resident_filter_probe(const resident_filter *f, filter_span s, uint32_t hash)
{
    const _Atomic uint8_t *bits = atomic_load_explicit(&f->bits, memory_order_acquire);
    uint32_t probes = probes_of(bits, s);
    if (probes == 0)
        return FILTER_NOT_RESIDENT;
    return bloom_inverse_may_have(bits + s.at, (s.n - 1) * 8, probes, hash) ? FILTER_MAYBE
                                                                            : FILTER_ABSENT;
}

bool resident_filter_prefetch(const resident_filter *f, filter_span s, uint32_t hash)
{
    const uint8_t *bits = (const uint8_t *)atomic_load_explicit(&f->bits, memory_order_relaxed);
    if (!bits)
        return false;
    bloom_prefetch(&(bloom){bits + s.at, (s.n - 1) * 8, UINT32_MAX}, hash);
    __builtin_prefetch(bits + s.at + s.n - 1);
    return true;
}
