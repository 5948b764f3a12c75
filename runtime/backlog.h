/* backlog.h: the received requests of one connection that cannot start yet, in order of arrival.
 *
 * They wait here, as undecoded frames without a stack, and not in the socket. So requests of other
 * kinds can pass them, and their age is known. Connections of clients and of peers both use it.
 *
 * Owner:  embeds; it must be empty before it goes. Thread: the connection's worker.
 */
#pragma once
#include "runtime/env.h"

typedef struct backlog_entry {
    list link;
    int64_t arrived_us; /* by the owner's clock */
    size_t size;
    uint8_t frame[];
} backlog_entry;

typedef struct backlog {
    /* The owner sets these, and then calls backlog_init. */
    env *env;
    co_event *settled; /* when can_start may have changed; it is also signalled after each start */
    bool (*can_start)(const struct backlog *b, const backlog_entry *first);
    void co_fn (*start)(struct backlog *b, const backlog_entry *first); /* or drops it */
    list entries;
    unsigned n;
} backlog;

void backlog_init(backlog *b);
/* The caller fills the frame, and then pushes the entry or calls free(). */
backlog_entry *backlog_entry_new(size_t size, int64_t arrived_us);
/* Takes the entry over. A coroutine starts the entries as soon as they can. */
void backlog_push(backlog *b, backlog_entry *e);
/* NULL: it is empty. */
const backlog_entry *backlog_first(const backlog *b);
