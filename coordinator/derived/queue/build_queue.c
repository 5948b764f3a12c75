#include "coordinator/derived/queue/build_queue.h"

#include <stdlib.h>

#include "base/alloc.h"

typedef struct queued_build {
    uuid id;
    bool again; /* rows were imported since its build began */
    bool writes_enabled;
} queued_build;

typedef struct build_queue {
    _Atomic unsigned n; /* usually 0; then requests do not take the lock */
    pthread_mutex_t lock;
    vec(queued_build) builds;
} build_queue;

build_queue *build_queue_new(void)
{
    build_queue *q = xzalloc(sizeof *q);
    pthread_mutex_init(&q->lock, NULL);
    return q;
}

build_queue *build_queue_free(build_queue *q)
{
    vec_done(&q->builds);
    pthread_mutex_destroy(&q->lock);
    free(q);
    return NULL;
}

/* Takes the lock, also when it returns NULL. */
static queued_build *lock_and_find(build_queue *q, const uuid *id)
{
    pthread_mutex_lock(&q->lock);
    for (size_t i = 0; i < q->builds.n; i++)
        if (uuid_eq(q->builds.p[i].id, *id))
            return &q->builds.p[i];
    return NULL;
}

bool build_queue_has(coordinator *c, const uuid *id)
{
    bool queued = lock_and_find(c->build_queue, id);
    pthread_mutex_unlock(&c->build_queue->lock);
    return queued;
}

bool coordinator_has_built_view(coordinator *c, const table *view)
{
    return !build_queue_has(c, &view->id);
}

void build_queue_add(coordinator *c, const uuid *id, bool is_rebuild)
{
    build_queue *q = c->build_queue;
    queued_build *b = lock_and_find(q, id);
    if (b)
        b->again = true;
    else
        vec_push(&q->builds, (queued_build){*id, .writes_enabled = is_rebuild});
    atomic_store(&q->n, (unsigned)q->builds.n);
    pthread_mutex_unlock(&q->lock);
}

void build_queue_remove(coordinator *c, const uuid *id)
{
    build_queue *q = c->build_queue;
    queued_build *b = lock_and_find(q, id);
    if (b)
        *b = q->builds.p[--q->builds.n];
    atomic_store(&q->n, (unsigned)q->builds.n);
    pthread_mutex_unlock(&q->lock);
}

bool build_queue_first(coordinator *c, uuid *ret_id)
{
    build_queue *q = c->build_queue;
    pthread_mutex_lock(&q->lock);
    bool found = q->builds.n;
    if (found)
        *ret_id = q->builds.p[0].id;
    pthread_mutex_unlock(&q->lock);
    return found;
}

bool build_queue_take_again(coordinator *c, const uuid *id)
{
    queued_build *b = lock_and_find(c->build_queue, id);
    bool again = b && b->again;
    if (b)
        b->again = false;
    pthread_mutex_unlock(&c->build_queue->lock);
    return again;
}

void build_queue_enable_writes(coordinator *c, const uuid *view)
{
    queued_build *b = lock_and_find(c->build_queue, view);
    if (b)
        b->writes_enabled = true;
    pthread_mutex_unlock(&c->build_queue->lock);
}

bool build_queue_writes_enabled(coordinator *c, const uuid *view)
{
    build_queue *q = c->build_queue;
    if (!atomic_load(&q->n))
        return true;
    const queued_build *b = lock_and_find(q, view);
    bool enabled = !b || b->writes_enabled;
    pthread_mutex_unlock(&q->lock);
    return enabled;
}
