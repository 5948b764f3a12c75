/* schema_size.h: an estimate of the memory that definitions take, from their rows in system_schema.
 *
 * It depends on nothing but the rows, so it is known before a definition is built. Each kind of row
 * has a minimum that covers ordinary names and options, so changing those does not change the size.
 * Compiled patterns are not included.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/schema/schema.h"

/* `source` is the row's table. Returns 0 for a row that is not live. */
size_t schema_row_bytes(const table *source, const row *r);
/* Returns the estimate for all definitions that users have created. */
size_t schema_bytes(const schema *s);
