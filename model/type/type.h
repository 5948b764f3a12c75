/* type.h: CQL types: names, validation, order, text forms, byte-comparable keys.
 *
 * A type is an immutable tree. Native types are static (type_native); the others live in the arena
 * they were made in (a schema snapshot, a statement).
 *
 * Values are in their wire form (what drivers send: int = 4 bytes big-endian, collections with
 * [int] sizes as in protocol v3+). A null is BYTES_NULL, an empty value is legal for the types for
 * which Cassandra allows it (text, blob, and as "empty" for the fixed-size ones).
 *
 * Byte-comparable form (docs/internals/formats.md, "keys"): the encodings of two values of a type
 * compare by memcmp as the values compare by the type; prefix-free, so that encodings concatenate;
 * DESC is the complement of every byte. type_key_decode is the inverse of type_key_encode up to
 * values that compare equal: decimal 1.0 and 1.00, varints with and without padding, all NaNs,
 * booleans other than 0, tuples with and without their last null fields.
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"
#include "base/bytes.h"
#include "base/errors.h"

/* X(kind, CQL name, class name without the org.apache.cassandra.db.marshal. prefix,
 *   id in the binary protocol, fixed size in bytes or 0) */
#define TYPE_KINDS(X)                                                                              \
    X(TYPE_ASCII, "ascii", "AsciiType", 0x01, 0)                                                   \
    X(TYPE_BIGINT, "bigint", "LongType", 0x02, 8)                                                  \
    X(TYPE_BLOB, "blob", "BytesType", 0x03, 0)                                                     \
    X(TYPE_BOOLEAN, "boolean", "BooleanType", 0x04, 1)                                             \
    X(TYPE_COUNTER, "counter", "CounterColumnType", 0x05, 8)                                       \
    X(TYPE_DECIMAL, "decimal", "DecimalType", 0x06, 0)                                             \
    X(TYPE_DOUBLE, "double", "DoubleType", 0x07, 8)                                                \
    X(TYPE_FLOAT, "float", "FloatType", 0x08, 4)                                                   \
    X(TYPE_INT, "int", "Int32Type", 0x09, 4)                                                       \
    X(TYPE_TIMESTAMP, "timestamp", "TimestampType", 0x0B, 8)                                       \
    X(TYPE_UUID, "uuid", "UUIDType", 0x0C, 16)                                                     \
    X(TYPE_TEXT, "text", "UTF8Type", 0x0D, 0)                                                      \
    X(TYPE_VARINT, "varint", "IntegerType", 0x0E, 0)                                               \
    X(TYPE_TIMEUUID, "timeuuid", "TimeUUIDType", 0x0F, 16)                                         \
    X(TYPE_INET, "inet", "InetAddressType", 0x10, 0)                                               \
    X(TYPE_DATE, "date", "SimpleDateType", 0x11, 4)                                                \
    X(TYPE_TIME, "time", "TimeType", 0x12, 8)                                                      \
    X(TYPE_SMALLINT, "smallint", "ShortType", 0x13, 2)                                             \
    X(TYPE_TINYINT, "tinyint", "ByteType", 0x14, 1)                                                \
    X(TYPE_DURATION, "duration", "DurationType", 0x15, 0)                                          \
    X(TYPE_LIST, "list", "ListType", 0x20, 0)                                                      \
    X(TYPE_MAP, "map", "MapType", 0x21, 0)                                                         \
    X(TYPE_SET, "set", "SetType", 0x22, 0)                                                         \
    X(TYPE_UDT, "udt", "UserType", 0x30, 0)                                                        \
    X(TYPE_TUPLE, "tuple", "TupleType", 0x31, 0)                                                   \
    X(TYPE_VECTOR, "vector", "VectorType", 0x00, 0)                                                \
    X(TYPE_EMPTY, "empty", "EmptyType", 0x00, 0)                                                   \
    X(TYPE_COMPOSITE, "composite", "CompositeType", 0x00, 0)                                       \
    X(TYPE_CUSTOM, "custom", "", 0x00, 0)

typedef enum type_kind {
#define X(kind, cql, class_name, id, size) kind,
    TYPE_KINDS(X)
#undef X
        TYPE_KIND_COUNT
} type_kind;

typedef struct type type;
struct type {
    type_kind kind;
    bool frozen;  /* collections and UDTs only */
    bool unified; /* custom: equal dynamic composites have one key (foreign.h) */
    uint16_t n_args;
    uint32_t dimension;          /* vector: 1..INT32_MAX elements of args[0]; other kinds: 0 */
    const type *const *args;     /* element types; map: key, value; UDT: fields; composite: parts */
    const char *keyspace, *name; /* UDT; custom: name = the class name, treated as blob */
    const char *const *fields;   /* UDT field names */
    const uint16_t *by_name;     /* indexes of the fields, sorted by name; NULL: not indexed */
};

/* Tuples and UDTs: a fixed number of fields, each of its own type. */
static inline bool type_has_fields(const type *t)
{
    return t->kind == TYPE_TUPLE || t->kind == TYPE_UDT;
}

/* Collections, tuples, UDTs and vectors: elements_open takes their values apart. */
static inline bool type_has_elements(const type *t)
{
    return t->kind >= TYPE_LIST && t->kind <= TYPE_VECTOR;
}

/* Its values are `dimension` big-endian floats and nothing else. */
static inline bool type_is_float_vector(const type *t)
{
    return t->kind == TYPE_VECTOR && t->args[0]->kind == TYPE_FLOAT;
}

bool type_has_fixed_size(const type *t);

const type *type_native(type_kind kind);
/* All of it, to outlive where it was made. */
const type *type_copy(arena *a, const type *t);
/* A tuple for each user type in it: means the same when those are gone. */
const type *type_without_names(arena *a, const type *t);
const type *type_list(arena *a, const type *element, bool frozen);
const type *type_set(arena *a, const type *element, bool frozen);
const type *type_map(arena *a, const type *key, const type *value, bool frozen);
const type *type_tuple(arena *a, const type *const *args, unsigned n);
/* A vector is one cell, whether or not its element type is marked frozen. */
const type *type_vector(arena *a, const type *element, uint32_t dimension);
/* The position of a user type's field; -1: t is no user type, or has no such field. */
int type_find_field(const type *t, bytes name);
/* Sets by_name, so that type_find_field takes logarithmic time. */
void type_index_fields(arena *a, type *t);

/* How user types are found: by name in a keyspace; NULL when there is none. */
typedef struct type_resolver {
    const type *(*find)(const struct type_resolver *r, const char *keyspace, const char *name);
    const char *keyspace; /* for unqualified names */
} type_resolver;

/* CQL names: "map<text, frozen<list<int>>>", "varchar" (= text), "frozen<my_udt>",
 * "'custom.Class'". ERR_INVALID with "Unknown type x" etc. r may be NULL (no user types). */
int type_parse_cql(arena *a, bytes text, const type_resolver *r, const type **ret, err_info *e);
/* How deep a type is, its user types' fields included. Walking a type takes stack for each level
 * and time for each part, so whoever takes one from a client refuses what is deeper than
 * TYPE_DEPTH_MAX; types of too many parts count as such. */
enum { TYPE_DEPTH_MAX = 36 };
unsigned type_depth(const type *t);
/* Class names, short or full: "org.apache.cassandra.db.marshal.ReversedType(Int32Type)".
 * ret_reversed may be NULL (then ReversedType is unwrapped silently). ERR_CONFIG. */
int type_parse_class(arena *a, bytes text, const type **ret, bool *ret_reversed, err_info *e);
const char *type_cql_name(arena *a, const type *t); /* as DESCRIBE and system_schema show it */
/* The same without quotes around reserved words. Stored functions and their grants are keyed by it.
 */
const char *type_signature_name(arena *a, const type *t);
const char *type_class_name(arena *a, const type *t); /* full org.apache... form; frozen shown */
/* Returns the class name as Cassandra sends it to CQL clients. It differs from type_class_name
 * inside tuples, and is never stored. */
const char *type_client_class_name(arena *a, const type *t);

bool type_equal(const type *a, const type *b);
/* Is it of that kind, or has it parts that are? */
bool type_mentions(const type *t, type_kind kind);
/* Collection or UDT that is not frozen: one cell per element. */
bool type_is_multicell(const type *t);
bool type_is_collection(const type *t);
/* May a column of type `from` be read as `to` (ALTER TYPE, Thrift updates)? */
bool type_is_value_compatible(const type *from, const type *to);
/* Also keeps the order of keys. */
bool type_is_order_compatible(const type *from, const type *to);

/* Wire form is right for the type: sizes, UTF-8, UUID version, nesting. ERR_INVALID with
 * Cassandra's sentence ("Expected 4 or 0 byte int (3)"). */
int type_validate(const type *t, bytes value, err_info *e);
/* For values that a client writes or binds: type_validate, and no varint or decimal in the value
 * has more than TYPE_NUMBER_BYTES_MAX bytes. Stored values may be longer. */
enum { TYPE_NUMBER_BYTES_MAX = 256 << 10 };
int type_check_numbers(const type *t, bytes valid, err_info *e);
static inline int type_validate_input(const type *t, bytes value, err_info *e)
{
    int r = type_validate(t, value, e);
    return r == 0 && value.n > TYPE_NUMBER_BYTES_MAX ? type_check_numbers(t, value, e) : r;
}
/* Order of the type; null first, then empty. */
int type_compare(const type *t, bytes a, bytes b);

/* Literals as people type them: '2011-02-03 04:05+0000', uuid text, inet, 1h30m, numbers, blobs.
 * Natives, and tuples and composites as "a:b"; collections are built by the caller. ERR_INVALID. */
int type_from_text(arena *a, const type *t, bytes text, bytes *ret_value, err_info *e);
/* CQL literal form: text in quotes when `quoted`, blobs 0x.., timestamps ISO with milliseconds UTC,
 * collections [..] {..} (..). For DESCRIBE, tools, logs. */
char *type_to_text(arena *a, const type *t, bytes value, bool quoted);
void type_print(buf *out, const type *t, bytes value, bool quoted); /* the same; keeps NULs */
/* Whether the value is valid, except for null elements, which a SELECT clause can produce. Other
 * values are printed in hexadecimal. */
bool type_is_printable(const type *t, bytes value);

/* Appends the byte-comparable form. The value is valid (type_validate); null is taken as empty. */
void type_key_encode(const type *t, bytes value, bool desc, buf *out);
bytes type_key_form(const type *t, bytes value, arena *a); /* the same, ascending */
/* Decoding gives back the bytes of every value of the type. */
bool type_key_is_exact(const type *t);
/* Reads one such form from r; the value goes into the arena. Sets r->bad on garbage. */
bytes type_key_decode(const type *t, reader *r, bool desc, arena *a);

/* Elements of a serialized collection, tuple, UDT or vector. An iterator that checks bounds.
 * Tuples and UDTs give one item for each field of the type: null where the field is null or
 * missing (values written before a field was added). An empty value has no elements. */
typedef struct elements {
    reader r;
    int32_t left; /* elements not yet taken; maps count keys and values each */
    bool fields;  /* of a tuple or UDT: nulls are allowed, the last may be missing */
    bool vector;
    bool nulls; /* set by the caller: a list that a SELECT clause made may have null elements */
    bool bad;
    size_t size; /* of each element of a vector; 0: each has its length before it */
} elements;
int elements_open(const type *t, bytes value, elements *ret, err_info *e);
/* The next element (null allowed in tuples and UDTs); false at the end or when bad. */
bool elements_next(elements *it, bytes *ret);
/* Builds a serialized collection: n elements (map: n pairs, 2n items), tuple/UDT fields, or a
 * vector of `dimension` items that elements_fit_vector accepts. */
bytes elements_build(arena *a, const type *t, const bytes *items, size_t n_items);
/* Whether a vector can hold this valid value of its element type: not null, and not an empty value
 * where the elements have a fixed size. */
bool elements_fit_vector(const type *vector, bytes item);
/* A collection whose lengths have 16 bits, as Thrift's clients write them. ERR_INVALID. */
int elements_lengthen(arena *a, const type *t, bytes value, bytes *ret);
