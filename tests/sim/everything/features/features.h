/* features.h: the features from which a seed chooses; world.h describes them. */
#pragma once
#include "tests/sim/everything/driver.h"

#define FEATURE(name) extern const feature feature_##name;
#include "tests/sim/everything/features/features.def"
#undef FEATURE

/* Random options of a table, beginning with WITH: compaction, compression, caching. */
const char *draw_table_options(random_state *dice, char *ret, size_t size);
enum { TABLE_OPTIONS_TEXT = 400 };
