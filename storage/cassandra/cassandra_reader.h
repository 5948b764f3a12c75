/* cassandra_reader.h: reads Apache Cassandra's SSTables as mutations of one of our tables.
 *
 * Formats jb to lb, ma to me, na, nb, oa and da are read from start to end, without their indexes.
 * Bytes are used only after their checksum has matched, and values are validated, so the mutations
 * before an error are right. Tombstones and expired cells are passed on. Cells of dropped
 * columns are left out. Mutations may be applied in any order and more than once.
 *
 * Owner:  cassandra_open / cassandra_close. The files and the table outlive the reader.
 * Thread: one at a time; the calls block. Memory: a chunk and a row's worth for each open file.
 * Errors: the text begins with the file's path. ERR_CORRUPT has the offset; ERR_NOT_SUPPORTED: an
 *         unknown version or compressor; ERR_INVALID: the file does not fit the table; ERR_IO.
 */
#pragma once
#include "model/schema/schema.h"
#include "storage/cassandra/cassandra_files.h"
#include "storage/cassandra/refused_row.h"

typedef struct cassandra_reader cassandra_reader;

/* Counters of Cassandra 2.0, also after an upgrade, are increments spread over a node's files. If
 * this is true of a table's files, all of them must be given to one cassandra_open, which adds the
 * increments up. Otherwise each file is opened by itself. Reads the files of a counter table. */
bool cassandra_must_merge(env *e, const cassandra_file *files, unsigned n, const table *t);

/* n > 1 only after cassandra_must_merge. Columns of the primary key are matched by position, the
 * others by name. `resume` is 0, or an earlier reader's cassandra_progress.resume. */
int cassandra_open(env *e, const cassandra_file *files, unsigned n, const table *t, uint64_t resume,
                   cassandra_reader **ret, err_info *err);
cassandra_reader *cassandra_close(cassandra_reader *r); /* NULL is fine; returns NULL */

/* From now on, a row that the table cannot take goes to the handler and is no error. */
void cassandra_on_refusal(cassandra_reader *r, refusal_handler handler);

/* The next piece of a partition, all of it in the arena. A piece ends with the first cell that
 * takes it past CASSANDRA_PIECE_BYTES of memory, even within a row. ERR_EOF after the last one. */
enum { CASSANDRA_PIECE_BYTES = 256 << 10 };
int cassandra_next(cassandra_reader *r, arena *a, mutation *ret, err_info *err);

typedef struct cassandra_progress {
    uint64_t bytes;  /* of the files' `bytes`, read so far */
    uint64_t resume; /* valid once all pieces so far are stored; repeats at most one partition */
    uint64_t partitions, rows; /* that this reader has returned */
    uint64_t dropped_cells;    /* left out only because the target table dropped their column */
    uint64_t key_cells;        /* of 2.x, named after a key column; they became row markers */
} cassandra_progress;
cassandra_progress cassandra_progress_of(const cassandra_reader *r);

/* Checks the version, the compressor and every checksum of a file without parsing it. */
int cassandra_verify(env *e, const cassandra_file *f, err_info *err);
