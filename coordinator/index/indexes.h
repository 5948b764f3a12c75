/* indexes.h: secondary indexes of this node's rows, and reads by them over all replicas.
 *
 * Each node indexes what it holds (model/index/entries.h). Whatever writes rows here writes their
 * entries in the same step (indexes_join). A replica that is asked by an index looks at the
 * entries, reads the rows that they name, and answers as to any read, with those that have the
 * value now.
 *
 * Replicas that differ: one may still have the value, another the newer one and so no row to tell
 * of. So when answers were not alike, their rows are only candidates: each is read anew by its key
 * at the same consistency level, and stays if it has the value then (indexes_settle).
 *
 * An index that is new here is built in the background out of the rows that were there before
 * (index_build.c); until then a read by it waits, and fails when that takes too long. A read by an
 * ordered index scans the table instead, because an upgrade may rebuild one that is in use.
 *
 * Thread: any worker, unless it says otherwise.
 */
#pragma once
#include "coordinator/internal.h"
#include "model/index/entries.h"

/* What a command asks by; NULL: this node does not know it. */
const index_def *indexes_of_command(const schema *s, const read_command *cmd,
                                    const table **ret_table);
/* Puts the entries behind the mutations that make them. The arena must outlive the write. */
void indexes_join(coordinator *c, const request *rq, const mutation *const **ms, size_t *n);
/* replica_read of a command with an index. */
int co_fn indexes_read(coordinator *c, request *rq, const read_command *cmd, read_result **ret);
int co_fn indexes_settle(coordinator *c, request *rq, const read_request *q, read_result **ret);

/* ---- building ---- (index_waiting.c, index_build.c, index_follow.c) */
/* Waits until it is built here. ERR_IO: not in time. */
int co_fn indexes_await(coordinator *c, request *rq, const index_def *ix);
/* Worker 0, like what follows: */
/* Between a schema change and its publication: what is new must be built before it answers. old:
 * NULL at the start. */
void co_fn indexes_expect(coordinator *c, const schema *old, const schema *new);
/* After it: builds what is expected, and drops what no table has any more. */
void co_fn indexes_follow(coordinator *c, const schema *old, const schema *new);
/* Around the publication of files with rows of a range: afterwards they are indexed, too. A node
 * that ends in between builds the indexes anew. err may be NULL. */
void co_fn indexes_expect_range(coordinator *c, const table *t);
int co_fn indexes_take_range(coordinator *c, const table *t, key_range k, err_info *err);
void indexes_start(coordinator *c);
void co_fn indexes_stop(coordinator *c);
