/* replay.h: what the commit log holds becomes memtables again. */
#pragma once
#include "storage/core/parts.h"
#include "storage/log/commitlog.h"

int co_fn replay_log(storage *s, commitlog_replay_result *ret, err_info *err);
