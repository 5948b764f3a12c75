/* schema_internal.h: what the files that make a schema share.
 *
 * Owner:  private to model/.
 */
#pragma once
#include "base/vec.h"
#include "model/schema/names.h"
#include "model/schema/schema.h"

/* The tables of system_schema in the order in which they count for the version. */
#define SCHEMA_TABLES 10
extern const char *const schema_table_names[SCHEMA_TABLES];

/* The memory of definitions. Snapshots that came one out of another share it. */
typedef struct schema_memory {
    atomic_int refs;
    arena arena;       /* this and `made` are touched by who builds a snapshot, one at a time */
    size_t whole_size; /* of the arena when all was built; what came since may be out of use */
    vec(table *) made;
    unsigned n_keyspaces;
    const keyspace *const *keyspaces; /* by name */
    map by_name;                      /* of these */
    rows_sum rows;                    /* of keyspaces, types and what is set aside */
    bool incomplete;                  /* rows were passed over */
    vec(uuid) aside;                  /* tables among them */
} schema_memory;
/* A snapshot of these tables, in any order. */
schema *schema_new(schema_memory *d, const table *const *tables, size_t n);

typedef struct static_keyspace {
    const char *name;
    options replication;
} static_keyspace;
#define STATIC_KEYSPACES 5
extern const static_keyspace static_keyspaces[STATIC_KEYSPACES];

/* Drafts of the static tables, in a's memory. */
table_draft *static_tables(arena *a, unsigned *ret_n);
/* The id that every node gives a table by its names alone. */
uuid static_table_id(const char *keyspace, const char *name);

/* What the names of declared columns are values of; NULL: they are text. */
const type *draft_comparator(const table_draft *d, arena *a);
/* The CQL name of such a column. Bytes that are text stay so. */
const char *column_declared_text(arena *a, const type *comparator, bytes name);
/* A table from a complete draft; it shares the draft's strings and types. */
table *table_of_draft(arena *a, const table_draft *d);
/* Gives a super column family its pivot, where it has declared columns (schema_pivot.c). */
void add_pivot(arena *a, const table_draft *d, table *t);
/* Finds the column of each index (schema_indexes.c). */
void resolve_indexes(arena *a, table *t);
/* Makes the extensions name the ids that the columns have (column_ids.c). */
void table_draft_write_ids(table_draft *d, arena *a);
/* Columns, dropped columns and indexes by name, in new arrays. */
void table_draft_sort(table_draft *d, arena *a);
void table_draft_copy(arena *a, const table_draft *from, table_draft *ret); /* deep */

/* ---- reading rows of system_schema ---- */
/* One live row and its decoded clustering; getters set bad to the column's name when a value is
 * malformed, and give the default when it is absent. */
typedef struct schema_row {
    const table *table;
    arena *arena;
    const row *row;
    const char *keyspace;
    int64_t dropped_us; /* the timestamp of the keyspace's last DROP, or 0 */
    bytes clustering[3];
    const char *bad;
} schema_row;
bytes row_get(const schema_row *r, const char *column); /* null when absent */
const char *row_get_text(const schema_row *r, const char *column, const char *otherwise);
int64_t row_get_int(schema_row *r, const char *column, int64_t otherwise);
double row_get_double(schema_row *r, const char *column, double otherwise);
options row_get_options(schema_row *r, const char *column, options otherwise);
/* Elements of a frozen list or set. */
bytes *row_get_items(schema_row *r, const char *column, unsigned *ret_n);
/* Of a keyspace or a user type (annotations.c). Never NULL; a malformed end is ignored. */
const struct annotation_cell *row_get_annotations(const schema_row *r);
bool row_has_only_annotations(const schema_row *r);

/* Calls each for every live row of a system_schema table, partitions by key. Of what cannot be read
 * refuse is told, which says whether to go on. */
typedef struct row_reader {
    int (*each)(void *arg, schema_row *r, err_info *e);
    int (*refuse)(void *arg, const err_info *why);
    void *arg;
} row_reader;
int schema_rows_each(const schema_rows *rows, const char *table, arena *a, const row_reader *to);
/* Values only: the same definitions give the same sum, whenever they were made. */
void rows_sum_add(rows_sum *sum, const schema_row *r);

/* The timestamp of the system keyspaces' own rows. Raise it by 2 when static or virtual tables
 * change, so that the rows of an older version go. It is low, so that an ALTER of system_auth wins.
 */
enum { SYSTEM_ROWS_US = 3 };

/* The cell of system_schema.keyspaces that schema_put_placed writes. No column has this id. */
#define PLACED_COLUMN column_id_of(BYTES_LIT("placed_replication"))

/* A mutation of the partition of a keyspace in one of the tables (schema_rows.c). */
row_builder schema_edit_begin(const schema_edit *e, const char *table, const char *keyspace);

options options_sorted(arena *a, option *p, unsigned n);
bool options_equal(options a, options b);
