/* shape.h: the shapes (cql.h) under which statements are counted. */
#pragma once
#include "cql/statement/statement.h"

/* Returns the shape of a parsed statement. t is its table, or NULL. The shape lives as long as
 * s. */
statement_shape shape_of_statement(statement *s, const table *t);
/* Copies the shape to rq->work, for a statement that is freed before the request ends. */
void shape_note(const request *rq, const statement_shape *s);
/* The same for a batch of the binary protocol. The shape lists each distinct statement once,
 * whatever their order and number. Entries may be NULL. */
void shape_note_batch(const request *rq, batch_type type, statement *const *entries, size_t n);
