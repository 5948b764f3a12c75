/* truncate.h: the replica's side of coordinate_truncate. */
#pragma once
#include "gossip/messaging.h"

/* The handler of TRUNCATE. */
int co_fn truncate_handle(void *arg, request *rq, const message *q, buf *reply);
