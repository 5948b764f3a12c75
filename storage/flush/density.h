/* density.h: decides whether a writer of SSTables spends more CPU time to save disk space.
 *
 * A dense file may have Zstandard and a dictionary (sstable/block/block_density.h). Writing it, and
 * each read that misses the node's caches, takes about twice the CPU time. A file is dense if:
 *
 *   - the operator asks for it, by a command or by naming Zstandard;
 *   - the disk is tight, or would come near that if dense inputs were rewritten with LZ4;
 *   - the node's data exceeds its memory, and the file's run is a large part of its table;
 *   - it replaces one dense file, so that a cleanup or a scrub does not double its size.
 *
 * Thread: worker 0; density_of on any.
 */
#pragma once
#include "storage/table/table.h"

typedef enum writer_kind {
    WRITER_OTHER,
    WRITER_FLUSH,
    WRITER_COMPACT, /* the operator asks for a compaction */
    WRITER_UPGRADE, /* the operator asks for the table's options, even if the files grow */
} writer_kind;

typedef struct density_job {
    writer_kind kind;
    uint64_t bytes;         /* the size of all keys and values of the flush, merge or stream */
    unsigned level;         /* of the outputs */
    sstable *const *inputs; /* the files that the outputs replace */
    unsigned n_inputs;
    uint64_t claimed_bytes; /* what other work may still add to the disk */
} density_job;

typedef struct density_choice {
    block_density density;
    /* The most by which the outputs may exceed the inputs. It is 0 if that growth would make the
     * disk tight, because then only WRITER_UPGRADE lets files grow. */
    uint64_t growth_bytes;
} density_choice;

/* Chooses how strongly the SSTables that a job writes are compressed, and estimates by how much
 * they may exceed its inputs. *o has the table's options. On a tight disk, its compressor and
 * format are replaced by those of the inputs, if these are denser. */
density_choice density_choose(storage *s, const storage_table *t, const density_job *job,
                              storage_table_options *o);
/* Whether the sorted run that the job's outputs belong to is a large part of its table, or of its
 * time window. A level is one run. */
bool density_is_large(const storage *s, const storage_table *t, const density_job *job);
/* Returns the least size of a large run, before compression. */
uint64_t density_least_run_bytes(const storage *s);
/* Returns the size of all the node's SSTables, before compression. */
uint64_t density_node_bytes(storage *s);
/* Returns the compression effort (density) with which a copy of the file, or of its parts, is no
 * larger than the file. */
block_density density_of(const sstable *input);
