/* fetch.h: a node's phases of a restore's download. download.h runs them.
 *
 * Thread: worker 0. Format: docs/internals/formats.md, "backup".
 */
#pragma once
#include "server/backup/restore/order.h"

/* The phases of STEP_FETCH. The numbers are part of the internode protocol. The answers to
 * FETCH_PREPARE, FETCH_MEASURE and FETCH_REDUCE end with the node's room: the bytes that it can
 * still stage. */
typedef enum fetch_phase {
    FETCH_PREPARE, /* sets aside earlier attempts' pieces; if space is tight, links the originals */
    FETCH_FILES,   /* answers with the index and the fault of each file that is lost */
    FETCH_LOGS,
    FETCH_CHECK,   /* answers with a message if it has deleted a corrupt staged file */
    FETCH_MEASURE, /* answers with the size of each piece, and whether the node has its original */
    FETCH_REDUCE,  /* drops the rows of these files, and of the logs, that other pieces have too */
    FETCH_PHASES
} fetch_phase;

typedef struct fetch_file {
    uuid host; /* whose SSTable it was */
    unsigned target;
    part_file file;
    key_ranges wanted;   /* the keys that are restored from it */
    unsigned downloader; /* index in the nodes */
} fetch_file;

typedef struct fetch_work {
    fetch_phase phase;
    unsigned n_nodes, n_files;
    uuid *nodes; /* they share the downloads, and get their ranges of each */
    fetch_file *files;
} fetch_work;

void fetch_work_encode(const fetch_work *w, buf *out);

/* Returns how many values of key_head lie both in an SSTable's key span and in the ranges; 0 if
 * they do not overlap. */
double part_file_overlap(const part_file *f, key_ranges r);
