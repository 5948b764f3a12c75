#include "cql/terms/numbers.h"

#include <math.h>
#include <stdlib.h>

#include "base/real.h"
#include "cql/terms/decimals.h"
#include "model/type/bigint.h"

const type_kind number_types[NUMBER_TYPES] = {TYPE_TINYINT, TYPE_SMALLINT, TYPE_INT,
                                              TYPE_BIGINT,  TYPE_FLOAT,    TYPE_DOUBLE,
                                              TYPE_DECIMAL, TYPE_VARINT,   TYPE_COUNTER};

/* Bytes of a value; 0: any. */
static unsigned number_size(type_kind k)
{
    static const uint8_t sizes[TYPE_KIND_COUNT] = {
        [TYPE_TINYINT] = 1, [TYPE_SMALLINT] = 2, [TYPE_INT] = 4,   [TYPE_BIGINT] = 8,
        [TYPE_COUNTER] = 8, [TYPE_FLOAT] = 4,    [TYPE_DOUBLE] = 8};
    return sizes[k];
}

bool number_is_big(type_kind k)
{
    return k == TYPE_VARINT || k == TYPE_DECIMAL;
}

bool number_is_real(type_kind k)
{
    return k == TYPE_FLOAT || k == TYPE_DOUBLE;
}

bool number_is(type_kind k)
{
    return number_size(k) || number_is_big(k);
}

type_kind number_result(type_kind l, type_kind r)
{
    static const type_kind integers[] = {
        [1] = TYPE_TINYINT, [2] = TYPE_SMALLINT, [4] = TYPE_INT, [8] = TYPE_BIGINT};
    bool floating =
        number_is_real(l) || number_is_real(r) || l == TYPE_DECIMAL || r == TYPE_DECIMAL;
    unsigned size = number_size(l) > number_size(r) ? number_size(l) : number_size(r);
    if (number_is_big(l) || number_is_big(r))
        return floating ? TYPE_DECIMAL : TYPE_VARINT;
    if (floating)
        return size == 4 ? TYPE_FLOAT : TYPE_DOUBLE;
    return integers[size];
}

/* ---- in and out ---- */

bytes number_of_integer(arena *a, int64_t v, type_kind k)
{
    return k == TYPE_VARINT ? bigint_trim(arena_be(a, (uint64_t)v, 8))
                            : arena_be(a, (uint64_t)v, number_size(k));
}

bytes number_of_real(arena *a, double d, type_kind k)
{
    return k == TYPE_DOUBLE ? arena_double(a, d) : arena_float(a, (float)d);
}

/* ---- conversion ---- */

/* Java's (int)d: saturates, NaN is 0; narrower types cut an int. */
static int64_t integer_of_real(double d, type_kind to)
{
    bool wide = to == TYPE_BIGINT || to == TYPE_VARINT;
    if (isnan(d))
        return 0;
    int64_t low = wide ? INT64_MIN : INT32_MIN, high = wide ? INT64_MAX : INT32_MAX;
    return d <= (double)low ? low : d >= (double)high ? high : (int64_t)d;
}

/* Its digits are those that it is shown with; a whole number has one place. */
static bytes decimal_of_real(type_kind from, bytes v, arena *a)
{
    bytes out;
    const char *text = type_to_text(a, type_native(from), v, false);
    if (type_from_text(a, type_native(TYPE_DECIMAL), bytes_str(text), &out, NULL) < 0)
        return BYTES_NULL; /* NaN, infinite */
    return out;
}

static bytes to_decimal(type_kind from, bytes v, arena *a)
{
    if (from == TYPE_DECIMAL)
        return v;
    return number_is_real(from) ? decimal_of_real(from, v, a) : decimal_of(a, 0, bigint_trim(v));
}

static double to_real(type_kind from, bytes v, arena *a)
{
    if (number_is_real(from))
        return get_real(v);
    if (number_is_big(from))
        return real_scan(type_to_text(a, type_native(from), v, false), false, NULL);
    return (double)get_signed(v);
}

bytes number_convert(type_kind from, bytes v, type_kind to, arena *a)
{
    if (from == to || !v.n)
        return v;
    if (to == TYPE_DECIMAL)
        return to_decimal(from, v, a);
    if (number_is_real(to))
        return number_of_real(a, to_real(from, v, a), to);
    if (number_is_real(from))
        return number_of_integer(a, integer_of_real(get_real(v), to), to);
    return number_of_integer(a, get_signed(from == TYPE_DECIMAL ? decimal_whole(a, v) : v), to);
}

/* ---- operations ---- */

static const char *operate_integers(const number_operation *o, arena *a, bytes *ret)
{
    int64_t l = get_signed(o->operands[0]), r = get_signed(o->operands[1]);
    uint64_t x = (uint64_t)l, y = (uint64_t)r, v;
    if ((o->op == '/' || o->op == '%') && r == 0)
        return "/ by zero";
    switch (o->op) {
    case '+':
        v = x + y;
        break;
    case '-':
        v = x - y;
        break;
    case '*':
        v = x * y;
        break;
    case '/':
        v = r == -1 ? 0 - x : (uint64_t)(l / r);
        break;
    default:
        v = r == -1 ? 0 : (uint64_t)(l % r);
    }
    *ret = number_of_integer(a, (int64_t)v, o->result);
    return NULL;
}

static double operate_reals(char op, double l, double r)
{
    switch (op) {
    case '+':
        return l + r;
    case '-':
        return l - r;
    case '*':
        return l * r;
    case '/':
        return l / r;
    default:
        return fmod(l, r);
    }
}

static const char *operate_varints(char op, bytes l, bytes r, arena *a, bytes *ret)
{
    bytes left, zero = BYTES_LIT("\0");
    if ((op == '/' || op == '%') && bytes_eq(r, zero))
        return "BigInteger divide by zero";
    if (op == '*')
        *ret = bigint_multiply(a, l, r);
    else if (op == '/' || op == '%')
        *ret = bigint_divide(a, l, r, &left);
    else
        *ret = bigint_add(a, l, op == '-' ? bigint_negate(a, r) : r);
    if (op == '%')
        *ret = left;
    return NULL;
}

static const char *operate_decimals(char op, bytes l, bytes r, arena *a, bytes *ret)
{
    switch (op) {
    case '+':
        return decimal_add(a, l, r, ret);
    case '-':
        return decimal_add(a, l, decimal_negate(a, r), ret);
    case '*':
        return decimal_multiply(a, l, r, ret);
    case '/':
        return decimal_divide(a, l, r, ret);
    default:
        return decimal_remainder(a, l, r, ret);
    }
}

/* An operand as varint, or as decimal: what is neither of them becomes one by way of a double. */
static const char *big_operand(type_kind from, bytes v, type_kind to, arena *a, bytes *ret)
{
    if (v.n > NUMBER_OPERAND_BYTES_MAX)
        return "the number has too many digits";
    if (to == TYPE_DECIMAL && !number_is_big(from)) {
        double d = to_real(from, v, a);
        v = number_of_real(a, d, TYPE_DOUBLE);
        from = TYPE_DOUBLE;
        if (isnan(d))
            return "A NaN cannot be converted into a decimal";
        if (isinf(d))
            return "An infinite number cannot be converted into a decimal";
    }
    *ret = to == TYPE_DECIMAL ? to_decimal(from, v, a) : bigint_trim(v);
    return NULL;
}

const char *number_operate(const number_operation *o, arena *a, bytes *ret)
{
    bytes in[2];
    if (number_is_real(o->result)) {
        double l = to_real(o->types[0], o->operands[0], a);
        double r = to_real(o->types[1], o->operands[1], a);
        *ret = number_of_real(a, operate_reals(o->op, l, r), o->result);
        return NULL;
    }
    if (!number_is_big(o->result))
        return operate_integers(o, a, ret);
    const char *wrong = NULL;
    for (unsigned i = 0; i < 2 && !wrong; i++)
        wrong = big_operand(o->types[i], o->operands[i], o->result, a, &in[i]);
    if (wrong)
        return wrong;
    return o->result == TYPE_VARINT ? operate_varints(o->op, in[0], in[1], a, ret)
                                    : operate_decimals(o->op, in[0], in[1], a, ret);
}

const char *number_negate(type_kind k, bytes v, arena *a, bytes *ret)
{
    if (number_is_real(k))
        *ret = number_of_real(a, -get_real(v), k);
    else if (!number_is_big(k))
        *ret = number_of_integer(a, (int64_t)(0 - (uint64_t)get_signed(v)), k);
    else if (v.n > NUMBER_OPERAND_BYTES_MAX)
        return "the number has too many digits";
    else
        *ret = k == TYPE_VARINT ? bigint_negate(a, v) : decimal_negate(a, v);
    return NULL;
}
