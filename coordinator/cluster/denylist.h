/* denylist.h: refuses the requests of clients for the partitions on this node's copy of the
 * denylist. maintenance/denylist_table.h loads that copy.
 *
 * Only a read or write that came through a client protocol is checked, and the reads of a write
 * only until it has begun. So the management port, schema changes, bulk loads and the node's own
 * work all pass.
 *
 * Thread: any worker, unless noted. Errors: ERR_INVALID, with Cassandra's messages.
 */
#pragma once
#include "coordinator/internal.h"

typedef enum denied_kind { DENIED_READ, DENIED_RANGE_READ, DENIED_WRITE, DENIED_KINDS } denied_kind;

/* An entry of the denylist. It identifies its table by name, so it outlasts a DROP TABLE. */
typedef struct denied_key {
    const char *keyspace, *table;
    bytes key;
    bytes position; /* the key's place in the ring, from key_partition_prefix */
} denied_key;

typedef struct denied_keys {
    arena memory;
    size_t n;
    denied_key *p;
    bool is_truncated; /* the table has more keys than the limits allow */
} denied_keys;

denied_keys *denied_keys_new(void);
denied_keys *denied_keys_free(denied_keys *list); /* NULL is fine; returns NULL */
/* Sorts by keyspace, table and position. The other functions need that order. */
void denied_keys_sort(denied_keys *list);
/* How many keys of the table have a position in [from, to). A null bound is the end of the ring. */
size_t denied_keys_count(const denied_keys *list, const table *t, bytes from, bytes to);
bool denied_keys_has(const denied_keys *list, const table *t, bytes position);

struct denylist *denylist_new(void);
struct denylist *denylist_free(struct denylist *d); /* returns NULL */
/* Makes a sorted list the node's denylist, and takes ownership of it. Waits until no worker uses
 * the previous list. Worker 0. */
void co_fn denylist_publish(coordinator *c, denied_keys *list);
/* Chooses which requests are refused: a bit for each denied_kind. Worker 0. */
void denylist_enforce(coordinator *c, unsigned kinds);
/* The number of denylisted keys and of refused requests, for metrics. Call denylist_size on worker
 * 0. */
size_t denylist_size(const coordinator *c);
uint64_t denylist_refusals(const coordinator *c, denied_kind kind);

/* Whether the denylist can refuse any request. Hot paths test this before they call the checks
 * below. */
static inline bool denylist_is_active(const coordinator *c)
{
    return __builtin_expect(atomic_load_explicit(&c->denies_partitions, memory_order_relaxed), 0);
}
/* Each check returns ERR_INVALID if the denylist refuses the request. A read that precedes a write
 * of its partition also counts as that write. */
int denylist_check_read(coordinator *c, request *rq, const read_command *cmd);
int denylist_check_write(coordinator *c, request *rq, const write_request *w);
int denylist_check_cas(coordinator *c, request *rq, const cas_request *q);
/* Checks an access to one partition. `kind` is DENIED_READ or DENIED_WRITE. */
int denylist_check_key(coordinator *c, request *rq, const table *t, bytes key, denied_kind kind);
/* Whether denylist_check_read would fail. It counts no refusal. */
bool denylist_denies_read(coordinator *c, request *rq, const read_command *cmd);
