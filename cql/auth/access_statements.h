/* access_statements.h: the needs of CQL 3 statements (access.h).
 *
 * Errors: ERR_UNAUTHORIZED; ERR_INVALID or ERR_SYNTAX if a statement names no valid resource.
 */
#pragma once
#include "cql/auth/access.h"
#include "cql/statement/exec.h"

/* Declares the statement's needs and passes them to access_check. x has the bound values. */
int co_fn access_check_statement(exec *x, const statement *s);
/* The first half of access_check_statement: checks the login, and lists the needs. The list is
 * empty if permissions do not limit x. */
int co_fn access_declare_statement(exec *x, const statement *s, needs *ret);

/* A schema change runs against the newest schema, in which its names can mean other objects than
 * when it was checked. ERR_INVALID: it now needs a permission that was not checked. Any worker. */
int co_fn access_recheck_statement(cql *q, const request *rq, const statement *s,
                                   const schema *now);

/* The resource of GRANT, REVOKE or LIST PERMISSIONS (grant_statements.c). */
int grant_resource(exec *x, resource *ret);
/* The permissions of GRANT or REVOKE that apply to that resource; at least one. */
int grant_permissions(exec *x, const resource *on, unsigned *ret);
