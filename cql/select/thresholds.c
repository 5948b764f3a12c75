/* The tombstone thresholds of a SELECT.
 *
 * As in Cassandra, they apply to one page of one partition or token range, and an aggregate reads
 * pages of the client's page size. Such a page may take several reads, whose counts add up. A
 * statement that filters or aggregates reads ahead of the rows that it is sure to need. If such a
 * read passes a threshold, it is repeated with fewer rows, so that only needed rows decide. */
#include <sys/param.h>

#include "cql/select/selection.h"

enum { NARROWING = 8 };

/* The rows in each internal page of an aggregate or a GROUP BY; UINT32_MAX: it is not paged. */
static uint32_t aggregate_page_rows(const selection *s)
{
    bool paged = (s->p->aggregate || s->p->grouped) && s->x->query->page_size > 0;
    return paged ? (uint32_t)s->x->query->page_size : UINT32_MAX;
}

/* The number of rows that the current page is sure to need, if that many exist. */
static uint32_t rows_needed(const selection *s)
{
    const cursor *at = &s->at;
    uint32_t n = aggregate_page_rows(s) - s->tombstones.page_rows;
    if (!s->p->aggregate)
        n = MIN(n, MIN(at->page_left, at->limit_left));
    if (at->partition_limit != UINT32_MAX && !cursor_partition_is_full(at))
        n = MIN(n, at->partition_limit - at->partition_rows);
    return MIN(n, at->partition_limit);
}

/* Whether the read fetches more rows of each partition than PER PARTITION LIMIT returns. */
static bool ignores_partition_limit(const selection *s)
{
    return s->cmd.partition_limit > s->at.partition_limit;
}

/* Whether the read asks for more rows than the page is sure to need. */
static bool reads_ahead(const selection *s)
{
    return (s->scratch || s->spare || ignores_partition_limit(s)) && s->cmd.limit > rows_needed(s);
}

uint32_t thresholds_read_limit(const selection *s, uint32_t wanted)
{
    uint32_t needed = rows_needed(s), page = aggregate_page_rows(s);
    uint32_t rows = s->tombstones.narrowed ? MIN(wanted, s->tombstones.narrowed) : wanted;
    if (rows <= needed)
        return MIN(wanted, needed);
    return page == UINT32_MAX ? rows : rows - (rows - needed) % page;
}

bool thresholds_narrow(selection *s, int code, const read_result *res)
{
    uint64_t warn = s->x->q->limits.tombstones_warn, most = s->tombstones.most;
    /* If an earlier read has passed the warning threshold, the client gets the warning anyway, and
     * tombstones that were read ahead only inflate the count in it. An aggregate without filters
     * still repeats the read, to report the exact count. For other statements that would mean
     * reading one row at a time. */
    bool exact = most <= warn || (s->p->aggregate && !s->n_filters);
    bool passed = code == 0 ? exact && s->cmd.tombstones_before + res->tombstones >
                                           (most > warn ? most : warn)
                            : code == ERR_READ_FAILURE;
    if (!passed)
        return false;
    bool ahead = reads_ahead(s);
    s->tombstones.narrowed = ahead ? s->cmd.limit / NARROWING + (s->cmd.limit < NARROWING) : 0;
    return ahead;
}

void thresholds_count(selection *s, const read_result *res)
{
    read_command *c = &s->cmd;
    if (c->tombstones_before + res->tombstones >= s->tombstones.most) {
        s->tombstones.most = c->tombstones_before + res->tombstones;
        s->tombstones.live_rows = c->live_before + res->live_rows;
    }
    if (res->more && !(ignores_partition_limit(s) && reads_ahead(s)))
        read_command_carry_count(c, res);
}

void thresholds_advance(selection *s, bool next_partition)
{
    uint32_t page = aggregate_page_rows(s);
    bool next_page = s->tombstones.page_rows >= page;
    if (next_page)
        s->tombstones.page_rows %= page;
    if (next_page || next_partition)
        s->cmd.live_before = s->cmd.tombstones_before = 0;
}
