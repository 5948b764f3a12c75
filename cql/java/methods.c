/* The methods that bodies may call. Where a method is listed, so are all its overloads that take
 * the same number of arguments of the subset's types; otherwise a call could mean another one. */
#include "cql/java/methods.h"

#include <float.h>
#include <math.h>

static METHOD(run_equals)
{
    return value_bool(value_equal(m, SELF, LAST));
}

static METHOD(run_compare)
{
    return value_int(value_compare(m, SELF, LAST));
}

static METHOD(run_to_string)
{
    if (SELF.id == C_STRING)
        return SELF;
    if (SELF.id == C_NULL || SELF.id == C_BOOLEAN)
        return value_constant(SELF.id ? (unsigned)SELF.i : S_NULL);
    return value_string(m, value_print(m, SELF));
}

static METHOD(run_new_exception)
{
    value e = value_fresh(m, (value){c->returns->id});
    e.string = c->n && SELF.id ? value_string(m, value_print(m, SELF)).string : NULL;
    return e;
}

/* clang-format off */
/* Only null can be a char[], which makes some calls ambiguous and others throw. */
#define PRINTING(owner, name, returns, flags, run)                                                 \
    {owner, name, "Object", returns, flags | NULLS | PRINTS, run},                                 \
    {owner, name, "char[]", returns, flags, run},                                                  \
    {owner, name, "boolean", returns, flags, run},                                                 \
    {owner, name, "char", returns, flags, run},                                                    \
    {owner, name, "int", returns, flags, run},                                                     \
    {owner, name, "long", returns, flags, run},                                                    \
    {owner, name, "float", returns, flags, run},                                                   \
    {owner, name, "double", returns, flags, run}
#define PARSING(owner, name)                                                                       \
    {owner, name, "String", "P", STATIC | NULLS, run_parse},                                       \
    {owner, "valueOf", "String", "S", STATIC | NULLS, run_parse},                                  \
    {owner, "new", "String", "S", STATIC | NULLS, run_parse, true}
#define MATH(name, variant) {C_MATH, name, "double", "double", STATIC, run_math, variant}
#define MATH_OF(t)                                                                                 \
    {C_MATH, "abs", t, t, STATIC, run_abs},                                                        \
    {C_MATH, "max", t "," t, t, STATIC, run_extreme, 1},                                           \
    {C_MATH, "min", t "," t, t, STATIC, run_extreme, -1}
#define BIG(owner)                                                                                 \
    {owner, "new", "String", "S", STATIC, run_new_big},                                            \
    {owner, "valueOf", "long", "S", STATIC, run_new_big},                                          \
    {owner, "add", "S", "S", 0, run_big, O_ADD},                                                   \
    {owner, "subtract", "S", "S", 0, run_big, O_SUBTRACT},                                         \
    {owner, "multiply", "S", "S", 0, run_big, O_MULTIPLY},                                         \
    {owner, "divide", "S", "S", 0, run_big, O_DIVIDE},                                             \
    {owner, "remainder", "S", "S", 0, run_big, O_REMAINDER}
#define CONSTRUCTORS(owner, copied)                                                                \
    {owner, "new", "", "S", STATIC, run_new_collection},                                           \
    {owner, "new", copied, "S", STATIC, run_new_collection}
#define ELEMENTS "Collection<? extends E>"
#define ENTRIES "Map<? extends E, ? extends V>"
#define BY_FIELD(name, more, returns, flags, run, variant)                                         \
    {C_FIELDS, name, "int" more, returns, flags, run, variant},                                    \
    {C_UDT, name, "String" more, returns, flags, run, variant}
#define FIELD(name, t, kind, flags)                                                                \
    BY_FIELD("get" name, "", t, flags, run_get_field, kind),                                       \
    BY_FIELD("set" name, "," t, "S", NULLS, run_set_field, kind)

const method java_methods[] = {
    {C_OBJECT, "equals", "Object", "boolean", NULLS, run_equals},
    {C_OBJECT, "toString", "", "String", PRINTS, run_to_string},
    {C_COMPARABLE, "compareTo", "S", "int", 0, run_compare},
    {C_OBJECTS, "equals", "Object,Object", "boolean", STATIC | NULLS, run_equals},
    {C_THROWABLE, "new", "", "S", STATIC, run_new_exception},
    {C_THROWABLE, "new", "String", "S", STATIC | NULLS, run_new_exception},
    {C_THROWABLE, "new", "Throwable", "S", STATIC | NULLS, run_new_exception},
    {C_THROWABLE, "new", "String,Throwable", "S", STATIC | NULLS, run_new_exception},

    {C_BOX, "new", "P", "S", STATIC, run_new_box, true},
    {C_FLOAT, "new", "double", "S", STATIC, run_new_box, true},
    {C_BOX, "valueOf", "P", "S", STATIC, run_new_box},
    {C_BOX, "toString", "P", "String", STATIC, run_to_string},
    {C_BOX, "compare", "P,P", "int", STATIC, run_compare},
    PARSING(C_BOOLEAN, "parseBoolean"),
    PARSING(C_BYTE, "parseByte"),
    PARSING(C_SHORT, "parseShort"),
    PARSING(C_INT, "parseInt"),
    PARSING(C_LONG, "parseLong"),
    PARSING(C_FLOAT, "parseFloat"),
    PARSING(C_DOUBLE, "parseDouble"),
    {C_BOOLEAN, "booleanValue", "", "boolean", 0, run_number_value},
    {C_NUMBER, "byteValue", "", "byte", 0, run_number_value},
    {C_NUMBER, "shortValue", "", "short", 0, run_number_value},
    {C_NUMBER, "intValue", "", "int", 0, run_number_value},
    {C_NUMBER, "longValue", "", "long", 0, run_number_value},
    {C_NUMBER, "floatValue", "", "float", 0, run_number_value},
    {C_NUMBER, "doubleValue", "", "double", 0, run_number_value},
    {C_FLOAT, "isNaN", "", "boolean", 0, run_is_nan},
    {C_DOUBLE, "isNaN", "", "boolean", 0, run_is_nan},
    {C_DOUBLE, "isNaN", "double", "boolean", STATIC, run_is_nan},

    MATH_OF("int"), MATH_OF("long"), MATH_OF("float"), MATH_OF("double"),
    MATH("acos", M_ACOS), MATH("asin", M_ASIN), MATH("atan", M_ATAN), MATH("cbrt", M_CBRT),
    MATH("ceil", M_CEIL), MATH("cos", M_COS), MATH("exp", M_EXP), MATH("floor", M_FLOOR),
    MATH("log", M_LOG), MATH("log10", M_LOG10), MATH("rint", M_RINT), MATH("signum", M_SIGNUM),
    MATH("sin", M_SIN), MATH("sqrt", M_SQRT), MATH("tan", M_TAN), MATH("toDegrees", M_DEGREES),
    MATH("toRadians", M_RADIANS),
    {C_MATH, "signum", "float", "float", STATIC, run_math, M_SIGNUM},
    {C_MATH, "pow", "double,double", "double", STATIC, run_math_of_two, M_POW},
    {C_MATH, "atan2", "double,double", "double", STATIC, run_math_of_two, M_ATAN2},
    {C_MATH, "hypot", "double,double", "double", STATIC, run_math_of_two, M_HYPOT},
    {C_MATH, "round", "float", "int", STATIC, run_round},
    {C_MATH, "round", "double", "long", STATIC, run_round},

    BIG(C_BIG_INTEGER),
    BIG(C_BIG_DECIMAL),
    {C_BIG_INTEGER, "mod", "S", "S", 0, run_big, BIG_MOD},
    {C_BIG_DECIMAL, "new", "long", "S", STATIC, run_new_big},
    {C_BIG_DECIMAL, "new", "double", "S", STATIC, run_new_big},
    {C_BIG_DECIMAL, "new", "BigInteger", "S", STATIC, run_new_big},
    {C_BIG_DECIMAL, "valueOf", "double", "S", STATIC, run_new_big, true},

    {C_SYSTEM, "currentTimeMillis", "", "long", STATIC, run_clock},
    {C_SYSTEM, "nanoTime", "", "long", STATIC, run_clock, true},
    {C_DATE, "new", "", "S", STATIC, run_new_date},
    {C_DATE, "new", "long", "S", STATIC, run_new_date},
    {C_DATE, "getTime", "", "long", 0, run_get_time},
    {C_LOCAL_DATE, "getYear", "", "int", 0, run_date_part, 'y'},
    {C_LOCAL_DATE, "getMonth", "", "int", 0, run_date_part, 'M'},
    {C_LOCAL_DATE, "getDay", "", "int", 0, run_date_part, 'd'},
    {C_FORMAT, "new", "String", "S", STATIC, run_new_format},
    {C_FORMAT, "format", "Date", "String", 0, run_format},
    {C_FORMAT, "format", "Object", "String", NULLS, run_format},

    {C_CHAR_SEQUENCE, "length", "", "int", 0, run_length},
    {C_CHAR_SEQUENCE, "isEmpty", "", "boolean", 0, run_length},
    {C_CHAR_SEQUENCE, "charAt", "int", "char", 0, run_char_at},
    {C_STRING, "new", "", "S", STATIC, run_new_string},
    {C_STRING, "new", "String", "S", STATIC, run_new_string},
    {C_STRING, "new", "StringBuilder", "S", STATIC, run_new_string},
    PRINTING(C_STRING, "valueOf", "String", STATIC, run_to_string),
    {C_STRING, "substring", "int", "String", 0, run_substring},
    {C_STRING, "substring", "int,int", "String", 0, run_substring},
    {C_STRING, "contains", "CharSequence", "boolean", 0, run_find, FIND_ANY},
    {C_STRING, "indexOf", "String", "int", 0, run_find, FIND_FIRST},
    {C_STRING, "indexOf", "int", "int", 0, run_find, FIND_FIRST},
    {C_STRING, "lastIndexOf", "String", "int", 0, run_find, FIND_LAST},
    {C_STRING, "lastIndexOf", "int", "int", 0, run_find, FIND_LAST},
    {C_STRING, "startsWith", "String", "boolean", 0, run_begins_ends, FIND_FIRST},
    {C_STRING, "endsWith", "String", "boolean", 0, run_begins_ends, FIND_LAST},
    {C_STRING, "toUpperCase", "", "String", 0, run_case, true},
    {C_STRING, "toLowerCase", "", "String", 0, run_case},
    {C_STRING, "equalsIgnoreCase", "String", "boolean", NULLS, run_equals_any_case},
    {C_STRING, "trim", "", "String", 0, run_trim},
    {C_STRING, "replace", "char,char", "String", 0, run_replace},
    {C_STRING, "replace", "CharSequence,CharSequence", "String", 0, run_replace},
    {C_STRING, "concat", "String", "String", 0, run_concat},
    {C_STRING, "split", "String", "String[]", 0, run_split},
    {C_STRING, "join", "CharSequence,CharSequence[]", "String", STATIC, run_join},
    {C_STRING, "join", "CharSequence,Collection<? extends CharSequence>", "String", STATIC, run_join},
    {C_STRING, "join", "CharSequence,CharSequence", "String", STATIC | NULLS, run_join},
    {C_BUILDER, "new", "", "S", STATIC, run_new_builder},
    {C_BUILDER, "new", "int", "S", STATIC, run_new_builder},
    {C_BUILDER, "new", "CharSequence", "S", STATIC, run_new_builder},
    PRINTING(C_BUILDER, "append", "S", 0, run_append),
    {C_BUILDER, "append", "CharSequence", "S", NULLS, run_append},
    {C_BUILDER, "substring", "int", "String", 0, run_substring},
    {C_BUILDER, "substring", "int,int", "String", 0, run_substring},
    {C_BUILDER, "reverse", "", "S", 0, run_reverse},

    CONSTRUCTORS(C_ARRAY_LIST, ELEMENTS),
    CONSTRUCTORS(C_LINKED_LIST, ELEMENTS),
    CONSTRUCTORS(C_HASH_SET, ELEMENTS),
    CONSTRUCTORS(C_TREE_SET, ELEMENTS),
    CONSTRUCTORS(C_HASH_MAP, ENTRIES),
    CONSTRUCTORS(C_TREE_MAP, ENTRIES),
    {C_ARRAY_LIST, "new", "int", "S", STATIC, run_new_collection},
    {C_HASH_SET, "new", "int", "S", STATIC, run_new_collection},
    {C_HASH_MAP, "new", "int", "S", STATIC, run_new_collection},
    {C_ARRAY, ".length", "", "int", 0, run_size},
    {C_ARRAY, "[]", "int", "E", 0, run_element},
    {C_COLLECTION, "size", "", "int", 0, run_size},
    {C_COLLECTION, "isEmpty", "", "boolean", 0, run_size},
    {C_COLLECTION, "add", "E", "boolean", NULLS, run_add},
    {C_COLLECTION, "addAll", ELEMENTS, "boolean", 0, run_add_all},
    {C_COLLECTION, "contains", "Object", "boolean", NULLS, run_contains},
    {C_COLLECTION, "remove", "Object", "boolean", NULLS, run_remove},
    {C_COLLECTION, "clear", "", "void", 0, run_clear},
    {C_LIST, "add", "int,E", "void", NULLS, run_insert},
    {C_LIST, "get", "int", "E", 0, run_element},
    {C_LIST, "set", "int,E", "E", NULLS, run_element},
    {C_LIST, "remove", "int", "E", 0, run_remove_at},
    {C_LIST, "indexOf", "Object", "int", NULLS, run_index_of},
    {C_COLLECTIONS, "sort", "List<? extends Comparable>", "void", STATIC, run_sort},
    {C_MAP, "size", "", "int", 0, run_size},
    {C_MAP, "isEmpty", "", "boolean", 0, run_size},
    {C_MAP, "get", "Object", "V", NULLS, run_get},
    {C_MAP, "getOrDefault", "Object,V", "V", NULLS, run_get},
    {C_MAP, "put", "E,V", "V", NULLS, run_put},
    {C_MAP, "putIfAbsent", "E,V", "V", NULLS, run_put, true},
    {C_MAP, "containsKey", "Object", "boolean", NULLS, run_contains},
    {C_MAP, "remove", "Object", "V", NULLS, run_remove_key},
    {C_MAP, "clear", "", "void", 0, run_clear},
    {C_MAP, "keySet", "", "Set<E>", 0, run_view, C_KEYS},
    {C_MAP, "values", "", "Collection<V>", 0, run_view, C_VALUES},
    {C_MAP, "entrySet", "", "Set<Entry<E,V>>", 0, run_view, C_ENTRIES},
    {C_ENTRY, "getKey", "", "E", 0, run_entry},
    {C_ENTRY, "getValue", "", "V", 0, run_entry, true},

    FIELD("Bool", "boolean", TYPE_BOOLEAN, 0),
    FIELD("Byte", "byte", TYPE_TINYINT, 0),
    FIELD("Short", "short", TYPE_SMALLINT, 0),
    FIELD("Int", "int", TYPE_INT, 0),
    FIELD("Long", "long", TYPE_BIGINT, 0),
    FIELD("Time", "long", TYPE_TIME, 0),
    FIELD("Float", "float", TYPE_FLOAT, 0),
    FIELD("Double", "double", TYPE_DOUBLE, 0),
    FIELD("String", "String", TYPE_TEXT, 0),
    FIELD("UUID", "UUID", TYPE_UUID, 0),
    FIELD("Varint", "BigInteger", TYPE_VARINT, 0),
    FIELD("Decimal", "BigDecimal", TYPE_DECIMAL, 0),
    FIELD("Timestamp", "Date", TYPE_TIMESTAMP, 0),
    FIELD("Date", "LocalDate", TYPE_DATE, 0),
    FIELD("Inet", "InetAddress", TYPE_INET, 0),
    FIELD("Bytes", "ByteBuffer", TYPE_BLOB, 0),
    FIELD("TupleValue", "TupleValue", TYPE_TUPLE, 0),
    FIELD("UDTValue", "UDTValue", TYPE_UDT, 0),
    FIELD("List", "List", TYPE_LIST, STORED),
    FIELD("Set", "Set", TYPE_SET, STORED),
    FIELD("Map", "Map", TYPE_MAP, STORED),
    BY_FIELD("getList", ",Class", "List<>", 0, run_get_field, TYPE_LIST),
    BY_FIELD("getSet", ",Class", "Set<>", 0, run_get_field, TYPE_SET),
    BY_FIELD("getMap", ",Class,Class", "Map<>", 0, run_get_field, TYPE_MAP),
    BY_FIELD("isNull", "", "boolean", 0, run_is_null, 0),
    {C_CONTEXT, "newReturnTupleValue", "", "TupleValue", 0, run_new_tuple},
    {C_CONTEXT, "newReturnUDTValue", "", "UDTValue", 0, run_new_tuple},
    {C_CONTEXT, "newArgTupleValue", "String", "TupleValue", 0, run_new_tuple},
    {C_CONTEXT, "newArgTupleValue", "int", "TupleValue", 0, run_new_tuple},
    {C_CONTEXT, "newArgUDTValue", "String", "UDTValue", 0, run_new_tuple},
    {C_CONTEXT, "newArgUDTValue", "int", "UDTValue", 0, run_new_tuple},
    {C_NULL},
};
/* clang-format on */

value constant_find(class_id owner, const char *name)
{
    static const struct {
        class_id owner;
        const char *name;
        value v;
    } all[] = {
        {C_INT, "MAX_VALUE", {C_INT, .i = INT32_MAX}},
        {C_INT, "MIN_VALUE", {C_INT, .i = INT32_MIN}},
        {C_LONG, "MAX_VALUE", {C_LONG, .i = INT64_MAX}},
        {C_LONG, "MIN_VALUE", {C_LONG, .i = INT64_MIN}},
        {C_DOUBLE, "NaN", {C_DOUBLE, .d = NAN}},
        {C_DOUBLE, "MAX_VALUE", {C_DOUBLE, .d = DBL_MAX}},
        {C_DOUBLE, "POSITIVE_INFINITY", {C_DOUBLE, .d = INFINITY}},
        {C_DOUBLE, "NEGATIVE_INFINITY", {C_DOUBLE, .d = -INFINITY}},
        {C_BOOLEAN, "TRUE", {C_BOOLEAN, .i = 1}},
        {C_BOOLEAN, "FALSE", {C_BOOLEAN}},
        {C_MATH, "PI", {C_DOUBLE, .d = M_PI}},
        {C_MATH, "E", {C_DOUBLE, .d = M_E}},
    };
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (all[i].owner == owner && strcmp(all[i].name, name) == 0)
            return all[i].v;
    return NIL;
}
