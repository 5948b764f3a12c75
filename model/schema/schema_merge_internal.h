/* schema_merge_internal.h: what the files of schema_merge.h share.
 *
 * Owner:  private to model/.
 */
#pragma once
#include "model/schema/schema_build.h"
#include "model/schema/schema_merge.h"

typedef struct merging {
    const schema_merge *in;
    schema_edit edit; /* writes definitions; deletions are a microsecond older */
    arena *arena;
    map types; /* the user types that this merge writes, keyed by build_pair */
} merging;

/* The merge state of one table id. */
typedef struct merged_table {
    const table *newer, *older; /* its definitions; older is NULL if only one node has it */
    const table *by_rows;       /* what the merged rows have under its id, or NULL */
    table_draft draft;          /* the result */
    int64_t created_us;
    bool dropped;
} merged_table;

void merge_report(merging *m, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns the name under which the loser of a conflict is kept. */
const char *merge_conflict_name(arena *a, const char *name, uint32_t number);
/* Returns whether the name has a conflict suffix. When one object has two names, the name that it
 * was given after a conflict is kept. */
bool merge_is_conflict_name(bytes name);

/* Fills in t->draft. */
void merge_definitions(merging *m, merged_table *t);
/* Returns a type that reads the values of both types correctly. It uses blob where they differ. */
const type *merge_two_types(merging *m, const type *newer, const type *older);
/* Returns the type as the merged schema can name it, and writes the user types that this schema
 * lacks. If `exact` is set, a user type with more fields does not count as a match. */
const type *merge_adopt_type(merging *m, const type *t, bool exact);
