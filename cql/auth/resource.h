/* resource.h: permissions, and the resources that they apply to. Pure functions.
 *
 * Resources are stored by name ("data/ks/t", "roles/anna"), and are nested: what is allowed
 * on a keyspace is allowed on its tables. The last part of a name can contain '/', so a common
 * prefix does not show that one resource is inside another: resource_chain_of does.
 */
#pragma once
#include <stdbool.h>

#include "base/arena.h"

/* In the order in which LIST PERMISSIONS shows them. */
#define PERMISSIONS(X)                                                                             \
    X(CREATE)                                                                                      \
    X(ALTER)                                                                                       \
    X(DROP) X(SELECT) X(MODIFY) X(AUTHORIZE) X(DESCRIBE) X(EXECUTE) X(UNMASK) X(SELECT_MASKED)

enum permission_index {
#define X(name) PERMISSION_##name,
    PERMISSIONS(X)
#undef X
        PERMISSION_COUNT
};

typedef enum permission { /* bits that combine into masks */
#define X(name) MAY_##name = 1 << PERMISSION_##name,
                          PERMISSIONS(X)
#undef X
} permission;
enum { MASK_PERMISSIONS = MAY_UNMASK | MAY_SELECT_MASKED };

/* Returns a name such as "SELECT". For a mask, it names the first permission. */
const char *permission_name(permission p);
/* Returns 0 if no permission has this name. */
permission permission_named(bytes name);
/* "SELECT, MODIFY" */
const char *permission_names(unsigned mask, arena *a);

typedef enum resource_root { ON_DATA, ON_FUNCTIONS, ON_MBEANS, ON_ROLES } resource_root;

/* As a resource name, this means all tables of the keyspace, but not the keyspace itself. */
#define ALL_TABLES "*"

typedef struct resource {
    resource_root root;
    const char *keyspace; /* of data and functions; NULL: all */
    const char *name;     /* of a table, role, function or MBean; NULL: all */
} resource;

/* Returns the permissions that apply to the resource. */
unsigned resource_permissions(const resource *r);
bool resource_equal(const resource *a, const resource *b);

/* The stored names of a resource and its parents: its own first, the root's last. */
typedef struct resource_chain {
    unsigned n;
    bytes names[4];
} resource_chain;
resource_chain resource_chain_of(const resource *r, arena *a);
bool resource_chain_has(const resource_chain *chain, const char *name);

const char *resource_name(const resource *r, arena *a); /* as it is stored: "data/ks/t" */
const char *resource_text(const resource *r, arena *a); /* as people see it: "<table ks.t>" */
/* Parses a stored resource name. Returns false if it is not one. */
bool resource_parse(const char *name, arena *a, resource *ret);
