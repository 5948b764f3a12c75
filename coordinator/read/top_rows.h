/* top_rows.h: keeps copies of the rows with the highest scores. Equal scores are in ring order.
 *
 * Owner: embedded; call top_rows_finish once. Thread: the request's.
 */
#pragma once
#include "model/read/read.h"
#include "runtime/request.h"

typedef struct top_rows {
    const request *rq;
    partitioner partitioner;
    uint32_t limit, n;
    struct top_row **rows; /* the best first */
} top_rows;

void top_rows_init(top_rows *t, const request *rq, partitioner p, uint32_t limit);
/* Are there `limit` rows with at least this score? */
bool top_rows_beat(const top_rows *t, float score);
/* Adds a row of p, with p's static row, unless the row is already present or its score is too
 * low. */
void top_rows_add(top_rows *t, float score, const partition *p, const row *r);
/* Moves the rows to the request's arena, as one partition for each row, the best first. */
read_result *top_rows_finish(top_rows *t);
