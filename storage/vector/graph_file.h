/* graph_file.h: the file that holds the graph of one column of one SSTable.
 *
 * It is derived data in this machine's byte order. One that is damaged, has another version, or
 * belongs to another SSTable or index does not open, and is built again.
 *
 * Owner:   an open file is reference counted (attached_file_unref).
 * Thread:  any.
 * Errors:  ERR_CORRUPT, ERR_EOF, ERR_IO, ERR_NOT_FOUND, ERR_NO_SPACE.
 * Suspend: functions marked co_fn; the others block on the disk.
 * Format:  docs/internals/formats.md, "Vector graph".
 */
#pragma once
#include "storage/attached/attached.h"
#include "storage/vector/walk.h"

enum { GRAPH_FILE_VERSION = 1 };

/* The keys of a segment, one after the other, are cut into records of this type. */
typedef struct key_chunk {
    uint32_t checksum;
    uint8_t bytes[252];
} key_chunk;

/* What a graph was built from. */
typedef struct graph_source {
    vector_index index;
    uint64_t fingerprint; /* of the SSTable */
} graph_source;

/* ---- writing: the nodes and the keys of each segment, then the footer ---- */
void graph_footer_begin(buf *footer, const graph_source *source);
void graph_footer_add(buf *footer, const graph_segment *g);
void graph_footer_end(buf *footer);

/* ---- reading ---- */
typedef struct graph_file {
    attached_file base;
    file *file;
    graph_source source;
    vec(graph_segment) segments;
    uint8_t *footer;
    _Atomic int64_t searched_us; /* the time of the last search */
} graph_file;

/* Reads and checks the footer. */
int graph_file_open(const storage *s, const char *path, const graph_source *source,
                    graph_file **ret, err_info *err);
void graph_file_close(graph_file *g);
/* The caller has the only reference. */
void graph_file_free_pages(graph_file *g);
/* Replaces the content of ret with the storage key of a node of w's segment. */
int co_fn graph_file_read_key(walk *w, uint32_t id, buf *ret);
