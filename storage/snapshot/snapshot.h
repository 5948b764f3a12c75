/* snapshot.h: what a table consists of at one moment, kept as hard links.
 *
 *   <data>/<keyspace>/<table>-<id>/snapshots/<tag>/   its SSTables, manifest.json, schema.cql
 *   <data>/<keyspace>/<table>-<id>/backups/           every flushed SSTable (incremental backups)
 *
 * Links cost no space until the table itself deletes the file. A snapshot is atomic: it is created
 * under its tag plus ".tmp", synced and renamed, and removed in the reverse order. TRUNCATE and
 * DROP leave snapshots and backups alone; the next start removes only unfinished ones.
 *
 * Thread:  worker 0, unless stated otherwise.
 * Errors:  ERR_INVALID: the tag is not a valid file name; ERR_EXISTS; ERR_IO, ERR_NO_SPACE.
 * Suspend: functions marked co_fn; the disk is waited for on a thread for long work.
 */
#pragma once
#include "base/vec.h"
#include "storage/core/options.h"

#define SNAPSHOT_MANIFEST "manifest.json"
#define SNAPSHOT_SCHEMA "schema.cql"

/* An empty table gives a snapshot without SSTables. With `flush`, the snapshot includes the data in
 * memtables. */
int co_fn snapshot_take(storage *s, const uuid *table, const char *tag, bool flush, err_info *err);
typedef struct snapshot_options {
    const char *tag;
    bool flush;
    int64_t expires_ms; /* when it is removed, since 1970; 0: never */
} snapshot_options;
int co_fn snapshot_take_with(storage *s, const uuid *table, const snapshot_options *o,
                             err_info *err);
bool co_fn snapshot_exists(storage *s, const uuid *table, const char *tag);

/* Fixes the set of rows that a snapshot of the table will have (the cut), and begins to flush them.
 * It waits for the disk only if the table is being flushed already. Pass the result to
 * snapshot_hold. */
typedef struct snapshot_cut snapshot_cut;
snapshot_cut *co_fn snapshot_cut_begin(storage *s, const uuid *table);
/* Waits for the cut's flush, and frees the cut. Releases *held unless it is NULL, and sets it to
 * the SSTables with the cut's rows and no later writes. They stay on the disk until
 * snapshot_release. *held becomes NULL after an error, or if the table is unknown. Files that could
 * not be opened are omitted. */
struct table_version;
int co_fn snapshot_hold(snapshot_cut *c, struct table_version **held, err_info *err);
void co_fn snapshot_release(storage *s, struct table_version *v);
/* Grows whenever this node has taken or cleared a snapshot. */
uint64_t snapshot_count_changes(const storage *s);
/* Records that an SSTable got a new hard link, so compacting it now frees no space. Any thread. */
void snapshot_note_link(storage *s);
/* The bytes of the held SSTables that their tables no longer have. */
uint64_t snapshot_held_bytes(const storage *s);

typedef struct snapshot_info {
    const char *keyspace, *table, *tag;
    uint64_t bytes;      /* of its files */
    uint64_t true_bytes; /* of those that the table itself no longer has */
    int64_t created_ms;  /* since 1970; 0 if its manifest.json does not record it */
    int64_t expires_ms;  /* since 1970; 0: never */
} snapshot_info;
/* Lists all snapshots in the arena, including those of dropped tables, sorted by tag, keyspace and
 * table. */
void co_fn snapshot_list(storage *s, arena *a, snapshot_info **ret, size_t *ret_n);
/* Measures the SSTables that only snapshots keep. One that is in several snapshots counts once. If
 * measuring is slow, the result is reused for 50 times as long as it took. */
void co_fn snapshot_measure_space(storage *s);
/* Returns the result of the last measurement. If table is NULL, it covers all tables, including
 * dropped ones. */
uint64_t snapshot_space_bytes(const storage *s, const uuid *table);
/* Returns the space that only incremental backups hold, by the same measurement. */
uint64_t snapshot_incremental_bytes(const storage *s);
/* Removes the snapshots of a keyspace that have this tag. NULL matches any keyspace or tag. It is
 * not an error if none matches. */
int co_fn snapshot_clear(storage *s, const char *keyspace, const char *tag, err_info *err);
/* Removes the snapshots that were created before created_ms (since 1970). Those of unknown age
 * stay. */
int co_fn snapshot_clear_before(storage *s, const char *keyspace, int64_t created_ms,
                                err_info *err);

/* ---- within storage/ ---- */
struct sstable;
typedef vec(uint64_t) generation_list;
/* Adds the SSTables that the manifest.json of a directory lists. Returns false if there is no such
 * list. */
bool snapshot_read_files(env *e, const char *directory, generation_list *list);
struct snapshots *snapshots_new(bool backups);
struct snapshots *snapshots_free(struct snapshots *x); /* returns NULL */
/* Whether flushed files are linked into the backups of their table. Any thread. */
void snapshot_set_backups(storage *s, bool on);
bool snapshot_has_backups(const storage *s);
/* Links a flushed file into the backups/ beside it, if backups are enabled. Runs on a plain stack
 * of any thread. */
void snapshot_back_up(storage *s, const struct sstable *x);
/* Starts removing snapshots as they expire, if any has an expiry time. Call it at startup, after
 * snapshot_sweep. */
void snapshot_start_expiry(storage *s);
/* Removes the unfinished snapshots in a table's directory at startup. Returns the greatest
 * generation in snapshots, backups and damaged/, whose file names must not be reused. */
uint64_t snapshot_sweep(storage *s, const char *table_directory);
