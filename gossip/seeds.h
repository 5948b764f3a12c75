/* seeds.h: the addresses of the configured seeds, which may be host names.
 *
 * A name may resolve late, to several addresses, or to new ones, so a coroutine looks the names up
 * periodically. A name keeps its last addresses while its lookup fails.
 *
 * Owner:  one per gossiper. Thread: worker 0; the lookups run on POOL_NAMES.
 */
#pragma once
#include "runtime/env.h"

typedef struct seeds seeds;

/* Copies the names, which may be IPs. `changed` is called after each change of the addresses. */
seeds *seeds_new(env *home, const char *const *names, size_t n, void (*changed)(void *arg),
                 void *arg);
/* Waits for a lookup that is under way. */
void co_fn seeds_free(seeds *s);

/* Lists the addresses in the arena, and returns their number. */
size_t seeds_addresses(const seeds *s, arena *a, const char ***ret);
/* The same, separated by commas. */
const char *seeds_text(const seeds *s, arena *a);
/* Whether each name has been looked up at least once. */
bool seeds_looked_up(const seeds *s);
/* The first name that has no address yet, or NULL. */
const char *seeds_unresolved(const seeds *s);

/* How the seeds list an address. */
typedef struct seed_role {
    bool named;  /* as the only address of a seed */
    bool pooled; /* as one of several addresses of a name */
    bool first;  /* by the first seed of the list */
} seed_role;
seed_role seeds_role(const seeds *s, const char *address);
