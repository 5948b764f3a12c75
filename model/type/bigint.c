#include "model/type/bigint.h"

#include <gmp.h>

#include <stdlib.h>
#include <ucontext.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/must.h"
#include "base/sanitizers.h"

_Static_assert(GMP_NUMB_BITS == 64, "limbs of 64 bits");

/* ---- GMP's stack ----
 *
 * GMP keeps temporary values on the stack: up to 130 KiB for operands of 32 KiB and more, which is
 * more than a coroutine has. Operations on large operands therefore run on a stack of their own. */

enum { SMALL_BYTES = 512 /* operands that need about 12 KiB */, LARGE_STACK_BYTES = 1 << 20 };

typedef struct job {
    void (*run)(struct job *j);
    mpz_t x, y, result, remainder;
    char *text;
    uint32_t exponent;
} job;

/* makecontext passes only ints. */
static void job_enter(unsigned high, unsigned low)
{
    job *j = (job *)((uintptr_t)high << 32 | low); /* NOLINT(performance-no-int-to-ptr) */
    j->run(j);
}

__attribute__((noinline)) static void run_on_large_stack(job *j)
{
    ucontext_t caller, callee;
    must(getcontext(&callee) == 0);
    callee.uc_stack = (stack_t){.ss_sp = xmalloc(LARGE_STACK_BYTES), .ss_size = LARGE_STACK_BYTES};
    callee.uc_link = &caller;
    makecontext(&callee, (void (*)(void))job_enter, 2, (unsigned)((uintptr_t)j >> 32),
                (unsigned)(uintptr_t)j);
    must(swapcontext(&caller, &callee) == 0);
    free(callee.uc_stack.ss_sp);
}

/* size: of the largest number involved. Under sanitizers all stacks are large enough. */
static void job_run(job *j, void (*run)(job *j), size_t size)
{
    j->run = run;
    if (size <= SMALL_BYTES || WITH_ASAN || WITH_TSAN)
        run(j);
    else
        run_on_large_stack(j);
}

static bool is_negative(bytes b)
{
    return b.n && b.p[0] >= 0x80;
}

/* Two's complement in n limbs, least first. They must be enough. */
static mp_limb_t *fill_limbs(mp_limb_t *limbs, size_t n, bytes b)
{
    const mp_limb_t sign = is_negative(b) ? GMP_NUMB_MAX : 0;
    size_t i = 0;
    for (; b.n >= 8; b.n -= 8)
        limbs[i++] = get_be64(b.p + b.n - 8);
    for (size_t k = i; k < n; k++)
        limbs[k] = sign;
    for (size_t k = 0; k < b.n; k++)
        limbs[i] = limbs[i] << 8 | b.p[k];
    return limbs;
}

static bytes store_signed(arena *a, const mp_limb_t *limbs, size_t n)
{
    uint8_t *out = arena_alloc(a, n * 8);
    for (size_t i = 0; i < n; i++)
        put_be64(out + 8 * i, limbs[n - 1 - i]);
    return bigint_trim(bytes_of(out, n * 8));
}

/* mpz_import and mpz_export move single bytes, which takes longer than most operations. */
static void load(mpz_t z, bytes b)
{
    const mp_size_t n = (mp_size_t)(b.n + 7) / 8;
    if (n == 0)
        return;
    mp_limb_t *limbs = fill_limbs(mpz_limbs_write(z, n), (size_t)n, b);
    if (is_negative(b))
        mpn_neg(limbs, limbs, n);
    mpz_limbs_finish(z, is_negative(b) ? -n : n);
}

static bytes store(arena *a, const mpz_t z)
{
    const size_t n = mpz_size(z) + 1;
    mp_limb_t *limbs = arena_alloc(a, n * sizeof *limbs);
    memcpy(limbs, mpz_limbs_read(z), (n - 1) * sizeof *limbs);
    limbs[n - 1] = 0;
    if (mpz_sgn(z) < 0)
        mpn_neg(limbs, limbs, (mp_size_t)n);
    return store_signed(a, limbs, n);
}

static void job_init(job *j, bytes x, bytes y)
{
    mpz_inits(j->x, j->y, j->result, j->remainder, NULL);
    load(j->x, x);
    load(j->y, y);
}

static void job_done(job *j)
{
    mpz_clears(j->x, j->y, j->result, j->remainder, NULL);
}

static bytes job_finish(job *j, arena *a)
{
    bytes result = store(a, j->result);
    job_done(j);
    return result;
}

/* ---- digits ---- */

bytes bigint_trim(bytes b)
{
    if (b.n == 0)
        return bytes_of("", 1); /* one byte: 0 */
    while (b.n > 1 && ((b.p[0] == 0x00 && b.p[1] < 0x80) || (b.p[0] == 0xff && b.p[1] >= 0x80))) {
        b.p++;
        b.n--;
    }
    return b;
}

static void digits_of_limb(digits *ret, uint64_t v)
{
    char *end = ret->room + sizeof ret->room, *p = end;
    for (; v; v /= 10)
        *--p = (char)('0' + v % 10);
    ret->d = p;
    ret->n = (size_t)(end - p);
}

static void run_print(job *j)
{
    mpz_get_str(j->text, 10, j->x);
}

void digits_init(digits *ret, bytes integer)
{
    bytes b = bigint_trim(integer);
    *ret = (digits){.negative = is_negative(b)};
    if (b.n <= 8) {
        uint64_t v = ret->negative ? UINT64_MAX : 0;
        for (size_t i = 0; i < b.n; i++)
            v = v << 8 | b.p[i];
        digits_of_limb(ret, ret->negative ? 0 - v : v);
        return;
    }
    job j;
    job_init(&j, b, BYTES_EMPTY);
    j.text = ret->heap = xmalloc(mpz_sizeinbase(j.x, 10) + 2);
    job_run(&j, run_print, b.n);
    job_done(&j);
    ret->d = ret->heap + ret->negative;
    ret->n = strlen(ret->d);
}

void digits_done(digits *d)
{
    free(d->heap);
    d->heap = NULL;
}

static void run_parse(job *j)
{
    mpz_set_str(j->result, j->text, 10);
}

static bytes from_few_digits(arena *a, const char *d, size_t n, bool negative)
{
    uint64_t v = 0;
    uint8_t *out = arena_alloc(a, 8);
    for (size_t i = 0; i < n; i++)
        v = v * 10 + (uint64_t)(d[i] - '0');
    put_be64(out, negative ? 0 - v : v);
    return bigint_trim(bytes_of(out, 8));
}

bytes bigint_from_digits(arena *a, const char *d, size_t n, bool negative)
{
    if (n <= 18)
        return from_few_digits(a, d, n, negative);
    job j = {.text = arena_str(a, bytes_of(d, n))};
    job_init(&j, BYTES_EMPTY, BYTES_EMPTY);
    job_run(&j, run_parse, n / 2);
    if (negative)
        mpz_neg(j.result, j.result);
    return job_finish(&j, a);
}

int bigint_compare(bytes a, bytes b)
{
    a = bigint_trim(a);
    b = bigint_trim(b);
    bool na = a.n && a.p[0] >= 0x80, nb = b.n && b.p[0] >= 0x80;
    if (na != nb)
        return na ? -1 : 1;
    if (a.n != b.n)
        return (a.n < b.n) != na ? -1 : 1;
    return a.n ? memcmp(a.p, b.p, a.n) : 0;
}

/* ---- arithmetic ---- */

static mp_limb_t *load_signed(arena *a, bytes b, size_t n)
{
    return fill_limbs(arena_alloc(a, n * sizeof(mp_limb_t)), n, b);
}

bytes bigint_add(arena *a, bytes x, bytes y)
{
    size_t n = (x.n > y.n ? x.n : y.n) / 8 + 2;
    mp_limb_t *p = load_signed(a, x, n), *q = load_signed(a, y, n);
    mpn_add_n(p, p, q, (mp_size_t)n);
    return store_signed(a, p, n);
}

bytes bigint_negate(arena *a, bytes x)
{
    size_t n = x.n / 8 + 2;
    mp_limb_t *p = load_signed(a, x, n);
    mpn_neg(p, p, (mp_size_t)n);
    return store_signed(a, p, n);
}

static void run_shift10(job *j)
{
    mpz_ui_pow_ui(j->result, 10, j->exponent);
    mpz_mul(j->result, j->result, j->x);
}

bytes bigint_shift10(arena *a, bytes x, uint32_t n)
{
    if (n == 0)
        return bigint_trim(x);
    job j = {.exponent = n};
    job_init(&j, x, BYTES_EMPTY);
    job_run(&j, run_shift10, x.n + n / 2);
    return job_finish(&j, a);
}

static void run_multiply(job *j)
{
    mpz_mul(j->result, j->x, j->y);
}

bytes bigint_multiply(arena *a, bytes x, bytes y)
{
    job j;
    job_init(&j, x, y);
    job_run(&j, run_multiply, x.n + y.n);
    return job_finish(&j, a);
}

static void run_divide(job *j)
{
    mpz_tdiv_qr(j->result, j->remainder, j->x, j->y);
}

bytes bigint_divide(arena *a, bytes x, bytes by, bytes *ret_left)
{
    job j;
    job_init(&j, x, by);
    must(mpz_sgn(j.y) != 0);
    job_run(&j, run_divide, x.n);
    *ret_left = store(a, j.remainder);
    return job_finish(&j, a);
}

/* ---- decimals ---- */

void decimal_init(decimal *ret, bytes value)
{
    int32_t scale = value.n >= 4 ? (int32_t)get_be32(value.p) : 0;
    digits_init(&ret->digits, value.n >= 4 ? bytes_of(value.p + 4, value.n - 4) : BYTES_EMPTY);
    digits *d = &ret->digits;
    ret->exponent = d->n ? (int64_t)d->n - scale : 0;
    while (d->n && d->d[d->n - 1] == '0')
        d->n--;
}

static int decimal_sign(const decimal *d)
{
    return d->digits.n == 0 ? 0 : d->digits.negative ? -1 : 1;
}

static int compare_magnitude(const decimal *a, const decimal *b)
{
    if (a->exponent != b->exponent)
        return a->exponent < b->exponent ? -1 : 1;
    return bytes_cmp(bytes_of(a->digits.d, a->digits.n), bytes_of(b->digits.d, b->digits.n));
}

/* Of x * 10^exponent and y. The multiplication is needed only if their lengths are alike. */
static int compare_shifted(bytes x, int64_t exponent, bytes y)
{
    job j = {.exponent = (uint32_t)exponent};
    job_init(&j, x, y);
    int c = mpz_sgn(j.x) - mpz_sgn(j.y);
    if (c == 0 && mpz_sgn(j.x) != 0) {
        int64_t longer = /* GMP's count of digits may be one too high */
            (int64_t)mpz_sizeinbase(j.x, 10) + exponent - (int64_t)mpz_sizeinbase(j.y, 10);
        if (longer > 1 || longer < -1) {
            c = longer > 0 ? mpz_sgn(j.x) : -mpz_sgn(j.x);
        } else {
            job_run(&j, run_shift10, y.n);
            c = mpz_cmp(j.result, j.y);
        }
    }
    job_done(&j);
    return (c > 0) - (c < 0);
}

static int compare_long(bytes a, bytes b)
{
    int64_t finer = (int64_t)(int32_t)get_be32(b.p) - (int32_t)get_be32(a.p);
    return finer > 0 ? compare_shifted(bytes_from(a, 4), finer, bytes_from(b, 4))
                     : -compare_shifted(bytes_from(b, 4), -finer, bytes_from(a, 4));
}

int decimal_compare(bytes a, bytes b)
{
    if (a.n >= 4 && b.n >= 4 && memcmp(a.p, b.p, 4) == 0) /* one scale */
        return bigint_compare(bytes_of(a.p + 4, a.n - 4), bytes_of(b.p + 4, b.n - 4));
    if (a.n >= 4 && b.n >= 4 && (a.n > 4 + 8 || b.n > 4 + 8))
        return compare_long(a, b);
    decimal x, y;
    decimal_init(&x, a);
    decimal_init(&y, b);
    int sx = decimal_sign(&x), sy = decimal_sign(&y);
    int c = sx != sy ? sx - sy : sx * compare_magnitude(&x, &y);
    digits_done(&x.digits);
    digits_done(&y.digits);
    return c;
}

bytes decimal_of(arena *a, int32_t scale, bytes unscaled)
{
    uint8_t *p = arena_alloc(a, 4 + unscaled.n);
    put_be32(p, (uint32_t)scale);
    memcpy(p + 4, unscaled.p, unscaled.n);
    return bytes_of(p, 4 + unscaled.n);
}
