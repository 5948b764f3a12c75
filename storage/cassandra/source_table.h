/* source_table.h: a table as the schema beside its files defines it.
 *
 * Files do not record the names of key columns, later renames of fields or the times of drops, and
 * before format ma no types. Without these, a load into another schema could change the data.
 *
 * Owner: the arena of the catalog. Thread: pure functions.
 */
#pragma once
#include "storage/cassandra/catalog.h"

typedef struct source_table {
    const catalog_entry *entry;
    bytes columns; /* model/schema/column_types.h; an unknown type is a blob */
    bool *unknown; /* for each of the entry's columns: its type is not defined */
    bool has_unknown;
} source_table;

/* NULL if the entry is NULL, or is not that of a table that could be read. */
const source_table *source_table_of(catalog *c, const catalog_entry *e);
/* Returns the time up to which the source hides a column's cells, or NO_TIMESTAMP if the source
 * never dropped the column. */
int64_t source_dropped_us(const source_table *s, column_id id);
bool source_has_column(const source_table *s, bytes name);
/* Cassandra's schema.cql lacks the user types that only collections use. */
bool source_knows_type(const source_table *s, const column *c);
/* Whether a clustering column has DateType in it, which sorts as unsigned bytes. */
bool source_has_date_type(const source_table *s, unsigned position);
