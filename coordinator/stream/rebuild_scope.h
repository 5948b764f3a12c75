/* rebuild_scope.h: the options of nodetool rebuild, which restrict what is streamed and from where.
 * Pure functions of the ring and the schema.
 */
#pragma once
#include "coordinator/placement/key_ranges.h"
#include "gossip/ring.h"

typedef struct rebuild_scope {
    const char *dc; /* only senders of this data center; NULL: any */
    bool exclude_local_dc;
    const char *const *sources; /* only senders at these addresses */
    unsigned n_sources;         /* 0: any */
    const char *keyspace;       /* NULL: all */
    key_ranges ranges;          /* if empty, all ranges of this node */
} rebuild_scope;

bool rebuild_allows_sender(const rebuild_scope *s, const ring *r, uint16_t sender);
/* Parses "(a,b],(c,d]". Returns ERR_INVALID if the text is invalid. */
int rebuild_parse_ranges(partitioner p, const char *text, arena *a, key_ranges *ret, err_info *err);

struct schema;
/* Returns ERR_INVALID if a name matches nothing, or a requested range has no allowed sender. */
int rebuild_check_scope(const rebuild_scope *s, const ring *r, const struct schema *tables,
                        err_info *err);
