/* cql2_prepared.h: the texts of CQL 2 statements that one connection has prepared.
 *
 * Owner:  embedded in the connection's session; cql2_prepared_done() releases it.
 * Thread: the connection's. Suspend: never.
 */
#pragma once
#include "base/bytes.h"
#include "base/vec.h"

/* The limit for all texts together. Beyond it the oldest are evicted. */
enum { CQL2_PREPARED_BYTES = 4 << 20 };

typedef struct cql2_text {
    int32_t id; /* from cql_thrift_id */
    size_t n;
    uint8_t *p;
} cql2_text;
typedef struct cql2_prepared {
    vec(cql2_text) texts; /* the oldest first */
    size_t bytes;
} cql2_prepared;

void cql2_prepared_add(cql2_prepared *k, int32_t id, bytes text);
bytes cql2_prepared_find(const cql2_prepared *k, int32_t id); /* null: there is none */
void cql2_prepared_done(cql2_prepared *k);
