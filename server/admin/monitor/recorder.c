/* recorder.c: keeps this node's journal, and answers questions about the past of the cluster.
 *
 * A node records the verdict that its own report and its view of the ring give, so recording sends
 * no messages. A question merges the journals of all nodes.
 */
#include <limits.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "server/admin/monitor/monitor.h"
#include "server/admin/monitor/verdict/findings.h"

enum {
    LOOK_US = 1000000,
    LOOK_STARTING_US = 100000, /* events begin with the first look after the start */
    SAVE_OPEN_US = 60000000,   /* after a crash, the end of a finding is too early by this much */
    SAVE_RETRY_US = 30000000,
    SAVE_US_PER_BYTE = 50, /* a large page is saved less often */
    /* The pause between two verdicts is a multiple of what one takes, but shorter than the window
     * of the counts. */
    JUDGE_MIN_US = 5000000,
    JUDGE_MAX_US = 25000000,
    JUDGE_PAUSE_FACTOR = 200,
    LISTED_MAX = 2000,
    PARALLEL_REQUESTS = 8,
    ASK_US = 5000000,
};
#define DAY_MS 86400000L

static int64_t now_ms(const monitor *m)
{
    return env_now_us(m->admin->home) / 1000;
}

/* ---- pages ---- */

typedef struct page_job {
    history *history;
    int64_t hour;
    char *text;   /* to write */
    json_t *page; /* that was read */
    int result;
} page_job;

static void write_page(void *arg)
{
    page_job *x = arg;
    x->result = history_put_page(x->history, x->hour, bytes_str(x->text), &(err_info){0});
}

static void read_page(void *arg)
{
    page_job *x = arg;
    buf text = {0};
    x->result = history_get_page(x->history, x->hour, &text, &(err_info){0});
    x->page = text.n ? json_loadb((const char *)text.p, text.n, 0, NULL) : NULL;
    buf_done(&text);
}

static void co_fn run_page_job(monitor *m, void (*fn)(void *arg), page_job *x)
{
    co_lock(m->admin->home, &m->history_lock);
    env_offload(m->admin->home, POOL_IO, fn, x);
    co_unlock(m->admin->home, &m->history_lock);
}

static page_job take_page(monitor *m)
{
    m->journal.is_dirty = false;
    return (page_job){m->history, m->journal.hour, json_dumps(m->journal.page, JSON_COMPACT)};
}

/* Frees the text, and returns the pause before the next write. The sampler logs why the history
 * cannot be written. */
static int64_t co_fn save_page(monitor *m, page_job x)
{
    char *text autofree = x.text;
    if (!text || !x.hour)
        return 0;
    run_page_job(m, write_page, &x);
    m->journal.is_dirty |= x.result < 0;
    return x.result < 0 ? SAVE_RETRY_US : (int64_t)strlen(text) * SAVE_US_PER_BYTE;
}

/* The old page is taken in the same moment as the new one begins, so no entry is lost. */
static void co_fn turn_page(monitor *m, int64_t hour)
{
    page_job next = {m->history, hour};
    run_page_job(m, read_page, &next);
    page_job last = take_page(m);
    journal_turn(&m->journal, hour, next.page);
    save_page(m, last);
}

/* ---- recording ---- */

static void look(monitor *m)
{
    events_look(&m->events, m->admin->node, &m->journal);
}

static void on_version(void *arg)
{
    look(arg);
}

static void signal_done(void *arg)
{
    co_signal(env_here(), arg);
}

/* Posted calls run in order, so the calls of the watch have ended when a later one runs. */
static void co_fn stop_watching(monitor *m, version_watch *w)
{
    co_event done;
    co_event_init(&done);
    coordinator_unwatch(m->admin->node->coordinator, w);
    env_post(w->env, signal_done, &done);
    co_wait(w->env, &done, NO_DEADLINE);
}

/* Looks at the node periodically, and after each change of the schema or the ring. */
static void co_fn record_events(void *arg)
{
    monitor *m = arg;
    env *home = m->admin->home;
    int64_t saved_us = 0, pause_us = 0;
    version_watch watch = {on_version, m, home};
    coordinator_watch(m->admin->node->coordinator, &watch);
    do {
        look(m);
        outcomes_mark_requests(&m->outcomes, m->admin->node);
        if (now_ms(m) / JOURNAL_HOUR_MS != m->journal.hour)
            turn_page(m, now_ms(m) / JOURNAL_HOUR_MS);
        int64_t age_us = env_mono_us(home) - saved_us;
        if ((m->journal.is_dirty && age_us >= pause_us) ||
            (json_object_size(m->journal.open) && age_us >= SAVE_OPEN_US)) {
            saved_us = env_mono_us(home);
            pause_us = save_page(m, take_page(m));
        }
    } while (background_sleep(
        &m->tasks, env_period_end(home, m->events.has_started ? LOOK_US : LOOK_STARTING_US)));
    stop_watching(m, &watch);
    look(m);
    journal_set_findings(&m->journal, now_ms(m), NULL);
    events_add_stop(m->admin->node, &m->journal);
    save_page(m, take_page(m));
}

static bool is_first_live_node(const ring *r)
{
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        if (e->alive && strcmp(e->address, r->endpoints[r->local].address) < 0)
            return false;
    return true;
}

/* Only the reports of all nodes show whether an operation is stalled. One node collects them, and
 * only while it sees no progress itself. */
static bool needs_all_reports(admin_request *q)
{
    const ring *r = q->node->ring;
    symptoms own = {0};
    reports_get_symptoms(q->admin->monitor, &r->endpoints[r->local], &q->arena, &own);
    for (unsigned i = 0; i < own.n; i++)
        if (own.at[i].kind == SYMPTOM_OPERATION && outcomes_is_idle(&own.at[i]))
            return is_first_live_node(r);
    return false;
}

/* NULL: the node is not in a state to judge the cluster. */
static json_t *co_fn judge(admin_request *q)
{
    monitor *m = q->admin->monitor;
    const node *n = q->node;
    if (node_is_starting(n) || !node_is_in_cluster(n) || !gossiper_running(n->gossiper))
        return NULL;
    reports_refresh_own(m);
    bool of_all = needs_all_reports(q);
    if (of_all) {
        reports_collect(m);
        background_join_until(&m->collecting, env_mono_us(n->home) + SILENT_AFTER_US);
    }
    return verdict_for_journal(q, of_all);
}

/* Evaluates the node's health, and records the findings in the journal. Returns the pause until the
 * next evaluation, which grows with the time that this one took. */
static int64_t co_fn record_findings(void *arg)
{
    monitor *m = arg;
    admin_request q;
    const int64_t began_us = env_mono_us(m->admin->home);
    request_init(&q, m->admin);
    q.json = judge(&q);
    if (!background_is_stopping(&m->tasks))
        journal_set_findings(&m->journal, now_ms(m), json_object_get(q.json, "reasons"));
    request_done(&q);
    const int64_t pause_us = JUDGE_PAUSE_FACTOR * (env_mono_us(m->admin->home) - began_us);
    return pause_us < JUDGE_MIN_US ? JUDGE_MIN_US : MIN(pause_us, JUDGE_MAX_US);
}

void recorder_start(monitor *m)
{
    background_spawn(&m->tasks, record_events, m);
    background_repeat(&m->tasks, JUDGE_MIN_US, record_findings, m);
}

void recorder_note_request(admin_request *q)
{
    monitor *m = q->admin->monitor;
    if (!m->history || q->endpoint->permission < ADMIN_MODIFY)
        return;
    look(m);
    events_add_request(q, &m->journal);
}

/* ---- this node's past ---- */

typedef struct period {
    long from_ms, to_ms;
} period;

static int choose_period(admin_request *q, period *ret)
{
    long now = now_ms(q->admin->monitor), to = now, from = -1;
    int r = request_number(q, "to_ms", 0, LONG_MAX / 2, &to);
    if (r == 0)
        r = request_number(q, "from_ms", 0, LONG_MAX / 2, &from);
    if (r == 0 && from > to)
        r = err_set(&q->err, ERR_INVALID, "The period ends before it begins");
    *ret = (period){from >= 0 ? from : to > 7 * DAY_MS ? to - 7 * DAY_MS : 0, to};
    return r;
}

typedef struct selection {
    history *history;
    period period;
    int64_t first_hour, last_hour;
    json_t *found;
    int result;
} selection;

static void select_stored(void *arg)
{
    selection *s = arg;
    for (int64_t hour = s->first_hour; hour <= s->last_hour && s->result == 0; hour++) {
        page_job x = {s->history, hour};
        read_page(&x);
        journal_select(x.page, NULL, s->period.from_ms, s->period.to_ms, s->found);
        json_decref(x.page);
        s->result = x.result;
    }
}

/* The pages after the period are read too, because they have the ends of its findings. */
int co_fn recorder_handle_journal(admin_request *q)
{
    monitor *m = q->admin->monitor;
    selection s = {m->history, .last_hour = now_ms(m) / JOURNAL_HOUR_MS};
    int r = choose_period(q, &s.period);
    if (r < 0)
        return r;
    if (!m->history)
        return err_set(&q->err, ERR_NOT_FOUND, "The node keeps no history");
    if (co_lock_until(q->rq.env, &m->history_lock, env_mono_us(q->rq.env) + SILENT_AFTER_US) < 0)
        return err_set(&q->err, ERR_IO, "The disk that holds the history is too slow");
    s.first_hour = s.period.from_ms / JOURNAL_HOUR_MS;
    if (s.first_hour <= s.last_hour - HISTORY_PAGES)
        s.first_hour = s.last_hour - HISTORY_PAGES + 1;
    s.found = json_object();
    env_offload(q->rq.env, POOL_IO, select_stored, &s);
    co_unlock(q->rq.env, &m->history_lock);
    look(m);
    journal_select(m->journal.page, m->journal.open, s.period.from_ms, s.period.to_ms, s.found);
    json_t *answer = journal_list(s.found, LISTED_MAX);
    json_object_set_new(answer, "unreadable", json_boolean(s.result < 0));
    char *text autofree = json_dumps(answer, JSON_COMPACT);
    buf_str(&q->text, text ? text : "");
    q->text_type = "application/json";
    json_decref(answer);
    json_decref(s.found);
    return 0;
}

/* ---- the cluster's past ---- */

typedef struct inquiry {
    admin_request *q;
    period period;
    json_t *merged, *missing;
    bool truncated;
} inquiry;

static int co_fn merge_journal(inquiry *x, const endpoint *e, admin_request *q)
{
    contact c = reports_contact(q->admin->monitor, e);
    if (c == CONTACT_DOWN)
        return err_set(&q->err, ERR_UNAVAILABLE, "Node %s is down", e->address);
    q->params[0] = (admin_param){"from_ms", arena_printf(&q->arena, "%ld", x->period.from_ms)};
    /* A period without an end includes what happens meanwhile, and on a clock that is ahead. */
    long to_ms = request_param(x->q, "to_ms") ? x->period.to_ms : LONG_MAX / 2;
    q->params[1] = (admin_param){"to_ms", arena_printf(&q->arena, "%ld", to_ms)};
    q->n_params = 2;
    q->rq.deadline = env_mono_us(q->rq.env) + (c == CONTACT_SILENT ? SILENT_AFTER_US / 2 : ASK_US);
    int r = monitor_ask(q, e->address, MONITOR_JOURNAL);
    if (r < 0)
        return r;
    q->json = json_loadb((const char *)q->text.p, q->text.n, 0, NULL);
    journal_merge(x->merged, json_object_get(q->json, "findings"), e->address);
    journal_merge(x->merged, json_object_get(q->json, "events"), e->address);
    x->truncated |= json_is_true(json_object_get(q->json, "truncated"));
    return json_is_false(json_object_get(q->json, "unreadable"))
               ? 0
               : err_set(&q->err, ERR_IO, "Node %s cannot read its history", e->address);
}

static void co_fn ask_node(void *arg, unsigned i)
{
    inquiry *x = arg;
    const endpoint *e = &request_ring(x->q)->endpoints[i];
    admin_request q;
    request_init(&q, x->q->admin);
    if (merge_journal(x, e, &q) < 0)
        json_array_append_new(x->missing,
                              json_pack("{s:s, s:s}", "address", e->address, "reason", q.err.text));
    request_done(&q);
    env_yield_if_due(x->q->rq.env);
}

static void remove_keys(json_t *entries)
{
    for (size_t i = 0; i < json_array_size(entries); i++)
        json_object_del(json_array_get(entries, i), "key");
}

/* Adds the runbook to each finding that lacks one, because an earlier release has recorded it. */
static void add_runbooks(json_t *entries)
{
    for (size_t i = 0; i < json_array_size(entries); i++) {
        json_t *entry = json_array_get(entries, i);
        const char *kind = json_string_value(json_object_get(entry, "kind"));
        if (kind && runbook_of(kind) && !json_object_get(entry, "runbook"))
            json_object_set_new(entry, "runbook", json_string(runbook_of(kind)));
    }
}

int co_fn admin_events(admin_request *q)
{
    monitor *m = q->admin->monitor;
    inquiry x = {q};
    int r = choose_period(q, &x.period);
    if (r < 0)
        return r;
    if (co_lock_until(q->rq.env, &m->inquiring, env_mono_us(q->rq.env) + 2L * ASK_US) < 0)
        return err_set(&q->err, ERR_OVERLOADED, "Too many requests for history; retry later");
    x.merged = json_object();
    x.missing = json_array();
    env_each(q->rq.env, request_ring(q)->n_endpoints, PARALLEL_REQUESTS, ask_node, &x);
    co_unlock(q->rq.env, &m->inquiring);
    q->json = journal_list(x.merged, LISTED_MAX);
    remove_keys(json_object_get(q->json, "findings"));
    remove_keys(json_object_get(q->json, "events"));
    add_runbooks(json_object_get(q->json, "findings"));
    /* If only two nodes answer, it is normal that only one reports the other as down. */
    if (request_ring(q)->n_endpoints - json_array_size(x.missing) > 2) {
        journal_name_lone_observers(json_object_get(q->json, "findings"));
        journal_name_lone_observers(json_object_get(q->json, "events"));
    }
    json_object_update_new(q->json,
                           json_pack("{s:I, s:I, s:o}", "from_ms", (json_int_t)x.period.from_ms,
                                     "to_ms", (json_int_t)x.period.to_ms, "missing", x.missing));
    if (x.truncated)
        json_object_set_new(q->json, "truncated", json_true());
    json_decref(x.merged);
    return 0;
}
