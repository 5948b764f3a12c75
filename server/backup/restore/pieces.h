/* pieces.h: the staged SSTables of a restore, and their way to the nodes that will load them.
 *
 * A piece is what one node keeps of one downloaded SSTable, or of the rows from some commit logs.
 * Its file is in the table's directory (order.h):
 *
 *   <number>-Data.ldb   it will be loaded
 *   <number>.kept       from an earlier attempt; it is loaded only if this attempt asks for it
 *   <number>.empty      it has no rows
 *   <number>.part       it is arriving
 *
 * Thread: functions marked co_fn on worker 0; the others block.
 * Format: docs/internals/formats.md, "backup".
 */
#pragma once
#include "server/backup/restore/order.h"

typedef struct piece {
    const restore_target *target;
    uint64_t number;
} piece;

/* The same in every attempt. ranges: those of the node that gets it. */
uint64_t piece_number(const char *object, key_ranges wanted, key_ranges ranges);
/* A new one, which a later attempt does not reuse. */
uint64_t piece_log_number(env *e);
const char *piece_path(backup_task *t, piece p, const char *ending);

/* Sets aside the pieces of a table, and deletes all other files. */
int pieces_set_aside(backup_task *t, const restore_target *x);
/* Syncs the pieces that will be loaded, and checks their blocks. Deletes the corrupt ones, and
 * returns their number; t->err describes the last. */
int pieces_check(backup_task *t, const restore_target *x);

/* Below, peer NULL is this node. */
/* Whether the node has the piece, which it will then load. */
int co_fn piece_reuse(backup_task *t, const char *peer, piece p, bool *ret_found);
/* Gives it the piece in a file, which may be empty. This node takes the file itself. */
int co_fn piece_deliver(backup_task *t, const char *peer, piece p, const char *path);
/* Answers these two for other nodes. */
void pieces_serve(node *n);
