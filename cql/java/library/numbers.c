/* Methods of boxes, and of Math. */
#include <math.h>
#include <stdlib.h>
#include <unictype.h>

#include "base/real.h"
#include "cql/java/methods.h"

/* intValue and the like */
METHOD(run_number_value)
{
    class_id to = c->returns->id;
    return class_is_box(SELF.id) ? value_convert(SELF, to) : big_convert(m, SELF, to);
}

/* variant: a constructor, which never returns a shared box. */
static value boxed(machine *m, const invocation *c, value v)
{
    return c->returns->primitive ? v : c->variant ? value_fresh(m, v) : value_box(m, v);
}

METHOD(run_new_box)
{
    return boxed(m, c, value_convert(SELF, c->returns->id));
}

METHOD(run_is_nan)
{
    return value_bool(isnan(SELF.d));
}

/* ---- parsing ---- */

int digit_value(uint16_t c)
{
    return uc_decimal_value(c);
}

value co_fn number_malformed(machine *m, utf16 s)
{
    return machine_throw(m, C_NUMBER_FORMAT, "For input string: \"%s\"", utf16_excerpt(m, s));
}

static value co_fn parse_integer(machine *m, utf16 s, class_id id)
{
    bool negative = s.n && s.p[0] == '-';
    size_t i = negative || (s.n && s.p[0] == '+');
    uint64_t u = 0, most = (uint64_t)(id == C_LONG ? INT64_MAX : INT32_MAX) + negative;
    if (i == s.n)
        return number_malformed(m, s);
    for (; i < s.n && machine_walk(m, i); i++) {
        int digit = digit_value(s.p[i]);
        if (digit < 0 || u > (most - (unsigned)digit) / 10)
            return number_malformed(m, s);
        u = 10 * u + (unsigned)digit;
    }
    value v = value_integer(id, (int64_t)(negative ? 0 - u : u));
    if (value_convert(v, id).i != v.i)
        return machine_throw(m, C_NUMBER_FORMAT, "Value out of range. Value:\"%s\" Radix:10",
                             utf16_excerpt(m, s));
    return v;
}

value real_parse(const char *text, class_id id)
{
    const char *digits = text + (*text == '-' || *text == '+');
    char *end;
    bool named = strcmp(digits, "NaN") == 0 || strcmp(digits, "Infinity") == 0;
    if (!named && !strspn(digits, "0123456789."))
        return NIL;
    double d = real_scan(text, id == C_FLOAT, &end);
    bool lacks_exponent = strpbrk(digits, "xX") && !strpbrk(digits, "pP");
    if (end == text || lacks_exponent || (*end && (end[1] || !strchr("fFdD", *end))))
        return NIL;
    return value_real(id, d);
}

static value co_fn parse_real(machine *m, const invocation *c, class_id id)
{
    utf16 s = *run_trim(m, c).string;
    bytes utf8 = utf16_to_utf8(m, s);
    if (!machine_reserve(m, utf8.n) || !machine_spend(m, REAL_PRINT_WORK))
        return NIL;
    if (!s.n)
        return machine_throw(m, C_NUMBER_FORMAT, "empty String");
    value v = memchr(utf8.p, 0, utf8.n) ? NIL : real_parse(arena_str(m->arena, utf8), id);
    return v.id ? v : number_malformed(m, s);
}

METHOD(run_parse)
{
    class_id id = c->returns->id;
    if (id == C_BOOLEAN) {
        const value both[] = {value_constant(S_TRUE), SELF};
        return boxed(m, c, run_equals_any_case(m, &(invocation){both, 2}));
    }
    if (!SELF.id)
        return class_is_real(id) ? machine_null(m) : machine_throw(m, C_NUMBER_FORMAT, "null");
    return boxed(m, c,
                 class_is_real(id) ? parse_real(m, c, id) : parse_integer(m, *SELF.string, id));
}

/* ---- Math ---- */

static double to_degrees(double d)
{
    return d * (180 / M_PI);
}

static double to_radians(double d)
{
    return d * (M_PI / 180);
}

static double signum(double d)
{
    return d > 0 ? 1 : d < 0 ? -1 : d;
}

/* The C library's cbrt misses the roots of some perfect cubes. */
static double cube_root(double d)
{
    return (double)cbrtl(d);
}

/* Rounds correctly more often than log10, as the JDK does. */
static double common_logarithm(double d)
{
    return (double)log10l(d);
}

METHOD(run_math)
{
    static double (*const functions[])(double) = {
        [M_ACOS] = acos,         [M_ASIN] = asin,
        [M_ATAN] = atan,         [M_CBRT] = cube_root,
        [M_CEIL] = ceil,         [M_COS] = cos,
        [M_EXP] = exp,           [M_FLOOR] = floor,
        [M_LOG] = log,           [M_LOG10] = common_logarithm,
        [M_RINT] = rint,         [M_SIGNUM] = signum,
        [M_SIN] = sin,           [M_SQRT] = sqrt,
        [M_TAN] = tan,           [M_DEGREES] = to_degrees,
        [M_RADIANS] = to_radians};
    return value_real(SELF.id, functions[c->variant](SELF.d));
}

METHOD(run_math_of_two)
{
    double a = SELF.d, b = LAST.d;
    if (c->variant == M_POW) /* C has 1 for these */
        return value_real(C_DOUBLE, fabs(a) == 1 && !isfinite(b) ? NAN : pow(a, b));
    return value_real(C_DOUBLE, c->variant == M_ATAN2 ? atan2(a, b) : hypot(a, b));
}

/* Halves go up. Adding 0.5 first would round twice. */
METHOD(run_round)
{
    double whole = floor(SELF.d);
    return value_convert(value_real(C_DOUBLE, whole + (SELF.d - whole >= 0.5)), c->returns->id);
}

METHOD(run_abs)
{
    if (class_is_real(SELF.id))
        return value_real(SELF.id, fabs(SELF.d));
    return SELF.i < 0 ? value_operate(O_SUBTRACT, value_integer(SELF.id, 0), SELF) : SELF;
}

/* variant: 1 for max, -1 for min */
METHOD(run_extreme)
{
    if (class_is_real(SELF.id) && (isnan(SELF.d) || isnan(LAST.d)))
        return value_real(SELF.id, NAN);
    return value_compare(m, SELF, LAST) * c->variant >= 0 ? SELF : LAST;
}
