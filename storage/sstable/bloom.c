/* bloom.c: see bloom.h. */
#include "storage/sstable/bloom.h"

enum { BITS_MIN = 64, PROBES_MAX = 30, FIRST_PROBES = 3 };

uint32_t bloom_hash(bytes key)
{
    const uint32_t factor = 0xc6a4a793;
    uint32_t h = 0xbc9f1d34 ^ (uint32_t)key.n * factor;
    size_t i = 0;
    for (; i + 4 <= key.n; i += 4) {
        h = (h + get_le32(key.p + i)) * factor;
        h ^= h >> 16;
    }
    if (i == key.n)
        return h;
    for (unsigned shift = 0; i < key.n; i++, shift += 8)
        h += (uint32_t)key.p[i] << shift;
    h *= factor;
    return h ^ h >> 24;
}

/* Each probe is so far behind the one before. */
static uint32_t probe_step(uint32_t hash)
{
    return hash >> 17 | hash << 15;
}

void bloom_build(const uint32_t *hashes, size_t n, unsigned bits_per_key, buf *out)
{
    unsigned probes = bits_per_key * 69 / 100; /* about ln 2 times the bits is best */
    probes = probes < 1 ? 1 : probes > PROBES_MAX ? PROBES_MAX : probes;
    size_t wanted = n * bits_per_key, size = ((wanted < BITS_MIN ? BITS_MIN : wanted) + 7) / 8;
    uint8_t *bits = memset(buf_reserve(out, size + 1), 0, size);
    for (size_t i = 0; i < n; i++) {
        uint32_t h = hashes[i], step = probe_step(h);
        for (unsigned k = 0; k < probes; k++, h += step) {
            size_t bit = h % (size * 8);
            bits[bit / 8] |= (uint8_t)(1 << bit % 8);
        }
    }
    bits[size] = (uint8_t)probes;
    out->n += size + 1;
}

bloom bloom_of(bytes filter)
{
    uint32_t probes = filter.n < 2 || filter.n > UINT32_MAX / 8 ? 0 : filter.p[filter.n - 1];
    return (bloom){filter.p, (uint32_t)(filter.n - 1) * 8, probes > PROBES_MAX ? 0 : probes};
}

void bloom_prefetch(const bloom *b, uint32_t hash)
{
    uint32_t step = probe_step(hash);
    for (unsigned k = 0; k < FIRST_PROBES && k < b->probes; k++, hash += step)
        __builtin_prefetch(b->bits + hash % b->n_bits / 8);
}

/* Whether a bit is set cannot be foretold: one branch after the first ones, none after the rest. */
bool bloom_may_have(const bloom *b, uint32_t hash)
{
    uint32_t step = probe_step(hash), all = 1;
    for (unsigned k = 0; k < b->probes && (k != FIRST_PROBES || all); k++, hash += step) {
        uint32_t bit = hash % b->n_bits;
        all &= b->bits[bit / 8] >> bit % 8;
    }
    return all;
}

bool bloom_inverse_may_have(const _Atomic uint8_t *bits, uint32_t n_bits, uint32_t probes,
                            uint32_t hash)
{
    uint32_t step = probe_step(hash), any = 0;
    for (unsigned k = 0; k < probes && (k != FIRST_PROBES || !(any & 1)); k++, hash += step) {
        uint32_t bit = hash % n_bits;
        any |= atomic_load_explicit(&bits[bit / 8], memory_order_relaxed) >> bit % 8;
    }
    return !(any & 1);
}
