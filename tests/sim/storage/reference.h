/* reference.h: a reader that opens every file, to compare the storage's own reader with.
 *
 * It takes all entries from all memtables and SSTables, sorts them, and applies the command. It
 * uses no filter, statistics or cache, and shares no code with storage/read/. So its answer does
 * not depend on how the rows are spread over files.
 *
 * Suspend: as storage_read.
 */
#pragma once
#include "storage/storage.h"

/* Calls storage_read, and compares its rows, digest and counts with the reference. *ret_difference
 * names the first difference. It is NULL if there is none, or if the table changed meanwhile. */
int co_fn reference_check_read(storage *s, request *rq, const read_command *c, read_result **ret,
                               const char **ret_difference);
