/* read.h: answers a read command out of one table's memtables and files.
 *
 * Thread:  any worker.
 * Errors:  ERR_IO and ERR_CORRUPT of a file; ERR_READ_FAILURE: too many tombstones.
 * Suspend: all.
 */
#pragma once
#include "model/read/read.h"
#include "runtime/request.h"
#include "storage/table/table.h"

/* The result lives in the request's arena. */
int co_fn read_table(storage *s, storage_table *t, const request *rq, const read_command *c,
                     read_result **ret);
