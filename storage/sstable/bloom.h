/* bloom.h: which keys may be in a set: the filter of LevelDB, bit by bit.
 *
 * A filter is an array of bits and, in one more byte, how many of them each key sets.
 *
 * Thread: pure functions.
 */
#pragma once
#include "base/buf.h"

uint32_t bloom_hash(bytes key);
/* Appends the filter of n keys, given by their hashes. */
void bloom_build(const uint32_t *hashes, size_t n, unsigned bits_per_key, buf *out);

/* One to be asked: its last byte would be one more wait for memory. */
typedef struct bloom {
    const uint8_t *bits; /* borrowed */
    uint32_t n_bits, probes;
} bloom;
/* A filter that makes no sense has every key. */
bloom bloom_of(bytes filter);
/* Sends for the bits that tell of most keys that they are not there. */
void bloom_prefetch(const bloom *b, uint32_t hash);
bool bloom_may_have(const bloom *b, uint32_t hash);
