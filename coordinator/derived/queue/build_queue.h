/* build_queue.h: the materialized views that this node has yet to build, by id.
 *
 * Thread: any. Nothing here suspends.
 */
#pragma once
#include "coordinator/internal.h"

struct build_queue *build_queue_new(void);
struct build_queue *build_queue_free(struct build_queue *q); /* returns NULL */

/* Queues a view. is_rebuild means that writes already update it. If the view is already queued, it
 * is marked to be built again. */
void build_queue_add(coordinator *c, const uuid *id, bool is_rebuild);
void build_queue_remove(coordinator *c, const uuid *id);
bool build_queue_has(coordinator *c, const uuid *id);
/* Returns false if the queue is empty. */
bool build_queue_first(coordinator *c, uuid *ret_id);
/* Clears the mark of build_queue_add, and returns whether it was set. */
bool build_queue_take_again(coordinator *c, const uuid *id);

/* Writes update a new view only from the moment that its first build begins. */
void build_queue_enable_writes(coordinator *c, const uuid *view);
bool build_queue_writes_enabled(coordinator *c, const uuid *view);
