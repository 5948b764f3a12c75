/* selection.h: a SELECT under way: its cursor, what is read next, and the rows found so far.
 *
 * Parts:  selection_begin.c sets it up from the plan and the request; select.c reads the pages;
 *         selection_rows.c processes the rows that were read.
 * Owner:  the stack of execute_select. Rows found lie in the request's arena.
 */
#pragma once
#include "cql/select/cursor.h"
#include "cql/select/select.h"

/* Partitions of an IN list that were read ahead, concurrently. */
typedef struct read_ahead {
    unsigned first, n; /* a range of indexes into the cursor's keys */
    read_result **results;
    unsigned next_n; /* on a node without peers: how many to read together next; 0 means 1 */
    bool has_failed; /* a concurrent read has failed, so the rest are read one by one */
} read_ahead;

typedef struct selection {
    exec *x;
    const select_plan *p;
    cursor at;
    read_command cmd;
    read_ahead ahead;
    unsigned counted;    /* the cursor's keys before this one have passed the rate limit */
    uint32_t spare;      /* rows to read beyond the limits, in place of rows of dropped columns */
    uint32_t batch;      /* rows of the next read, if they are filtered or grouped; else 0 */
    bool has_kept_lists; /* its keys and slices come from paged_lists.h */
    unsigned n_filters;
    filter *filters;
    /* Rows are read into temporary memory, so values that are kept must be copied. */
    bool scratch;
    /* The cursor's partition as this page first read it. A partition may take several reads, but
     * all its rows use the same static row. The static row is returned alone only if there are no
     * rows. */
    const partition *first;
    bool has_rows;

    struct {
        uint32_t most, live_rows; /* of the page with the most tombstones */
        uint32_t page_rows;       /* the rows that an aggregate has taken from its current page */
        uint32_t narrowed;        /* the most rows that a read may fetch ahead; 0: no limit */
    } tombstones;

    /* What was found. */
    size_t n_rows, cap;
    bytes *values;
    bytes *order; /* encoded clusterings, when rows are sorted afterwards */
    aggregate_state *states;
    bytes *firsts; /* with aggregates: the first row's values of the other columns */
    bool group_open;
    bytes *group; /* the clustering values that the open group's rows share */
    bytes group_order;
} selection;

/* Evaluates the bound values, the limits, the partitions and the position to resume from. */
int co_fn selection_begin(selection *s);

/* Returns v, copied to the request's arena if it was read into temporary memory. */
static inline bytes selection_keep(const selection *s, bytes v)
{
    if (!s->scratch || !v.p)
        return v;
    return v.n ? arena_copy(s->x->rq.arena, v) : BYTES_EMPTY;
}
/* Makes room for the rows of a first page. */
int co_fn selection_expect(selection *s, size_t rows);
/* Takes rows from a partition that was read, until the selection has enough. Sets *ret_more if
 * further rows follow. The cells of dropped columns must have been removed. `unfinished` means that
 * the next read may return more of the partition. */
int co_fn selection_take(selection *s, const partition *part, bool unfinished, arena *a,
                         bool *ret_more);
/* The values of a plain plan without static columns, for the partition's first row. */
int co_fn selection_project(exec *x, const select_plan *p, const partition *part, bytes *out);
bool selection_any_live_row(const partition *part, int64_t now_s);
/* Call it after the last row. Produces the result row of the open group, or of the aggregate over
 * all rows. */
int co_fn selection_end(selection *s);

/* ---- slice_window.c ---- */
/* Whether the command reads so many slices of one partition that a page may need only some. */
bool slice_window_applies(const read_command *c);
/* Reads a page of one partition, like coordinate_read, but sends the replicas only the clustering
 * slices that the page reaches. */
int co_fn slice_window_read(coordinator *c, request *rq, const read_request *q, read_result **ret);

/* ---- thresholds.c ---- */
/* The row limit for a read that would like to take `wanted` rows ahead. */
uint32_t thresholds_read_limit(const selection *s, uint32_t wanted);
/* Call it after a read that returned `code`. Returns true if the read must be repeated with the
 * limit that applies now. */
bool thresholds_narrow(selection *s, int code, const read_result *res);
/* Counts the result of a read, before its rows are taken. */
void thresholds_count(selection *s, const read_result *res);
/* After its rows were taken: a new page, or the next partition of an IN, starts a new count. */
void thresholds_advance(selection *s, bool next_partition);
