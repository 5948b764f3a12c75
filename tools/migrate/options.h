/* options.h: the command line of ilion-migrate. */
#pragma once
#include "base/arena.h"
#include "model/consistency.h"
#include "tools/client/options.h"

enum { SOURCE, TARGET, SIDES };
/* Token ranges begin and end at multiples of 1/RING_PARTS of the ring. */
enum { RING_PARTS = 1 << 16 };

typedef enum migrate_command {
    MIGRATE_CHECK,
    MIGRATE_COPY,
    MIGRATE_VERIFY,
    MIGRATE_UNDO
} migrate_command;

typedef struct migrate_options {
    migrate_command command;
    client_options sides[SIDES];
    consistency cl;
    int ranges, rate, max_differences, max_changes_percent, settle_ms;
    bool no_schema, no_roles, no_rows, repair;
    bool no_write_times, values_only; /* the latter implies the former, and also leaves out TTLs */
    const char *state_file, *refused_file, *repair_log, *undo_file;
    const char *undo_paths[4]; /* paths to try: undo_file, or else the defaults; ends with NULL */
    char **names;              /* KEYSPACE or KEYSPACE.TABLE */
    int n_names;
} migrate_options;

/* Exits after --help and after an error. Reads or asks for the passwords. */
void options_parse(migrate_options *o, int argc, char **argv, arena *a);
/* Whether a name from the command line covers the table, or with NULL a part of the keyspace. */
bool options_name_covers(const char *name, const char *keyspace, const char *table);
bool options_select(const migrate_options *o, const char *keyspace, const char *table);
