/* sweep.h: scans the data directory at startup. It removes what an interrupted run left behind,
 * records files that were placed beside a table's SSTables (maintenance/import.h), and makes sure
 * that new files get unused generations. */
#pragma once
#include "storage/core/parts.h"

/* Call this after the manifest is opened, and before any SSTable is. */
void sweep_files(storage *s);
