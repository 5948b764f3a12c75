/* truncate.h: removes all rows of a table, and optionally drops the table. */
#pragma once
#include "storage/table/table.h"

/* With `drop`, the table is also dropped. Worker 0. */
int co_fn truncate_table(storage *s, storage_table *t, bool drop, err_info *err);
