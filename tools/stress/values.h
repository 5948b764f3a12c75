/* values.h: the values that a load writes. They are made in advance, so that the client stays
 * cheap.
 *
 * Owner: embedded. Thread: one.
 */
#pragma once
#include "base/buf.h"
#include "runtime/env.h"

enum { JSON_VALUE_MIN_BYTES = 16 };

typedef struct value_pool {
    buf text;
    size_t n, stride; /* the number of values, and the distance between their starts */
} value_pool;

/* Generates the values: random letters, or JSON documents that compress like those of
 * applications. */
void value_pool_init(value_pool *p, env *e, size_t value_bytes, bool is_json);
void value_pool_done(value_pool *p);
/* Returns the start of a random value. */
const uint8_t *value_pool_draw(const value_pool *p, env *e);
