/* directory_names.h: finds the stored identity of a directory name, which matches in any letter
 * case.
 *
 * An identity is stored as it was written, so the table may have several spellings of one name:
 * from a restore, a migration, or a release in which they were different identities.
 *
 * Errors: those of a read of system_auth. Results are in rq's arena.
 */
#pragma once
#include "cql/cql.h"

#define DIRECTORY_PREFIX "ldap:"

typedef struct identity_binding {
    bytes identity; /* as it is stored */
    const char *role;
} identity_binding;

typedef struct identity_bindings {
    unsigned n;
    identity_binding *at;
} identity_bindings;

/* Lists the stored spellings of a directory's identity, for which it scans the table. The list is
 * empty for other kinds of identity. */
int co_fn directory_name_spellings(cql *q, const request *rq, bytes identity,
                                   identity_bindings *ret);
