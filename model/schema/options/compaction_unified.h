/* compaction_unified.h: the options of UnifiedCompactionStrategy, for compaction_params.c.
 *
 * The strategy runs as size-tiered or as leveled compaction. The last scaling parameter decides,
 * because it applies to all higher levels, which hold most of the data.
 */
#pragma once
#include "model/schema/options/table_params.h"

/* Checks the options and sets the strategy and its parameters. ERR_CONFIG, in Cassandra's words. */
int unified_params_read(options map, compaction_params *p, err_info *err);
