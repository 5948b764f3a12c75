/* log_history.h: the recent lines of the log, for the dashboard and system_views.
 *
 * Each kind has a list of its own, so a flood of warnings displaces no error and no failure.
 *
 * Owner:  embedded in the object that creates the logger. Thread: any.
 */
#pragma once
#include "base/log.h"
#include "base/recent.h"

typedef enum log_list { LOG_WARNINGS, LOG_ERRORS, LOG_FINISHED, LOG_FAILED, LOG_LISTS } log_list;

typedef struct log_entry {
    int64_t at_us; /* wall clock */
    log_level level;
    const char *task; /* of log_task, or NULL; static */
    const char *file; /* the source file that logged the entry; static */
    char text[1024];  /* valid UTF-8; a listed entry ends with its NUL */
} log_entry;

typedef struct log_history {
    recent lists[LOG_LISTS]; /* of log_entry */
} log_history;

/* Logs the end of background work, and lists it whatever the log level is: as finished if `level`
 * is LOG_INFO, and as failed if it is higher. task: "compaction", "flush", "stream", "repair" or
 * "hints". */
void log_task_write(logger *l, const char *task, log_level level, const char *file, int line,
                    const char *fmt, ...) __attribute__((cold, format(printf, 6, 7)));
#define log_task(l, task, level, ...)                                                              \
    log_task_write(l, task, level, __FILE_NAME__, __LINE__, __VA_ARGS__)
