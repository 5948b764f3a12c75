/* number_column.c: see number_column.h. All arithmetic on integers wraps. */
#include "storage/sstable/block/number_column.h"

#include <math.h>
#include <sys/param.h>

enum {
    GROUP = 16,         /* the count of numbers that share a bit width */
    BITS_MAX = 56,      /* so that a number lies within one unaligned word */
    GROUP_VINTS = 0xfe, /* stored instead of a width: the group consists of vints */
    GROUP_WORDS = 64,
    VINTS_ABOVE_BITS = 12, /* for narrower numbers, vints save too little to be worth trying */
    METHOD_CONSTANT = 0,
    METHOD_OFFSETS = 1,
    METHOD_DIFFERENCES = 2,
    METHOD_DECIMALS = 3, /* plus the number of decimal places */
    PLACES_MAX = 15,
    SAMPLES = 8,
    ULPS_MAX = 2, /* the units in the last place by which a double may miss its decimal */
};

static const double powers_of_ten[PLACES_MAX + 1] = {1e0, 1e1, 1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                                     1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15};

static uint64_t unzigzag(uint64_t v)
{
    return v >> 1 ^ -(v & 1);
}

static unsigned bits_of(uint64_t v)
{
    return v ? 64 - (unsigned)__builtin_clzll(v) : 0;
}

/* ---- groups ---- */

static uint64_t bitwise_or(const uint64_t *v, size_t n)
{
    uint64_t all = 0;
    for (size_t i = 0; i < n; i++)
        all |= v[i];
    return all;
}

static size_t vint_bytes(const uint64_t *v, size_t n)
{
    size_t sum = n;
    for (size_t i = 0; i < n; i++)
        sum += (63 - (unsigned)__builtin_clzll(v[i] | 1)) * 37 >> 8; /* divides by 7 */
    return sum;
}

/* Chooses the shorter encoding for a group of n numbers, and sets *ret_bytes to its size. Returns
 * the group's first byte: its bit width, or GROUP_VINTS. Vints are shorter if a few numbers are
 * much larger than the rest. */
static unsigned choose_width(const uint64_t *v, size_t n, size_t *ret_bytes)
{
    unsigned bits = bits_of(bitwise_or(v, n));
    bits = bits > BITS_MAX ? GROUP_WORDS : bits;
    size_t packed = (n * bits + 7) / 8, vints = bits > VINTS_ABOVE_BITS ? vint_bytes(v, n) : packed;
    *ret_bytes = MIN(packed, vints);
    return vints < packed ? GROUP_VINTS : bits;
}

static void put_word(uint8_t *p, uint64_t v)
{
    put_be64(p, __builtin_bswap64(v));
}

static uint64_t get_word(const uint8_t *p)
{
    return __builtin_bswap64(get_be64(p));
}

static void pack_bits(uint8_t *p, const uint64_t *v, size_t n, unsigned bits)
{
    uint64_t word = 0;
    unsigned used = 0;
    for (size_t i = 0; i < n; i++) {
        word |= v[i] << used;
        used += bits;
        put_word(p, word);
        p += used / 8;
        word = used == 64 ? 0 : word >> (used & ~7u);
        used %= 8;
    }
}

static void put_groups(const uint64_t *v, size_t total, buf *out)
{
    for (const uint64_t *end = v + total; v < end;) {
        size_t n = MIN(GROUP, (size_t)(end - v)), size;
        unsigned width = choose_width(v, n, &size);
        uint8_t *p = buf_reserve(out, 1 + size + sizeof *v);
        *p++ = (uint8_t)width;
        if (width != GROUP_VINTS)
            pack_bits(p, v, n, width);
        for (size_t i = 0; width == GROUP_VINTS && i < n; i++)
            p = put_vint(p, v[i]);
        out->n += 1 + size;
        v += n;
    }
}

/* The parameters that turn stored numbers back into values. */
typedef struct scale {
    uint64_t base, factor, step;
} scale;

static inline uint64_t unscale(scale *s, uint64_t v, bool by_differences)
{
    return by_differences ? s->base += (unzigzag(v) + s->step) * s->factor
                          : s->base + v * s->factor;
}

/* Decodes `total` values from their groups. It is inline, so that each method gets its own
 * loops. */
static inline __attribute__((always_inline)) void take_groups(reader *r, scale s, uint64_t *v,
                                                              size_t total, bool by_differences)
{
    for (const uint64_t *end = v + total; v < end; v += MIN(GROUP, end - v)) {
        const size_t n = MIN(GROUP, (size_t)(end - v)), bits = rd_u8(r);
        if (bits == GROUP_VINTS) {
            for (size_t i = 0; i < n; i++)
                v[i] = unscale(&s, rd_vint(r), by_differences);
            continue;
        }
        r->bad |= bits > BITS_MAX && bits != GROUP_WORDS;
        const uint8_t *p = rd_take(r, (n * bits + 7) / 8).p;
        if (r->bad)
            return;
        const uint64_t mask = bits == GROUP_WORDS ? UINT64_MAX : (UINT64_C(1) << bits) - 1;
        for (size_t i = 0, at = 0; i < n; i++, at += bits)
            v[i] = unscale(&s, get_word(p + at / 8) >> at % 8 & mask, by_differences);
    }
}

/* ---- integers ---- */

static uint64_t least_of(const uint64_t *v, size_t n)
{
    int64_t least = INT64_MAX;
    for (size_t i = 0; i < n; i++)
        least = MIN(least, (int64_t)v[i]);
    return (uint64_t)least;
}

static uint64_t greatest_common_divisor(uint64_t a, uint64_t b)
{
    while (b) {
        const uint64_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

/* Returns the greatest common divisor of the numbers, or 0 if all are 0. */
static uint64_t common_divisor(const uint64_t *v, size_t n)
{
    uint64_t divisor = 0;
    for (size_t i = 0; i < n && divisor != 1; i++)
        divisor = v[i] ? greatest_common_divisor(v[i], divisor) : divisor;
    return divisor;
}

/* Returns the typical difference between neighbours: the median of three, so that one jump does not
 * mislead. */
static uint64_t usual_step(const uint64_t *v, size_t n)
{
    if (n < 4)
        return 0;
    int64_t a = (int64_t)(v[1] - v[0]), b = (int64_t)(v[n / 2] - v[n / 2 - 1]),
            c = (int64_t)(v[n - 1] - v[n - 2]);
    return (uint64_t)MAX(MIN(a, b), MIN(MAX(a, b), c));
}

/* Whether the numbers pack shorter as differences between neighbours than as offsets from a base.
 * It judges by one group from each half of the numbers. */
static bool prefers_differences(const uint64_t *v, size_t n, uint64_t step)
{
    size_t offsets = 0, differences = 1, one;
    for (size_t at = 1; at < n; at += MAX(GROUP, n / 2)) {
        const size_t count = MIN(GROUP, n - at);
        uint64_t group[GROUP];
        for (size_t i = 0; i < count; i++)
            group[i] = zigzag((int64_t)(v[at + i] - v[at + i - 1] - step));
        choose_width(group, count, &one);
        differences += one;
        choose_width(v + at, count, &one);
        offsets += one;
    }
    return differences < offsets;
}

static void make_differences(uint64_t *v, size_t n, uint64_t step)
{
    for (size_t i = n - 1; i > 0; i--)
        v[i] = zigzag((int64_t)(v[i] - v[i - 1] - step));
    v[0] = 0;
}

static void put_integers(uint64_t *v, size_t n, buf *out)
{
    const uint64_t least = least_of(v, n);
    for (size_t i = 0; i < n; i++)
        v[i] -= least;
    const uint64_t divisor = common_divisor(v, n);
    if (divisor == 0) {
        buf_u8(out, METHOD_CONSTANT);
        buf_svint(out, (int64_t)least);
        return;
    }
    for (size_t i = 0; divisor > 1 && i < n; i++)
        v[i] /= divisor;
    const uint64_t step = usual_step(v, n);
    const bool by_differences = prefers_differences(v, n, step);
    buf_u8(out, by_differences ? METHOD_DIFFERENCES : METHOD_OFFSETS);
    buf_svint(out, (int64_t)(by_differences ? least + (v[0] - step) * divisor : least));
    buf_vint(out, divisor);
    if (by_differences) {
        buf_svint(out, (int64_t)step);
        make_differences(v, n, step);
    }
    put_groups(v, n, out);
}

static void take_integers(reader *r, unsigned method, uint64_t *v, size_t n)
{
    scale s = {unzigzag(rd_vint(r))};
    if (method == METHOD_CONSTANT) {
        for (size_t i = 0; i < n; i++)
            v[i] = s.base;
        return;
    }
    r->bad |= method > METHOD_DIFFERENCES;
    s.factor = rd_vint(r);
    if (method == METHOD_OFFSETS) {
        take_groups(r, s, v, n, false);
        return;
    }
    s.step = unzigzag(rd_vint(r));
    take_groups(r, s, v, n, true);
}

/* ---- decimals ---- */

static double real_of(uint64_t bits, unsigned width)
{
    const uint32_t low = (uint32_t)bits;
    float single;
    double real;
    memcpy(&single, &low, sizeof single);
    memcpy(&real, &bits, sizeof real);
    return width == sizeof single ? single : real;
}

/* The bits of the float or double that is nearest to the decimal. */
static uint64_t decimal_bits(uint64_t digits, unsigned places, unsigned width)
{
    const double real = (double)(int64_t)digits / powers_of_ten[places];
    const float single = (float)real;
    int32_t low;
    uint64_t bits;
    memcpy(&low, &single, sizeof low);
    memcpy(&bits, &real, sizeof bits);
    return width == sizeof single ? (uint64_t)(int64_t)low : bits;
}

/* Returns the number times 10^places, rounded to an integer. Returns 0 if it is not finite, or has
 * too many digits to be told from noise. */
static uint64_t digits_of(uint64_t bits, unsigned places, unsigned width)
{
    const double scaled = real_of(bits, width) * powers_of_ten[places];
    const double limit = width == sizeof(float) ? 0x1p21 : 0x1p46;
    return fabs(scaled) < limit ? (uint64_t)(int64_t)(scaled + copysign(0.5, scaled)) : 0;
}

static bool is_decimal(uint64_t bits, unsigned places, unsigned width)
{
    const uint64_t digits = digits_of(bits, places, width);
    const uint64_t ulps = width == sizeof(double) ? ULPS_MAX : 0;
    return digits && bits - decimal_bits(digits, places, width) + ulps <= 2 * ulps;
}

/* Returns the number of decimal places that a sample of the values needs, or -1 if too few of them
 * are decimals. */
static int count_places(const uint64_t *v, size_t n, unsigned width)
{
    unsigned most = 0, found = 0, missed = 0;
    for (size_t i = 0; i < n && missed <= found; i += n / SAMPLES + 1) {
        unsigned places = most;
        while (v[i] && places <= PLACES_MAX && !is_decimal(v[i], places, width))
            places++;
        most = places <= PLACES_MAX ? places : most;
        found += v[i] && places <= PLACES_MAX;
        missed += places > PLACES_MAX;
    }
    return found > 2 * missed ? (int)most : -1;
}

/* ---- columns ---- */

void number_column_encode(uint64_t *values, size_t n, unsigned width, buf *out)
{
    const int places = width >= sizeof(float) ? count_places(values, n, width) : -1;
    if (places < 0) {
        put_integers(values, n, out);
        return;
    }
    uint64_t *corrections = values + n;
    for (size_t i = 0; i < n; i++) {
        const uint64_t digits = digits_of(values[i], (unsigned)places, width);
        corrections[i] =
            zigzag((int64_t)(values[i] - decimal_bits(digits, (unsigned)places, width)));
        values[i] = digits;
    }
    buf_u8(out, (uint8_t)(METHOD_DECIMALS + places));
    put_integers(values, n, out);
    put_integers(corrections, n, out);
}

void number_column_decode(reader *r, uint64_t *values, size_t n, unsigned width)
{
    const unsigned method = rd_u8(r), places = method - METHOD_DECIMALS;
    if (places > PLACES_MAX) {
        take_integers(r, method, values, n);
        return;
    }
    uint64_t *corrections = values + n;
    take_integers(r, rd_u8(r), values, n);
    take_integers(r, rd_u8(r), corrections, n);
    if (r->bad)
        return;
    for (size_t i = 0; width == sizeof(float) && i < n; i++)
        values[i] = decimal_bits(values[i], places, sizeof(float)) + unzigzag(corrections[i]);
    for (size_t i = 0; width != sizeof(float) && i < n; i++)
        values[i] = decimal_bits(values[i], places, sizeof(double)) + unzigzag(corrections[i]);
}
