/* bloom.h: a bloom filter that is identical to LevelDB's, bit for bit.
 *
 * A filter is an array of bits, followed by one byte with the number of bits that each key sets.
 *
 * Thread: pure functions.
 */
#pragma once
#include <stdatomic.h>

#include "base/buf.h"

uint32_t bloom_hash(bytes key);
/* Appends the filter of n keys, given by their hashes. */
void bloom_build(const uint32_t *hashes, size_t n, unsigned bits_per_key, buf *out);

/* A filter prepared for lookups. It holds the number of probes, because reading that from the
 * filter's last byte would cost one more cache miss. */
typedef struct bloom {
    const uint8_t *bits; /* borrowed */
    uint32_t n_bits, probes;
} bloom;
/* A malformed filter matches every key. */
bloom bloom_of(bytes filter);
/* Prefetches the bits of the first probes, which rule out most absent keys. */
void bloom_prefetch(const bloom *b, uint32_t hash);
bool bloom_may_have(const bloom *b, uint32_t hash);
/* Whether a bloom filter whose bits are stored inverted may contain the key with this hash. Another
 * thread may be writing the filter. */
bool bloom_inverse_may_have(const _Atomic uint8_t *bits, uint32_t n_bits, uint32_t probes,
                            uint32_t hash);
