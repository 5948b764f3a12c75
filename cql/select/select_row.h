/* select_row.h: the short path of the most common SELECT, that of one row by its primary key. Its
 * results, warnings and errors are those of the general path (select.c). */
#pragma once
#include "cql/select/select.h"

/* Returns the plan's row_command, or NULL if the statement needs the general path. */
const read_command *select_row_plan(const select_plan *p, arena *a);

/* Masks turn `plain` off in a copy of the plan. A full page of one row has a paging state. */
static inline bool select_row_applies(const exec *x, const select_plan *p)
{
    return p->row_command && p->plain && !x->transaction && !x->q->limits.guards &&
           !x->query->paging_state.p && x->query->page_size != 1;
}
/* The caller must zero *ret. */
int co_fn select_row(exec *x, const select_plan *p, cql_result *ret);
