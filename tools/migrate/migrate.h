/* migrate.h: what the commands of ilion-migrate share.
 *
 * Errors: a step that cannot go on returns an err_t. A failure of one definition, role or row is
 *         reported with migrate_problem(), and the step continues.
 */
#pragma once
#include "base/vec.h"
#include "tools/client/refused_file.h"
#include "tools/migrate/options.h"
#include "tools/migrate/side.h"

typedef struct source_table {
    const char *keyspace, *name;
} source_table;

typedef struct migration {
    migrate_options options;
    arena arena;
    side sides[SIDES];
    const char *partitioners[SIDES]; /* short class names */
    vec(const char *) keyspaces;     /* the selected ones */
    vec(source_table) tables;
    refused_file refused;
    int64_t max_expiry_s; /* that the target takes; INT64_MAX: no limit is known */
    uint64_t problems;
    uint64_t uncompared; /* rows that verify could not compare in full */
} migration;

/* Prints a line and makes the exit status 1. */
void migrate_problem(migration *m, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* What lets the target take expiry times after 2038-01-19. */
#define LATE_EXPIRY_ADVICE "set storage_compatibility_mode: NONE on all nodes of the target"

/* ---- schema.c, schema_v3.c ---- */
typedef struct definition {
    const char *kind, *name; /* "table", "orders" */
    const char *statement;   /* NULL: CQL cannot create it */
} definition;
typedef vec(definition) definitions;

/* Creates what the target lacks of a source's keyspace, in the keyspace `into`. */
int schema_create(migration *m, const char *keyspace, const char *into, err_info *e);
/* For Cassandra 3, which has no DESCRIBE statement. */
int schema_read_v3(migration *m, const char *keyspace, definitions *ret, err_info *e);

/* Reports the user types that the target has with other fields than the source (user_types.c). */
int user_types_compare(migration *m, const char *keyspace, err_info *e);

int check_run(migration *m, err_info *e);
int roles_copy(migration *m, err_info *e);
int rows_copy(migration *m, err_info *e);
int verify_run(migration *m, err_info *e);
