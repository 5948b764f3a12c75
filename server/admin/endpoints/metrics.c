/* metrics.c: GET /metrics. Collects the figures, then writes each row of metrics.def. */
#include <math.h>
#include <stdlib.h>

#include "base/must.h"
#include "coordinator/maintenance/denylist_table.h"
#include "server/admin/endpoints/handlers.h"
#include "server/backup/backup.h"
#include "server/core/encryption.h"
#include "server/core/version.h"
#include "server/identity/services.h"
#include "server/inspect/metrics/exposition.h"
#include "server/inspect/metrics/figures.h"
#include "server/inspect/metrics/levels.h"
#include "server/listen/listen.h"
#include "server/observe/slow_queries.h"
#include "storage/maintenance/maintenance.h"
#include "storage/snapshot/snapshot.h"

typedef struct scraped_table {
    const char *labels;
    storage_table_stats stats;
    latency_histogram reads, writes;
    amount_histogram tombstones, sstables; /* per read */
    uint64_t slow_queries, snapshot_bytes, repairs_started, repairs_ended;
    table_repair repair;
    unsigned pending_compactions;
    int32_t gc_grace_s;
} scraped_table;

typedef struct scrape {
    exposition x;
    node *node;
    const ring *ring;
    node_figures figures;
    repair_figures repairs;
    backup_health backups;
    storage_table_stats tables_sum;
    amount_histogram tombstones, sstables; /* per read, of all tables */
    uint64_t running_compactions, clock_skew_us, resident_bytes, machine_bytes;
    unsigned n_levels;
    share_usage levels[1 + SHARE_LEVELS_MAX];
    unsigned n_tables;
    scraped_table *tables;
} scrape;

/* ---- collecting ---- */

static void co_fn collect_table(scrape *s, const table *t)
{
    storage *store = s->node->storage;
    storage_table_stats stats;
    storage_histograms h;
    storage_stats(store, &t->id, &stats);
    storage_get_histograms(store, &t->id, &h);
    amount_histogram_add(&s->tombstones, &h.read_tombstones, stats.tombstones_read);
    amount_histogram_add(&s->sstables, &h.read_files, stats.sstables_read);
    if (!s->tables)
        return;
    scraped_table *ret = &s->tables[s->n_tables++];
    ret->stats = stats;
    amount_histogram_add(&ret->tombstones, &h.read_tombstones, stats.tombstones_read);
    amount_histogram_add(&ret->sstables, &h.read_files, stats.sstables_read);
    ret->slow_queries = coordinator_slow_queries(s->node->coordinator, &t->id);
    ret->snapshot_bytes = snapshot_space_bytes(store, &t->id);
    estimated_histogram_merge(&h.read_us, &h.scan_us);
    ret->labels =
        expose_label(&s->x, expose_label(&s->x, "", "keyspace", t->keyspace), "table", t->name);
    ret->reads = latency_histogram_of(&h.read_us, ret->stats.read_us);
    ret->writes = latency_histogram_of(&h.write_us, ret->stats.write_us);
    ret->pending_compactions = storage_pending_compactions(store, &t->id);
    ret->gc_grace_s = t->options.gc_grace_s;
    ret->repairs_started =
        coordinator_repair_jobs(s->node->coordinator, &t->id, REPAIR_JOB_STARTED);
    ret->repairs_ended = coordinator_repair_jobs(s->node->coordinator, &t->id, REPAIR_JOB_ENDED);
    node_get_table_repair(s->node, t, &ret->repair);
}

static void co_fn collect_tables(scrape *s)
{
    schema *all = coordinator_schema(s->node->coordinator, s->node->home);
    if (s->node->config->table_metrics_enabled)
        s->tables = arena_array(s->x.arena, scraped_table, all->n_tables);
    for (unsigned i = 0; i < all->n_tables; i++) {
        if (!(all->tables[i]->flags & TABLE_VIRTUAL))
            collect_table(s, all->tables[i]);
        env_yield_if_due(s->node->home);
    }
    schema_unref(all);
}

static void co_fn collect(scrape *s)
{
    node *n = s->node;
    const compaction_status *running;
    clock_skew skew = {0};
    node_get_figures(n, &s->figures);
    storage_sum(n, &s->tables_sum);
    s->running_compactions = storage_list_compactions(n->storage, s->x.arena, &running);
    clock_skew_largest(n, s->ring, &skew);
    s->clock_skew_us = (uint64_t)llabs(skew.offset_us);
    memory_usage(&s->resident_bytes, &s->machine_bytes);
    node_get_repair_figures(n, &s->repairs);
    s->backups = backups_get_health(n->backups);
    s->n_levels = node_list_levels(n, n->home, s->x.arena, s->levels);
    snapshot_measure_space(n->storage);
    collect_tables(s);
}

/* ---- values that metrics.def derives ---- */

static double seconds(uint64_t us)
{
    return (double)us / 1e6;
}

static double seconds_of_ms(int64_t ms)
{
    return (double)ms / 1e3;
}

static double busy_seconds(const disk_figures *d)
{
    return d->has_busy_time ? seconds(d->busy_ms * 1000) : NAN;
}

static uint64_t all_errors(const node_figures *f)
{
    uint64_t sum = 0;
    for (client_error kind = 0; kind < CLIENT_ERROR_KINDS; kind++)
        sum += f->errors[kind];
    return sum;
}

static uint64_t refused_on_proxy_ports(const node *n)
{
    const balancers *b = listeners_balancers(n);
    return b ? balancers_refused(b) : 0;
}

static unsigned schema_disagreements(const ring *r)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        n += r->endpoints[i].alive &&
             !uuid_eq(r->endpoints[i].schema_version, r->endpoints[r->local].schema_version);
    return n;
}

/* ---- metrics with labels ---- */

static void put_ilion_requests_total(scrape *s)
{
    expose_value(&s->x, "protocol=\"cql\"", (double)s->figures.cql_requests);
    expose_value(&s->x, "protocol=\"thrift\"", (double)s->figures.thrift_requests);
}

/* Serial reads are among the reads, so the operations add up. */
static const char *const operation_labels[REQUEST_KINDS] = {
    [REQUEST_READ] = "operation=\"read\"",
    [REQUEST_SCAN] = "operation=\"range\"",
    [REQUEST_WRITE] = "operation=\"write\"",
    [REQUEST_CAS] = "operation=\"cas_write\"",
    [REQUEST_TRANSACTION] = "operation=\"transaction\""};

/* Exposes a histogram of request latencies for each operation. */
static void put_ilion_request_latency_seconds(scrape *s)
{
    for (request_kind kind = 0; kind < REQUEST_KINDS; kind++) {
        latency_histogram h =
            latency_histogram_of(&s->figures.latency_us[kind], s->figures.latency_sum_us[kind]);
        if (operation_labels[kind])
            expose_latencies(&s->x, operation_labels[kind], &h);
    }
}

/* Exposes the number of failed requests for each operation and cause. */
static void put_ilion_request_failures_total(scrape *s)
{
    static const char *const causes[FAILURE_CAUSES] = {[CAUSE_TIMEOUT] = "timeout",
                                                       [CAUSE_UNAVAILABLE] = "unavailable",
                                                       [CAUSE_REPLICA_FAILURE] = "replica_failure"};
    for (request_kind kind = 0; kind < REQUEST_KINDS; kind++)
        for (failure_cause cause = 0; operation_labels[kind] && cause < FAILURE_CAUSES; cause++)
            expose_value(&s->x, expose_label(&s->x, operation_labels[kind], "cause", causes[cause]),
                         (double)coordinator_failures(s->node->coordinator, kind, cause));
}

static void put_ilion_transactions_total(scrape *s)
{
    static const char *const names[] = {[TRANSACTION_APPLIED] = "applied",
                                        [TRANSACTION_READ_ONLY] = "read_only",
                                        [TRANSACTION_FAILED] = "failed",
                                        [TRANSACTION_UNKNOWN] = "unknown"};
    for (transaction_event event = 0; event < ARRAY_LEN(names); event++)
        expose_value(&s->x, expose_label(&s->x, "", "outcome", names[event]),
                     (double)coordinator_transactions(s->node->coordinator, event));
}

static void put_ilion_client_errors_total(scrape *s)
{
    for (client_error kind = 0; kind < CLIENT_ERROR_KINDS; kind++)
        expose_value(&s->x, expose_label(&s->x, "", "kind", client_error_name(kind)),
                     (double)s->figures.errors[kind]);
}

static void put_ilion_rate_limited_requests_total(scrape *s)
{
    const coordinator *c = s->node->coordinator;
    expose_value(&s->x, "operation=\"read\"", (double)coordinator_rate_limited(c, RATE_READS));
    expose_value(&s->x, "operation=\"write\"", (double)coordinator_rate_limited(c, RATE_WRITES));
}

static const char *level_label(scrape *s, const share_usage *u)
{
    return expose_label(&s->x, "", "service_level", u->name);
}

static void put_ilion_service_level_shares(scrape *s)
{
    for (const share_usage *u = s->levels; u < s->levels + s->n_levels; u++)
        expose_value(&s->x, level_label(s, u), u->shares);
}

static void put_ilion_service_level_requests_total(scrape *s)
{
    for (const share_usage *u = s->levels; u < s->levels + s->n_levels; u++)
        expose_value(&s->x, level_label(s, u), (double)u->requests);
}

static void put_ilion_service_level_request_seconds_total(scrape *s)
{
    for (const share_usage *u = s->levels; u < s->levels + s->n_levels; u++)
        expose_value(&s->x, level_label(s, u), seconds(u->request_ns / 1000));
}

static void put_ilion_service_level_long_work_seconds_total(scrape *s)
{
    for (const share_usage *u = s->levels; u < s->levels + s->n_levels; u++)
        expose_value(&s->x, level_label(s, u), seconds(u->long_work_ns / 1000));
}

static void put_level_delay(scrape *s, const share_usage *u, const char *cause, uint64_t ns)
{
    expose_value(&s->x, expose_label(&s->x, level_label(s, u), "cause", cause), seconds(ns / 1000));
}

static void put_ilion_service_level_delay_seconds_total(scrape *s)
{
    for (const share_usage *u = s->levels; u < s->levels + s->n_levels; u++) {
        put_level_delay(s, u, "queue", u->queued_ns);
        put_level_delay(s, u, "shares", u->slowed_ns);
        put_level_delay(s, u, "rate", u->paused_ns);
    }
}

/* Exposes the number of requests that the denylist has refused, for each kind of request. */
static void put_ilion_denylist_refusals_total(scrape *s)
{
    const coordinator *c = s->node->coordinator;
    expose_value(&s->x, "operation=\"read\"", (double)denylist_refusals(c, DENIED_READ));
    expose_value(&s->x, "operation=\"range\"", (double)denylist_refusals(c, DENIED_RANGE_READ));
    expose_value(&s->x, "operation=\"write\"", (double)denylist_refusals(c, DENIED_WRITE));
}

static const char *const class_labels[MESSAGE_CLASSES] = {[MESSAGE_LARGE] = "class=\"large\"",
                                                          [MESSAGE_SMALL] = "class=\"small\"",
                                                          [MESSAGE_GOSSIP] = "class=\"gossip\""};

/* Exposes the number of waiting internode requests of each class, which nodetool netstats shows as
 * Pending. */
static void put_ilion_internode_pending_messages(scrape *s)
{
    for (message_class c = 0; c < MESSAGE_CLASSES; c++)
        expose_value(&s->x, class_labels[c], (double)s->figures.messages.requests[c].waiting);
}

/* Exposes the number of dropped internode messages of each class, which nodetool netstats shows as
 * Dropped. */
static void put_ilion_internode_dropped_by_class_total(scrape *s)
{
    const messaging_stats *m = &s->figures.messages;
    for (message_class c = 0; c < MESSAGE_CLASSES; c++)
        expose_value(&s->x, class_labels[c],
                     (double)(m->requests[c].dropped + m->replies[c].dropped));
}

static void put_ilion_storage_tombstones_per_read(scrape *s)
{
    expose_amounts(&s->x, "", &s->tombstones);
}

static void put_ilion_storage_sstables_per_read(scrape *s)
{
    expose_amounts(&s->x, "", &s->sstables);
}

static void put_disks(scrape *s, double data, double commitlog)
{
    expose_value(&s->x, "directory=\"data\"", s->figures.data_disk.total_bytes ? data : NAN);
    expose_value(&s->x, "directory=\"commitlog\"",
                 s->figures.commitlog_disk.total_bytes ? commitlog : NAN);
}

static void put_ilion_disk_size_bytes(scrape *s)
{
    const node_figures *f = &s->figures;
    put_disks(s, (double)f->data_disk.total_bytes, (double)f->commitlog_disk.total_bytes);
}

static void put_ilion_disk_free_bytes(scrape *s)
{
    const node_figures *f = &s->figures;
    put_disks(s, (double)f->data_disk.free_bytes, (double)f->commitlog_disk.free_bytes);
}

static void put_ilion_disk_busy_seconds_total(scrape *s)
{
    put_disks(s, busy_seconds(&s->figures.data_disk), busy_seconds(&s->figures.commitlog_disk));
}

static void put_ilion_certificate_expiry_time_seconds(scrape *s)
{
    static const char *const kinds[] = {[CERTIFICATE_OWN] = "own",
                                        [CERTIFICATE_CHAIN] = "chain",
                                        [CERTIFICATE_TRUSTED] = "trusted"};
    const node_certificates all = encryption_list_certificates(s->node, s->x.arena);
    for (unsigned i = 0; i < all.n; i++) {
        const certificate *c = all.at[i].is;
        const char *labels = expose_label(&s->x, "", "use", all.at[i].use);
        labels = expose_label(&s->x, labels, "kind", kinds[c->kind]);
        labels = expose_label(&s->x, labels, "subject", c->subject);
        labels = expose_label(&s->x, labels, "serial", c->serial);
        expose_value(&s->x, labels, (double)c->expires_s);
    }
}

static void put_ilion_identity_service_failing(scrape *s)
{
    const service_statuses all = identity_services_list(s->node, s->x.arena);
    for (unsigned i = 0; i < all.n; i++) {
        const service_status *x = &all.at[i];
        const char *service = expose_label(&s->x, "", "service", x->is_directory ? "ldap" : "jwt");
        expose_value(&s->x, expose_label(&s->x, service, "name", x->name), x->failure != NULL);
    }
}

static void put_ilion_build_info(scrape *s)
{
    const char *release = expose_label(&s->x, "", "release_version", s->node->info.release_version);
    expose_value(&s->x, expose_label(&s->x, release, "version", ILION_VERSION), 1);
}

static void put_ilion_node_info(scrape *s)
{
    const endpoint *self = &s->ring->endpoints[s->ring->local];
    char id[UUID_TEXT];
    const char *labels = expose_label(&s->x, "", "cluster_name", s->node->config->cluster_name);
    labels = expose_label(&s->x, labels, "datacenter", self->dc);
    labels = expose_label(&s->x, labels, "rack", self->rack);
    labels = expose_label(&s->x, labels, "address", self->address);
    labels = expose_label(&s->x, labels, "host_id", uuid_format(s->node->host_id, id));
    expose_value(&s->x, labels, 1);
}

static void co_fn put_ilion_table_latency_seconds(scrape *s)
{
    for (unsigned i = 0; i < s->n_tables; i++) {
        const scraped_table *t = &s->tables[i];
        if (t->reads.count)
            expose_latencies(&s->x, expose_label(&s->x, t->labels, "operation", "read"), &t->reads);
        if (t->writes.count)
            expose_latencies(&s->x, expose_label(&s->x, t->labels, "operation", "write"),
                             &t->writes);
        env_yield_if_due(s->node->home);
    }
}

static void co_fn put_table_amounts(scrape *s, const scraped_table *t, const amount_histogram *h)
{
    if (h->count)
        expose_amounts(&s->x, t->labels, h);
    env_yield_if_due(s->node->home);
}

static void co_fn put_ilion_table_tombstones_per_read(scrape *s)
{
    for (unsigned i = 0; i < s->n_tables; i++)
        put_table_amounts(s, &s->tables[i], &s->tables[i].tombstones);
}

static void co_fn put_ilion_table_sstables_per_read(scrape *s)
{
    for (unsigned i = 0; i < s->n_tables; i++)
        put_table_amounts(s, &s->tables[i], &s->tables[i].sstables);
}

/* ---- the table ---- */

#define SECTION(title)
#define LABELED(name, type, labels, help)
#define NODE(name, type, value, help)                                                              \
    static void put_##name(scrape *s)                                                              \
    {                                                                                              \
        expose_value(&s->x, "", (double)(value));                                                  \
    }
#define TABLE(name, type, value, help)                                                             \
    static void put_##name(scrape *s)                                                              \
    {                                                                                              \
        for (unsigned i = 0; i < s->n_tables; i++) {                                               \
            const scraped_table *t = &s->tables[i];                                                \
            expose_value(&s->x, t->labels, (double)(value));                                       \
        }                                                                                          \
    }
#include "server/inspect/metrics/metrics.def"
#undef LABELED
#undef NODE
#undef TABLE

static const struct {
    const char *name, *type, *help;
    void co_fn (*put)(scrape *s);
} metrics[] = {
#define NODE(name, type, value, help) {#name, #type, help, put_##name},
#define LABELED NODE
#define TABLE NODE
#include "server/inspect/metrics/metrics.def"
};

int co_fn admin_metrics(admin_request *q)
{
    node *n = q->node;
    scrape s = {.x = {&q->text, &q->arena}, .node = n, .ring = request_ring(q)};
    collect(&s);
    for (size_t i = 0; i < ARRAY_LEN(metrics); i++) {
        size_t start = q->text.n;
        expose_metric(&s.x, metrics[i].name, metrics[i].type, metrics[i].help);
        size_t samples = q->text.n;
        metrics[i].put(&s);
        if (q->text.n == samples) /* no samples: drop the header */
            q->text.n = start;
        env_yield_if_due(n->home);
    }
    q->text_type = "text/plain; version=0.0.4; charset=utf-8";
    return 0;
}
