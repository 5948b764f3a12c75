/* page_position.h: where a read that proceeds page by page resumes.
 *
 * Owner: embedded; zeros mean the start. It has its own memory, so the pages can be freed.
 */
#pragma once
#include "model/read/read.h"

typedef struct page_position {
    buf key, clustering; /* of the last row */
    bool begun;
    bool inside; /* the last row's partition has more rows */
} page_position;

/* The command borrows from the position until that advances. */
void page_position_resume(const page_position *at, read_command *cmd);
/* Advances to the end of a page, if more follow. Returns 1 then, and 0 after the last page.
 * ERR_PROTOCOL: the page is empty and not the last. */
int page_position_advance(page_position *at, const read_result *page, err_info *err);
void page_position_done(page_position *at);
