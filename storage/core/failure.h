/* failure.h: what a failing disk means for the node: disk_failure_policy.
 *
 * Thread: any.
 */
#pragma once
#include "storage/core/options.h"

/* An SSTable could not be read or written: the policy acts. */
void failure_note(storage *s, int code, const err_info *why);
/* Tells the policy and the caller of it; returns r, also when it is no failure. err may be NULL. */
int failure_report(storage *s, int r, const err_info *why, err_info *err);
