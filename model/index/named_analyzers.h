/* named_analyzers.h: DataStax's option index_analyzer, which names Lucene's analyzers.
 *
 * Its value is the name of an analyzer, or a JSON object with a tokenizer and filters.
 *
 * Thread: pure functions.
 */
#pragma once
#include "base/errors.h"
#include "model/index/analyzer.h"

#define INDEX_OPTION_ANALYZER "index_analyzer"

/* Parses the value of index_analyzer. Fails with ERR_CONFIG if it is malformed, or names something
 * that Ilion lacks. err may be NULL. */
int named_analyzer_read(const char *value, arena *a, analyzer *ret, err_info *err);
