/* guardrails.h: the guardrails by which an operator refuses statements or warns clients.
 *
 * Owner:  the node. A set is immutable and lives as long as the node; a change makes a new one.
 * Errors: ERR_INVALID "Guardrail tables violated: ...", as Cassandra 4.1 says it.
 */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* X(name, Cassandra's name, warning, refusal): limits on a count or a size. In the messages, $1 is
 * the subject, $2 the value and $3 the limit. */
#define GUARD_LIMITS(X)                                                                            \
    X(KEYSPACES, "keyspaces",                                                                      \
      "Creating keyspace $1, current number of keyspaces $2 exceeds warning threshold of $3.",     \
      "Cannot have more than $3 keyspaces, aborting the creation of keyspace $1")                  \
    X(TABLES, "tables",                                                                            \
      "Creating table $1, current number of tables $2 exceeds warning threshold of $3.",           \
      "Cannot have more than $3 tables, aborting the creation of table $1")                        \
    X(COLUMNS, "columns_per_table",                                                                \
      "The table $1 has $2 columns, this exceeds the warning threshold of $3.",                    \
      "Tables cannot have more than $3 columns, but $2 provided for table $1")                     \
    X(INDEXES, "secondary_indexes_per_table",                                                      \
      "Creating secondary index $1, current number of indexes $2 exceeds warning threshold of "    \
      "$3.",                                                                                       \
      "Tables cannot have more than $3 secondary indexes, aborting the creation of secondary "     \
      "index "                                                                                     \
      "$1")                                                                                        \
    X(VIEWS, "materialized_views_per_table",                                                       \
      "Creating materialized view $1, current number of views $2 exceeds warning threshold of "    \
      "$3.",                                                                                       \
      "Tables cannot have more than $3 materialized views, aborting the creation of materialized " \
      "view $1")                                                                                   \
    X(FIELDS, "fields_per_udt",                                                                    \
      "The user type $1 has $2 columns, this exceeds the warning threshold of $3.",                \
      "User types cannot have more than $3 columns, but $2 provided for user type $1.")            \
    X(DIMENSIONS, "vector_dimensions",                                                             \
      "$1 has a vector of $2 dimensions, this exceeds the warning threshold of $3.",               \
      "$1 has a vector of $2 dimensions, this exceeds the failure threshold of $3.")               \
    X(PAGE_SIZE, "page_size",                                                                      \
      "Query for table $1 with page size $2 exceeds warning threshold of $3.",                     \
      "Aborting query for table $1, page size $2 exceeds fail threshold of $3.")                   \
    X(KEYS_IN_SELECT, "partition_keys_in_select",                                                  \
      "Query with partition keys in IN clause on table $1, with number of partition keys $2 "      \
      "exceeds warning threshold of $3.",                                                          \
      "Aborting query with partition keys in IN clause on table $1, number of partition keys $2 "  \
      "exceeds fail threshold of $3.")                                                             \
    X(IN_PRODUCT, "in_select_cartesian_product",                                                   \
      "The cartesian product of the IN restrictions on $1 produces $2 values, this exceeds "       \
      "warning threshold of $3.",                                                                  \
      "Aborting query because the cartesian product of the IN restrictions on $1 produces $2 "     \
      "values, this exceeds fail threshold of $3.")                                                \
    X(ITEMS, "items_per_collection",                                                               \
      "Detected collection $1 with $2 items, this exceeds the warning threshold of $3.",           \
      "Detected collection $1 with $2 items, this exceeds the failure threshold of $3.")           \
    X(COLLECTION_BYTES, "collection_size",                                                         \
      "Detected collection $1 of size $2, this exceeds the warning threshold of $3.",              \
      "Detected collection $1 of size $2, this exceeds the failure threshold of $3.")              \
    X(VALUE_BYTES, "column_value_size",                                                            \
      "Value of column '$1' has size $2, this exceeds the warning threshold of $3.",               \
      "Value of column '$1' has size $2, this exceeds the failure threshold of $3.")               \
    X(NEWEST_WRITE, "maximum_timestamp",                                                           \
      "The modification to table $1 has a timestamp $2 after the maximum allowable warning "       \
      "threshold $3. Timestamps too far in the future can lead to data that can't be easily "      \
      "overwritten",                                                                               \
      "The modification to table $1 has a timestamp $2 after the maximum allowable failure "       \
      "threshold $3. Timestamps too far in the future can lead to data that can't be easily "      \
      "overwritten")                                                                               \
    X(OLDEST_WRITE, "minimum_timestamp",                                                           \
      "The modification to table $1 has a timestamp $2 before the minimum allowable warning "      \
      "threshold $3. Timestamps too far in the past can cause writes can be unexpectedly lost",    \
      "The modification to table $1 has a timestamp $2 before the minimum allowable failure "      \
      "threshold $3. Timestamps too far in the past can cause writes can be unexpectedly lost")    \
    X(MOST_COPIES, "maximum_replication_factor",                                                   \
      "The keyspace $1 has a replication factor of $2, above the warning threshold of $3.",        \
      "The keyspace $1 has a replication factor of $2, above the failure threshold of $3.")        \
    X(LEAST_COPIES, "minimum_replication_factor",                                                  \
      "The keyspace $1 has a replication factor of $2, below the warning threshold of $3.",        \
      "The keyspace $1 has a replication factor of $2, below the failure threshold of $3.")

/* X(name, Cassandra's name, description of the forbidden feature) */
#define GUARD_FEATURES(X)                                                                          \
    X(FILTERING, "allow_filtering", "Querying with ALLOW FILTERING")                               \
    X(TIMESTAMPS, "user_timestamps", "User provided timestamps (USING TIMESTAMP)")                 \
    X(GROUP_BY, "group_by", "GROUP BY functionality")                                              \
    X(DROP_TABLE, "drop_truncate_table_enabled", "DROP and TRUNCATE TABLE functionality")          \
    X(DROP_KEYSPACE, "drop_keyspace_enabled", "DROP KEYSPACE functionality")                       \
    X(ALTER_TABLE, "alter_table", "User access to ALTER TABLE statement for column mutability")    \
    X(CREATE_INDEX, "secondary_indexes", "Creating secondary indexes")                             \
    X(COMPACT_TABLES, "compact_tables", "Creation of new COMPACT STORAGE tables")                  \
    X(UNCOMPRESSED, "uncompressed_tables_enabled", "Uncompressed table")                           \
    X(VECTORS, "vector_type_enabled", "usage of the vector type")                                  \
    X(READ_LISTS, "read_before_write_list_operations",                                             \
      "List operation requiring read before write")                                                \
    X(SIMPLE_STRATEGY, "simplestrategy", "SimpleStrategy")                                         \
    X(ENDLESS_WINDOWS, "zero_ttl_on_twcs",                                                         \
      "0 default_time_to_live on a table with TimeWindowCompactionStrategy compaction strategy")   \
    X(SCATTERED_INDEX, "non_partition_restricted_index_query_enabled",                             \
      "Non-partition key restricted query")

typedef enum guard_limit {
#define X(name, ...) GUARD_##name,
    GUARD_LIMITS(X)
#undef X
        GUARD_LIMIT_COUNT
} guard_limit;

typedef enum guard_feature {
#define X(name, ...) GUARD_##name,
    GUARD_FEATURES(X)
#undef X
        GUARD_FEATURE_COUNT
} guard_feature;

typedef struct guard_words {
    const char *const *p;
    unsigned n;
} guard_words;

typedef struct guardrails {
    struct guard_range {
        /* A value of 0 or less means no limit. Limits on timestamps are in microseconds from
         * now. */
        int64_t warn, fail;
    } limits[GUARD_LIMIT_COUNT];
    /* Limits on stored data. The node checks these; statements do not. */
    struct guard_range partition_bytes, partition_tombstones, disk_percent;
    int64_t max_disk_bytes;
    bool forbidden[GUARD_FEATURE_COUNT];
    bool windows_warned;  /* ENDLESS_WINDOWS */
    bool use_forbidden;   /* the statement USE */
    bool views_forbidden; /* CREATE MATERIALIZED VIEW */
    /* Whether writes are checked against the disk usage that replicas report. */
    bool disks;
    guard_words properties_warned, properties_disallowed; /* of tables */
    /* Names of consistency levels. */
    guard_words reads_warned, reads_disallowed, writes_warned, writes_disallowed;
} guardrails;
