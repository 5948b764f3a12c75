/* load.h: the requests that Ilion adds to the native protocol for sstableloader.
 *
 *   LOAD_SCHEMA  <[string] keyspace>. The response has the same opcode, and a [bytes] for each of
 *                schema_sources: the keyspace's partition in that table (read_result_encode).
 *   LOAD_FAMILY  Thrift's call system_add_column_family, for what CQL cannot create. The response
 *                is a void RESULT.
 *   LOAD         <[string] keyspace><[string] table><[short] consistency, or LOAD_LIVE_REPLICAS>,
 *                then a [bytes] for each mutation (mutation_encode) up to the end of the body.
 *                No two have the same partition key. The response is a void RESULT.
 *
 * Thread: pure. Errors: ERR_PROTOCOL.
 */
#pragma once
#include "proto/native/native.h"

enum {
    LOAD_MUTATIONS_MAX = 256,
    LOAD_ITEMS_MAX = 1 << 16, /* rows, cells and deletions in one request */
    LOAD_LIVE_REPLICAS = 0xFFFF
};

typedef struct native_load {
    const char *keyspace, *table;
    const consistency *cl; /* NULL: LOAD_LIVE_REPLICAS */
    unsigned n;
    bytes *mutations;
} native_load;

/* The caller appends the mutations. */
void native_put_load_head(buf *out, const native_load *load);
int native_read_load(bytes body, arena *a, native_load *ret, err_info *e);
int native_read_load_schema(bytes body, arena *a, const char **ret_keyspace, err_info *e);
