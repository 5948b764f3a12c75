/* backlog.h: what happens when compactions cannot keep up with what is written.
 *
 * Every file of level 0 makes reads slower and costs memory for its filter and index. With many of
 * them compactions get more of a busy core; with more, writes wait: longer and longer, until the
 * two are in balance, however many clients write. The same happens while merges make room on a disk
 * that is nearly full.
 */
#pragma once
#include "storage/table/table.h"

/* Whether a compaction of the table is to hurry. Any thread. */
bool backlog_is_long(const storage_table *t);
/* Worker 0, after files came or went: how long writes wait from now on. */
void backlog_weigh(storage *s);
