/* survey.h: the largest and the most tombstone-laden partitions of a table.
 *
 * Each SSTable and memtable has its own lists (top_partitions.h), and a survey adds them up. So an
 * amount includes overwritten data that compaction has not removed yet, and lacks the parts of a
 * partition that are too small for the list of their file.
 *
 * The writer of an SSTable makes its lists. A file from before the start, or an imported one, is
 * read by the first survey that meets it. Beyond SURVEY_READ_BYTES for one survey, files are only
 * probed for large partitions. Memtables are read again, for at most a twentieth of the time.
 *
 * Thread: worker 0. Errors: none; what cannot be read is left out.
 */
#pragma once
#include "runtime/request.h"
#include "storage/core/options.h"
#include "storage/sstable/top_partitions.h"

enum { SURVEY_READ_BYTES = 256 << 20 };

typedef struct surveyed_partition {
    bytes key;       /* raw */
    uint64_t amount; /* bytes are counted before compression */
} surveyed_partition;

typedef struct table_survey {
    unsigned n[TOP_MEASURES];
    surveyed_partition by[TOP_MEASURES][TOP_PARTITIONS]; /* descending */
} table_survey;

/* Keys live in the request's arena. */
void co_fn storage_survey(storage *s, request *rq, const uuid *table, table_survey *ret);
/* Returns an upper bound for the size in bytes of the table's partitions. Reads nothing. */
uint64_t storage_partition_bound(storage *s, const uuid *table);
