/* nearest.h: finds the rows whose vectors are most similar to a given one (ORDER BY ANN).
 *
 * The vector index only proposes candidates. Each is read at the request's consistency level, and
 * is scored and filtered as it is then. If too few remain, the search widens. Replicas do not
 * filter, because the columns of one row may have reached different replicas.
 *
 * A restriction may match few rows, which the vector index would reach last. So an ordinary read of
 * the restricted rows keeps pace with the candidates that the restriction rejects. If that read
 * ends first, the result is exact. Either way the work is proportional to that of the cheaper plan.
 *
 * Thread: any worker. Errors: those of coordinate_read.
 */
#pragma once
#include "coordinator/coordinator.h"

typedef struct nearest_request {
    const table *table;
    const index_def *vector_index;
    bytes vector;                /* must pass vector_index_check_value */
    const read_command *command; /* the rows to choose from, and how many */
    consistency cl;              /* not serial */
    /* Further restrictions on a live row; NULL: none. The arena is scratch. */
    bool co_fn (*filter)(void *arg, const partition *p, const row *r, arena *a);
    void *arg;
} nearest_request;

/* The result has one partition for each row, the most similar first, in the request's arena. */
int co_fn coordinate_nearest(coordinator *c, request *rq, const nearest_request *q,
                             read_result **ret);
