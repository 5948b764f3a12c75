#include "server/operations/settings.h"

#include <stdlib.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/hints/hints.h"
#include "coordinator/maintenance/denylist_table.h"
#include "coordinator/repair/repair.h"
#include "coordinator/stream/stream.h"
#include "coordinator/timeouts.h"
#include "server/clients/admission.h"
#include "server/clients/guardrails.h"
#include "server/clients/logins.h"
#include "server/core/node.h"
#include "server/observe/audit/audit.h"
#include "server/observe/slow_queries.h"
#include "server/observe/tracing.h"
#include "storage/maintenance/maintenance.h"
#include "storage/read/caches.h"
#include "storage/storage.h"

static const struct {
    const char *name;
    double highest;
} rows[] = {
#define X(id, name, highest) {name, highest},
    SETTINGS(X)
#undef X
};

/* The value of a setting before its first change. */
typedef struct setting_origin {
    bool known;
    double value;
} setting_origin;

struct settings {
    setting_origin origins[SETTINGS_N];
    config auth; /* a shallow copy, with the current settings of the auth caches */
    bool limits_rate;
    int64_t requests_per_second; /* remembered while rate limiting is off */
};

settings *settings_new(const config *c)
{
    settings *s = xzalloc(sizeof *s);
    s->auth = *c;
    s->limits_rate = c->native_transport_rate_limiting_enabled;
    s->requests_per_second = c->native_transport_max_requests_per_second;
    return s;
}

settings *settings_free(settings *s)
{
    free(s);
    return NULL;
}

static const char *const timeout_kinds[] = {
    [SETTING_READ_TIMEOUT] = "read",         [SETTING_RANGE_TIMEOUT] = "range",
    [SETTING_WRITE_TIMEOUT] = "write",       [SETTING_COUNTER_TIMEOUT] = "counterwrite",
    [SETTING_CAS_TIMEOUT] = "cascontention", [SETTING_TRUNCATE_TIMEOUT] = "truncate"};

const char *setting_name(setting s)
{
    return rows[s].name;
}

setting setting_find(const char *name)
{
    setting s = 0;
    while (s < SETTINGS_N && strcmp(rows[s].name, name) != 0)
        s++;
    return s;
}

setting setting_find_timeout(const char *kind)
{
    for (setting s = 0; s < ARRAY_LEN(timeout_kinds); s++)
        if (strcasecmp(timeout_kinds[s], kind) == 0)
            return s;
    return SETTINGS_N;
}

/* ---- where each value lives ---- */

static cache_kind cache_of(setting s)
{
    return s == SETTING_KEY_CACHE_SIZE || s == SETTING_KEY_CACHE_KEYS ? CACHE_KEYS : CACHE_ROWS;
}

static stream_limit stream_limit_of(setting s)
{
    return s == SETTING_STREAM_RATE ? STREAM_LIMIT_ALL : STREAM_LIMIT_OTHER_DCS;
}

/* Returns the kind of request that one of the denylist's three switches controls. */
static denied_kind denied_kind_of(setting s)
{
    return s == SETTING_DENYLIST_READS    ? DENIED_READ
           : s == SETTING_DENYLIST_WRITES ? DENIED_WRITE
                                          : DENIED_RANGE_READ;
}

/* The factor that a new keyspace gets in this node's data center. */
static int default_factor(node *n)
{
    ring *r = coordinator_ring(n->coordinator, n->home);
    const unsigned nodes = ring_count_nodes(r, r->endpoints[r->local].dc);
    ring_unref(r);
    return cql_keyspace_factor(n->cql, nodes);
}

/* NULL: it is no setting of the auth caches. */
static int64_t *auth_field_of(node *n, setting s)
{
    config *c = &n->settings->auth;
    int64_t *const fields[SETTINGS_N] = {
        [SETTING_PERMISSIONS_VALIDITY] = &c->permissions_validity_ms,
        [SETTING_PERMISSIONS_UPDATE_INTERVAL] = &c->permissions_update_interval_ms,
        [SETTING_ROLES_VALIDITY] = &c->roles_validity_ms,
        [SETTING_ROLES_UPDATE_INTERVAL] = &c->roles_update_interval_ms,
        [SETTING_CREDENTIALS_VALIDITY] = &c->credentials_validity_ms,
        [SETTING_CREDENTIALS_CACHE_MAX_ENTRIES] = &c->credentials_cache_max_entries};
    return fields[s];
}

double setting_get(node *n, setting s)
{
    const int64_t *field = auth_field_of(n, s);
    if (field)
        return *field == CONFIG_AUTO ? 0 : (double)*field;
    hints_settings hints = hints_get(coordinator_hints(n->coordinator));
    cache_figures cache;
    switch (s) {
    case SETTING_SLOW_QUERY_TIMEOUT:
        return (double)slow_queries_timeout_ms(n->slow_queries);
    case SETTING_COMPACTORS:
        return storage_concurrent_compactions(n->storage);
    case SETTING_COMPACTION_RATE:
        return (double)storage_compaction_throughput(n->storage);
    case SETTING_STREAM_RATE:
    case SETTING_INTER_DC_STREAM_RATE:
        return (double)coordinator_stream_limit(n->coordinator, stream_limit_of(s));
    case SETTING_HINTS:
        return hints.enabled;
    case SETTING_HINTS_PAUSED:
        return hints.paused;
    case SETTING_HINT_WINDOW:
        return (double)hints.window_ms;
    case SETTING_HINT_THROTTLE:
        return (double)hints.throttle_bytes_per_s;
    case SETTING_AUTO_REPAIR:
        return repair_automatic_options(n->coordinator).enabled;
    case SETTING_AUTO_REPAIR_CHECK:
        return (double)repair_automatic_options(n->coordinator).check_us / 1000;
    case SETTING_AUTO_REPAIR_INTERVAL:
        return (double)repair_automatic_options(n->coordinator).interval_us / 1000;
    case SETTING_AUTO_REPAIR_SHARE:
        return 1.0 / (repair_automatic_options(n->coordinator).pause_factor + 1);
    case SETTING_DEFAULT_RF:
        return default_factor(n);
    case SETTING_REPLICATION_CHANGE:
        return cql_changes_replication(n->cql);
    case SETTING_KEY_CACHE_SIZE:
    case SETTING_ROW_CACHE_SIZE:
        storage_cache_figures(n->storage, cache_of(s), &cache);
        return (double)cache.capacity;
    case SETTING_KEY_CACHE_KEYS:
    case SETTING_ROW_CACHE_KEYS:
        return (double)storage_keys_to_save(n->storage, cache_of(s));
    case SETTING_BACKUPS:
        return storage_has_backups(n->storage);
    case SETTING_OLD_PROTOCOLS:
        return admission_allows_old_protocols(n->admission);
    case SETTING_RATE_LIMITING:
        return n->settings->limits_rate;
    case SETTING_REQUEST_RATE:
        return (double)n->settings->requests_per_second;
    case SETTING_DENYLIST:
        return denylist_get_options(n->coordinator)->enabled;
    case SETTING_DENYLIST_READS:
    case SETTING_DENYLIST_RANGE_READS:
    case SETTING_DENYLIST_WRITES:
        return denylist_get_options(n->coordinator)->denies[denied_kind_of(s)];
    case SETTING_DENYLIST_TABLE_KEYS:
        return denylist_get_options(n->coordinator)->max_keys_per_table;
    case SETTING_DENYLIST_KEYS:
        return denylist_get_options(n->coordinator)->max_keys_total;
    case SETTING_TRACE_PROBABILITY:
        return tracing_get_probability(n->tracing);
    case SETTING_LOG_LEVEL:
        return n->home->log ? (int)n->home->log->level : n->config->log_level;
    default:
        must(s < ARRAY_LEN(timeout_kinds));
        return (double)coordinator_timeout_us(n->coordinator, timeout_kinds[s]) / 1000;
    }
}

static void apply_to_hints(hints *h, setting s, int64_t v)
{
    hints_settings all = hints_get(h);
    if (s == SETTING_HINTS)
        all.enabled = v;
    else if (s == SETTING_HINTS_PAUSED)
        all.paused = v;
    else if (s == SETTING_HINT_WINDOW)
        all.window_ms = v;
    else
        all.throttle_bytes_per_s = (uint64_t)v;
    hints_set(h, &all);
}

static void apply_to_repair(coordinator *c, setting s, double value)
{
    auto_repair_options all = repair_automatic_options(c);
    if (s == SETTING_AUTO_REPAIR)
        all.enabled = value != 0;
    else if (s == SETTING_AUTO_REPAIR_CHECK)
        all.check_us = (int64_t)value * 1000;
    else if (s == SETTING_AUTO_REPAIR_INTERVAL)
        all.interval_us = (int64_t)value * 1000;
    else
        all.pause_factor = repair_pause_factor(value);
    repair_set_automatic_options(c, &all);
}

/* Turns the node's request rate limit on or off, or sets its requests per second. */
static void apply_to_rate(node *n, setting s, int64_t v)
{
    settings *all = n->settings;
    if (s == SETTING_RATE_LIMITING)
        all->limits_rate = v;
    else
        all->requests_per_second = v;
    token_bucket_set(&n->request_rate, n->home, all->limits_rate ? all->requests_per_second : 0);
}

/* Changes one of the denylist's options. */
static void apply_to_denylist(coordinator *c, setting s, int64_t v)
{
    denylist_options all = *denylist_get_options(c);
    if (s == SETTING_DENYLIST)
        all.enabled = v;
    else if (s == SETTING_DENYLIST_TABLE_KEYS)
        all.max_keys_per_table = (uint32_t)v;
    else if (s == SETTING_DENYLIST_KEYS)
        all.max_keys_total = (uint32_t)v;
    else
        all.denies[denied_kind_of(s)] = v;
    denylist_set_options(c, &all);
}

static void apply(node *n, setting s, double value)
{
    storage *st = n->storage;
    int64_t v = (int64_t)value, *field = auth_field_of(n, s);
    if (field) {
        *field = v;
        auth_params params = logins_configured(&n->settings->auth, n->n_workers);
        cql_set_auth_caches(n->cql, &params);
        return;
    }
    switch (s) {
    case SETTING_SLOW_QUERY_TIMEOUT:
        slow_queries_set_timeout(n->slow_queries, v);
        break;
    case SETTING_COMPACTORS:
        storage_limit_compactions(st, (unsigned)v, storage_compaction_throughput(st));
        break;
    case SETTING_COMPACTION_RATE:
        storage_set_compaction_limit_elastic(st, false);
        storage_limit_compactions(st, storage_concurrent_compactions(st), (uint64_t)v);
        break;
    case SETTING_STREAM_RATE:
    case SETTING_INTER_DC_STREAM_RATE:
        coordinator_limit_streams(n->coordinator, stream_limit_of(s), (uint64_t)v);
        break;
    case SETTING_HINTS:
    case SETTING_HINTS_PAUSED:
    case SETTING_HINT_WINDOW:
    case SETTING_HINT_THROTTLE:
        apply_to_hints(coordinator_hints(n->coordinator), s, v);
        break;
    case SETTING_AUTO_REPAIR:
    case SETTING_AUTO_REPAIR_CHECK:
    case SETTING_AUTO_REPAIR_INTERVAL:
    case SETTING_AUTO_REPAIR_SHARE:
        apply_to_repair(n->coordinator, s, value);
        break;
    case SETTING_DEFAULT_RF:
        cql_set_keyspace_factor(n->cql, (int)v);
        break;
    case SETTING_REPLICATION_CHANGE:
        cql_set_changes_replication(n->cql, v != 0);
        break;
    case SETTING_KEY_CACHE_SIZE:
    case SETTING_ROW_CACHE_SIZE:
        storage_set_cache_capacity(st, cache_of(s), (uint64_t)v);
        break;
    case SETTING_KEY_CACHE_KEYS:
    case SETTING_ROW_CACHE_KEYS:
        storage_set_keys_to_save(st, cache_of(s), (uint64_t)v);
        break;
    case SETTING_BACKUPS:
        storage_set_backups(st, v);
        break;
    case SETTING_OLD_PROTOCOLS:
        admission_allow_old_protocols(n->admission, v);
        break;
    case SETTING_RATE_LIMITING:
    case SETTING_REQUEST_RATE:
        apply_to_rate(n, s, v);
        break;
    case SETTING_DENYLIST:
    case SETTING_DENYLIST_READS:
    case SETTING_DENYLIST_RANGE_READS:
    case SETTING_DENYLIST_WRITES:
    case SETTING_DENYLIST_TABLE_KEYS:
    case SETTING_DENYLIST_KEYS:
        apply_to_denylist(n->coordinator, s, v);
        break;
    case SETTING_TRACE_PROBABILITY:
        tracing_set_probability(n->tracing, value);
        break;
    case SETTING_LOG_LEVEL:
        if (n->home->log)
            __atomic_store_n(&n->home->log->level, (log_level)v, __ATOMIC_RELAXED);
        break;
    default:
        must(s < ARRAY_LEN(timeout_kinds));
        coordinator_set_timeout(n->coordinator, timeout_kinds[s], v * 1000);
    }
}

/* ---- changes ---- */

double setting_initial(node *n, setting s)
{
    return n->settings->origins[s].known ? n->settings->origins[s].value : setting_get(n, s);
}

int setting_parse(setting s, const char *text, double *ret, err_info *err)
{
    return config_number_parse(rows[s].name, text, rows[s].highest, ret, err);
}

void setting_apply(node *n, setting s, double value)
{
    n->settings->origins[s] = (setting_origin){true, setting_initial(n, s)};
    apply(n, s, value);
}

void setting_reset(node *n, setting s)
{
    setting_apply(n, s, setting_initial(n, s));
    if (s == SETTING_COMPACTION_RATE)
        storage_set_compaction_limit_elastic(n->storage, n->config->compaction_limit_is_default);
    if (s == SETTING_DEFAULT_RF) /* without one in the file, it depends on the ring again */
        cql_set_keyspace_factor(n->cql, (int)n->config->default_keyspace_rf);
}

void setting_set(node *n, setting s, double value)
{
    arena a;
    arena_init(&a, 256);
    log_info(n->home->log, "Setting %s to %s until the next start", rows[s].name,
             config_number_text(rows[s].name, value, &a));
    setting_apply(n, s, value);
    arena_done(&a);
}

bool settings_next(node *n, size_t *i, arena *a, config_setting *ret)
{
    if (!config_next(guardrails_config(n), i, a, ret))
        return false;
    setting s = setting_find(ret->name);
    if (s == SETTING_DEFAULT_RF || (s < SETTINGS_N && setting_get(n, s) != setting_initial(n, s)))
        ret->value = config_number_text(ret->name, setting_get(n, s), a);
    else if (strcmp(ret->name, "audit_logging_options.enabled") == 0)
        ret->value = audit_is_enabled(n->audit) ? "true" : "false";
    else if (strcmp(ret->name, "seed_provider.parameters.seeds") == 0) /* as resolved now */
        ret->value = seeds_text(gossiper_seeds(n->gossiper), a);
    return true;
}
