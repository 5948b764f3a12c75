/* slice_window.c: reads a page of one partition with only the slices that lie next to the cursor.
 *
 * Each slice of a command is sent to the replicas, whether or not the page reaches it. So a read
 * names a few times as many slices as it needs rows, and is repeated with more if they run out. */
#include <sys/param.h>

#include "cql/select/selection.h"

enum { WINDOW_GROWTH = 8, WINDOW_MIN = 64 };

/* Returns how many slices the cursor has passed, in the direction of the read. At least one slice
 * remains, because a command without slices reads all rows. */
static uint32_t slices_passed(const read_command *c)
{
    uint32_t low = 0, high = c->resume_clustering.p ? c->n_slices - 1 : 0;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        const bool is_passed =
            c->reversed
                ? bytes_cmp(c->slices[c->n_slices - 1 - middle].start, c->resume_clustering) > 0
                : bytes_cmp(c->slices[middle].end, c->resume_clustering) <= 0;
        if (is_passed)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool slice_window_applies(const read_command *c)
{
    return c->n_slices > WINDOW_MIN && c->key.p && !c->index.value.p;
}

int co_fn slice_window_read(coordinator *c, request *rq, const read_request *q, read_result **ret)
{
    const read_command *all = q->command;
    read_command some = *all;
    const read_request own = {q->keyspace, &some, q->cl};
    const uint32_t passed = slices_passed(all), left = all->n_slices - passed;
    for (uint64_t wanted = MAX((uint64_t)all->limit * WINDOW_GROWTH, WINDOW_MIN);;
         wanted *= WINDOW_GROWTH) {
        some.n_slices = (uint32_t)MIN(wanted, left);
        some.slices = all->slices + (all->reversed ? left - some.n_slices : passed);
        const int r = coordinate_read(c, rq, &own, ret);
        if (r < 0 || some.n_slices == left || ((*ret)->more && !(*ret)->partition_finished))
            return r;
    }
}
