/* index_page.h: the result of an index read on a replica, and its limits.
 *
 * Owner:  embeds. The result lives in the arena, and has copies of the rows.
 * Thread: the request's worker.
 */
#pragma once
#include "coordinator/derived/index/index_scan.h"

typedef struct index_page {
    const read_command *cmd;
    arena *arena;
    read_result *out;
    /* The size of the candidates that were checked, with their rows, matching or not. Rows that are
     * only read ahead do not count, nor does memory, so equal replicas end at the same row. */
    size_t bytes;
    index_position last; /* the last row or partition that was checked; null key: none */
    bool adopts;         /* the caller gives the arena the rows' memory, so they are not copied */
} index_page;

/* What a row, which may be NULL, counts for. */
size_t index_page_row_bytes(const row *r);
size_t index_page_bytes_left(const index_page *x);
bool index_page_is_full(const index_page *x);
/* Whether the page has as many rows of the partition as the command allows. */
bool index_page_has_all_of(const index_page *x, bytes key);

/* The page's partition with p's key: its last partition, or a new one. */
partition *index_page_partition(index_page *x, const partition *p);
/* Appends a row without counting it. */
void index_page_append(index_page *x, partition *to, const row *r);
/* Appends and counts a live row of p. */
void index_page_take_row(index_page *x, const partition *p, const row *r);
/* Ends a page that is full before the candidates end. */
void index_page_end_early(index_page *x);
