/* read_limits.c: see read_limits.h. */
#include "model/read/read_limits.h"

static bool static_is_live(const read_command *c, const partition *p)
{
    return p->static_row && row_is_live(p->static_row, c->now_s);
}

/* Is this the partition in whose middle the command resumes? */
static bool resumes_in(const read_command *c, bytes key)
{
    return c->resume_clustering.p && bytes_eq(c->resume_key, key);
}

bool read_static_counts_first(const read_command *c, const partition *p)
{
    return c->static_only && !resumes_in(c, p->key) && static_is_live(c, p);
}

bool read_static_counts_last(const read_command *c, const partition *p)
{
    bool returned = resumes_in(c, p->key) && c->resume_partition_rows;
    return c->with_static && !c->n_slices && !returned && static_is_live(c, p);
}

uint32_t read_rows_allowed(const read_command *c, bytes key)
{
    uint32_t limit = c->static_only ? 1 : c->partition_limit;
    if (limit == UINT32_MAX || !c->resume_key.p || !bytes_eq(c->resume_key, key))
        return limit;
    uint32_t taken = c->resume_partition_rows;
    return limit > taken ? limit - taken : 0;
}

bool read_stopped_in(const read_command *c, const partition *p, uint32_t allowed)
{
    if (allowed == UINT32_MAX)
        return false;
    uint32_t live = read_static_counts_first(c, p);
    for (uint32_t i = 0; i < p->n_rows && live < allowed; i++)
        live += row_is_live(p->rows[i], c->now_s);
    return live >= allowed;
}

void read_result_agreed(const read_command *c, read_result *r)
{
    if (r->live_rows < c->limit || !r->n_partitions)
        return;
    const partition *p = &r->partitions[r->n_partitions - 1];
    const row *last = p->n_rows ? p->rows[p->n_rows - 1] : NULL;
    if (last && row_is_live(last, c->now_s)) /* another replica may have rows after it */
        r->partition_finished =
            !last->clustering.n || read_stopped_in(c, p, read_rows_allowed(c, p->key));
    else
        r->partition_finished |= !r->more;
    r->more = !r->partition_finished || !c->key.p;
}
