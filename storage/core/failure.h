/* failure.h: applies disk_failure_policy when the disk fails.
 *
 * Thread: any.
 */
#pragma once
#include "storage/core/options.h"

/* Applies the policy after an SSTable could not be read or written. */
void failure_note(storage *s, int code, const err_info *why);
/* If r is an error, applies the policy and copies *why to err, which may be NULL. Always returns
 * r. */
int failure_report(storage *s, int r, const err_info *why, err_info *err);
