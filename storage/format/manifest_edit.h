/* manifest_edit.h: the encoding of changes to the manifest (files/manifest.h). Pure functions.
 *
 *   edit     a tag byte, then
 *            1 identity   vint-prefixed cluster name, u8 partitioner
 *            2 add        table id, vint generation, vint size
 *            3 remove     table id, vint generation
 *            4 flushed    table id, vint base, vint n, n x be64 position: segments with an id
 *                         below base, and what lies up to the position in each stream, needs no
 *                         replay
 *            5 drop       table id: its files are gone, nothing of it is replayed any more
 *            6 directory  table id, vint-prefixed path relative to the data directory
 *            7 level      table id, vint generation, vint level (0 by default)
 *            8 leaving    table id: it is to be dropped, unless the schema still has it
 *            9 revive     table id: it is neither dropped nor leaving, and has no directory yet
 *
 * A note is stored as a level edit that has the note's number in the top 4 bits of its generation.
 * Earlier releases find no such file, and leave the note out when they rewrite the manifest.
 *
 *   note     1 run        generation, the run that the file belongs to
 *            2 arrival    generation, the file's round; by default, the table's when it was added
 *            3 round      0, the table's round of repair (maintenance/changes.h)
 *            4 epoch      0, the table's epoch, which any removal of a file resets to 0
 *            5 merge      0, 0: the removals in the rest of this record keep the epoch
 *            6 edition    0, the manifest's edition (losses.h); its table id is zeros
 *
 * Edits are gathered in a buf, then appended to the manifest in one step.
 */
#pragma once
#include "base/buf.h"
#include "base/uuid.h"

typedef enum edit_tag {
    EDIT_IDENTITY = 1,
    EDIT_ADD,
    EDIT_REMOVE,
    EDIT_FLUSHED,
    EDIT_DROP,
    EDIT_DIRECTORY,
    EDIT_LEVEL,
    EDIT_LEAVING,
    EDIT_REVIVE,
    NOTE_RUN,
    NOTE_ARRIVAL,
    NOTE_ROUND,
    NOTE_EPOCH,
    NOTE_MERGE,
    NOTE_EDITION
} edit_tag;

typedef struct manifest_edit {
    uint8_t tag;
    uuid table;
    uint64_t generation;
    uint64_t value; /* the partitioner, size, base or level, or the value of a note */
    bytes content;  /* the cluster name, positions or directory; points into the input */
} manifest_edit;
/* Reads the next edit. Returns false if there is none, or if this version does not know it. */
bool manifest_edit_read(reader *r, manifest_edit *ret);

void manifest_edit_identity(buf *b, const char *cluster_name, uint8_t partitioner);
void manifest_edit_add(buf *b, const uuid *table, uint64_t generation, uint64_t size);
void manifest_edit_remove(buf *b, const uuid *table, uint64_t generation);
void manifest_edit_level(buf *b, const uuid *table, uint64_t generation, unsigned level);
void manifest_edit_note(buf *b, edit_tag note, const uuid *table, uint64_t generation,
                        uint64_t value);
void manifest_edit_flushed(buf *b, const uuid *table, uint64_t base, const uint64_t *positions,
                           unsigned n);
void manifest_edit_drop(buf *b, const uuid *table);
void manifest_edit_leaving(buf *b, const uuid *table);
void manifest_edit_revive(buf *b, const uuid *table);
void manifest_edit_directory(buf *b, const uuid *table, const char *directory);
