/* point_in_time.h: plans what a restore replays, and refuses a time that it cannot restore exactly.
 *
 * Thread: worker 0. Errors: in the job's task.
 */
#pragma once
#include "server/backup/restore/plan.h"
#include "server/backup/restore/survey.h"

/* Has the nodes upload their logs, and reads them. Adds the changes to the plan's saved schema. */
int co_fn point_in_time_read(restore_plan *p, log_survey *ret);
/* After the targets were chosen: checks that the logs have their writes, and completes the plan's
 * replay. Advances the saved roles as far as the logs prove them. */
int co_fn point_in_time_plan(restore_plan *p, log_survey *s);
