/* usable_indexes.h: which of a table's indexes can answer a restriction. Each function returns the
 * first such index, or NULL.
 *
 * Thread: pure functions.
 */
#pragma once
#include "cql/where/restrictions.h"
#include "model/index/index_options.h"

static inline bool index_tokenizes(const index_def *ix)
{
    return ix->analyzer && ix->analyzer->tokenizer;
}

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
