/* manifest.h: which files make up each table, and what of the commit log they already hold.
 *
 * An SSTable has its own name, N-Data.ldb, only while the manifest names it: manifest_append gives
 * it to what is added, and takes it (".tmp" is appended) from what is to be removed. So after a
 * crash one can tell what was left behind from what somebody else put into a table's directory.
 *
 * An append-only log of edits. One append is one step: after a crash all of its edits hold or none
 * do. It is written anew, as what is true now, when it is opened and whenever it has grown much.
 *
 *   header   "ILMF" | be32 format version 1
 *   record   be32 body length | be32 CRC-32 of the length | be32 CRC-32 of the body | body = edits
 *            (format/manifest_edit.h)
 *
 * After a record was synced, an empty record (body length 0) follows it, itself not synced. Valid:
 * what is invalid and followed by nothing valid is the torn tail of a power failure; followed by a
 * record right behind the length of an empty one, it is a lost empty record; else it is damage.
 *
 * Owner:   one per node; holds the data directory's lock until closed.
 * Thread:  one at a time (the storage serializes); manifest_append blocks on the disk, so it is
 *          called on a pool thread.
 * Errors:  ERR_CONFIG: foreign cluster or partitioner; ERR_EXISTS: locked by another process;
 *          ERR_CORRUPT: newer format, damage.
 */
#pragma once
#include "runtime/env.h"
#include "storage/files/manifest_state.h"
#include "storage/format/manifest_edit.h"

/* An empty file beside it: every table directory has been given its marker (folder.h). */
#define MANIFEST_MARKED "MANIFEST.marked"

typedef struct manifest manifest;
typedef struct manifest_identity {
    const char *cluster_name;
    partitioner partitioner;
} manifest_identity;

/* Locks the directory, reads or makes the manifest. A directory without one must hold no tables,
 * other than those restored from snapshots. */
int manifest_open(env *e, const char *data_dir, const manifest_identity *own, manifest **ret,
                  err_info *err);
/* Fails as manifest_open would, but takes no lock and writes nothing. *ret_fresh: there is no
 * manifest yet. */
int manifest_check(env *e, const char *data_dir, const manifest_identity *own, bool *ret_fresh,
                   err_info *err);
/* Whether a data directory has SSTables, whatever its manifest says. */
bool manifest_finds_sstables(env *e, const char *data_dir);
/* Only looks: no lock, nothing written; it cannot be appended to. A node may be writing it. */
int manifest_peek(env *e, const char *data_dir, manifest **ret, err_info *err);
manifest *manifest_close(manifest *m); /* NULL is fine; returns NULL */
const manifest_state *manifest_now(const manifest *m);
const char *manifest_path(const manifest *m);
/* All of the edits hold after a crash, or none. *ret_doubtful: it failed, and they may be there all
 * the same. */
int manifest_append(manifest *m, bytes edits, bool *ret_doubtful, err_info *err);
/* From now on, each append raises the edition (losses.h). These two on any thread. */
void manifest_count_editions(manifest *m);
uint64_t manifest_edition(const manifest *m);
