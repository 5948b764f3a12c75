/* writes.h: builds the write requests that the coordinator makes itself. Their arrays live in the
 * arena.
 */
#pragma once
#include "coordinator/internal.h"

/* Appends a mutation. All mutations of w must have been added this way. */
static inline void write_add(write_request *w, arena *a, const mutation *m, const keyspace *in)
{
    const mutation **list = arena_grow(a, (void *)w->mutations, (uint32_t)w->n, sizeof *list);
    const keyspace **keyspaces =
        arena_grow(a, (void *)w->keyspaces, (uint32_t)w->n, sizeof *keyspaces);
    list[w->n] = m;
    keyspaces[w->n++] = in;
    w->mutations = list;
    w->keyspaces = keyspaces;
}

/* One list of the mutations of w, followed by those of its log. */
static inline write_request write_with_log(const write_request *w, arena *a)
{
    write_request all = {.cl = w->cl, .kind = w->kind};
    for (const write_request *part = w; part; part = part->log)
        for (size_t i = 0; i < part->n; i++)
            write_add(&all, a, part->mutations[i], part->keyspaces[i]);
    return all;
}
