/* pieces.h: the staged SSTables of a restore, and their way to the nodes that will load them.
 *
 * A piece is what one node keeps of one downloaded SSTable, or of the rows from some commit logs.
 * Its file is in the table's directory (order.h):
 *
 *   <number>-Data.ldb   it will be loaded
 *   <number>.kept       from an earlier attempt; it is loaded only if this attempt asks for it
 *   <number>.empty      it has no rows, or none that the other pieces lack
 *   <number>.part       it is arriving
 *
 * Thread: functions marked co_fn on worker 0; the others block.
 * Format: docs/internals/formats.md, "backup".
 */
#pragma once
#include "server/backup/restore/order.h"
#include "storage/maintenance/staging.h"

typedef struct piece {
    const restore_target *target;
    uint64_t number;
} piece;

/* Returns a piece number that is the same in every attempt. `ranges` are those of the node that
 * receives the piece. */
uint64_t piece_number(const char *object, key_ranges wanted, key_ranges ranges);
/* Returns a new piece number, which a later attempt does not reuse. */
uint64_t piece_log_number(env *e);
const char *piece_path(backup_task *t, piece p, const char *ending);

/* Sets aside the pieces of a table, and deletes all other files. */
int pieces_set_aside(backup_task *t, const restore_target *x);
/* Syncs the pieces that will be loaded, and checks their blocks. Deletes the corrupt ones, and
 * returns their number; t->err describes the last. */
int co_fn pieces_check(backup_task *t, const restore_target *x);
typedef vec(uint64_t) piece_numbers;
/* Drops from these pieces (staged SSTables), and from the new ones made of commit logs, the rows
 * that other pieces have too (staging_reduce). */
int co_fn pieces_reduce(backup_task *t, const restore_target *target, const staging *s,
                        piece_numbers *numbers);
/* Deletes all staged files if the restore has run out of space. Call it when the restore's claim on
 * this node ends: an earlier deletion would fail the running transfers, whose errors would hide the
 * cause. */
void co_fn pieces_end_claim(node *n);

/* In the functions below, a NULL peer means this node. */
/* Asks a node to reuse a piece (a staged SSTable) from an earlier attempt. Returns 1 if the node
 * has the piece, which it will then load. */
int co_fn piece_reuse(backup_task *t, const char *peer, piece p);
/* Delivers the piece in a file, which may be empty, to the peer. If the peer is this node, it takes
 * over the file itself. */
int co_fn piece_deliver(backup_task *t, const char *peer, piece p, const char *path);
/* Serves the piece_reuse and piece_deliver requests of other nodes. */
void pieces_serve(node *n);
