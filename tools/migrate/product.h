/* product.h: what a database keeps for itself, and what it hides from a read. */
#pragma once
#include "tools/migrate/side.h"

/* The names of the temporary keyspaces of check begin with this. */
#define TRIAL_PREFIX "ilion_migrate_check_"

const char *product_name(product p);
/* System keyspaces are never copied. */
bool product_is_system_keyspace(const char *keyspace);
/* Returns whether the keyspace belongs to a feature of the product, although a user could also have
 * chosen its name. */
bool product_owns_keyspace(product p, const char *keyspace);
/* Describes what the product stores in this table of a user's keyspace. Returns NULL if the table
 * is the user's own. */
const char *product_table_purpose(side *s, const char *keyspace, const char *table, arena *a);
/* Returns 1 if the table has DSE's RESTRICT ROWS, so that a role reads only the rows that it is
 * granted. */
int product_restricts_rows(side *s, const char *keyspace, const char *table, arena *a, err_info *e);
/* Fails if the node would answer reads with no rows, as ScyllaDB does at a local consistency level
 * in a data center without replicas. */
int product_require_replicas(side *s, const char *keyspace, arena *a, err_info *e);
