/* ann.h: SELECT ... ORDER BY column ANN OF vector (coordinator/read/nearest.h). */
#pragma once
#include "cql/select/selection.h"

/* Returns NULL if the statement has no ANN ordering. */
const ast_order *ann_ordering(const ast_select *ast);
/* Compiles the ordering and the WHERE clause of such a statement. */
int co_fn compile_ann(compiler *c, const ast_select *ast, select_plan *p);
/* Refuses a restriction on a column that has a vector index. */
int ann_refuse_restrictions(compiler *c, const restrictions *w);
/* After selection_begin: takes the nearest rows, in one page. */
int co_fn select_nearest(selection *s);
