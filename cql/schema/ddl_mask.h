/* ddl_mask.h: masks in schema changes. Errors: ERR_INVALID. */
#pragma once
#include "cql/schema/ddl.h"

/* Sets the mask of a column of t, or removes it if ast is NULL. */
int co_fn ddl_set_mask(ddl_step *s, const table_draft *t, const ast_term *ast, column_draft *col);
/* Checks that the columns of t may be masked. */
int ddl_check_masking(const ddl_step *s, const table_draft *t);
/* Checks the masks of a new table whose columns are copied from another table. */
int ddl_check_copied_masks(const ddl_step *s, const table_draft *t);
/* Whether the mask of column c, if it has one, also fits a column of that type. */
bool ddl_mask_takes(const ddl_step *s, const table *t, const column *c, const type *to);
/* For DROP FUNCTION: checks that the function masks no column. */
int ddl_check_no_masks(const ddl_step *s, const keyspace *ks, const signature *f);
