/* storage_guards.h: guardrails of stored data: large partitions and collections, and a disk that
 * fills up. They write to the log. Other nodes learn how full the disk is, so that no client writes
 * to a full one (cql/statement/guards.h).
 */
#pragma once
#include "base/log_history.h"
#include "server/core/node.h"

/* Logs the large partitions and collections of new SSTables. arg: the node. Any thread. */
partition_watch storage_guards_watch(void *arg);
/* How full the disk is. Logs a violation unless the result is the same as before. */
disk_usage storage_guards_disk(node *n, disk_usage before);
/* The text of any log entry, with "?" for the partition key that one of these guardrails names. */
const char *storage_guards_without_key(const log_entry *e, arena *a);
