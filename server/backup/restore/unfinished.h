/* unfinished.h: a node's record of the restore that has begun to change the cluster. It ends when
 * the restore completes or is abandoned, or when all tables that it has closed are dropped.
 *
 * Owner: the node's backups. Thread: worker 0. Errors: in the task.
 */
#pragma once
#include "server/backup/catalog/task.h"

struct restore_order;

struct unfinished *unfinished_new(void);
void unfinished_free(struct unfinished *u);
void co_fn unfinished_load(node *n);

/* Records that a restore has begun. Call it before the restore's first statement. */
int co_fn unfinished_note_begin(backup_task *t, const struct restore_order *o);
/* Records which targets are closed. Call this once the node knows them all. */
int co_fn unfinished_note_tables(backup_task *t, const struct restore_order *o);
/* Deletes the record, the mark and the staged files. */
int co_fn unfinished_remove(backup_task *t);
/* Calls unfinished_remove if a restore was interrupted and the operator has dropped all its closed
 * tables. */
void co_fn unfinished_tick(node *n);
/* Waits for a running unfinished_remove. A new restore calls it before it uses the mark or the
 * staged files. */
void co_fn unfinished_await_removal(node *n);

/* Whether any node leads a restore. */
bool restore_is_running(const node *n);

typedef struct interruption {
    const char *command; /* NULL: no restore is interrupted; empty: its command is unknown */
    bool has_opened;     /* the restore's tables are complete, and open to clients */
} interruption;
interruption unfinished_find_interruption(node *n, arena *a);
