/* masking.h: masked columns in Thrift's reads and in CQL 2.
 *
 * Values are masked as they are read. The names of Thrift columns hold clustering values and the
 * keys of collections, and counters are not stored as values. A table with such a mask needs
 * UNMASK.
 */
#pragma once
#include "server/thrift/calls/calls.h"

/* Sets t->masks if the caller gets masked values. Returns ERR_UNAUTHORIZED if the values cannot be
 * masked. */
int co_fn thrift_find_masks(thrift_context *x, thrift_target *t);
/* Masks the values of a result. The target must have masks. The masked values live in `a`. */
int co_fn thrift_apply_masks(thrift_context *x, const thrift_target *t, arena *a, read_result *r);
/* Returns ERR_UNAUTHORIZED if the caller may not compare the value of this column. */
int co_fn thrift_check_comparison(thrift_context *x, const thrift_target *t, bytes column_name);
int co_fn thrift_check_comparisons(thrift_context *x, const thrift_target *t,
                                   const thrift_list_index_expression *all);
/* The target for reads whose values are compared, and not returned. */
thrift_target thrift_unmasked(const thrift_target *t);
