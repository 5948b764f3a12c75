/* cf_def.h: Thrift's definitions of keyspaces and column families <-> ours.
 *
 * Shown are the field values that Cassandra 2.0 shows; of what is given, options that mean nothing
 * here (caches, memtable sizes) are accepted and forgotten, as there.
 *
 * Owner:  results live in the arena and may point into what they were made from.
 * Thread: pure functions. Errors: ERR_INVALID, ERR_CONFIG, ERR_NOT_SUPPORTED (indexes, triggers).
 */
#pragma once
#include "model/schema/schema.h"
#include "proto/thrift/thrift.h"

/* Without an id. before: the table that is changed, or NULL. */
int cf_def_to_draft(const thrift_cf_def *d, const table *before, arena *a, table_draft *ret,
                    err_info *e);
/* What d does not say stays as it is in *o. */
int cf_def_take_options(const thrift_cf_def *d, arena *a, table_options *o, err_info *e);
/* A table after a change to d: options that d does not say stay, columns are as d says. ERR_CONFIG
 * when what is stored could not be read then: another comparator, say. */
int cf_def_to_change(const thrift_cf_def *d, const table *t, arena *a, table_draft *ret,
                     err_info *e);
/* A type's class as clients of Thrift know it: that of timestamps has another name since. */
const char *cf_class_name(const type *t, arena *a);
/* NULL: Thrift does not see this table. */
const thrift_cf_def *cf_def_of(const table *t, arena *a);

int ks_def_to_draft(const thrift_ks_def *d, arena *a, keyspace_draft *ret, err_info *e);
/* NULL: the arena passed its request's memory limit. */
thrift_ks_def *ks_def_of(const schema *s, const keyspace *ks, arena *a);
