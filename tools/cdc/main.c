/* main.c: ilion-cdc. Reads all streams of a log, one window of time after the other.
 *
 * A key has one stream, and a stream is read in the order of time. A window ends at least the delay
 * before the node's clock, so no acknowledged write can still appear in it (model/cdc/streams.h).
 */
#include <inttypes.h>
#include <time.h>

#include "base/clock.h"
#include "base/unicode.h"
#include "base/version.h"
#include "model/cdc/log_table.h"
#include "model/cdc/streams.h"
#include "model/type/calendar.h"
#include "tools/cdc/lines.h"
#include "tools/cdc/output.h"

enum {
    BUSY_PAUSE_MS = 250,
    IDLE_PAUSE_MS = 1000,
    /* The length of a window adapts, so that a checkpoint is saved after about this many rows. */
    WINDOW_ROWS = 100000,
    WINDOW_MIN_MS = 2000,
    WINDOW_MAX_MS = 3600000,
    EXIT_LOST = 3
};

typedef struct follower {
    follow_options o;
    arena arena;
    source source;
    output output;
    lines lines;
    const char *from_streams; /* the FROM and WHERE clauses that select the whole log */
    checkpoint at;
    bool is_continuous; /* no change from `at` on may be missed */
    bool has_lost;
    log_status status;
    int64_t status_mono_ms;
    /* The current query. */
    bool of_log;
    map base_columns;
    uint64_t rows;
} follower;

static volatile sig_atomic_t interrupted;

/* ---- reading ---- */

static int print_page(void *arg, const native_rows *page, err_info *e)
{
    follower *f = arg;
    layout l;
    arena a;
    if (!page->n_rows)
        return 0;
    arena_init(&a, 4096);
    int r = layout_of(page, &f->base_columns, f->of_log, &a, &l);
    for (size_t i = 0; i < page->n_rows && r == 0; i++)
        (f->of_log ? lines_add_log_row : lines_add_table_row)(&f->lines, &l,
                                                              page->values + i * page->n_columns);
    arena_done(&a);
    f->rows += page->n_rows;
    return r < 0 ? err_set(e, r, "the log lacks a cdc$ column") : output_flush(&f->output, e);
}

/* Prints the rows of the log up to end_ms, or those of the table. */
static int print_rows(follower *f, bool of_log, int64_t end_ms, err_info *e)
{
    arena a;
    arena_init(&a, 16 << 10);
    const char *text =
        of_log ? arena_printf(&a,
                              "SELECT * %s AND \"cdc$time\" >= minTimeuuid(%" PRId64 ") AND "
                              "\"cdc$time\" < minTimeuuid(%" PRId64 ")",
                              f->from_streams, f->at.position_ms, end_ms)
               : arena_printf(&a, "SELECT * FROM \"%s\".\"%s\"", f->o.keyspace, f->o.table);
    f->of_log = of_log;
    f->rows = 0;
    int r = source_columns(&f->source, &a, &f->base_columns, e);
    if (r == 0)
        r = source_read(&f->source, &(paged_query){text, f->o.cl, print_page, f}, e);
    arena_done(&a);
    return r;
}

static const char *select_streams(const follow_options *o, arena *a)
{
    buf b = {0};
    buf_printf(&b, "FROM \"%s\".\"%s" CDC_LOG_SUFFIX "\" WHERE \"cdc$stream_id\" IN (", o->keyspace,
               o->table);
    for (unsigned i = 0; i < CDC_STREAMS; i++) {
        type_print(&b, type_native(TYPE_BLOB), cdc_stream_id(i), false);
        buf_u8(&b, i + 1 < CDC_STREAMS ? ',' : ')');
    }
    return buf_finish_str(&b, a);
}

/* ---- lost changes ---- */

static int update_status(follower *f, err_info *e)
{
    f->status_mono_ms = clock_mono_us() / 1000;
    return source_status(&f->source, &f->status, e);
}

static int report_lost(follower *f, const char *what, err_info *e)
{
    buf time = {0};
    timestamp_print_iso(&time, f->at.position_ms, 'T');
    f->has_lost = true;
    err_set(e, ERR_INVALID,
            "the log of %s.%s %s %s%.*s, so changes may be lost. Empty your copy%s and begin again "
            "with --snapshot",
            f->o.keyspace, f->o.table, what, f->o.checkpoint ? "the checkpoint at " : "",
            (int)time.n, time.p, f->o.checkpoint ? ", delete the checkpoint file," : "");
    buf_done(&time);
    return ERR_INVALID;
}

/* Whether unread rows may have expired, by the log's TTL at the position or by its present one. */
static bool has_expired(const follower *f)
{
    int64_t now_ms = f->status.now_ms + clock_mono_us() / 1000 - f->status_mono_ms;
    int64_t age_s = now_ms / 1000 - f->at.position_ms / 1000;
    int32_t then_s = f->at.ttl_s, ttl_s = f->status.options.ttl_s;
    return (then_s && age_s >= then_s) || (ttl_s && age_s >= ttl_s);
}

static int check_continuity(follower *f, err_info *e)
{
    if (!uuid_eq(f->status.options.log_id, f->at.log_id))
        return report_lost(f, "is not the one that was read up to", e);
    return f->is_continuous && has_expired(f) ? report_lost(f, "has expired past", e) : 0;
}

/* ---- the first position ---- */

static int take_oldest(void *arg, const native_rows *page, err_info *e)
{
    int64_t *oldest_ms = arg;
    (void)e;
    for (const bytes *v = page->values; v < page->values + page->n_rows; v++)
        if (v->n == 8 && (int64_t)get_be64(v->p) < *oldest_ms)
            *oldest_ms = (int64_t)get_be64(v->p);
    return 0;
}

/* Moves the position to the log's oldest row. The query's lower bound skips expired rows. */
static int find_oldest(follower *f, err_info *e)
{
    int64_t since_ms = f->at.ttl_s ? f->status.now_ms - 1000 * (int64_t)f->at.ttl_s : 0;
    const char *text = arena_printf(&f->arena,
                                    "SELECT toUnixTimestamp(\"cdc$time\") %s AND \"cdc$time\" >= "
                                    "minTimeuuid(%" PRId64 ") PER PARTITION LIMIT 1",
                                    f->from_streams, since_ms);
    f->at.position_ms -= f->o.delay_ms;
    f->is_continuous = false; /* the oldest rows are about to expire */
    return source_read(&f->source, &(paged_query){text, f->o.cl, take_oldest, &f->at.position_ms},
                       e);
}

/* Waits for the delay first, so that the table has every acknowledged write that was logged before
 * the position. */
static int print_snapshot(follower *f, err_info *e)
{
    source_pause_ms(&f->source, f->o.delay_ms);
    return print_rows(f, false, 0, e);
}

static int begin(follower *f, err_info *e)
{
    int r = f->o.checkpoint ? checkpoint_load(f->o.checkpoint, &f->at, e) : ERR_NOT_FOUND;
    bool resumes = r == 0;
    if ((r < 0 && r != ERR_NOT_FOUND) || (r = update_status(f, e)) < 0)
        return r;
    f->is_continuous = true;
    if (resumes)
        return 0;
    f->at = (checkpoint){f->status.options.log_id,
                         f->o.start == START_TIME ? f->o.start_ms : f->status.now_ms,
                         f->status.options.ttl_s};
    if (f->o.start == START_OLDEST)
        return find_oldest(f, e);
    r = f->o.start == START_SNAPSHOT ? print_snapshot(f, e) : check_continuity(f, e);
    return r < 0 ? r : output_mark(&f->output, &f->at, e);
}

/* ---- windows ---- */

static int read_window(follower *f, int64_t end_ms, err_info *e)
{
    int r = print_rows(f, true, end_ms, e);
    if (r < 0 || (r = check_continuity(f, e)) < 0)
        return r;
    bool caught_up = end_ms >= f->status.now_ms - f->o.delay_ms;
    f->at.position_ms = end_ms;
    if (caught_up || !f->at.ttl_s)
        f->at.ttl_s = f->status.options.ttl_s;
    f->is_continuous |= caught_up || !has_expired(f);
    return f->is_continuous ? output_mark(&f->output, &f->at, e) : 0;
}

static int64_t next_window_ms(int64_t window_ms, uint64_t rows)
{
    window_ms = rows > WINDOW_ROWS       ? window_ms / 2
                : rows < WINDOW_ROWS / 4 ? 2 * window_ms
                                         : window_ms;
    return window_ms < WINDOW_MIN_MS   ? WINDOW_MIN_MS
           : window_ms > WINDOW_MAX_MS ? WINDOW_MAX_MS
                                       : window_ms;
}

static int follow(follower *f, err_info *e)
{
    int64_t window_ms = WINDOW_MIN_MS;
    /* A change made before this run can have a cdc$time up to CDC_CLOSE_US ahead of the clock. */
    int64_t last_ms = f->o.once ? f->status.now_ms + CDC_CLOSE_US / 1000 + 1 : INT64_MAX;
    int r;
    while ((r = update_status(f, e)) == 0 && (r = check_continuity(f, e)) == 0) {
        int64_t safe_ms = f->status.now_ms - f->o.delay_ms, ahead_ms = safe_ms - f->at.position_ms;
        bool behind = ahead_ms > window_ms;
        if (ahead_ms > 0)
            r = read_window(f, behind ? f->at.position_ms + window_ms : safe_ms, e);
        if (r < 0 || f->at.position_ms >= last_ms)
            break;
        window_ms = behind ? next_window_ms(window_ms, f->rows) : WINDOW_MIN_MS;
        if (!behind)
            source_pause_ms(&f->source, f->rows || f->o.once ? BUSY_PAUSE_MS : IDLE_PAUSE_MS);
    }
    return r;
}

static void on_signal(int number)
{
    interrupted = number;
}

int main(int argc, char **argv)
{
    static follower f;
    err_info e;
    version_exit_if_asked("ilion-cdc", argc, argv);
    arena_init(&f.arena, 16 << 10);
    follow_options_parse(&f.o, argc, argv, &f.arena);
    signal(SIGPIPE, SIG_IGN);
    sigaction(SIGINT, &(struct sigaction){.sa_handler = on_signal}, NULL);
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_signal}, NULL);
    source_init(&f.source, &f.o, &interrupted);
    output_init(&f.output, f.o.checkpoint, &interrupted);
    lines_init(&f.lines, &f.output.lines);
    f.from_streams = select_streams(&f.o, &f.arena);
    int r = begin(&f, &e);
    if (r == 0)
        r = follow(&f, &e);
    if (r == 0 || r == ERR_CANCELLED)
        r = output_finish(&f.output, &e);
    if (r < 0)
        unicode_fprintf(stderr, "ilion-cdc: %s\n", e.text);
    lines_done(&f.lines);
    output_done(&f.output);
    source_done(&f.source);
    return r == 0 ? 0 : f.has_lost ? EXIT_LOST : 1;
}
