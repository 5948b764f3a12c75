/* Methods of numbers, and of Math. */
#include <math.h>

#include "cql/script/methods.h"
#include "cql/terms/numbers.h"

enum { DIGITS_MAX = 10000 };

/* "intValue", "Integer.valueOf": by the first letters. */
METHOD(run_number)
{
    static const struct {
        const char *name;
        value_kind to;
        type_kind type;
    } kinds[] = {{"int", V_INT, TYPE_INT},        {"Int", V_INT, TYPE_INT},
                 {"long", V_LONG, TYPE_BIGINT},   {"Long", V_LONG, TYPE_BIGINT},
                 {"dou", V_DOUBLE, TYPE_DOUBLE},  {"Dou", V_DOUBLE, TYPE_DOUBLE},
                 {"flo", V_FLOAT, TYPE_FLOAT},    {"Flo", V_FLOAT, TYPE_FLOAT},
                 {"sho", V_SHORT, TYPE_SMALLINT}, {"Sho", V_SHORT, TYPE_SMALLINT},
                 {"byte", V_BYTE, TYPE_TINYINT},  {"Byte", V_BYTE, TYPE_TINYINT}};
    const char *name = strncmp(as->name, "new.", 4) == 0 ? as->name + 4 : as->name;
    size_t k = 0;
    while (strncmp(name, kinds[k].name, strlen(kinds[k].name)) != 0)
        k++;
    *ret = args[0];
    (void)n;
    if (ret->kind == V_NULL)
        return strstr(as->name, "parse")
                   ? machine_throw(m, "java.lang.NumberFormatException", "null")
                   : machine_null(m);
    if (ret->kind == V_TEXT) {
        bytes v;
        if (type_from_text(m->arena, type_native(kinds[k].type), ret->text, &v, NULL) < 0)
            return machine_throw(
                m, "java.lang.NumberFormatException",
                arena_printf(m->arena, "For input string: \"%s\"", value_excerpt(m, ret)));
        *ret = value_of_cql(m, type_native(kinds[k].type), v);
    } else if (ret->kind == V_RAW && number_is(ret->type->kind)) {
        bytes v = number_convert(ret->type->kind, ret->text, kinds[k].type, m->arena);
        *ret = value_of_cql(m, type_native(kinds[k].type), v);
    }
    return value_convert(m, kinds[k].to, ret);
}

METHOD(run_boolean_value)
{
    (void)as, (void)n;
    *ret = args[0].kind == V_TEXT
               ? value_bool(args[0].text.n == 4 &&
                            strncasecmp((const char *)args[0].text.p, "true", 4) == 0)
               : args[0];
    return ret->kind == V_BOOLEAN ? 0 : machine_null(m);
}

static double to_degrees(double d)
{
    return d / M_PI * 180;
}

static double to_radians(double d)
{
    return d / 180 * M_PI;
}

static double signum(double d)
{
    return d > 0 ? 1 : d < 0 ? -1 : d;
}

/* Math.sqrt, ... */
METHOD(run_math)
{
    static const struct {
        const char *name;
        double (*run)(double);
    } all[] = {{"Math.acos", acos},
               {"Math.asin", asin},
               {"Math.atan", atan},
               {"Math.cbrt", cbrt},
               {"Math.ceil", ceil},
               {"Math.cos", cos},
               {"Math.exp", exp},
               {"Math.floor", floor},
               {"Math.log", log},
               {"Math.log10", log10},
               {"Math.rint", rint},
               {"Math.signum", signum},
               {"Math.sin", sin},
               {"Math.sqrt", sqrt},
               {"Math.tan", tan},
               {"Math.toDegrees", to_degrees},
               {"Math.toRadians", to_radians}};
    size_t k = 0;
    (void)n;
    if (!value_is_number(&args[0]))
        return machine_null(m);
    while (strcmp(all[k].name, as->name) != 0)
        k++;
    *ret = (value){.kind = V_DOUBLE, .d = all[k].run(value_real(&args[0]))};
    return 0;
}

/* Math.pow, atan2, hypot */
METHOD(run_math_of_two)
{
    (void)n;
    if (!value_is_number(&args[0]) || !value_is_number(&args[1]))
        return machine_null(m);
    double a = value_real(&args[0]), b = value_real(&args[1]);
    *ret = (value){.kind = V_DOUBLE,
                   .d = as->name[5] == 'p'   ? pow(a, b)
                        : as->name[5] == 'a' ? atan2(a, b)
                                             : hypot(a, b)};
    return 0;
}

/* Half a step up, as Java rounds. */
METHOD(run_round)
{
    (void)as, (void)n;
    if (!value_is_number(&args[0]))
        return machine_null(m);
    *ret = (value){.kind = V_DOUBLE, .d = floor(value_real(&args[0]) + 0.5)};
    return value_convert(m, args[0].kind == V_FLOAT ? V_INT : V_LONG, ret);
}

METHOD(run_abs)
{
    (void)as, (void)n;
    *ret = args[0];
    if (!value_is_number(ret))
        return machine_null(m);
    if (value_is_real(ret))
        ret->d = fabs(ret->d);
    else
        ret->i = ret->i < 0 ? (int64_t)(0 - (uint64_t)ret->i) : ret->i;
    return ret->kind < V_INT ? value_convert(m, V_INT, ret) : 0;
}

METHOD(run_least_most)
{
    (void)n;
    if (!value_is_number(&args[0]) || !value_is_number(&args[1]))
        return machine_null(m);
    bool first = (value_compare(m, &args[0], &args[1]) < 0) == (strcmp(as->name, "Math.min") == 0);
    value_kind wider = args[0].kind > args[1].kind ? args[0].kind : args[1].kind;
    *ret = args[first ? 0 : 1];
    return value_convert(m, wider < V_INT ? V_INT : wider, ret);
}

METHOD(run_is_nan)
{
    (void)m, (void)as, (void)n;
    *ret = value_bool(value_is_real(&args[0]) && isnan(args[0].d));
    return 0;
}

/* ---- BigInteger and BigDecimal ---- */

static int operate_big(machine *m, char op, const value *a, const value *b, value *ret)
{
    if (a->kind != V_RAW || !number_is(a->type->kind) || b->kind != V_RAW ||
        !number_is(b->type->kind))
        return machine_throw(m, "java.lang.ClassCastException", "that is no big number");
    const bytes operands[] = {a->text, b->text};
    type_kind result = number_result(a->type->kind, b->type->kind);
    number_operation o = {op, {a->type->kind, b->type->kind}, result, operands};
    *ret = (value){.kind = V_RAW, .type = type_native(result)};
    const char *why = number_operate(&o, m->arena, &ret->text);
    return why ? machine_throw(m, "java.lang.ArithmeticException", why) : 0;
}

METHOD(run_big)
{
    static const char *const names[] = {"add", "subtract", "multiply", "divide", "remainder"};
    size_t k = 0;
    (void)n;
    while (strcmp(names[k], as->name) != 0)
        k++;
    return operate_big(m, "+-*/%"[k], &args[0], &args[1], ret);
}

/* A remainder that is never negative. */
METHOD(run_mod)
{
    value rest;
    (void)as, (void)n;
    int r = operate_big(m, '%', &args[0], &args[1], &rest);
    bool negative = r == 0 && rest.text.n && rest.text.p[0] & 0x80;
    *ret = rest;
    return negative ? operate_big(m, '+', &rest, &args[1], ret) : r;
}

METHOD(run_new_big)
{
    const type *t = type_native(strstr(as->name, "Integer") ? TYPE_VARINT : TYPE_DECIMAL);
    bytes text = value_print(m, &args[0]);
    *ret = (value){.kind = V_RAW, .type = t};
    (void)n;
    return text.n <= DIGITS_MAX && type_from_text(m->arena, t, text, &ret->text, NULL) == 0
               ? 0
               : machine_throw(m, "java.lang.NumberFormatException", "");
}
