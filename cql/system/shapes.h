/* shapes.h: static definitions of types and columns, for the files that define virtual tables. */
#pragma once
#include "base/must.h"
#include "cql/system/virtual.h"

#define NATIVE(name, k) static const type name = {.kind = k}
NATIVE(t_text, TYPE_TEXT);
NATIVE(t_int, TYPE_INT);
NATIVE(t_bigint, TYPE_BIGINT);
NATIVE(t_double, TYPE_DOUBLE);
NATIVE(t_float, TYPE_FLOAT);
NATIVE(t_boolean, TYPE_BOOLEAN);
NATIVE(t_uuid, TYPE_UUID);
NATIVE(t_timeuuid, TYPE_TIMEUUID);
NATIVE(t_inet, TYPE_INET);
NATIVE(t_blob, TYPE_BLOB);
NATIVE(t_timestamp, TYPE_TIMESTAMP);
static const type *const text_arg[] = {&t_text};
static const type *const text_text[] = {&t_text, &t_text};
static const type *const text_bigint[] = {&t_text, &t_bigint};
static const type *const uuid_blob[] = {&t_uuid, &t_blob};
#define COLLECTION(name, k, a)                                                                     \
    static const type name = {.kind = k, .frozen = true, .n_args = ARRAY_LEN(a), .args = a}
COLLECTION(t_set_text, TYPE_SET, text_arg);
COLLECTION(t_list_text, TYPE_LIST, text_arg);
COLLECTION(t_map_text, TYPE_MAP, text_text);
COLLECTION(t_map_text_bigint, TYPE_MAP, text_bigint);
COLLECTION(t_map_uuid_blob, TYPE_MAP, uuid_blob);

#define COLUMN(s, t, k, at)                                                                        \
    {                                                                                              \
        {(const uint8_t *)(s), sizeof(s) - 1}, &(t), (k), (at), false                              \
    }
#define P(s, t) COLUMN(s, t, COLUMN_PARTITION, 0)
#define P2(s, t) COLUMN(s, t, COLUMN_PARTITION, 1)
#define C(s, t, at) COLUMN(s, t, COLUMN_CLUSTERING, at)
#define R(s, t) COLUMN(s, t, COLUMN_REGULAR, -1)
#define VIRTUAL_TABLE(keyspace, name, comment, columns, fn)                                        \
    {                                                                                              \
        keyspace, name, comment, columns, ARRAY_LEN(columns), fn                                   \
    }
