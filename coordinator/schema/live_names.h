/* live_names.h: where system_schema may have live rows.
 *
 * Every dropped object leaves tombstones in system_schema until gc_grace_seconds have passed. A
 * rebuild of the schema needs only the live rows, so it reads only the names that had live rows at
 * the last rebuild, and those that were written since. A name is a keyspace and the first
 * clustering column, which names a table, a view, a type, a function or an aggregate.
 *
 * Owner:   embeds; zero is empty. live_names_done releases it.
 * Thread:  worker 0.
 * Suspend: live_names_read.
 */
#pragma once
#include "base/vec.h"
#include "coordinator/internal.h"

typedef vec(struct live_name *) live_name_list;

typedef struct live_names {
    live_name_list of[SCHEMA_SOURCES]; /* by index in schema_sources; may repeat */
    bool are_known;                    /* since live_names_set */
} live_names;

void live_names_done(live_names *l);
/* Replaces the names by those of the live rows. `rows` must have all live rows of the schema. */
void live_names_set(live_names *l, const schema_rows *rows);
/* Adds the names of the rows that the mutations write to the sources of the schema. */
void live_names_add(live_names *l, const schema *s, const mutations *ms);
/* Fills in ret->tables with the rows of these names, in the request's arena. */
int co_fn live_names_read(live_names *l, coordinator *c, request *rq, const schema *s,
                          schema_rows *ret);
