/* received.h: the ranges that a node has already received, by table, so that streaming can resume.
 *
 * The tables of a keyspace have the same ranges, so they share their lists.
 *
 * Owner:  embedded; received_done.
 * Thread: one.
 */
#pragma once
#include "base/errors.h"
#include "base/uuid.h"
#include "base/vec.h"
#include "coordinator/placement/key_ranges.h"

/* Immutable, reference counted. */
typedef struct range_list {
    unsigned refs;
    arena arena;
    key_ranges ranges;
} range_list;
range_list *range_list_new(key_ranges r); /* copies the ranges */
range_list *range_list_ref(range_list *l);
range_list *range_list_unref(range_list *l); /* returns NULL */

typedef struct received_part {
    uuid table;
    char *sender; /* "" if the part is complete, from whichever sender */
    range_list *list;
    /* The bounds of the received part of the list, allocated with malloc. A null `to` means no
     * upper bound. */
    bytes from, to;
} received_part;

typedef struct received {
    vec(received_part) parts;
} received;

void received_done(received *t); /* leaves it empty and usable */
/* Records that the list's ranges within k have arrived. */
void received_add(received *t, const uuid *table, const char *sender, range_list *list,
                  key_range k);
/* The wanted ranges that have arrived neither from this sender nor completely from another. */
key_ranges received_missing(const received *t, const uuid *table, const char *sender,
                            key_ranges wanted, arena *a);

/* For resuming after a restart. On ERR_CORRUPT, *ret is empty. */
void received_encode(const received *t, buf *out);
int received_decode(bytes in, received *ret, err_info *err);
