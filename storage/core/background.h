/* background.h: what the storage does by itself, beside the requests; closing waits for it.
 *
 * Thread: worker 0.
 */
#pragma once
#include "runtime/env.h"
#include "storage/core/options.h"

typedef struct background {
    bool closing;
    unsigned running;
    co_event stop, idle;
} background;

void background_init(background *b);
/* Runs fn(arg) on a coroutine of its own, at once until it first suspends. */
void background_spawn(storage *s, void (*fn)(void *arg), void *arg);
/* Runs it on this one. */
void co_fn background_run(storage *s, void (*fn)(void *arg), void *arg);
/* Is everything to end? */
bool background_is_closing(const storage *s);
/* Sleeps until the deadline, or until everything is to end. */
void co_fn background_sleep(storage *s, int64_t deadline);

/* From now on it is to end; those that sleep wake up. */
void background_close(storage *s);
/* Waits until nothing runs, nor is on its way here from another worker. */
void co_fn background_wait(storage *s);
