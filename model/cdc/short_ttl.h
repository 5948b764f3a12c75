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

/* The changes before until_ms may have had a ttl as short as ttl_s. Both are 0 if there were no
 * such changes. */
typedef struct short_ttl {
    int64_t ttl_s, until_ms;
} short_ttl;

/* Zeros if the text is NULL or malformed. */
short_ttl short_ttl_parse(const char *text);
/* Returns all extensions that the log must have when its table's ttl changes from old_s to
 * new_s. */
options short_ttl_extensions(const table *log, int32_t old_s, int32_t new_s, int64_t now_ms,
                             arena *a);
