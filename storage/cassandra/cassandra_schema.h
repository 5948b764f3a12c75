/* cassandra_schema.h: the definitions that come with Cassandra's SSTables, as steps that create
 * them.
 *
 * Owner:  results live in the arena.
 * Thread: any; the calls block.
 */
#pragma once
#include "model/schema/schema.h"
#include "storage/cassandra/cassandra_files.h"

/* A column family that only Thrift can create: fields of its CfDef. Types are class names. */
typedef struct cassandra_family_column {
    bytes name;
    const char *validator;
    const char *index_name; /* of a KEYS index; NULL: none */
} cassandra_family_column;
typedef struct cassandra_family {
    const char *key_validator, *comparator, *default_validator;
    const char *subcomparator; /* NULL: not a super column family */
    unsigned n_columns;
    cassandra_family_column *columns;
} cassandra_family;

typedef enum cassandra_object {
    CASSANDRA_KEYSPACE,
    CASSANDRA_TYPE,
    CASSANDRA_TABLE,
    CASSANDRA_INDEX,
    CASSANDRA_VIEW,
    CASSANDRA_OTHER, /* a function, aggregate or trigger; always unsupported */
} cassandra_object;

/* A mask, a constraint or a newer option of a table. */
typedef struct cassandra_extra {
    const char *statement;
    const char *if_refused; /* such as "column v is not masked" */
} cassandra_extra;

/* To create an object that does not exist yet, add its `family` if there is one, then run its
 * statements. Those of a table also set its options and drop its dropped columns. */
typedef struct cassandra_definition {
    cassandra_object object;
    const char *keyspace, *name; /* for a keyspace, both hold its name */
    const char *table;           /* the base table of an index or view; else NULL */
    const cassandra_family *family;
    unsigned n_statements;
    const char **statements; /* CQL; names are qualified */
    unsigned n_extras;
    cassandra_extra *extras; /* set last; the table is usable if the cluster refuses them */
    const char *unsupported; /* why it is not created (it has no statements then); or NULL */
    const char *note;        /* how it differs from the source's; or NULL */
} cassandra_definition;

typedef struct cassandra_schema {
    unsigned n;
    cassandra_definition *p; /* each after those that it depends on */
} cassandra_schema;

/* Reads the user definitions for what cassandra_find listed: every definition in the schema tables
 * among the files, and the definitions of the other files and folders. Each of the latter comes
 * from the first of these sources that has it: the schema tables of the same data directory and
 * snapshot, the folder's schema.cql, the live schema tables. schema.cql is read as the definition
 * of the table that the file names. It does not define the keyspace, which may then get
 * SimpleStrategy with one replica, and a note. A table without any definition is omitted. The files
 * of a view must not be loaded. The errors are those of cassandra_next. */
int cassandra_schema_read(env *e, const cassandra_files *files, arena *a, cassandra_schema *ret,
                          err_info *err);

/* Gives each file the definition of the table that wrote it (source_table.h): from its folder's
 * schema.cql, or else from the schema tables of its data directory, if these can be read. */
void cassandra_find_sources(env *e, cassandra_files *files, arena *a);

/* Sets the keyspace and table of a file from its schema.cql, for a snapshot that was copied to a
 * folder of another name. Returns false if there is no such definition. */
bool cassandra_name_by_schema(env *e, cassandra_file *f, arena *a);
