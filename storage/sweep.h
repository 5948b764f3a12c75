/* sweep.h: a start looks through the data directory: what a run that was cut short left behind
 * goes, what somebody put beside a table's SSTables is noted (maintenance/import.h), and new files
 * get numbers that nothing has. */
#pragma once
#include "storage/core/parts.h"

/* The manifest is open, and no SSTable yet. */
void sweep_files(storage *s);
