/* decisions.h: the Paxos proposals that a point in time includes, although the logs do not have
 * all their mutations by then (docs/internals/backups.md, "Decisions").
 *
 * Thread: blocks. Results are in the task's arena.
 */
#pragma once
#include "server/backup/restore/survey.h"

/* A task_fn; arg is the finished survey. Reads the segments around the point in time again, and
 * sets `decided` in the plan's segments. */
int decisions_find(backup_task *t, void *arg);
