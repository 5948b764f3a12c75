/* kept_state.h: runs the state function of an aggregate without converting a whole list, set or map
 * from and to CQL for each row. Results and errors are those of script_run.
 *
 * The state stays a Java object while the body changes it in place, through methods that name one
 * element. Only those elements then go through CQL, which checks them and makes them objects of
 * their own. A body that could see the order of the entries, or pass the state on, is not run so.
 *
 * Owner:  the arena that is passed in. One kept_state serves one group after the other.
 * Errors: those of script_run; the state is then lost.
 */
#pragma once
#include "cql/java/script.h"

typedef struct kept_state kept_state;

/* Whether a state function can be run so. */
bool kept_state_suits(const script *s);
kept_state *kept_state_new(const script *s, arena *a);
/* Runs the function. args[0] is its last result; the bytes must not change until the next one.
 * Returns that as unset bytes if it has been kept. */
int co_fn kept_state_run(kept_state *k, exec *x, const bytes *args, bytes *ret);
/* The result that has been kept. */
int co_fn kept_state_value(const kept_state *k, exec *x, bytes *ret);
