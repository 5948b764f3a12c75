/* abs, exp, log, log10 and round. The result has the argument's type. */
#include <math.h>

#include "cql/terms/decimals.h"
#include "cql/terms/functions.h"
#include "cql/terms/numbers.h"

/* Java's Math.round: halves go up, NaN is 0, and the result is held within an int or a bigint. */
static bytes round_real(type_kind k, bytes v, arena *a)
{
    type_kind whole = k == TYPE_FLOAT ? TYPE_INT : TYPE_BIGINT;
    double d = get_real(v), below = floor(d);
    v = number_of_real(a, d - below >= 0.5 ? below + 1 : below, TYPE_DOUBLE);
    return number_convert(whole, number_convert(TYPE_DOUBLE, v, whole, a), k, a);
}

static int run_round(const function *f, exec *x, const bytes *args, bytes *ret)
{
    *ret = args[0];
    if (!args[0].n)
        *ret = BYTES_NULL;
    else if (number_is_real(f->result))
        *ret = round_real(f->result, args[0], x->rq.arena);
    else if (f->result == TYPE_DECIMAL)
        *ret = decimal_round(x->rq.arena, args[0]);
    return 0;
}

static int run_abs(const function *f, exec *x, const bytes *args, bytes *ret)
{
    bytes v = args[0];
    *ret = v.n ? v : BYTES_NULL;
    if (!v.n || (f->result == TYPE_DECIMAL ? decimal_unscaled(v) : v).p[0] < 0x80)
        return 0;
    const char *why = number_negate(f->result, v, x->rq.arena, ret);
    return why ? err_set(x->rq.err, ERR_INVALID, "%s", why) : 0;
}

typedef const char *decimal_function(arena *a, bytes x, bytes *ret);

static const char *of_big(decimal_function *run, type_kind k, bytes v, arena *a, bytes *ret)
{
    if (v.n > NUMBER_OPERAND_BYTES_MAX)
        return "the number has too many digits";
    const char *why = run(a, number_convert(k, v, TYPE_DECIMAL, a), ret);
    if (why || k == TYPE_DECIMAL)
        return why;
    if (decimal_scale(*ret) < -DECIMAL_DIGITS_MAX)
        return "the result has too many digits";
    *ret = decimal_whole(a, *ret);
    return NULL;
}

typedef struct formula {
    double (*real)(double);
    decimal_function *big;
} formula;

/* A varint is computed as a decimal, and other integers as a double. */
static int evaluate(const function *f, exec *x, bytes v, formula by, bytes *ret)
{
    arena *a = x->rq.arena;
    type_kind k = f->result == TYPE_COUNTER ? TYPE_BIGINT : f->result;
    const char *why = NULL;
    *ret = BYTES_NULL;
    if (v.n && number_is_big(k)) {
        why = of_big(by.big, k, v, a, ret);
    } else if (v.n) {
        double result = by.real(get_real(number_convert(k, v, TYPE_DOUBLE, a)));
        /* The C library's NaN may have a sign; Java's has none. */
        v = number_of_real(a, isnan(result) ? NAN : result, TYPE_DOUBLE);
        *ret = number_convert(TYPE_DOUBLE, v, k, a);
    }
    return why ? err_set(x->rq.err, ERR_INVALID, "Cannot compute system.%s: %s", f->name, why) : 0;
}

static int run_exp(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return evaluate(f, x, args[0], (formula){exp, decimal_exp}, ret);
}

static int run_log(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return evaluate(f, x, args[0], (formula){log, decimal_log}, ret);
}

static int run_log10(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return evaluate(f, x, args[0], (formula){log10, decimal_log10}, ret);
}

bool function_math(bytes name, unsigned nth, function *ret)
{
    static const struct {
        const char *name;
        function_run *run;
    } all[] = {{"abs", run_abs},
               {"exp", run_exp},
               {"log", run_log},
               {"log10", run_log10},
               {"round", run_round}};
    for (size_t i = 0; i < ARRAY_LEN(all) && nth < NUMBER_TYPES; i++) {
        if (!bytes_eq_str_nocase(name, all[i].name))
            continue;
        *ret = (function){all[i].name, 0, number_types[nth], 1, {number_types[nth]}, all[i].run};
        return true;
    }
    return false;
}
