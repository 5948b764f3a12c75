#include "tests/sim/everything/features/features.h"

#include <stdio.h>

#include "base/must.h"

const char *draw_table_options(random_state *dice, char *ret, size_t size)
{
    static const char *const compactions[] = {
        "'SizeTieredCompactionStrategy'", "'SizeTieredCompactionStrategy', 'min_threshold': 2",
        "'LeveledCompactionStrategy', 'sstable_size_in_mb': 1",
        "'TimeWindowCompactionStrategy', 'compaction_window_unit': 'MINUTES'",
        "'UnifiedCompactionStrategy'"};
    static const char *const compressions[] = {"'enabled': false", "'class': 'ZstdCompressor'",
                                               "'class': 'LZ4Compressor', 'chunk_length_in_kb': 4"};
    static const unsigned flush_periods_ms[] = {0, 0, 2000, 10000};
    const char *compaction = compactions[dice_below(dice, ARRAY_LEN(compactions))];
    const char *compression = compressions[dice_below(dice, ARRAY_LEN(compressions))];
    const char *cached_rows = dice_one_in(dice, 3) ? "ALL" : "NONE";
    snprintf(ret, size,
             "WITH compaction = {'class': %s} AND compression = {%s} AND caching = {'keys': 'ALL', "
             "'rows_per_partition': '%s'} AND memtable_flush_period_in_ms = %u",
             compaction, compression, cached_rows,
             flush_periods_ms[dice_below(dice, ARRAY_LEN(flush_periods_ms))]);
    return ret;
}
