/* generation.h: the time at which ScyllaDB's libraries begin to read the streams.
 *
 * The Java library scans every window of time from there, so the time must be recent. The libraries
 * also save their progress under it, so it must not change while any log exists. The first log of a
 * cluster is therefore dated, and every further log takes over the date of the existing ones. Logs
 * of release 0.4.0 have no date, and stand for that release's fixed generation.
 *
 * Thread: pure functions. Format: docs/internals/formats.md, "change data capture".
 */
#pragma once
#include "model/schema/schema.h"

#define CDC_UNDATED_MS INT64_C(1767225600000) /* 2026-01-01 */

/* The generation of a schema. Without logs it is a placeholder that precedes the date of the first
 * one, so a node that has not yet received a log makes no reader skip its changes. */
int64_t cdc_generation_ms(const schema *s);

bool cdc_log_is_dated(const table *log);
/* Sets the date of a log that the schema edit creates. */
void cdc_log_date_new(table_draft *log, const schema_edit *e);
/* Sets a log's date to the earlier of the dates in two of its definitions. `one` and `other` may be
 * the same definition. */
void cdc_log_keep_date(table_draft *log, const table *one, const table *other, arena *a);
