/* ddl_foreign.h: the options in schemas of ScyllaDB, DataStax Enterprise, Amazon Keyspaces and
 * Cassandra 6.0 that Ilion does not have. Each is translated or dropped, with a warning for the
 * client, or refused if it is a promise that Ilion does not keep. The schema stores only the
 * translation, so DESCRIBE prints what is in effect, and a node of an earlier release understands
 * it.
 *
 * Thread: that of the schema change.
 * Manual: docs/reference/foreign-schemas.md.
 */
#pragma once
#include "cql/schema/ddl.h"

/* For a property that is not Ilion's own. ERR_SYNTAX: it is unknown or malformed. ERR_CONFIG: it is
 * refused. */
int foreign_property(ddl_step *s, const char *name, const ast_term *value);
/* Replaces the foreign classes and keys in the map of a table's property. */
int foreign_translate_map(ddl_step *s, const char *property, options *map);
/* Parses a keyspace's replication map, and translates the forms of other databases: their strategy
 * classes, a missing class, or lists of racks. */
int foreign_read_replication(ddl_step *s, const ast_term *value, options *ret);
/* Whether these are properties as ScyllaDB or DataStax Enterprise print them. Cassandra refuses
 * such a statement, so the rules of those products may apply to the rest of it. */
bool foreign_is_described(const ast_properties *all);
