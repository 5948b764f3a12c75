/* window.h: the queries of the log between two times, and the lines that they make.
 *
 * Errors: those of source_read and of the sink. After a change of the table's columns, a function
 *         begins again, and may repeat lines.
 */
#pragma once
#include "model/cdc/log_row.h"
#include "tools/cdc/reader.h"

typedef struct window {
    const char *streams; /* their ids in CQL, with commas */
    int64_t from_ms, to_ms;
    read_scope scope;
    /* The results. */
    int64_t rows[CDC_STREAMS];
    int64_t all_rows;
} window;

/* Prints its changes, with corrections. */
int window_print(log_reader *x, window *w, err_info *e);
/* Passes the window's changes to the tracker without printing them, because they were delivered
 * before. */
int window_recall(log_reader *x, window *w, err_info *e);
int window_count(log_reader *x, window *w, err_info *e);
/* Lowers to_ms to the time of its first row. */
int window_find_first(log_reader *x, window *w, err_info *e);
/* Prints the table's present rows. */
int window_print_snapshot(log_reader *x, err_info *e);

/* The records of resets (model/cdc/log_row.h) around a window. Times of 0 mean none. */
typedef struct window_resets {
    int64_t previous_ms; /* the last one before it */
    int64_t first_ms;    /* the first one in it */
    cdc_reset_cause cause;
    int64_t next_ms; /* the one after that, in the window or later */
} window_resets;
/* Searches up to back_ms before the window for the previous reset. */
int window_find_resets(log_reader *x, const window *w, int64_t back_ms, window_resets *ret,
                       err_info *e);
