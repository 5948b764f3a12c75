/* The methods that bodies may call, by name. */
#include "cql/script/methods.h"

#include <math.h>

int method_out_of_bounds(machine *m, int64_t i)
{
    return machine_throw(m, "java.lang.IndexOutOfBoundsException",
                         arena_printf(m->arena, "Index: %lld", (long long)i));
}

static METHOD(run_equals)
{
    (void)as, (void)n;
    *ret = value_bool(value_equal(m, &args[0], &args[1]));
    return 0;
}

static METHOD(run_compare)
{
    (void)as, (void)n;
    if (args[0].kind == V_NULL || args[1].kind == V_NULL)
        return machine_null(m);
    if (!value_has_order(&args[0], &args[1]))
        return machine_throw(m, "java.lang.ClassCastException", "these cannot be compared");
    *ret = value_int(value_compare(m, &args[0], &args[1]));
    return 0;
}

static METHOD(run_to_string)
{
    (void)as, (void)n;
    *ret = value_text(value_print(m, &args[0]));
    return 0;
}

/* It stands still while a statement runs. */
static METHOD(run_clock)
{
    bool nano = strcmp(as->name, "System.nanoTime") == 0;
    (void)args, (void)n;
    *ret = (value){.kind = V_LONG, .i = nano ? m->now_us * 1000 : m->now_us / 1000};
    return 0;
}

/* ---- the table ---- */

#define NUMBERS                                                                                    \
    (OF(V_BYTE) | OF(V_SHORT) | OF(V_CHAR) | OF(V_INT) | OF(V_LONG) | OF(V_FLOAT) | OF(V_DOUBLE))
#define COLLECTIONS (OF(V_LIST) | OF(V_SET))
#define ANY (OF(V_CONTEXT + 1) - 1 - OF(V_NULL))
#define FIELD(what)                                                                                \
    {"get" what, OF(V_TUPLE), 1, 1, run_get_field},                                                \
    {                                                                                              \
        "set" what, OF(V_TUPLE), 2, 2, run_set_field                                               \
    }

/* Those of one name stand together. */
static const method methods[] = {
    {"equals", ANY, 1, 1, run_equals},
    {"toString", ANY, 0, 0, run_to_string},
    {"compareTo", ANY, 1, 1, run_compare},
    {"Objects.equals", 0, 2, 2, run_equals},
    {"String.valueOf", 0, 1, 1, run_to_string},
    {"Integer.toString", 0, 1, 1, run_to_string},
    {"Long.toString", 0, 1, 1, run_to_string},
    {"Double.toString", 0, 1, 1, run_to_string},
    {"Integer.compare", 0, 2, 2, run_compare},
    {"Long.compare", 0, 2, 2, run_compare},
    {"Double.compare", 0, 2, 2, run_compare},
    {"intValue", NUMBERS | OF(V_RAW), 0, 0, run_number},
    {"longValue", NUMBERS | OF(V_RAW), 0, 0, run_number},
    {"doubleValue", NUMBERS | OF(V_RAW), 0, 0, run_number},
    {"floatValue", NUMBERS | OF(V_RAW), 0, 0, run_number},
    {"shortValue", NUMBERS | OF(V_RAW), 0, 0, run_number},
    {"byteValue", NUMBERS | OF(V_RAW), 0, 0, run_number},
    {"Integer.valueOf", 0, 1, 1, run_number},
    {"new.Integer", 0, 1, 1, run_number},
    {"Integer.parseInt", 0, 1, 1, run_number},
    {"Long.valueOf", 0, 1, 1, run_number},
    {"new.Long", 0, 1, 1, run_number},
    {"Long.parseLong", 0, 1, 1, run_number},
    {"Double.valueOf", 0, 1, 1, run_number},
    {"new.Double", 0, 1, 1, run_number},
    {"Double.parseDouble", 0, 1, 1, run_number},
    {"Float.valueOf", 0, 1, 1, run_number},
    {"new.Float", 0, 1, 1, run_number},
    {"Float.parseFloat", 0, 1, 1, run_number},
    {"Short.valueOf", 0, 1, 1, run_number},
    {"new.Short", 0, 1, 1, run_number},
    {"Byte.valueOf", 0, 1, 1, run_number},
    {"new.Byte", 0, 1, 1, run_number},
    {"booleanValue", OF(V_BOOLEAN), 0, 0, run_boolean_value},
    {"Boolean.valueOf", 0, 1, 1, run_boolean_value},
    {"new.Boolean", 0, 1, 1, run_boolean_value},
    {"Boolean.parseBoolean", 0, 1, 1, run_boolean_value},
    {"isNaN", OF(V_DOUBLE) | OF(V_FLOAT), 0, 0, run_is_nan},
    {"Double.isNaN", 0, 1, 1, run_is_nan},
    {"Math.abs", 0, 1, 1, run_abs},
    {"Math.max", 0, 2, 2, run_least_most},
    {"Math.min", 0, 2, 2, run_least_most},
    {"Math.pow", 0, 2, 2, run_math_of_two},
    {"Math.atan2", 0, 2, 2, run_math_of_two},
    {"Math.hypot", 0, 2, 2, run_math_of_two},
    {"Math.round", 0, 1, 1, run_round},
    {"Math.acos", 0, 1, 1, run_math},
    {"Math.asin", 0, 1, 1, run_math},
    {"Math.atan", 0, 1, 1, run_math},
    {"Math.cbrt", 0, 1, 1, run_math},
    {"Math.signum", 0, 1, 1, run_math},
    {"Math.toDegrees", 0, 1, 1, run_math},
    {"Math.toRadians", 0, 1, 1, run_math},
    {"Math.ceil", 0, 1, 1, run_math},
    {"Math.cos", 0, 1, 1, run_math},
    {"Math.exp", 0, 1, 1, run_math},
    {"Math.floor", 0, 1, 1, run_math},
    {"Math.log", 0, 1, 1, run_math},
    {"Math.log10", 0, 1, 1, run_math},
    {"Math.rint", 0, 1, 1, run_math},
    {"Math.sin", 0, 1, 1, run_math},
    {"Math.sqrt", 0, 1, 1, run_math},
    {"Math.tan", 0, 1, 1, run_math},
    {"add", OF(V_RAW), 1, 1, run_big},
    {"add", COLLECTIONS, 1, 2, run_add},
    {"subtract", OF(V_RAW), 1, 1, run_big},
    {"multiply", OF(V_RAW), 1, 1, run_big},
    {"divide", OF(V_RAW), 1, 1, run_big},
    {"remainder", OF(V_RAW), 1, 1, run_big},
    {"mod", OF(V_RAW), 1, 1, run_mod},
    {"new.BigInteger", 0, 1, 1, run_new_big},
    {"new.BigDecimal", 0, 1, 1, run_new_big},
    {"BigInteger.valueOf", 0, 1, 1, run_new_big},
    {"BigDecimal.valueOf", 0, 1, 1, run_new_big},
    {"new.Date", 0, 0, 1, run_new_date},
    {"new.SimpleDateFormat", 0, 1, 1, run_new_format},
    {"format", OF(V_FORMAT), 1, 1, run_format},
    {"getYear", OF(V_RAW), 0, 0, run_get_day},
    {"getMonth", OF(V_RAW), 0, 0, run_get_day},
    {"getDay", OF(V_RAW), 0, 0, run_get_day},
    {"length", OF(V_TEXT) | OF(V_BUILDER), 0, 0, run_length},
    {"charAt", OF(V_TEXT) | OF(V_BUILDER), 1, 1, run_char_at},
    {"substring", OF(V_TEXT) | OF(V_BUILDER), 1, 2, run_substring},
    {"contains", OF(V_TEXT), 1, 1, run_find},
    {"contains", COLLECTIONS, 1, 1, run_contains},
    {"indexOf", OF(V_TEXT), 1, 1, run_find},
    {"indexOf", OF(V_LIST), 1, 1, run_index_of},
    {"lastIndexOf", OF(V_TEXT), 1, 1, run_find},
    {"startsWith", OF(V_TEXT), 1, 1, run_begins_ends},
    {"endsWith", OF(V_TEXT), 1, 1, run_begins_ends},
    {"toUpperCase", OF(V_TEXT), 0, 0, run_case},
    {"toLowerCase", OF(V_TEXT), 0, 0, run_case},
    {"trim", OF(V_TEXT), 0, 0, run_trim},
    {"replace", OF(V_TEXT), 2, 2, run_replace},
    {"concat", OF(V_TEXT), 1, 1, run_concat},
    {"equalsIgnoreCase", OF(V_TEXT), 1, 1, run_equals_any_case},
    {"split", OF(V_TEXT), 1, 1, run_split},
    {"String.join", 0, 2, 2, run_join},
    {"append", OF(V_BUILDER), 1, 1, run_append},
    {"reverse", OF(V_BUILDER), 0, 0, run_reverse},
    {"new.StringBuilder", 0, 0, 1, run_new_builder},
    {"new.String", 0, 0, 1, run_new_text},
    {"isEmpty", OF(V_TEXT) | COLLECTIONS | OF(V_MAP), 0, 0, run_size},
    {"size", COLLECTIONS | OF(V_MAP), 0, 0, run_size},
    {"new.ArrayList", 0, 0, 1, run_new_collection},
    {"new.LinkedList", 0, 0, 1, run_new_collection},
    {"new.HashSet", 0, 0, 1, run_new_collection},
    {"new.TreeSet", 0, 0, 1, run_new_collection},
    {"new.LinkedHashSet", 0, 0, 1, run_new_collection},
    {"new.HashMap", 0, 0, 1, run_new_collection},
    {"new.TreeMap", 0, 0, 1, run_new_collection},
    {"new.LinkedHashMap", 0, 0, 1, run_new_collection},
    {"addAll", COLLECTIONS, 1, 1, run_add_all},
    {"get", OF(V_LIST) | OF(V_MAP), 1, 1, run_get},
    {"getOrDefault", OF(V_MAP), 2, 2, run_get},
    {"set", OF(V_LIST), 2, 2, run_set},
    {"put", OF(V_MAP), 2, 2, run_put},
    {"putIfAbsent", OF(V_MAP), 2, 2, run_put},
    {"Collections.sort", 0, 1, 1, run_sort},
    {"containsKey", OF(V_MAP), 1, 1, run_contains},
    {"remove", COLLECTIONS | OF(V_MAP), 1, 1, run_remove},
    {"clear", COLLECTIONS | OF(V_MAP), 0, 0, run_clear},
    {"keySet", OF(V_MAP), 0, 0, run_parts},
    {"values", OF(V_MAP), 0, 0, run_parts},
    {"entrySet", OF(V_MAP), 0, 0, run_parts},
    {"getKey", OF(V_TUPLE), 0, 0, run_entry},
    {"getValue", OF(V_TUPLE), 0, 0, run_entry},
    {"getTime", OF(V_RAW), 0, 0, run_get_time},
    {"System.currentTimeMillis", 0, 0, 0, run_clock},
    {"System.nanoTime", 0, 0, 0, run_clock},
    FIELD("Time"),
    FIELD("Int"),
    FIELD("Long"),
    FIELD("Short"),
    FIELD("Byte"),
    FIELD("Double"),
    FIELD("Float"),
    FIELD("Bool"),
    FIELD("String"),
    FIELD("UUID"),
    FIELD("Varint"),
    FIELD("Decimal"),
    FIELD("Timestamp"),
    FIELD("Date"),
    FIELD("Inet"),
    FIELD("Bytes"),
    FIELD("List"),
    FIELD("Set"),
    FIELD("Map"),
    FIELD("TupleValue"),
    FIELD("UDTValue"),
    {"isNull", OF(V_TUPLE), 1, 1, run_is_null},
    {"newReturnTupleValue", OF(V_CONTEXT), 0, 0, run_new_tuple},
    {"newReturnUDTValue", OF(V_CONTEXT), 0, 0, run_new_tuple},
    {"newArgTupleValue", OF(V_CONTEXT), 1, 1, run_new_tuple},
    {"newArgUDTValue", OF(V_CONTEXT), 1, 1, run_new_tuple},
};

const method *method_find(const char *name, unsigned n)
{
    const method *first = NULL;
    bool fits = false;
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if (strcmp(methods[i].name, name) != 0)
            continue;
        first = first ? first : &methods[i];
        fits |= (int)n >= methods[i].least && (int)n <= methods[i].most;
    }
    return fits ? first : NULL;
}

int method_run(machine *m, const method *first, value *args, unsigned n, value *ret)
{
    int given = (int)n - (first->of != 0);
    if (first->of && args[0].kind == V_NULL)
        return machine_null(m);
    for (unsigned i = 0; i < n; i++)
        if (!machine_spend(m, value_work(&args[i])))
            return machine_step(m);
    for (const method *as = first;
         as < methods + ARRAY_LEN(methods) && !strcmp(as->name, first->name); as++)
        if ((!as->of || as->of & OF(args[0].kind)) && given >= as->least && given <= as->most)
            return as->run(m, as, args, n, ret);
    return machine_throw(m, "java.lang.NoSuchMethodError", first->name);
}

bool constant_find(const char *name, value *ret)
{
    static const struct {
        const char *name;
        value v;
    } all[] = {
        {"Integer.MAX_VALUE", {.kind = V_INT, .i = INT32_MAX}},
        {"Integer.MIN_VALUE", {.kind = V_INT, .i = INT32_MIN}},
        {"Long.MAX_VALUE", {.kind = V_LONG, .i = INT64_MAX}},
        {"Long.MIN_VALUE", {.kind = V_LONG, .i = INT64_MIN}},
        {"Double.NaN", {.kind = V_DOUBLE, .d = NAN}},
        {"Double.MAX_VALUE", {.kind = V_DOUBLE, .d = 0x1.fffffffffffffp1023}},
        {"Double.POSITIVE_INFINITY", {.kind = V_DOUBLE, .d = INFINITY}},
        {"Double.NEGATIVE_INFINITY", {.kind = V_DOUBLE, .d = -INFINITY}},
        {"Boolean.TRUE", {.kind = V_BOOLEAN, .i = 1}},
        {"Boolean.FALSE", {.kind = V_BOOLEAN}},
        {"Math.PI", {.kind = V_DOUBLE, .d = M_PI}},
        {"Math.E", {.kind = V_DOUBLE, .d = M_E}},
    };
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (strcmp(all[i].name, name) == 0) {
            *ret = all[i].v;
            return true;
        }
    return false;
}
