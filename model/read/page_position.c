#include "model/read/page_position.h"

void page_position_resume(const page_position *at, read_command *cmd)
{
    cmd->resume_key = at->begun ? buf_view(&at->key) : BYTES_NULL;
    cmd->resume_clustering = at->inside ? buf_view(&at->clustering) : BYTES_NULL;
}

int page_position_advance(page_position *at, const read_result *page, err_info *err)
{
    if (!page->more)
        return 0;
    if (!page->n_partitions)
        return err_set(err, ERR_PROTOCOL, "received an empty page before the last one");
    const partition *last = &page->partitions[page->n_partitions - 1];
    at->key.n = at->clustering.n = 0;
    buf_bytes(&at->key, last->key);
    if (last->n_rows)
        buf_bytes(&at->clustering, last->rows[last->n_rows - 1]->clustering);
    at->begun = true;
    at->inside = !page->partition_finished;
    return 1;
}

void page_position_done(page_position *at)
{
    buf_done(&at->key);
    buf_done(&at->clustering);
}
