/* needs.h: the permissions that Thrift methods need (cql/auth/access.h).
 *
 * Errors: ERR_UNAUTHORIZED; ERR_INVALID if the call names no keyspace or no column family.
 */
#pragma once
#include "cql/auth/access.h"
#include "server/thrift/calls/calls.h"

/* Declares the needs of a call that has a handler, and passes them to access_check. */
int co_fn thrift_check_access(thrift_context *x);

/* Adds a required permission; CQL 2 uses this too. A null `keyspace` means the session's keyspace,
 * and a null `table` means the keyspace itself. */
int thrift_need(thrift_context *x, needs *all, unsigned mask, bytes keyspace, bytes table);
