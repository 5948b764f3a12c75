/* unprepared_ids.h: the statement ids that a connection was told are unknown, and has not yet
 * prepared again.
 *
 * A driver answers each such error with a PREPARE on the same connection, and most drivers fail if
 * that returns another id. So these ids tell cql_prepare which one the driver expects.
 *
 * Owner:  the connection. Starts as zero; unprepared_ids_done releases it.
 * Thread: the connection's worker.
 */
#pragma once
#include "base/buf.h"

enum { UNPREPARED_IDS_MAX = 1024 }; /* different ids; then the oldest is forgotten */

typedef struct unprepared_ids {
    unsigned n;
    struct unprepared_id *at; /* the latest comes last */
} unprepared_ids;

/* Counts one error. The id is the client's, of any length. */
void unprepared_ids_add(unprepared_ids *ids, bytes id);
/* Returns 0 if the id is not in the list. Otherwise the rank is greater for a later error. */
unsigned unprepared_ids_rank(const unprepared_ids *ids, bytes id);
/* Counts one PREPARE that returned the id. */
void unprepared_ids_remove(unprepared_ids *ids, bytes id);
void unprepared_ids_done(unprepared_ids *ids);
