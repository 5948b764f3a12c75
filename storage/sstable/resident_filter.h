/* resident_filter.h: a copy in memory of the bloom filters of all sections of one SSTable.
 *
 * The bits are stored inverted, so memory that holds zeros rules out no key. Eviction returns the
 * memory to the system but keeps its addresses, which then read as zeros. A probe therefore needs
 * no lock and writes nothing: one that overlaps a load or an eviction can only give a false
 * positive.
 *
 * Owner:  embedded; a zeroed struct is not resident. resident_filter_done, after the last probe.
 * Thread: any thread probes. The page cache begins and evicts under its lock, and one loader
 *         stores.
 */
#pragma once
#include <stdatomic.h>

#include "base/bytes.h"
#include "base/list.h"

/* Orders filters for eviction. Filters of larger runs go first, because they take the most memory
 * for each probe. Among runs of about the same size, the older go first. */
typedef struct filter_rank {
    int size_class;
    int64_t max_timestamp;
} filter_rank;

typedef struct resident_filter {
    _Atomic(_Atomic uint8_t *) bits; /* `memory` while the filter is resident; else NULL */
    _Atomic uint8_t *memory;
    size_t size; /* of `memory` */
    filter_rank rank;
    list link; /* in the page cache, if is_listed */
    bool is_listed;
} resident_filter;

/* Where one section's filter lies among those of its file. */
typedef struct filter_span {
    uint32_t at, n;
} filter_span;

/* Returns the memory needed to keep filter_bytes of filters resident. */
size_t resident_filter_size(uint64_t filter_bytes);
/* Makes the filter resident, with no section stored yet. Returns false if the system has no
 * memory. */
bool resident_filter_begin(resident_filter *f, uint64_t filter_bytes);
/* Copies a section's filter, whose checksum the caller has verified. */
void resident_filter_store(resident_filter *f, uint32_t at, bytes filter);
/* Whether the filter can be evicted. One of less than 16 KiB cannot, because it shares its memory
 * pages with other data. */
bool resident_filter_is_evictable(const resident_filter *f);
void resident_filter_evict(resident_filter *f);
void resident_filter_done(resident_filter *f);

static inline bool resident_filter_is_on(const resident_filter *f)
{
    return atomic_load_explicit(&f->bits, memory_order_relaxed);
}
bool resident_filter_has_section(const resident_filter *f, filter_span s);

typedef enum filter_answer { FILTER_ABSENT, FILTER_MAYBE, FILTER_NOT_RESIDENT } filter_answer;
/* Tests a key against one section's filter. `hash` is the key's bloom_hash. */
filter_answer resident_filter_probe(const resident_filter *f, filter_span s, uint32_t hash);
/* Prefetches the bits for a probe into the CPU's cache. Returns false if the filter is not
 * resident. */
bool resident_filter_prefetch(const resident_filter *f, filter_span s, uint32_t hash);
