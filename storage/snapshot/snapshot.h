/* snapshot.h: what a table consists of at one moment, kept as hard links.
 *
 *   <data>/<keyspace>/<table>-<id>/snapshots/<tag>/   its SSTables, manifest.json, schema.cql
 *   <data>/<keyspace>/<table>-<id>/backups/           every flushed SSTable (incremental backups)
 *
 * Links cost no space until the table itself lets go of the file. A snapshot is there whole or not
 * at all: it is made under its tag and ".tmp", synced, renamed; and removed the other way round.
 * TRUNCATE and DROP leave snapshots and backups alone; the next start removes only unfinished ones.
 *
 * Thread:  worker 0, where nothing else is said.
 * Errors:  ERR_INVALID: a tag that is no file name; ERR_EXISTS; ERR_IO, ERR_NO_SPACE.
 * Suspend: functions marked co_fn; the disk is waited for on a thread for long work.
 */
#pragma once
#include "base/vec.h"
#include "storage/core/options.h"

#define SNAPSHOT_MANIFEST "manifest.json"
#define SNAPSHOT_SCHEMA "schema.cql"

/* Empty tables give a snapshot of no files. With flush, what is in memory is in it as well. */
int co_fn snapshot_take(storage *s, const uuid *table, const char *tag, bool flush, err_info *err);
typedef struct snapshot_options {
    const char *tag;
    bool flush;
    int64_t expires_ms; /* when it is removed, since 1970; 0: never */
} snapshot_options;
int co_fn snapshot_take_with(storage *s, const uuid *table, const snapshot_options *o,
                             err_info *err);
bool snapshot_exists(storage *s, const uuid *table, const char *tag);

/* A snapshot without links, which ends with the process: flushes the table and holds its SSTables
 * until snapshot_release. *ret NULL: it has none. It lacks those that could not be opened. */
struct table_version;
int co_fn snapshot_hold(storage *s, const uuid *table, struct table_version **ret, err_info *err);
void co_fn snapshot_release(storage *s, struct table_version *v);
/* Grows whenever this node has taken or cleared a snapshot. */
uint64_t snapshot_count_changes(const storage *s);
/* The bytes of the held SSTables that their tables no longer have. */
uint64_t snapshot_held_bytes(const storage *s);

typedef struct snapshot_info {
    const char *keyspace, *table, *tag;
    uint64_t bytes;      /* of its files */
    uint64_t true_bytes; /* of those that the table itself no longer has */
    int64_t created_ms;  /* since 1970; 0: its manifest.json does not tell */
    int64_t expires_ms;  /* likewise; 0: never */
} snapshot_info;
/* All, those of dropped tables included, by tag, keyspace and table; in the arena. */
void co_fn snapshot_list(storage *s, arena *a, snapshot_info **ret, size_t *ret_n);
/* Measures the SSTables that only snapshots keep; one that several have counts once. Where that
 * takes long, the last result is kept for 50 times as long. */
void co_fn snapshot_measure_space(storage *s);
/* Of the last measurement. table NULL: of all tables, dropped ones included. */
uint64_t snapshot_space_bytes(const storage *s, const uuid *table);
/* Removes those of a keyspace (NULL: of all) with that tag (NULL: any). None is fine. */
int co_fn snapshot_clear(storage *s, const char *keyspace, const char *tag, err_info *err);
/* Removes those that were created before a time since 1970. Those of unknown age stay. */
int co_fn snapshot_clear_before(storage *s, const char *keyspace, int64_t created_ms,
                                err_info *err);

/* ---- the storage's own ---- */
struct sstable;
typedef vec(uint64_t) generation_list;
/* Adds the SSTables that the manifest.json of a directory lists. False: it has no such list. */
bool snapshot_read_files(env *e, const char *directory, generation_list *list);
struct snapshots *snapshots_new(bool backups);
struct snapshots *snapshots_free(struct snapshots *x); /* returns NULL */
/* Whether flushed files are linked into the backups of their table. Any thread. */
void snapshot_set_backups(storage *s, bool on);
bool snapshot_has_backups(const storage *s);
/* Links a flushed file into the backups beside it, if that is wanted. Any plain stack. */
void snapshot_back_up(storage *s, const struct sstable *x);
/* Removes snapshots when they expire, if any does. After the start's snapshot_sweep. */
void snapshot_start_expiry(storage *s);
/* Removes what is unfinished of the snapshots in a table's directory. Gives the greatest generation
 * that is kept in snapshots, backups and damaged/, whose names must not come again. At start. */
uint64_t snapshot_sweep(storage *s, const char *table_directory);
