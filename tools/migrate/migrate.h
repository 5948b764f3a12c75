/* migrate.h: what the commands of ilion-migrate share.
 *
 * Errors: a step that cannot go on returns an err_t. A failure of one definition, role or row is
 *         reported with migrate_problem(), and the step continues.
 */
#pragma once
#include "base/vec.h"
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
    uint64_t problems;
} migration;

/* Prints a line and makes the exit status 1. */
void migrate_problem(migration *m, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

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

int check_run(migration *m, err_info *e);
int roles_copy(migration *m, err_info *e);
int rows_copy(migration *m, err_info *e);
int verify_run(migration *m, err_info *e);
