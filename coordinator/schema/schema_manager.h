/* schema_manager.h: stores the schema and keeps it in agreement with other nodes. Statements enter
 * through coordinate_schema_change.
 *
 * Thread: worker 0.
 */
#pragma once
#include "coordinator/internal.h"

struct schema_manager *schema_manager_new(const coordinator_options *o);
struct schema_manager *schema_manager_free(struct schema_manager *s); /* returns NULL */
/* At startup: reads the schema from storage and publishes it. */
int co_fn schema_manager_load(coordinator *c, err_info *err);
/* Registers the handlers of the schema verbs. */
void schema_manager_serve(coordinator *c, struct messaging *m);
/* empty_keyspace.c: the handlers of SCHEMA_HAS_ROWS and SCHEMA_PLACE_ROWS. */
struct message;
int co_fn schema_handle_has_rows(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn schema_handle_place_rows(void *arg, request *rq, const struct message *q, buf *reply);
/* After all nodes have the change with this timestamp. If it has altered an empty keyspace, waits
 * until the rows that were written meanwhile are on their new replicas. */
void co_fn schema_place_late_rows(coordinator *c, request *rq, int64_t change_us);
