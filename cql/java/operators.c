/* Operators and conversions of primitive values, for evaluation and for constant expressions. */
#include <math.h>

#include "cql/java/machine.h"

/* The JDK shares the boxes of small integers. */
value value_box(machine *m, value primitive)
{
    bool shared = !class_is_real(primitive.id) && primitive.i >= -128 && primitive.i <= 127;
    primitive.identity = 0;
    return shared ? primitive : value_fresh(m, primitive);
}

static int64_t saturate(double d, class_id to)
{
    int64_t most = to == C_LONG ? INT64_MAX : INT32_MAX, least = -most - 1;
    return isnan(d) ? 0 : d <= (double)least ? least : d >= -(double)least ? most : (int64_t)d;
}

value value_convert(value v, class_id to)
{
    if (class_is_real(to) && class_is_real(v.id))
        return value_real(to, v.d);
    if (class_is_real(to))
        return value_real(to, to == C_FLOAT ? (double)(float)v.i : (double)v.i);
    int64_t i = class_is_real(v.id) ? saturate(v.d, to) : v.i;
    return value_integer(to, to == C_BYTE    ? (int8_t)i
                             : to == C_SHORT ? (int16_t)i
                             : to == C_CHAR  ? (uint16_t)i
                             : to == C_INT   ? (int32_t)i
                                             : i);
}

static bool compare(operator_id op, value a, value b)
{
    bool real = class_is_real(a.id);
    bool less = real ? a.d < b.d : a.i < b.i, greater = real ? a.d > b.d : a.i > b.i;
    bool equal = real ? a.d == b.d : a.i == b.i;
    return op == O_EQ   ? equal
           : op == O_NE ? !equal
           : op == O_LT ? less
           : op == O_GT ? greater
                        : equal || (op == O_LE ? less : greater);
}

/* A double has enough bits that rounding twice gives the correct float. */
static double operate_real(operator_id op, double a, double b)
{
    return op == O_ADD        ? a + b
           : op == O_SUBTRACT ? a - b
           : op == O_MULTIPLY ? a * b
           : op == O_DIVIDE   ? a / b
                              : fmod(a, b);
}

static uint64_t operate_integer(operator_id op, value a, value b)
{
    uint64_t x = (uint64_t)a.i, y = (uint64_t)b.i;
    unsigned distance = y & (a.id == C_LONG ? 63 : 31);
    switch (op) {
    case O_OR:
        return x | y;
    case O_XOR:
        return x ^ y;
    case O_AND:
        return x & y;
    case O_SHL:
        return x << distance;
    case O_SHR:
        return (uint64_t)(a.i >> distance);
    case O_USHR:
        return (a.id == C_LONG ? x : (uint32_t)x) >> distance;
    case O_ADD:
        return x + y;
    case O_SUBTRACT:
        return x - y;
    case O_MULTIPLY:
        return x * y;
    case O_DIVIDE:
        return b.i == -1 ? 0 - x : (uint64_t)(a.i / b.i);
    default:
        return b.i == -1 ? 0 : (uint64_t)(a.i % b.i);
    }
}

value value_operate(operator_id op, value a, value b)
{
    if (op >= O_EQ && op <= O_GE)
        return value_bool(compare(op, a, b));
    if (class_is_real(a.id))
        return value_real(a.id, operate_real(op, a.d, b.d));
    if ((op == O_DIVIDE || op == O_REMAINDER) && !b.i)
        return NIL;
    return value_convert(value_integer(C_LONG, (int64_t)operate_integer(op, a, b)), a.id);
}
