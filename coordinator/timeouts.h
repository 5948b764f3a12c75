/* timeouts.h: request timeouts, by Cassandra's names: read, range, write, counterwrite,
 * cascontention and truncate. Any thread may change them; running requests keep their deadlines. */
#pragma once
#include "coordinator/coordinator.h"

/* These return -1 and false, respectively, if there is no such kind. */
int64_t coordinator_timeout_us(coordinator *c, const char *kind);
bool coordinator_set_timeout(coordinator *c, const char *kind, int64_t timeout_us);

/* Lets request_checkpoint end a client's request (request_limit, in runtime/request.h). Only for a
 * request that reads, or that has no checkpoint after its one write: not for TRUNCATE or DDL.
 * The request also enters the share class that its service level has chosen. */
typedef enum limited_request { LIMITED_READ, LIMITED_SCAN, LIMITED_WRITE } limited_request;
void coordinator_limit_request(coordinator *c, const request *rq, limited_request kind);
