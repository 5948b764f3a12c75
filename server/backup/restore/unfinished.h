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
/* Records which of the restore's tables are closed to clients. Call this once the node knows them
 * all. */
int co_fn unfinished_note_tables(backup_task *t, const struct restore_order *o);
/* Deletes an unfinished restore's record, the mark that it has begun, and its staged files. */
int co_fn unfinished_remove(backup_task *t);
/* Deletes the files and the record of an interrupted restore if the operator has dropped all tables
 * that it left closed to clients. */
void co_fn unfinished_tick(node *n);
/* Waits until a running deletion of an earlier restore's files (unfinished_remove) has ended. A new
 * restore calls it before it uses the mark or the staged files. */
void co_fn unfinished_await_removal(node *n);

/* Whether any node leads a restore. */
bool restore_is_running(const node *n);

typedef struct interruption {
    const char *command; /* NULL: no restore is interrupted; empty: its command is unknown */
    bool has_opened;     /* the restore's tables are complete, and open to clients */
} interruption;
interruption unfinished_find_interruption(node *n, arena *a);
