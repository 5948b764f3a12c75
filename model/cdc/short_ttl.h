/* short_ttl.h: remembers that a log has had a shorter ttl than its present one.
 *
 * A reader that was stopped meanwhile could not tell otherwise that changes have expired.
 *
 * Thread: pure functions.
 * Format: the text "TTL_S UNTIL_MS", in this extension of the log's table.
 */
#pragma once
#include "model/schema/schema.h"

#define SHORT_TTL_EXTENSION "cdc_short_ttl"

/* The changes before until_ms may have had a ttl as short as ttl_s. Zeros: there were none. */
typedef struct short_ttl {
    int64_t ttl_s, until_ms;
} short_ttl;

/* Zeros if the text is NULL or malformed. */
short_ttl short_ttl_parse(const char *text);
/* All extensions of a log whose table's ttl becomes new_s. */
options short_ttl_extensions(const table *log, int32_t old_s, int32_t new_s, int64_t now_ms,
                             arena *a);
