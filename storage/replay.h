/* replay.h: replays the commit log into memtables. */
#pragma once
#include "storage/core/parts.h"
#include "storage/log/commitlog.h"

int co_fn replay_log(storage *s, commitlog_replay_result *ret, err_info *err);
