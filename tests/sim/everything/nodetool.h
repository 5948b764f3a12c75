/* nodetool.h: the operator's requests to a node's management port.
 *
 * A request waits for as long as the node's process lives. The path follows /api/v1/, and has the
 * parameters as a query string.
 */
#pragma once
#include <jansson.h>

#include "tests/sim/everything/world.h"

/* Both return the answer, which the caller releases, or NULL after an error. */
json_t *co_fn nodetool_get(host *h, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
json_t *co_fn nodetool_post(host *h, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* A POST whose answer does not matter. False: it has failed. */
bool co_fn nodetool_run(host *h, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Starts a repair with these parameters, and waits for its end. */
bool co_fn nodetool_repair(host *h, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* "" if the object has no such string. */
const char *json_text_of(const json_t *object, const char *name);
