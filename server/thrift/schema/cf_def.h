/* cf_def.h: converts between Thrift's definitions of keyspaces and column families and Ilion's.
 *
 * Descriptions have the field values that Cassandra 2.0 reports. Options that have no meaning here
 * (caches, memtable sizes) are accepted and ignored, as in Cassandra 2.0.
 *
 * Owner:  results live in the arena and may point into what they were made from.
 * Thread: pure functions. Errors: ERR_INVALID, ERR_CONFIG, ERR_NOT_SUPPORTED (indexes, triggers).
 */
#pragma once
#include "model/schema/schema.h"
#include "proto/thrift/thrift.h"

/* Converts d to a table draft without an id. `before` is the table that is being changed, or
 * NULL. */
int cf_def_to_draft(const thrift_cf_def *d, const table *before, arena *a, table_draft *ret,
                    err_info *e);
/* Copies the options of d to *o. Options that d does not set keep their values. */
int cf_def_take_options(const thrift_cf_def *d, arena *a, table_options *o, err_info *e);
/* Builds the draft of table t after a change to d. Options that d does not set keep their values,
 * and the columns are those of d. Returns ERR_CONFIG if the change would make stored data
 * unreadable, for example with another comparator. */
int cf_def_to_change(const thrift_cf_def *d, const table *t, arena *a, table_draft *ret,
                     err_info *e);
/* Returns the class name by which Thrift clients know a type: DateType for TimestampType. */
const char *cf_class_name(const type *t, arena *a);
/* Returns NULL if the table is not visible to Thrift. */
const thrift_cf_def *cf_def_of(const table *t, arena *a);

int ks_def_to_draft(const thrift_ks_def *d, arena *a, keyspace_draft *ret, err_info *e);
/* Returns NULL if the arena has exceeded its request's memory limit. */
thrift_ks_def *ks_def_of(const schema *s, const keyspace *ks, arena *a);
