/* local_state.h: system.ilion_state, the key-value table in which a node stores its own state.
 *
 * Thread: any worker. Any schema version will do, because the table is fixed.
 */
#pragma once
#include "coordinator/coordinator.h"

typedef struct local_state {
    storage *storage;
    const schema *schema;
    partitioner partitioner;
} local_state;

const table *local_state_table(const schema *s);
/* Returns the value of a row of that table, or NULL if it has none. */
const cell *local_state_value(const schema *s, const row *r);
/* The value of a key, in the request's arena. *ret is NULL if there is none, and after an error. */
int co_fn local_state_find(const local_state *from, request *rq, bytes key, const cell **ret);
/* A null value deletes the key. The value is not copied. */
mutation local_state_mutation(const schema *s, bytes key, bytes value, int64_t timestamp_us,
                              arena *a);
