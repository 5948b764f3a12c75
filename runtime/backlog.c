#include "runtime/backlog.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"

void backlog_init(backlog *b)
{
    list_init(&b->entries);
}

backlog_entry *backlog_entry_new(size_t size, int64_t arrived_us)
{
    backlog_entry *e = xmalloc(sizeof *e + size);
    e->arrived_us = arrived_us;
    e->size = size;
    return e;
}

const backlog_entry *backlog_first(const backlog *b)
{
    return b->n ? container_of(b->entries.next, backlog_entry, link) : NULL;
}

bool backlog_is_ready(const backlog *b)
{
    return b->n && b->can_start(b, backlog_first(b));
}

/* Starts the entries in order, until the backlog is empty. It yields between them, because expired
 * entries end without suspending. */
static void co_fn start_in_order(void *arg)
{
    backlog *b = arg;
    for (;;) {
        while (!backlog_is_ready(b))
            co_wait(b->env, b->settled, NO_DEADLINE);
        b->start(b, backlog_first(b));
        free(container_of(list_pop(&b->entries), backlog_entry, link));
        co_signal(b->env, b->settled);
        if (--b->n == 0)
            return;
        env_yield_if_due(b->env);
    }
}

void backlog_push(backlog *b, backlog_entry *e)
{
    list_push(&b->entries, &e->link);
    if (b->n++ == 0)
        env_spawn(b->env, start_in_order, b);
}
