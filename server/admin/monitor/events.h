/* events.h: derives events from the node's state, by comparing it with the state at the last check.
 *
 * No other module has to report them, so a new kind of ring change or operation needs nothing here.
 *
 * Owner: embedded; a zeroed struct is ready for use. Thread: worker 0. Nothing here suspends.
 */
#pragma once
#include "server/admin/monitor/journal.h"
#include "server/admin/request/request.h"
#include "server/operations/settings.h"

typedef struct event_watch {
    ring *ring; /* NULL before the first check */
    schema *schema;
    const char *mode;
    bool has_started;
    double settings[SETTINGS_N];
    json_t *operations; /* the titles of the operations that this node leads, keyed by ID */
    json_t *recorded;   /* the repairs, backup jobs and truncations whose events are recorded */
    char change[160];   /* the title of the newest ring change */
} event_watch;

void events_look(event_watch *w, node *n, journal *to);
/* Records a request that changes the node, before it runs. */
void events_add_request(admin_request *q, journal *to);
/* Describes a request for the journal, such as "flush (keyspace=shop)", in the request's arena
 * (request_words.c). */
const char *events_describe_request(admin_request *q);
void events_add_stop(const node *n, journal *to);
void events_done(event_watch *w);
