/* Short read protection: continues a read whose result has ended before its first live row. */
#include "coordinator/read/read.h"
#include "runtime/rare_path.h"

enum { WIDENING = 8, WIDER_MAX = 4096 }; /* rows beyond its limits that a short read asks for */

/* A replica filled its limit with rows that another one has deleted. */
static bool is_short(const read_result *r)
{
    return r->more && r->differed && !r->live_rows;
}

static uint32_t add_saturating(uint32_t limit, uint32_t extra)
{
    return limit < UINT32_MAX - extra ? limit + extra : limit;
}

/* With its own limits, the caller would pass those rows a few at a time, and each of its reads
 * would scan all their tombstones again. So the read is repeated with growing limits. */
static int co_fn read_wider(coordinator *c, request *rq, const read_request *q, read_result **ret)
{
    const read_command *asked = q->command;
    read_command wide = *asked;
    int r = 0;
    for (uint32_t extra = WIDENING; r == 0 && extra <= WIDER_MAX && is_short(*ret);
         extra *= WIDENING) {
        REACHED("a short read is repeated with wider limits");
        wide.limit = add_saturating(asked->limit, extra);
        wide.partition_limit = add_saturating(asked->partition_limit, extra);
        r = read_admitted(c, rq, &(read_request){q->keyspace, &wide, q->cl}, ret);
    }
    if (r < 0)
        return r;
    const read_result *all = *ret;
    *ret = read_result_merge(asked, &all, 1, rq->arena);
    (*ret)->differed = all->differed;
    (*ret)->took_ns = all->took_ns;
    (*ret)->range_ended = all->range_ended;
    return 0;
}

/* With static_only, the answer has ended in a partition before anything live was found there.
 * Callers resume behind whole partitions, so the search for its first live row goes on here. */
static int co_fn finish_partition(coordinator *c, request *rq, const read_request *q,
                                  read_result *out)
{
    partition *last = &out->partitions[out->n_partitions - 1];
    read_command own = *q->command;
    const read_request rest = {q->keyspace, &own, q->cl};
    read_result *next;
    read_command_set_key(&own, last->key);
    own.static_only = false;
    own.with_static = true;
    own.limit = own.partition_limit = 1;
    own.resume_partition_rows = 0;
    do {
        own.resume_key = last->n_rows ? last->key : BYTES_NULL;
        own.resume_clustering =
            last->n_rows ? last->rows[last->n_rows - 1]->clustering : BYTES_NULL;
        int r = read_admitted(c, rq, &rest, &next);
        if (r == 0 && is_short(next))
            r = read_wider(c, rq, &rest, &next);
        if (r < 0)
            return r;
        if (next->n_partitions)
            *last = next->partitions[0];
        out->tombstones += next->tombstones;
        if (own.max_tombstones && out->tombstones >= own.max_tombstones)
            return read_fail_for_tombstones(c, rq, q->cl);
    } while (next->more && !next->partition_finished && !next->live_rows);
    out->live_rows += next->live_rows;
    out->partition_finished = true;
    out->more = !q->command->key.p;
    return 0;
}

/* Kept out of the path of reads that have found all there is. */
__attribute__((noinline)) int co_fn read_protect_short(coordinator *c, request *rq,
                                                       const read_request *q, read_result **ret)
{
    int r = is_short(*ret) ? read_wider(c, rq, q, ret) : 0;
    if (r < 0 || !q->command->static_only)
        return r;
    bool unfinished = (*ret)->more && !(*ret)->partition_finished && (*ret)->n_partitions;
    return unfinished ? finish_partition(c, rq, q, *ret) : 0;
}
