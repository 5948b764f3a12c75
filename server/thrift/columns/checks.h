/* checks.h: what a Thrift request must look like before anything is read or written.
 *
 * The error messages are those that Thrift clients and their tests expect.
 *
 * Thread:  pure functions. Suspend: never. Errors: ERR_INVALID; ERR_CONFIG from types.
 */
#pragma once
#include "server/thrift/columns/columns.h"

int thrift_check_key(const column_layout *v, bytes key, err_info *e);
/* Checks the parent of the columns or super columns that are to be read. */
int thrift_check_parent(const column_layout *v, bytes super, err_info *e);
/* Checks the path of a `get` call, which must name one column or one super column. */
int thrift_check_path(const column_layout *v, bytes super, bytes column, err_info *e);
/* Checks the path of a `remove` call, which names a column, a super column or the whole row. */
int thrift_check_path_or_parent(const column_layout *v, bytes super, bytes column, err_info *e);
int thrift_check_names(const column_layout *v, bytes super, const bytes *names, size_t n,
                       err_info *e);
int thrift_check_predicate(const column_layout *v, bytes super, const thrift_slice_predicate *p,
                           err_info *e);
/* Checks the column's value, timestamp and TTL. */
int thrift_check_column(const column_layout *v, const thrift_column *c, err_info *e);
int thrift_check_mutation(const column_layout *v, const thrift_mutation *m, err_info *e);
/* Checks the limits of a KeyRange. */
int thrift_check_key_range(const thrift_key_range *r, err_info *e);
