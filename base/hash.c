#include "base/hash.h"

#include <libdeflate.h>
#include <nettle/md5.h>
#include <nettle/sha2.h>
#define XXH_INLINE_ALL
#include <xxhash.h>
#ifdef __aarch64__
#include <arm_acle.h>
#include <sys/auxv.h>
#endif

static uint64_t rotl(uint64_t x, int r)
{
    return (x << r) | (x >> (64 - r));
}

static uint64_t mix(uint64_t k)
{
    k ^= k >> 33;
    k *= 0xff51afd7ed558ccdULL;
    k ^= k >> 33;
    k *= 0xc4ceb9fe1a85ec53ULL;
    k ^= k >> 33;
    return k;
}

static uint64_t le64(const uint8_t *p)
{
    uint64_t v;
    memcpy(&v, p, 8);
    return v;
}

static const uint64_t C1 = 0x87c37b91114253d5ULL, C2 = 0x4cf5ad432745937fULL;

void hash_murmur3(bytes b, uint64_t ret[2])
{
    uint64_t h1 = 0, h2 = 0;
    size_t blocks = b.n / 16;
    for (size_t i = 0; i < blocks; i++) {
        uint64_t k1 = le64(b.p + i * 16), k2 = le64(b.p + i * 16 + 8);
        h1 ^= rotl(k1 * C1, 31) * C2;
        h1 = (rotl(h1, 27) + h2) * 5 + 0x52dce729;
        h2 ^= rotl(k2 * C2, 33) * C1;
        h2 = (rotl(h2, 31) + h1) * 5 + 0x38495ab5;
    }
    uint64_t k1 = 0, k2 = 0;
    for (size_t i = b.n; i > blocks * 16; i--) {
        size_t at = (i - 1) & 15;
        uint64_t c = (uint64_t)(int64_t)(int8_t)b.p[i - 1]; /* sign-extended, as in Java */
        if (at >= 8)
            k2 ^= c << ((at - 8) * 8);
        else
            k1 ^= c << (at * 8);
    }
    if ((b.n & 15) > 8)
        h2 ^= rotl(k2 * C2, 33) * C1;
    if (b.n & 15)
        h1 ^= rotl(k1 * C1, 31) * C2;
    h1 ^= b.n;
    h2 ^= b.n;
    h1 += h2;
    h2 += h1;
    h1 = mix(h1);
    h2 = mix(h2);
    h1 += h2;
    h2 += h1;
    ret[0] = h1;
    ret[1] = h2;
}

void hash_md5(bytes b, uint8_t ret[16])
{
    struct md5_ctx x;
    md5_init(&x);
    md5_update(&x, b.n, b.p);
    md5_digest(&x, MD5_DIGEST_SIZE, ret);
}

void hash_sha256(bytes b, uint8_t ret[32])
{
    struct sha256_ctx x;
    sha256_init(&x);
    sha256_update(&x, b.n, b.p);
    sha256_digest(&x, SHA256_DIGEST_SIZE, ret);
}

void hash_xxh128(bytes b, uint8_t ret[16])
{
    XXH128_canonical_t sum;
    XXH128_canonicalFromHash(&sum, XXH3_128bits(b.p, b.n));
    memcpy(ret, sum.digest, sizeof sum.digest);
}

uint32_t hash_crc32(uint32_t crc, bytes b)
{
    return b.n ? libdeflate_crc32(crc, b.p, b.n) : crc;
}

/* Each table has what one half of a byte adds. */
static uint32_t crc32c_by_table(uint32_t crc, bytes b)
{
    static const uint32_t low[16] = {0x00000000, 0xf26b8303, 0xe13b70f7, 0x1350f3f4,
                                     0xc79a971f, 0x35f1141c, 0x26a1e7e8, 0xd4ca64eb,
                                     0x8ad958cf, 0x78b2dbcc, 0x6be22838, 0x9989ab3b,
                                     0x4d43cfd0, 0xbf284cd3, 0xac78bf27, 0x5e133c24};
    static const uint32_t high[16] = {0x00000000, 0x105ec76f, 0x20bd8ede, 0x30e349b1,
                                      0x417b1dbc, 0x5125dad3, 0x61c69362, 0x7198540d,
                                      0x82f63b78, 0x92a8fc17, 0xa24bb5a6, 0xb21572c9,
                                      0xc38d26c4, 0xd3d3e1ab, 0xe330a81a, 0xf36e6f75};
    for (size_t i = 0; i < b.n; i++) {
        uint8_t x = (uint8_t)crc ^ b.p[i];
        crc = low[x & 15] ^ high[x >> 4] ^ crc >> 8;
    }
    return crc;
}

#ifdef __x86_64__
__attribute__((target("sse4.2"))) static uint32_t crc32c_by_instruction(uint32_t crc, bytes b)
{
    uint64_t sum = crc, word;
    size_t i = 0;
    for (; i + 8 <= b.n; i += 8) {
        memcpy(&word, b.p + i, 8);
        sum = __builtin_ia32_crc32di(sum, word);
    }
    for (; i < b.n; i++)
        sum = __builtin_ia32_crc32qi((uint32_t)sum, b.p[i]);
    return (uint32_t)sum;
}
#elif defined(__aarch64__)
__attribute__((target("+crc"))) static uint32_t crc32c_by_instruction(uint32_t crc, bytes b)
{
    size_t i = 0;
    for (; i + 8 <= b.n; i += 8)
        crc = __crc32cd(crc, le64(b.p + i));
    for (; i < b.n; i++)
        crc = __crc32cb(crc, b.p[i]);
    return crc;
}
#endif

uint32_t hash_crc32c(uint32_t crc, bytes b)
{
#ifdef __x86_64__
    if (__builtin_cpu_supports("sse4.2"))
        return ~crc32c_by_instruction(~crc, b);
#elif defined(__aarch64__)
    if (getauxval(AT_HWCAP) & HWCAP_CRC32)
        return ~crc32c_by_instruction(~crc, b);
#endif
    return ~crc32c_by_table(~crc, b);
}

uint64_t hash_fast(bytes b)
{
    uint64_t h = b.n * 0x9e3779b97f4a7c15ULL;
    size_t i = 0;
    for (; i + 8 <= b.n; i += 8)
        h = mix(h ^ le64(b.p + i));
    uint64_t tail = 0;
    if (i < b.n)
        memcpy(&tail, b.p + i, b.n - i);
    return mix(h ^ tail);
}

uint64_t hash_seeded(bytes b, uint64_t seed)
{
    return XXH3_64bits_withSeed(b.p, b.n, seed);
}
