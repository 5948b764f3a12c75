/* tool.h: what the offline tools for SSTables and the commit log share.
 *
 * All but sstablescrub only read, and files that never change or only grow, so the node may be
 * running.
 * What a file's table looks like is told by the schema in the same data directory: the one above
 * the file that has a MANIFEST. Without it keys, columns and values are shown as they are stored.
 *
 * Owner:  tool_done frees the tool, target_done a target.
 * Errors: printed by tool_complain; main gives the exit status.
 */
#pragma once
#include <stdio.h>

#include "base/vec.h"
#include "model/schema/schema.h"
#include "runtime/env.h"
#include "storage/sstable/sstable.h"

typedef struct tool {
    const char *name;
    runtime *runtime;
    env *env;
    arena arena;
    const char *commitlog; /* option: else the directory "commitlog" beside the data directory */
    /* the data directory last looked into */
    char *data_dir;
    schema *schema;
    bool with_log; /* the schema counts what is only in the commit log */
} tool;

/* Where a file or directory stands, symbolic links followed; in the tool's arena. */
typedef struct place {
    char *data_dir;             /* NULL: no directory above has a MANIFEST */
    char *keyspace, *directory; /* the two names below it, or NULL */
} place;
place tool_find_place(tool *t, const char *path);

/* One SSTable. */
typedef struct target {
    sstable *file;
    partitioner partitioner;
    const table *table; /* NULL: not known; of the tool's schema, until the next target */
    int level;          /* -1: not known */
} target;

/* Arguments or paths. The list is in the tool's arena. */
typedef struct tool_args {
    const char **p;
    unsigned n;
} tool_args;
/* flag or values: what giving it sets, or where its value is added to. */
typedef struct tool_option {
    const char *brief, *full; /* "-e", "--extended"; full may be NULL */
    bool *flag;
    tool_args *values;
} tool_option;

void tool_init(tool *t, const char *name);
/* Takes the command line apart; --commitlog is known besides. 1: --help was asked for. ERR_INVALID:
 * it was told what is wrong. */
int tool_options(tool *t, int argc, char **argv, const tool_option *options, size_t n,
                 tool_args *ret_files);
/* Two arguments that are no files are KEYSPACE TABLE: puts the table's directory in their place. An
 * error was told. */
int tool_name_table(tool *t, tool_args *args);
/* Adds a file or, of a directory, those of its files that are wanted, by their numbers. */
void tool_expand(tool *t, const char *path, bool (*wanted)(const char *name), tool_args *ret);
int tool_done(tool *t, int status); /* the exit status, 1 when stdout failed */
/* "name: sentence" on stderr. */
void tool_complain(const tool *t, const err_info *e);
/* Makes the tool's schema that of a data directory, with what is in its commit log. */
void tool_read_schema(tool *t, const char *data_dir);
int tool_open(tool *t, const char *path, target *ret, err_info *err);
void target_done(target *x);
/* A line on stderr now and then, when it is a terminal. */
void tool_progress(const tool *t, const char *what, uint64_t done, uint64_t total);
void tool_progress_end(void);

/* A partition key as people write it: parts joined by ':'; without a table in hexadecimal. */
char *key_text(const target *x, bytes key, arena *a);
/* Prints one line. Control characters are escaped, because keys, names and paths come from users.
 */
void tool_print_line(FILE *to, const char *format, ...) __attribute__((format(printf, 2, 3)));
