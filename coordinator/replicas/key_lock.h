/* key_lock.h: a lock for each partition, across all workers.
 *
 * A key's hash selects a stripe. A free stripe is taken without a message to another worker. A held
 * one goes to its first waiter, on any worker. Keys that share a stripe wait for each other.
 *
 * A request that holds a stripe must not take another. key_lock_take_all takes several in a fixed
 * order.
 *
 * Owner:   its creator. Release a stripe on the env that took it.
 * Thread:  any worker.
 * Errors:  ERR_TIMEOUT: not taken. Suspend: functions marked co_fn.
 */
#pragma once
#include "base/uuid.h"
#include "runtime/env.h"

typedef struct key_lock key_lock;
typedef struct key_stripe key_stripe;

key_lock *key_lock_new(env *e); /* any worker's env; serves all its peers */
/* No stripe may be held or wanted. NULL is fine. Returns NULL. */
key_lock *key_lock_free(key_lock *k);
uint64_t key_lock_hash(const uuid *table, bytes key);
/* Waits in arrival order, until the deadline. */
int co_fn key_lock_take(key_lock *k, env *e, uint64_t hash, int64_t deadline, key_stripe **ret);
void key_lock_give(env *e, key_stripe *s);
/* Whether the holder had to wait for the stripe. */
bool key_lock_was_contended(const key_stripe *held);
/* Several keys, and the stripes that are held for them: room for n. */
typedef struct key_locks {
    unsigned n, n_held;
    uint64_t *hashes; /* put in order */
    key_stripe **held;
} key_locks;
/* All of them or none. */
int co_fn key_lock_take_all(key_lock *k, env *e, key_locks *all, int64_t deadline);
void key_lock_give_all(env *e, key_locks *all);
