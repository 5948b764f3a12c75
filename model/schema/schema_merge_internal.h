/* schema_merge_internal.h: what the files of schema_merge.h share.
 *
 * Owner:  private to model/.
 */
#pragma once
#include "model/schema/schema_build.h"
#include "model/schema/schema_merge.h"

typedef struct merging {
    const schema_merge *in;
    schema_edit edit; /* of definitions; deletions are a microsecond older */
    arena *arena;
    map types; /* that this merge writes, by build_pair */
} merging;

/* One table id. */
typedef struct merged_table {
    const table *newer, *older; /* its definitions; older NULL: one node has it */
    const table *by_rows;       /* what the merged rows have under its id, or NULL */
    table_draft draft;          /* the result */
    int64_t created_us;
    bool dropped;
} merged_table;

void merge_report(merging *m, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The name under which the loser of a conflict stays. */
const char *merge_conflict_name(arena *a, const char *name, uint32_t number);
/* Of two names of one thing: a rename after a conflict stands. */
bool merge_is_conflict_name(bytes name);

/* Fills in t->draft. */
void merge_definitions(merging *m, merged_table *t);
/* A type under which values of both read right: blob where they differ. */
const type *merge_two_types(merging *m, const type *newer, const type *older);
/* The type as the merged schema can name it; user types that it lacks are written. exact: a user
 * type with more fields will not do. */
const type *merge_adopt_type(merging *m, const type *t, bool exact);
