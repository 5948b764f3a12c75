/* statistics.h: what a reader needs of Statistics.db: the partitioner, and from format ma on the
 * header without which Data.db cannot be parsed.
 *
 * Owner:  the arena. Errors: in the data_file.
 */
#pragma once
#include "storage/cassandra/data_file.h"

typedef struct stored_type {
    const type *type;
    bool desc;
    bool has_date_type; /* it uses DateType, which `type` calls timestamp */
    int size;           /* of values that are written without a length; else -1 */
} stored_type;

typedef struct stored_column {
    bytes name;
    stored_type as;
} stored_column;

typedef struct stored_columns {
    unsigned n;
    stored_column *p;
} stored_columns;

typedef struct statistics {
    const char *partitioner; /* the class; NULL: a 2.x file without Statistics.db */
    uint64_t timestamp_base;
    uint32_t time_base, ttl_base;
    stored_type key;
    stored_columns clustering, statics, regulars; /* clustering columns have no names */
} statistics;

/* Whether a class is DateType or has it as a part. Unlike timestamp, it sorts as unsigned bytes. */
bool class_has_date_type(bytes class_name);

void statistics_read(data_file *d, arena *a, statistics *ret);
