/* BigInteger and BigDecimal. GMP does not yield, so operands are bounded. */
#include "cql/java/library/big.h"

#include <math.h>
#include <stdlib.h>

enum { OPERAND_BYTES_MAX = 32 << 10, SHIFT_MAX = 100000 };

static size_t size_of(mpz_srcptr z)
{
    return mpz_size(z) * sizeof(mp_limb_t);
}

value co_fn big_new(machine *m, class_id id, mpz_t z, int64_t scale)
{
    if (scale != (int32_t)scale && mpz_sgn(z))
        machine_throw(m, C_ARITHMETIC, scale > 0 ? "Underflow" : "Overflow");
    big *b = machine_alloc(m, sizeof *b + size_of(z) + sizeof(mp_limb_t));
    if (b) {
        mp_limb_t *limbs = memcpy(b + 1, mpz_limbs_read(z), size_of(z));
        mpz_roinit_n(b->unscaled, limbs, (mp_size_t)mpz_size(z) * mpz_sgn(z));
        b->scale = scale > INT32_MAX ? INT32_MAX : scale < INT32_MIN ? INT32_MIN : (int32_t)scale;
    }
    mpz_clear(z);
    return b ? (value){id, .big = b} : NIL;
}

bool co_fn big_spend(machine *m, value v)
{
    return machine_spend(m, STEP + 8 * size_of(v.big->unscaled));
}

value big_too_long(machine *m)
{
    return machine_give_up(m, C_ARITHMETIC, "the number has too many digits");
}

/* ---- CQL ---- */

/* Adds 256^n, which turns a negative number into its two's complement, or subtracts it. */
static void add_modulus(mpz_t z, size_t n, int sign)
{
    mpz_t modulus;
    mpz_init_set_si(modulus, sign);
    mpz_mul_2exp(modulus, modulus, 8 * n);
    mpz_add(z, z, modulus);
    mpz_clear(modulus);
}

value co_fn big_of_cql(machine *m, class_id id, bytes v)
{
    mpz_t z;
    reader r = reader_of(v);
    int32_t scale = id == C_BIG_DECIMAL ? (int32_t)rd_be32(&r) : 0;
    bytes integer = rd_take(&r, rd_left(&r));
    mpz_init(z);
    mpz_import(z, integer.n, 1, 1, 1, 0, integer.p);
    if (integer.n && integer.p[0] & 0x80)
        add_modulus(z, integer.n, -1);
    machine_spend(m, v.n / 4);
    return big_new(m, id, z, scale);
}

bytes co_fn big_to_cql(machine *m, value v)
{
    mpz_t z;
    size_t n = size_of(v.big->unscaled) + 1;
    uint8_t *out = machine_alloc(m, 4 + n), *integer = out + 4;
    if (!out)
        return BYTES_NULL;
    mpz_init_set(z, v.big->unscaled);
    if (mpz_sgn(z) < 0)
        add_modulus(z, n, 1);
    memset(integer, 0, n);
    mpz_export(integer + n - mpz_sizeinbase(z, 256), NULL, 1, 1, 1, 0, z);
    mpz_clear(z);
    for (; n > 1 && integer[0] == (integer[1] & 0x80 ? 0xff : 0); n--)
        integer++;
    put_be32(integer - 4, (uint32_t)v.big->scale);
    return v.id == C_BIG_DECIMAL ? bytes_of(integer - 4, n + 4) : bytes_of(integer, n);
}

/* ---- scales ---- */

/* Multiplies by 10^n, and truncates. */
static void co_fn shift(machine *m, mpz_t z, int64_t n)
{
    mpz_t power;
    if (n < 0 && (uint64_t)-n > mpz_sizeinbase(z, 10))
        mpz_set_ui(z, 0);
    if (!n || !mpz_sgn(z))
        return;
    if (n > SHIFT_MAX) {
        big_too_long(m);
        return;
    }
    mpz_init(power);
    mpz_ui_pow_ui(power, 10, (unsigned long)(n < 0 ? -n : n));
    (n < 0 ? mpz_tdiv_q : mpz_mul)(z, z, power);
    machine_spend(m, 8 * size_of(power));
    mpz_clear(power);
}

/* Initializes x and y to a and b at the greater of their scales, which it returns. */
static int64_t co_fn align(machine *m, const big *a, const big *b, mpz_t x, mpz_t y)
{
    int64_t scale = a->scale > b->scale ? a->scale : b->scale;
    mpz_init_set(x, a->unscaled);
    mpz_init_set(y, b->unscaled);
    shift(m, x, scale - a->scale);
    shift(m, y, scale - b->scale);
    return scale;
}

static int64_t remove_factor(mpz_t z, unsigned long factor)
{
    mpz_t f;
    mpz_init_set_ui(f, factor);
    int64_t n = (int64_t)mpz_remove(z, z, f);
    mpz_clear(f);
    return n;
}

/* ---- comparing and converting ---- */

int co_fn big_compare(machine *m, value a, value b)
{
    const big *p = a.big, *q = b.big;
    int sign = mpz_sgn(p->unscaled), order = sign - mpz_sgn(q->unscaled);
    /* The difference of the magnitudes in digits, which may be off by one. */
    int64_t longer = (int64_t)mpz_sizeinbase(p->unscaled, 10) - p->scale -
                     (int64_t)mpz_sizeinbase(q->unscaled, 10) + q->scale;
    if (!order && (longer > 1 || longer < -1)) {
        order = longer > 0 ? sign : -sign;
    } else if (!order && machine_spend(m, STEP + size_of(p->unscaled) / 16)) {
        mpz_t x, y;
        align(m, p, q, x, y);
        order = mpz_cmp(x, y);
        mpz_clears(x, y, NULL);
    }
    return (order > 0) - (order < 0);
}

bool co_fn big_equal(machine *m, value a, value b)
{
    return a.big->scale == b.big->scale && big_compare(m, a, b) == 0;
}

uint32_t co_fn big_hash(machine *m, value v)
{
    mpz_srcptr z = v.big->unscaled;
    uint32_t hash = 0;
    for (mp_size_t i = (mp_size_t)mpz_size(z); i-- > 0;)
        for (int bit = GMP_NUMB_BITS - 32; bit >= 0; bit -= 32)
            hash = 31 * hash + (uint32_t)(mpz_getlimbn(z, i) >> bit);
    hash *= (uint32_t)mpz_sgn(z);
    machine_spend(m, mpz_size(z));
    return v.id == C_BIG_DECIMAL ? 31 * hash + (uint32_t)v.big->scale : hash;
}

value co_fn big_convert(machine *m, value v, class_id primitive)
{
    mpz_t z;
    int64_t exponent = -(int64_t)v.big->scale;
    if (class_is_real(primitive)) {
        const char *digits = big_digits(m, v);
        return digits ? real_parse(arena_printf(m->arena, "%sE%lld", digits, (long long)exponent),
                                   primitive)
                      : NIL;
    }
    mpz_init_set(z, v.big->unscaled);
    shift(m, z, exponent < 64 ? exponent : 64); /* 10^64 has no low bits left */
    uint64_t low = mpz_get_ui(z) * (uint64_t)mpz_sgn(z);
    mpz_clear(z);
    big_spend(m, v);
    return value_convert(value_integer(C_LONG, (int64_t)low), primitive);
}

/* ---- arithmetic ---- */

/* These initialize z, and return its scale. */
static int64_t co_fn exact_quotient(machine *m, const big *a, const big *b, mpz_t z)
{
    mpz_t rest;
    mpz_inits(z, rest, NULL);
    mpz_gcd(rest, a->unscaled, b->unscaled);
    mpz_divexact(rest, b->unscaled, rest);
    int64_t twos = remove_factor(rest, 2), fives = remove_factor(rest, 5);
    int64_t places = twos > fives ? twos : fives;
    if (mpz_cmpabs_ui(rest, 1) != 0)
        machine_throw(m, C_ARITHMETIC,
                      "Non-terminating decimal expansion; no exact representable decimal result.");
    mpz_set(z, a->unscaled);
    shift(m, z, places);
    mpz_tdiv_q(z, z, b->unscaled);
    mpz_clear(rest);
    return (int64_t)a->scale - b->scale + places;
}

/* a - q * b, where the whole quotient q has the scale closest to that of a minus that of b. */
static int64_t co_fn decimal_remainder(machine *m, const big *a, const big *b, mpz_t z)
{
    mpz_t q;
    int64_t scale = align(m, a, b, z, q), spare = scale - a->scale;
    mpz_tdiv_qr(q, z, z, q);
    int64_t zeros = mpz_sgn(q) && spare ? remove_factor(q, 10) : spare;
    zeros = zeros < spare ? zeros : spare;
    shift(m, z, -zeros);
    mpz_clear(q);
    return scale - zeros;
}

static int64_t co_fn operate(machine *m, const invocation *c, mpz_t z)
{
    const big *a = SELF.big, *b = LAST.big;
    int op = c->variant;
    if (op == O_ADD || op == O_SUBTRACT) {
        mpz_t y;
        int64_t scale = align(m, a, b, z, y);
        (op == O_ADD ? mpz_add : mpz_sub)(z, z, y);
        mpz_clear(y);
        return scale;
    }
    if (SELF.id == C_BIG_DECIMAL && op != O_MULTIPLY)
        return (op == O_DIVIDE ? exact_quotient : decimal_remainder)(m, a, b, z);
    mpz_init(z);
    (op == O_MULTIPLY ? mpz_mul
     : op == O_DIVIDE ? mpz_tdiv_q
     : op == BIG_MOD  ? mpz_mod
                      : mpz_tdiv_r)(z, a->unscaled, b->unscaled);
    return (int64_t)a->scale + b->scale;
}

METHOD(run_big)
{
    mpz_t z;
    mpz_srcptr a = SELF.big->unscaled, b = LAST.big->unscaled;
    if (size_of(a) > OPERAND_BYTES_MAX || size_of(b) > OPERAND_BYTES_MAX)
        return big_too_long(m);
    if (c->variant == BIG_MOD && mpz_sgn(b) <= 0)
        return machine_throw(m, C_ARITHMETIC, "BigInteger: modulus not positive");
    if (c->variant >= O_DIVIDE && !mpz_sgn(b))
        return machine_throw(m, C_ARITHMETIC,
                             SELF.id == C_BIG_INTEGER ? "BigInteger divide by zero"
                             : mpz_sgn(a)             ? "Division by zero"
                                                      : "Division undefined");
    if (!big_spend(m, SELF) || !big_spend(m, LAST))
        return NIL;
    int64_t scale = operate(m, c, z);
    return big_new(m, SELF.id, z, scale);
}

/* ---- constructors ---- */

static value co_fn exact_decimal(machine *m, double d)
{
    mpz_t z, fives;
    int exponent;
    mpz_init_set_d(z, ldexp(frexp(d, &exponent), 53));
    exponent = d == 0 ? 0 : exponent - 53 + (int)remove_factor(z, 2);
    mpz_init(fives);
    mpz_ui_pow_ui(fives, exponent < 0 ? 5 : 2, (unsigned long)abs(exponent));
    mpz_mul(z, z, fives);
    mpz_clear(fives);
    return big_new(m, C_BIG_DECIMAL, z, exponent < 0 ? -exponent : 0);
}

/* variant: a double counts as it prints. */
METHOD(run_new_big)
{
    mpz_t z;
    class_id id = c->returns->id;
    if (SELF.id == C_BIG_INTEGER)
        return (value){id, .big = SELF.big};
    if (SELF.id == C_DOUBLE && !isfinite(SELF.d))
        return machine_throw(m, C_NUMBER_FORMAT, "Infinite or NaN");
    if (SELF.id == C_STRING || c->variant)
        return big_parse(m, id, value_print(m, SELF));
    if (SELF.id == C_DOUBLE)
        return exact_decimal(m, SELF.d);
    mpz_init_set_si(z, SELF.i);
    return big_new(m, id, z, 0);
}
