/* selection.h: a SELECT under way: its cursor, what is read next, and the rows found so far.
 *
 * Rooms:  selection_begin.c out of plan and request; select.c reads, page after page;
 *         selection_rows.c takes what was read.
 * Owner:  the stack of execute_select. Rows found lie in the request's arena.
 */
#pragma once
#include "cql/select/cursor.h"
#include "cql/select/select.h"

/* Partitions named by IN that were read before their turn, side by side. */
typedef struct read_ahead {
    unsigned first, n; /* of the cursor's keys */
    read_result **results;
} read_ahead;

typedef struct selection {
    exec *x;
    const select_plan *p;
    cursor at;
    read_command cmd;
    read_ahead ahead;
    unsigned counted; /* the cursor's keys before this one have passed the rate limit */
    uint32_t spare;   /* rows to read beyond the limits, in place of rows of dropped columns */
    uint32_t batch;   /* rows of the next read, if they are filtered or grouped; else 0 */
    unsigned n_filters;
    filter *filters;
    bool scratch; /* rows are read into memory that does not last: what stays is copied */
    /* The cursor's partition as this page met it first: it may take several reads, but its rows
     * come with one static row, and that comes alone only if there are none. */
    const partition *first;
    bool has_rows;

    struct {
        uint32_t most, live_rows; /* of the page with the most tombstones */
        uint32_t page_rows;       /* that an aggregate has taken of its current page */
        uint32_t narrowed;        /* how many rows a read may take ahead; 0: as many as it wants */
    } tombstones;

    /* What was found. */
    size_t n_rows, cap;
    bytes *values;
    bytes *order; /* encoded clusterings, when rows are sorted afterwards */
    aggregate_state *states;
    bytes *firsts; /* aggregates: the other columns, of the first row */
    bool group_open;
    bytes *group; /* clustering values that its rows have in common */
    bytes group_order;
} selection;

/* Values, limits, partitions and the place to go on from. */
int selection_begin(selection *s);

/* Memory that a scratch read loses, kept. */
static inline bytes selection_keep(const selection *s, bytes v)
{
    if (!s->scratch || !v.p)
        return v;
    return v.n ? arena_copy(s->x->rq.arena, v) : BYTES_EMPTY;
}
/* Makes room for the rows of a first page. */
int co_fn selection_expect(selection *s, size_t rows);
/* Takes the rows of a partition that was read, until it has enough (ret_more: others follow).
 * The cells of dropped columns must have been removed.
 * unfinished: the next read may find more of it. */
int selection_take(selection *s, const partition *part, bool unfinished, arena *a, bool *ret_more);
/* The values of a plain plan without static columns, for the partition's first row. */
int co_fn selection_project(exec *x, const select_plan *p, const partition *part, bytes *out);
bool selection_any_live_row(const partition *part, int64_t now_s);
/* After the last row: what the open group, or all rows together, make. */
int selection_end(selection *s);

/* ---- thresholds.c ---- */
/* The row limit for a read that would like to take `wanted` rows ahead. */
uint32_t thresholds_read_limit(const selection *s, uint32_t wanted);
/* After a read that returned `code`. True: repeat it, with the limit that applies now. */
bool thresholds_narrow(selection *s, int code, const read_result *res);
/* Counts the result of a read, before its rows are taken. */
void thresholds_count(selection *s, const read_result *res);
/* After its rows were taken: a new page, or the next partition of an IN, starts a new count. */
void thresholds_advance(selection *s, bool next_partition);
