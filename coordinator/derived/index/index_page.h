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
    bool adopts; /* the caller moves the rows' memory into `arena`, so they are not copied */
} index_page;

/* Returns the bytes that a row counts toward the page's size; 0 for NULL. */
size_t index_page_row_bytes(const row *r);
size_t index_page_bytes_left(const index_page *page);
bool index_page_is_full(const index_page *page);
/* Whether the page has as many rows of the partition as the command allows. */
bool index_page_is_partition_full(const index_page *page, bytes key);

/* Returns the page's last partition if it has p's key, and otherwise appends a new one. */
partition *index_page_partition(index_page *page, const partition *p);
/* Appends a row without counting it toward the row limit. */
void index_page_append(index_page *page, partition *to, const row *r);
/* Appends and counts a live row of p. */
void index_page_take_row(index_page *page, const partition *p, const row *r);
/* Marks a full page as having more candidates, so that the next page resumes after the last one
 * that was checked. */
void index_page_end_early(index_page *page);
