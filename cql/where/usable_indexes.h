/* usable_indexes.h: which of a table's indexes can answer a restriction. A search returns the
 * first such index, or NULL.
 *
 * Thread: any worker.
 */
#pragma once
#include "cql/where/restrictions.h"
#include "model/index/index_options.h"

/* Whether there is an indexed restriction that no filter repeats. */
bool restrictions_need_index(const restrictions *r);
/* Whether all replicas analyze text as this node does for the restriction. If not, they would omit
 * matching rows, so the restriction must be a filter and its index must not be read. */
bool replicas_share_rules(const restriction *r, const exec *x);
/* Whether the index is on what the restriction compares: the column, or its keys, values or
 * entries.
 */
bool index_has_target(const index_def *ix, const restriction *r);
/* Finds the index whose analyzer decides what matches, for restriction.rules. The functions below
 * need restriction.rules to be set. */
const index_def *restriction_find_rules(const table *t, const restriction *r);
const index_def *restriction_find_index(const table *t, const restriction *r);
const index_def *restriction_find_sai(const table *t, const restriction *r);
/* Returns the SAI index of a tuple's first column, if every column has one. SAI then answers (a, b)
 * = (1, 2), or an IN with one tuple. */
const index_def *restriction_find_tuple_index(const table *t, const restriction *r);
