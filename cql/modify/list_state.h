/* list_state.h: a list's live cells as the operations of one statement have left them so far.
 *
 * Finding an element by position or by value, and changing it, take logarithmic time.
 *
 * Owner:  the arena.
 * Thread: one coroutine's.
 */
#pragma once
#include "cql/statement/pace.h"
#include "model/row/row.h"

typedef struct list_state list_state;

/* cells: of one column, in order; they are copied. */
list_state *co_fn list_state_new(const cell *cells, unsigned n, int64_t now_s, arena *a);
unsigned list_state_size(const list_state *l);
/* position is less than the size. */
const cell *list_state_at(const list_state *l, unsigned position);
/* The next element with that value, or NULL. Each is returned once, unless its value changes. */
const cell *co_fn list_state_next_equal(list_state *l, bytes value);
/* Merges what the statement writes into an element that one of the above returned. */
void list_state_write(list_state *l, const cell *element, const cell *written);
/* Takes back all writes, for the next statement. */
void list_state_undo(list_state *l);
