/* timeouts.h: request timeouts, by Cassandra's names: read, range, write, counterwrite,
 * cascontention and truncate. Any thread may change them; running requests keep their deadlines. */
#pragma once
#include "coordinator/coordinator.h"

/* -1: there is no such kind. */
int64_t coordinator_timeout_us(coordinator *c, const char *kind);
bool coordinator_set_timeout(coordinator *c, const char *kind, int64_t timeout_us);
