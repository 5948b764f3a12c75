/* index_waiting.h: which secondary indexes of this node are not built yet, and how far each has
 * come.
 *
 * Thread: those that wait, any; what is remembered, worker 0.
 */
#pragma once
#include "coordinator/index/indexes.h"

/* serves: it answers meanwhile. One that waits already is built once more after that. */
void index_waiting_add(coordinator *c, const uuid *id, bool serves);
void index_waiting_drop(coordinator *c, const uuid *id);
/* A new view follows writes only from when its build begins for the first time. */
void index_waiting_follow(coordinator *c, const uuid *view);
bool index_waiting_is_followed(coordinator *c, const uuid *view);
/* Sets whether it has to be built once more after this; returns whether it had to. */
bool index_waiting_again(coordinator *c, const uuid *id, bool again);

/* On the disk. value null: forgets. */
int co_fn index_state_put(coordinator *c, const uuid *id, bytes value, err_info *err);
/* Empty: it is built; null: nothing is known. */
int co_fn index_state_get(coordinator *c, arena *a, const uuid *id, bytes *ret, err_info *err);
/* Forgets the state if an earlier release derived other entries, and returns whether it did. */
bool co_fn index_state_forget_outdated(coordinator *c, const index_def *ix);

/* Indexes the rows of a range (zeros: all) that this node has (index_build.c). */
int co_fn index_build_range(coordinator *c, const uuid *id, key_range range, err_info *err);
