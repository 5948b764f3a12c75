/* vector_options.h: SAI indexes on vector columns: their options, and the values that they refuse.
 *
 * Thread: pure functions. Errors: ERR_INVALID.
 */
#pragma once
#include "base/similarity.h"
#include "model/schema/schema.h"

#define VECTOR_INDEX_ONLY_ANN "Vector indexes only support ANN queries"

bool index_is_vector(const index_def *ix);
/* Returns NULL if the column has no vector index. */
const index_def *vector_index_on(const table *t, const column *col);

similarity vector_index_similarity(const index_def *ix);
/* Returns whether the index has the option optimize_for = 'recall'. */
bool vector_index_prefers_recall(const index_def *ix);
/* Validates a new index. */
int vector_index_check(const table *t, const index_def *ix, err_info *err);
/* Returns the warning for the client that adds the index to the table, or NULL if there is none. */
const char *vector_index_warning(const table *t, const index_def *added);

/* Refuses a vector that cannot be indexed or searched for. The arena is scratch. */
int vector_index_check_value(const index_def *ix, bytes value, arena *a, err_info *err);
/* Applies that check to every value that the mutation writes to the table's vector indexes. */
int vector_indexes_check_mutation(const table *t, const mutation *m, arena *a, err_info *err);
