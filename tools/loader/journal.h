/* journal.h: the progress file, which lets an interrupted load resume.
 *
 * Each line is the key of an input in hexadecimal and a position up to which the cluster has it.
 * Lines are appended, and the last one of a key counts. The key covers the target table's id and
 * the files' paths, sizes and modification times. A load that reaches its end removes the file.
 *
 * Owner: embeds; journal_close().
 * Errors: a file that cannot be written causes one warning; the load goes on.
 */
#pragma once
#include <stdio.h>

#include "tools/loader/inputs.h"

#define JOURNAL_DONE UINT64_MAX

typedef struct journal {
    const char *path;
    FILE *file;
    map positions;
} journal;

typedef struct journal_key {
    char text[33];
} journal_key;

void journal_open(journal *j, env *e, const loader_options *o, arena *a);
void journal_close(journal *j, bool finished);
journal_key journal_key_of(const table *t, const cassandra_file *files, unsigned n);
uint64_t journal_position(const journal *j, const journal_key *key); /* 0: unknown */
void journal_record(journal *j, const journal_key *key, uint64_t position);
