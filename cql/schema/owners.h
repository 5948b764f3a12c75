/* owners.h: the replicas of each token range, as DESCRIBE CLUSTER reports them. */
#pragma once
#include "cql/statement/exec.h"

/* Returns the keyspace with this name, or NULL if there is none or it is local to each node. */
const keyspace *owners_keyspace(const schema *s, const char *name);
/* The type and the value of the ownership map. It maps the text of each token to the addresses of
 * the replicas for the range that ends at that token. */
const type *owners_type(arena *a);
bytes owners_of(exec *x, const keyspace *ks);
