/* schema_rows.h: the live rows of one of Cassandra's schema tables, merged from its SSTables.
 *
 * Owner: the arena. Errors: those of cassandra_next.
 */
#pragma once
#include "storage/cassandra/catalog.h"

typedef struct record {
    const table *table;
    arena *arena;
    const row *row;
    const char *keyspace;
    const char *key[2]; /* the clustering values that are text */
} record;

/* `columns` has the clustering columns, a semicolon, and the others that are needed:
 * "table_name text;flags frozen<set<text>>|comment text". */
typedef struct record_source {
    const char *keyspace, *table, *columns;
    void (*each)(catalog *c, const record *r);
    bool compact;
} record_source;
int records_read(catalog *c, const cassandra_files *files, const record_source *s, err_info *err);

bytes record_value(const record *r, const char *column);
/* Returns the value as CQL shows it, without quotes, or `otherwise` if the value is null. */
const char *record_text(const record *r, const char *column, const char *otherwise);
int64_t record_number(const record *r, const char *column, int64_t otherwise);
/* Returns the entries of a map. The elements of a list or set are values without names. */
options record_items(const record *r, const char *column);
/* Sets the entry's options from the record's columns that have the names of options. */
void record_options(catalog *c, const record *r, catalog_entry *t);

/* The sources of Cassandra 2.x, in the order in which they are read; the last has no table. */
extern const record_source old_record_sources[];
/* Adds a trigger, function or aggregate as unsupported. It serves both 2.x and later schemas. */
void record_add_unsupported(catalog *c, const record *r);
/* Returns the row's table. Returns NULL if it has none, or if another source has defined it. */
catalog_entry *record_table(catalog *c, const record *r);
