/* settings.h: the settings that can change while the node runs.
 *
 * Every way to change one goes through setting_set: nodetool's endpoints and the dashboard alike.
 * A change lasts until the node stops, unless it is kept (kept_settings.h). Values are numbers in
 * the units of config.h; a boolean is 0 or 1, and a choice is its index.
 *
 * Thread: worker 0, after node_start.
 */
#pragma once
#include "config/config.h"

struct node;

#define SETTING_DAY_MS 86400000.0
#define SETTING_HUGE 0x1p50

/* X(id, name, highest value) */
#define SETTINGS(X)                                                                                \
    X(READ_TIMEOUT, "read_request_timeout", SETTING_DAY_MS)                                        \
    X(RANGE_TIMEOUT, "range_request_timeout", SETTING_DAY_MS)                                      \
    X(WRITE_TIMEOUT, "write_request_timeout", SETTING_DAY_MS)                                      \
    X(COUNTER_TIMEOUT, "counter_write_request_timeout", SETTING_DAY_MS)                            \
    X(CAS_TIMEOUT, "cas_contention_timeout", SETTING_DAY_MS)                                       \
    X(TRUNCATE_TIMEOUT, "truncate_request_timeout", SETTING_DAY_MS)                                \
    X(SLOW_QUERY_TIMEOUT, "slow_query_log_timeout", SETTING_DAY_MS)                                \
    X(COMPACTORS, "concurrent_compactors", 256)                                                    \
    X(COMPACTION_RATE, "compaction_throughput", SETTING_HUGE)                                      \
    X(STREAM_RATE, "stream_throughput_outbound", SETTING_HUGE)                                     \
    X(INTER_DC_STREAM_RATE, "inter_dc_stream_throughput_outbound", SETTING_HUGE)                   \
    X(HINTS, "hinted_handoff_enabled", 1)                                                          \
    X(HINTS_PAUSED, "hinted_handoff_paused", 1)                                                    \
    X(HINT_WINDOW, "max_hint_window", INT32_MAX)                                                   \
    X(HINT_THROTTLE, "hinted_handoff_throttle", SETTING_HUGE)                                      \
    X(AUTO_REPAIR, "auto_repair.enabled", 1)                                                       \
    X(AUTO_REPAIR_CHECK, "auto_repair.repair_check_interval", 3650 * SETTING_DAY_MS)               \
    X(AUTO_REPAIR_INTERVAL, "auto_repair.max_repair_interval", 3650 * SETTING_DAY_MS)              \
    X(AUTO_REPAIR_SHARE, "auto_repair.core_share", 1)                                              \
    X(DEFAULT_RF, "default_keyspace_rf", 1024)                                                     \
    X(REPLICATION_CHANGE, "auto_replication_change", 1)                                            \
    X(PERMISSIONS_VALIDITY, "permissions_validity", SETTING_DAY_MS)                                \
    X(PERMISSIONS_UPDATE_INTERVAL, "permissions_update_interval", SETTING_DAY_MS)                  \
    X(ROLES_VALIDITY, "roles_validity", SETTING_DAY_MS)                                            \
    X(ROLES_UPDATE_INTERVAL, "roles_update_interval", SETTING_DAY_MS)                              \
    X(CREDENTIALS_VALIDITY, "credentials_validity", SETTING_DAY_MS)                                \
    X(CREDENTIALS_CACHE_MAX_ENTRIES, "credentials_cache_max_entries", INT32_MAX)                   \
    X(KEY_CACHE_SIZE, "key_cache_size", SETTING_HUGE)                                              \
    X(ROW_CACHE_SIZE, "row_cache_size", SETTING_HUGE)                                              \
    X(KEY_CACHE_KEYS, "key_cache_keys_to_save", INT32_MAX)                                         \
    X(ROW_CACHE_KEYS, "row_cache_keys_to_save", INT32_MAX)                                         \
    X(BACKUPS, "incremental_backups", 1)                                                           \
    X(OLD_PROTOCOLS, "native_transport_allow_older_protocols", 1)                                  \
    X(RATE_LIMITING, "native_transport_rate_limiting_enabled", 1)                                  \
    X(REQUEST_RATE, "native_transport_max_requests_per_second", INT32_MAX)                         \
    X(DENYLIST, "partition_denylist_enabled", 1)                                                   \
    X(DENYLIST_READS, "denylist_reads_enabled", 1)                                                 \
    X(DENYLIST_RANGE_READS, "denylist_range_reads_enabled", 1)                                     \
    X(DENYLIST_WRITES, "denylist_writes_enabled", 1)                                               \
    X(DENYLIST_TABLE_KEYS, "denylist_max_keys_per_table", INT32_MAX)                               \
    X(DENYLIST_KEYS, "denylist_max_keys_total", INT32_MAX)                                         \
    X(TRACE_PROBABILITY, "trace_probability", 1)                                                   \
    X(LOG_LEVEL, "log_level", 3)

typedef enum setting {
#define X(id, name, highest) SETTING_##id,
    SETTINGS(X)
#undef X
        SETTINGS_N
} setting;

typedef struct settings settings;
settings *settings_new(const config *c);
settings *settings_free(settings *s);

const char *setting_name(setting s);
/* Returns SETTINGS_N if there is no such setting, or if it cannot change. */
setting setting_find(const char *name);
setting setting_find_timeout(const char *kind); /* by the names of coordinator/timeouts.h */
double setting_get(struct node *n, setting s);
/* The value that the configuration had when the node started. */
double setting_initial(struct node *n, setting s);
/* Parses a value that is written as in cassandra.yaml. Fails with ERR_INVALID. */
int setting_parse(setting s, const char *text, double *ret, err_info *err);
void setting_apply(struct node *n, setting s, double value);
/* Resets the setting to its value in the configuration. */
void setting_reset(struct node *n, setting s);
/* Calls setting_apply, and logs the change. */
void setting_set(struct node *n, setting s, double value);

/* Like config_next, but with the current value of each setting that has changed. */
bool settings_next(struct node *n, size_t *i, arena *a, config_setting *ret);
