/* index_plan.h: how a replica answers a read with one or more index clauses.
 *
 * It reads the index, or the union of indexes, that has the fewest candidates here, and checks the
 * other clauses on the rows. Once a clause has rejected enough rows to pay for opening its index,
 * the two indexes are intersected, so that most of the further rows that it would reject are not
 * read.
 *
 * Owner:  embeds; index_plan_done, even after an error. It borrows the command and the schema.
 * Thread: the request's worker.
 */
#pragma once
#include "coordinator/derived/index/candidates.h"

typedef struct planned_clause {
    index_query q;
    const index_clause *clause;
    candidates rows, partitions; /* only those of the chosen clause are opened */
    unsigned position;           /* the index of this clause in the command */
    uint64_t rejected;           /* rows */
    bool is_intersected;
} planned_clause;

typedef struct index_plan {
    unsigned n, chosen;
    planned_clause *clauses; /* the clauses that this node can serve, not in the command's order */
    uint64_t stale; /* the number of the chosen clause's candidates that no longer matched it */
} index_plan;

/* Plans an index read: lists the index clauses of the query `of`, and chooses the one whose index
 * is read. The query's matcher is not set. Returns ERR_IO if this node can serve none of them. */
int co_fn index_plan_make(index_plan *p, const index_query *of);
/* Whether a row that matches the chosen clause also meets the other clauses. */
bool index_plan_check_row(index_plan *p, const partition *in, const row *r, arena *a);
void index_plan_done(index_plan *p);
