/* answer.h: replies on their way to a Thrift client.
 *
 * A large reply is measured first, then encoded piece by piece while the client reads it.
 *
 * Thread: the connection's worker.
 */
#pragma once
#include "server/thrift/calls/calls.h"

/* Sends the reply, or an exception if it is larger than a request may be. */
void co_fn thrift_send_result(thrift_session *s, const request *rq, const thrift_call *call,
                              const void *reply);
void thrift_send_error(thrift_session *s, const thrift_call *call, const err_info *e);
