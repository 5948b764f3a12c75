/* self_check.c: the symptoms of this node. docs/operate/latency.md lists the thresholds. */
#include <stdlib.h>

#include "base/unicode.h"
#include "coordinator/replicas/traffic.h"
#include "server/admin/monitor/certificate_check.h"
#include "server/admin/monitor/monitor.h"
#include "server/core/protections.h"
#include "server/identity/services.h"
#include "server/observe/statement_stats.h"
#include "storage/compaction/control.h"
#include "storage/maintenance/survey.h"

enum {
    KEYS_SENT = 4, /* of one table and kind */
    STATEMENTS_SENT = 32,
    STATEMENT_BYTES = 400,
    CLIENTS_SENT = 4,
    TABLE_SYMPTOMS_BYTES = 8 << 10, /* no further table is checked beyond this */
    SURVEY_WAIT_US = 150000,
    UNATTENDED_AGE_US = 60000000, /* of the checks that read data, while no caller waits */
};
enum { HOT_MIN = 50 * WINDOW_S, HOT_TABLE_PERCENT = 10, HOT_NODE_PERCENT = 2, HOT_FACTOR = 4 };
enum { CONTENTIONS_MIN = 30, CONTENTION_TABLE_PERCENT = 5 };
enum { PEER_SLOW_US = 10000, PEER_FACTOR = 4, PEER_RESPONSES_MIN = 3, STEADY_PERIODS = 3 };

/* ---- partitions ---- */

static recent_ranking rank(admin_request *q, const table *t, traffic_kind kind)
{
    return traffic_rank_partitions(q->node->coordinator, q->rq.env, &t->id, kind, &q->arena);
}

/* The requests to an ordinary partition of the table: the first that cannot have the share of a hot
 * one, or else the last. A table with only a few partitions in use has no ordinary one. */
static uint64_t ordinary_requests(const recent_ranking *r)
{
    const unsigned hot_max = 100 / HOT_TABLE_PERCENT;
    return r->n > KEYS_SENT ? r->at[r->n > hot_max ? hot_max : r->n - 1].total.count : 0;
}

/* A hot partition has many requests, and stands out from the table's other partitions. */
static void check_hot(admin_request *q, const table *t, traffic_kind kind, uint64_t of_node,
                      buf *out)
{
    recent_ranking r = rank(q, t, kind);
    uint64_t of_table = window_total(&r.all).count;
    uint64_t ordinary = ordinary_requests(&r);
    for (unsigned i = 0; i < r.n && i < KEYS_SENT; i++) {
        uint64_t n = r.at[i].total.count;
        if (n >= HOT_MIN && n >= HOT_FACTOR * ordinary && 100 * n >= HOT_TABLE_PERCENT * of_table &&
            100 * n >= HOT_NODE_PERCENT * of_node)
            symptom_encode(&(symptom){SYMPTOM_HOT, .table = t->id, .key = r.at[i].key,
                                      .hot = {n, of_table, kind == TRAFFIC_WRITES}},
                           out);
    }
}

/* The reads may go to many partitions, so the first symptom counts those of the whole table. */
static void check_tombstones(admin_request *q, const table *t, buf *out)
{
    recent_ranking r = rank(q, t, TRAFFIC_TOMBSTONE_READS);
    event_sum all = window_total(&r.all);
    for (unsigned i = 0; all.count >= TOMBSTONE_READS_MIN && i < r.n && i < KEYS_SENT; i++) {
        event_sum sum = i ? r.at[i].total : all;
        symptom_encode(&(symptom){SYMPTOM_TOMBSTONES, .table = t->id, .key = r.at[i].key,
                                  .tombstones = {sum.amount, sum.count}},
                       out);
    }
}

/* Partitions that share a lock also wait for each other, but no single one of them does often. */
static void check_contention(admin_request *q, const table *t, buf *out)
{
    recent_ranking r = rank(q, t, TRAFFIC_CONTENTIONS);
    uint64_t of_table = window_total(&r.all).count;
    for (unsigned i = 0; i < r.n && i < KEYS_SENT; i++) {
        uint64_t n = r.at[i].total.count;
        if (n >= CONTENTIONS_MIN && 100 * n >= CONTENTION_TABLE_PERCENT * of_table)
            symptom_encode(&(symptom){SYMPTOM_CONTENTION, .table = t->id, .key = r.at[i].key,
                                      .contention = {n}},
                           out);
    }
}

/* Reports a table's compaction backlog. An elastic throughput limit does not apply during a
 * backlog, so it is reported as 0. */
static void check_compaction(storage *s, const table *t, buf *out)
{
    unsigned waiting = storage_compaction_backlog(s, &t->id);
    uint64_t limit = storage_compaction_limit_is_elastic(s) ? 0 : storage_compaction_throughput(s);
    if (waiting)
        symptom_encode(
            &(symptom){SYMPTOM_COMPACTION, .table = t->id,
                       .compaction = {waiting, storage_compaction_enabled(s, &t->id), limit}},
            out);
}

static void co_fn check_tables(admin_request *q, const schema *s, buf *out)
{
    uint64_t of_node = traffic_requests(q->node->coordinator, q->rq.env);
    for (unsigned i = 0; i < s->n_tables && out->n < TABLE_SYMPTOMS_BYTES; i++) {
        const table *t = s->tables[i];
        if (coordinator_is_expendable(q->node->coordinator, t->keyspace))
            continue;
        check_hot(q, t, TRAFFIC_READS, of_node, out);
        check_hot(q, t, TRAFFIC_WRITES, of_node, out);
        check_tombstones(q, t, out);
        check_contention(q, t, out);
        check_compaction(q->node->storage, t, out);
        env_yield_if_due(q->rq.env);
    }
}

/* ---- huge partitions ---- */

static void co_fn survey_table(admin_request *q, const table *t, buf *out)
{
    int64_t threshold = q->node->guardrails->partition_bytes.warn;
    table_survey found;
    if (threshold <= 0 || storage_partition_bound(q->node->storage, &t->id) <= (uint64_t)threshold)
        return;
    storage_survey(q->node->storage, &q->rq, &t->id, &found);
    for (unsigned i = 0; i < found.n[TOP_BYTES] && i < KEYS_SENT; i++) {
        const surveyed_partition *p = &found.by[TOP_BYTES][i];
        if (p->amount > (uint64_t)threshold)
            symptom_encode(&(symptom){SYMPTOM_HUGE, .table = t->id,
                                      .key = p->key.n > RECENT_KEY_BYTES ? BYTES_NULL : p->key,
                                      .huge = {p->amount, (uint64_t)threshold}},
                           out);
    }
}

static void co_fn survey_tables(void *arg)
{
    monitor *m = arg;
    admin_request q;
    buf found = {0};
    request_init(&q, m->admin);
    const schema *s = request_schema(&q);
    for (unsigned i = 0; i < s->n_tables && found.n < TABLE_SYMPTOMS_BYTES && !m->admin->stopping;
         i++)
        if (!coordinator_is_expendable(q.node->coordinator, s->tables[i]->keyspace))
            survey_table(&q, s->tables[i], &found);
    request_done(&q);
    buf_done(&m->huge_partitions);
    m->huge_partitions = found;
}

/* A survey may read for seconds. Then this report has the result of the one before. */
static void co_fn check_huge(monitor *m, int64_t max_age_us, buf *out)
{
    int64_t now_us = env_mono_us(m->admin->home);
    if (!background_is_running(&m->survey) && !m->admin->stopping &&
        now_us - m->surveyed_us >= max_age_us) {
        m->surveyed_us = now_us;
        background_spawn(&m->survey, survey_tables, m);
        background_join_until(&m->survey, now_us + SURVEY_WAIT_US);
    }
    buf_bytes(out, buf_view(&m->huge_partitions));
}

/* ---- statements, clients and peers ---- */

static int recently_longer_first(const void *a, const void *b)
{
    const statement_figures *x = *(statement_figures *const *)a,
                            *y = *(statement_figures *const *)b;
    return (x->recent.ns < y->recent.ns) - (x->recent.ns > y->recent.ns);
}

static void list_statements(statement_list all, const schema *s, buf *out)
{
    if (all.n)
        qsort(all.at, all.n, sizeof *all.at, recently_longer_first);
    for (unsigned i = 0, sent = 0; i < all.n && sent < STATEMENTS_SENT; i++) {
        const statement_shape *shape = &all.at[i]->shape;
        const statement_counts *c = &all.at[i]->recent;
        const table *t = schema_table_by_id(s, &shape->table_id);
        char text[STATEMENT_BYTES];
        if (!t || keyspace_is_system(t->keyspace))
            continue;
        unicode_fit_string(text, sizeof text, shape->text);
        symptom_encode(&(symptom){SYMPTOM_STATEMENT, .table = t->id,
                                  .key = bytes_str(all.at[i]->client), .text = text,
                                  .statement = {c->calls, c->rows_returned, c->rows_scanned,
                                                c->tombstones, shape->kind, shape->id}},
                       out);
        sent++;
    }
}

/* A client is active if it has sent requests both in the last two periods and in the two before.
 * It leads if it has sent most of this node's requests in each of the last whole periods. */
static void list_clients(admin_request *q, buf *out)
{
    recent_ranking r = statement_stats_rank_clients(q->node->statement_stats, q->rq.env, &q->arena);
    for (const recent_key *k = r.at; k < r.at + r.n && k < r.at + CLIENTS_SENT; k++) {
        const event_sum *of = k->sums.of;
        bool active = of[0].count + of[1].count && of[2].count + of[3].count, leads = true;
        for (unsigned p = 1; p <= STEADY_PERIODS; p++)
            leads &= 2 * of[p].count > r.all.of[p].count;
        if (k->key.p)
            symptom_encode(
                &(symptom){SYMPTOM_CLIENT, .text = arena_str(&q->arena, k->key),
                           .client = {k->total.count, window_total(&r.all).count, active, leads}},
                out);
    }
}

static bool is_slower(event_sum peer, event_sum others)
{
    return peer.count >= PEER_RESPONSES_MIN && others.count >= PEER_RESPONSES_MIN &&
           peer.amount / peer.count >= PEER_SLOW_US &&
           peer.amount / peer.count >= PEER_FACTOR * (others.amount / others.count);
}

/* One pause does not make a peer slow: it must be slower than the others in several periods, and
 * in a late one. */
static void check_peer(admin_request *q, const recent_key *k, const window_sums *all, buf *out)
{
    window_sums own = {0}, others = {0};
    unsigned periods = 0;
    for (unsigned p = 0; p < WINDOW_PERIODS && (periods || p < STEADY_PERIODS); p++) {
        event_sum peer = k->sums.of[p];
        event_sum rest = {all->of[p].count - peer.count, all->of[p].amount - peer.amount};
        if (!is_slower(peer, rest))
            continue;
        own.of[p] = peer;
        others.of[p] = rest;
        periods++;
    }
    event_sum peer = window_total(&own), rest = window_total(&others);
    if (periods >= STEADY_PERIODS)
        symptom_encode(&(symptom){SYMPTOM_SLOW_PEER, .text = arena_str(&q->arena, k->key),
                                  .peer = {peer.amount / peer.count, rest.amount / rest.count}},
                       out);
}

static void check_identity_services(admin_request *q, buf *out)
{
    const service_statuses all = identity_services_list(q->node, &q->arena);
    for (unsigned i = 0; i < all.n; i++) {
        const service_status *x = &all.at[i];
        if (x->failure)
            symptom_encode(&(symptom){SYMPTOM_IDENTITY_SERVICE, .key = bytes_str(x->name),
                                      .text = x->failure,
                                      .identity_service = {x->stops_logins, x->is_directory}},
                           out);
    }
}

/* Reports this node's security settings. Only the node that compares all reports can tell whether
 * they are a problem. */
static void report_protections(admin_request *q, buf *out)
{
    const int64_t changed_us = q->node->protections_change.at_us;
    const int64_t age_s = (env_now_us(q->node->home) - changed_us) / 1000000;
    symptom_encode(&(symptom){SYMPTOM_PROTECTIONS,
                              .text = protections_text(q->node->config, &q->arena),
                              .protections = {q->node->protections_change.subjects,
                                              age_s > 0 ? (uint64_t)age_s : 0}},
                   out);
}

/* An idle node that nobody asks does not wake its other workers for their statements. */
void co_fn self_check(admin_request *q, bool unattended, buf *out)
{
    monitor *m = q->admin->monitor;
    const schema *s = request_schema(q);
    recent_ranking peers = traffic_rank_replicas(q->node->coordinator, q->rq.env, &q->arena);
    int64_t max_age_us = unattended ? UNATTENDED_AGE_US : 0;
    statement_list statements = {0};
    if (!unattended || outcomes_mark_requests(&m->outcomes, q->node))
        statements = statement_stats_list(q->node, &q->rq, true);
    outcomes_check(&m->outcomes, q, &statements, out);
    certificates_check(q, out);
    check_identity_services(q, out);
    report_protections(q, out);
    saturation_encode(&m->saturation, out);
    for (unsigned i = 0; i < peers.n; i++)
        check_peer(q, &peers.at[i], &peers.all, out);
    list_clients(q, out);
    check_tables(q, s, out);
    list_statements(statements, s, out);
    check_huge(m, max_age_us, out);
}
