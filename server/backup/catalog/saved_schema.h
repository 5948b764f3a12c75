/* saved_schema.h: the object of a backup that holds its schema and roles.
 *
 * Thread: saved_schema_read blocks; the rest is pure. Errors: ERR_CORRUPT.
 */
#pragma once
#include "server/backup/catalog/catalog.h"

typedef struct saved_schema {
    mutations rows; /* of system_schema */
    bytes roles;    /* jobs/roles.h; empty: the backup has none */
} saved_schema;

/* dump: from coordinator_dump_schema. */
void saved_schema_encode(bytes dump, bytes roles, buf *out);
/* The result points into `encoded`. Returns false if the input is malformed. */
bool saved_schema_decode(bytes encoded, arena *a, saved_schema *ret);
int saved_schema_read(backup_task *t, const backup_id *id, saved_schema *ret);
/* What a read of one table of system_schema or system_auth would give after the mutations. */
read_result *saved_schema_merge(const table *t, const mutations *rows, arena *a);
/* Merges a backup's saved mutations into the rows of the first n tables of system_schema. `fixed`
 * is any schema; only its system_schema is used. */
schema_rows saved_schema_rows(const schema *fixed, const mutations *rows, unsigned n, arena *a);
/* Builds a schema from the saved rows of system_schema. */
int saved_schema_build(const schema *fixed, const mutations *rows, arena *a, schema **ret,
                       err_info *err);
