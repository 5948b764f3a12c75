/* admission.h: how many clients may be connected, in all and from one address, and what requests
 * they have in flight.
 *
 * Every connection costs a coroutine's stack, so there is always a bound.
 *
 * Owner:  the node. Thread: any.
 */
#pragma once
#include "config/config.h"
#include "server/clients/request_load.h"

typedef struct admission admission;

admission *admission_new(const config *c, unsigned workers);
admission *admission_free(admission *a);
/* False: one too many. ret_refused counts refusals so far, for a log that is not flooded. */
bool admission_enter(admission *a, const char *ip, uint64_t *ret_refused);
void admission_leave(admission *a, const char *ip);
/* Count a connection in and out while a load balancer has yet to send its client's address. It
 * counts only toward the total limit. Entering returns false at that limit, and sets *ret_refused
 * as admission_enter does. */
bool admission_enter_unnamed(admission *a, uint64_t *ret_refused);
void admission_leave_unnamed(admission *a);
/* Of the requests of an address; until the last connection from there has left. */
request_load *admission_load(admission *a, const char *ip);
/* Of the requests of all clients. */
request_load *admission_total_load(admission *a);

/* Whether clients may use versions of the binary protocol before the newest. */
bool admission_allows_old_protocols(const admission *a);
void admission_allow_old_protocols(admission *a, bool allow);
