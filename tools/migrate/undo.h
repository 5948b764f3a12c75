/* undo.h: saves what a repair is about to replace, for ilion-migrate undo. */
#pragma once
#include "tools/migrate/overwrite.h"

/* Call it before the first write to a row. read_us: when the rows were read, by the wall clock. */
int undo_save(const overwrite *o, int64_t read_us, err_info *e);
