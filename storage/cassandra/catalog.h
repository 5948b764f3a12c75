/* catalog.h: Cassandra's definitions, from whichever source, in the shape of its system_schema.
 *
 * Types are CQL text. A compact table has its hidden columns (model/schema/schema.h). A super
 * column family has one clustering column, and a map without a name for the undeclared columns.
 *
 * Owner: the arena.
 */
#pragma once
#include "storage/cassandra/cassandra_schema.h"

typedef struct catalog_column {
    const char *name, *type;
    column_kind kind;
    int position;
    bool desc;
    bytes name_bytes;   /* differs from `name` if the Thrift comparator is not a text type */
    int64_t dropped_us; /* the time of the drop; only for dropped columns */
    const char *mask;   /* what follows MASKED WITH; or NULL */
    bool has_date_type; /* it uses DateType, which `type` calls timestamp; known in 2.x only */
    const char *check;  /* what follows CHECK; or NULL */
} catalog_column;

typedef struct catalog_index {
    const char *name, *target; /* target: as in CREATE INDEX */
    options options;           /* includes class_name for a custom index */
    bool in_family;            /* it is created with its column family */
    const char *local_key;     /* the list in ON t((p1, p2), v); or NULL */
} catalog_index;

typedef struct catalog_annotation {
    const char *kind; /* COMMENT or SECURITY LABEL */
    const char *part; /* the column or the field; NULL for the table or the type itself */
    const char *text;
} catalog_annotation;

/* A table, a view or a user type, whose fields are its columns; a keyspace; or anything else. */
typedef struct catalog_entry {
    cassandra_object object;
    const char *keyspace, *name;
    unsigned flags; /* table_flags */
    unsigned n_columns, n_dropped, n_indexes;
    catalog_column *columns, *dropped;
    catalog_index *indexes;
    /* A class that overrides the key type of a super column family's map; or NULL. */
    const char *subcomparator;
    const char *base, *where; /* of a view */
    bool all_columns;
    const char *id;   /* of a table in schema.cql; or NULL */
    const char *with; /* options, joined by AND; NULL: none */
    unsigned n_extensions;
    option *extensions; /* options that a cluster may refuse, with their values in CQL */
    unsigned n_annotations;
    catalog_annotation *annotations;
    const char *unsupported, *note;
    bool guessed;  /* the types of its hidden columns are guessed, because schema.cql omits them */
    bool complete; /* its source has been read to the end */
    bool wanted, done;
    const type *as_type; /* of a user type, once source_table.c has built it */
} catalog_entry;

typedef struct catalog {
    env *env;
    arena *arena;
    unsigned n;
    catalog_entry **entries;
    map by_name;
    err_info unreadable; /* the disk error from reading a definition; code 0 if there was none */
} catalog;

/* Views are found as tables. For a keyspace, pass its name as both `keyspace` and `name`. */
catalog_entry *catalog_find(catalog *c, cassandra_object o, const char *keyspace, const char *name);
/* Adds an entry. The first definition wins: a later one gets an entry that is in no catalog. */
catalog_entry *catalog_add(catalog *c, cassandra_object o, const char *keyspace, const char *name);
catalog_column *catalog_add_column(catalog *c, catalog_entry *t, catalog_column col);
catalog_column *catalog_find_column(const catalog_entry *t, const char *name); /* or NULL */
/* Returns the primary key column of this kind and position, or NULL. A position of -1 finds the
 * first column of the kind. */
const catalog_column *catalog_column_at(const catalog_entry *t, column_kind kind, int position);
bool catalog_counts(const catalog_entry *t); /* whether the table has a counter column */
void catalog_note(catalog *c, catalog_entry *t, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* These leave out, with a note, what Ilion would refuse. `value` is without quotes. */
void catalog_set_option(catalog *c, catalog_entry *t, const char *name, const char *value);
void catalog_set_map_option(catalog *c, catalog_entry *t, const char *name, options value);

/* Returns the default name of a key column in a Thrift column family: key, key2, column1. */
const char *thrift_key_name(arena *a, column_kind kind, int position);
const char *cql_map(arena *a, options o);

/* ---- the sources ---- */
/* Reads those of the files that are schema tables. Errors: those of cassandra_next. */
int catalog_read_tables(catalog *c, const cassandra_files *files, err_info *err);
/* Reads schema.cql as that of the folder's table, or of the table it names if the folder has none.
 * Returns the table, or NULL. */
catalog_entry *catalog_read_cql(catalog *c, const cassandra_file *folder);
/* Parses a map of strings in CQL or JSON syntax. */
options options_of_text(arena *a, const char *text);

/* The wanted entries and those that they depend on (definitions.c). */
cassandra_schema catalog_definitions(catalog *c);
