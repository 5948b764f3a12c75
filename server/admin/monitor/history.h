/* history.h: a node's samples of the last two weeks, and its journal, in a LevelDB database.
 *
 * Each sample is added to three tiers of different resolution. A tier is a ring of records that new
 * ones overwrite, so the size is bounded whatever the clock does. The journal's pages
 * (journal.h) are another such ring. The database is opened at its
 * first use. A damaged one is repaired, or else replaced.
 *
 * LevelDB does its own I/O, so a simulated node has no history.
 *
 * Thread: any, one at a time. The calls block.
 * Errors: ERR_IO with LevelDB's message. The next call opens the database again.
 * Format: docs/internals/formats.md, "dashboard history".
 */
#pragma once
#include "server/admin/monitor/sample.h"

enum { HISTORY_STEP_S = 5, HISTORY_SPAN_MAX_S = 7 * 86400, HISTORY_POINTS_MAX = 1000 };

enum { HISTORY_PAGES = 8 * 24 };

typedef struct history history;

/* Consecutive periods. Times are seconds since 1970; start_s is a multiple of step_s. */
typedef struct history_window {
    int64_t start_s, step_s;
    unsigned points;
} history_window;

/* The finest window of at most max_points that covers span_s and ends with the time last_s. */
history_window history_window_of(int64_t last_s, int64_t span_s, unsigned max_points);
/* Returns the finest time window of 2 to max_points points that covers [from_s, to_s), and whose
 * tier (the stored samples of one resolution) still holds the window's start at now_s. If no tier
 * holds it, the window is of the coarsest tier. */
history_window history_window_between(int64_t from_s, int64_t to_s, int64_t now_s,
                                      unsigned max_points);

history *history_new(env *e, const char *directory);
history *history_free(history *h);

int history_add(history *h, int64_t time_s, const sample *s, err_info *err);
/* Appends the index and the sample of each period that has one. */
int history_read(history *h, const history_window *w, buf *out, err_info *err);

/* `hour` counts hours since 1970. The page replaces that of the same hour, or of HISTORY_PAGES
 * hours earlier. */
int history_put_page(history *h, int64_t hour, bytes page, err_info *err);
/* Appends the page, or nothing if that hour has none. */
int history_get_page(history *h, int64_t hour, buf *out, err_info *err);
