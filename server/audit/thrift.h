/* thrift.h: Thrift calls in the audit log.
 *
 * An entry of a call has its method's name and its column family, but no keys or values.
 *
 * Thread: the call's worker.
 */
#pragma once
#include "server/audit/request.h"
#include "server/thrift/calls.h"

/* For a call of a known method that is audited or traced. Sets x->audit. The handler of a CQL call
 * then sets x->query, or adds its prepared statement to x->audit. */
void co_fn audit_thrift_begin(thrift_context *x);
/* After the handler, before audit_request_error and audit_request_end. */
void audit_thrift_describe(thrift_context *x);
