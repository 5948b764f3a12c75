/* dynamic_names.h: which tables give equal dynamic composites one clustering key.
 *
 * A table with this extension has `unified` clustering types (type/foreign.h). A table without it
 * keeps one key for each spelling of a name. The stored keys depend on the choice, so it is made
 * when the table is created and never changes.
 */
#pragma once
#include "model/schema/schema.h"

#define SCHEMA_DYNAMIC_NAMES "dynamic_names"

/* Adds or removes the extension. It is only added if a clustering column has dynamic composites. */
void table_draft_unify_names(table_draft *d, bool unified, arena *a);
/* Gives a changed table the choice of its old definition, and a view that of its base table. */
void table_draft_inherit_names(table_draft *d, const schema *s, const table *old, arena *a);
