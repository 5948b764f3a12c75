/* dispatch.h: takes a Thrift call through permissions, its handler, tracing and the audit log. */
#pragma once
#include "server/thrift/calls/calls.h"

/* Runs a call, and always appends an answer. */
void co_fn thrift_run(thrift_session *s, const thrift_call *call, const request *rq);
