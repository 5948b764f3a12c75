/* ring_events.h: what happens to the members of a small ring, and what its operator does about it.
 *
 * Suspend: all, on the simulator's home. Errors: a failed check aborts.
 */
#pragma once
#include "tests/unit/coordinator/moving_rows.h"

/* Runs a statement at ONE, which must succeed. */
void co_fn run(small_ring *r, unsigned member, const char *text);
/* Both wait until the other members have noticed. */
void co_fn take_down(small_ring *r, unsigned member);
void co_fn bring_up(small_ring *r, unsigned member);

/* Takes a member down, and makes it the subject of remove_dead and assassinate. */
void co_fn lose(small_ring *r, unsigned member);
extern char dead_host[UUID_TEXT];
extern const char *dead_address;

/* For moving_call. */
int co_fn remove_dead(node *n, err_info *err);
int co_fn assassinate(node *n, err_info *err);
int co_fn decommission(node *n, err_info *err); /* with --force */
int co_fn await_in_force(node *n, err_info *err);
int co_fn rebuild_all(node *n, err_info *err);
int co_fn clean_up(node *n, err_info *err);
int keeps_rows(node *n, err_info *err); /* whether the verdict names leftovers of keyspace m */
