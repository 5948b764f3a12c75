/* backlog.h: the received requests of one connection that cannot start yet, in order of arrival.
 *
 * They wait here rather than in the socket, as undecoded frames without a stack. So requests of
 * other kinds can overtake them, and their age is known. Connections of clients and of peers both
 * use it.
 *
 * Owner:  embeds; it must be empty before it is freed. Thread: the connection's worker.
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
    /* The owner sets the next four fields, and then calls backlog_init. */
    env *env;
    co_event *settled; /* signaled when can_start may have changed, and after each start */
    bool (*can_start)(const struct backlog *b, const backlog_entry *first);
    void co_fn (*start)(struct backlog *b, const backlog_entry *first); /* may also drop it */
    list entries;
    unsigned n;
} backlog;

void backlog_init(backlog *b);
/* Allocates an entry. The caller fills its frame, and then pushes the entry or calls free(). */
backlog_entry *backlog_entry_new(size_t size, int64_t arrived_us);
/* Appends the entry, and takes ownership of it. A coroutine starts each entry as soon as can_start
 * allows. */
void backlog_push(backlog *b, backlog_entry *e);
/* Whether the oldest entry can start now. */
bool backlog_is_ready(const backlog *b);
/* Returns the oldest entry, or NULL if the backlog is empty. */
const backlog_entry *backlog_first(const backlog *b);
