#include "server/backup/restore/survey.h"

#include <limits.h>
#include <sys/param.h>

#include "coordinator/cluster/local_state.h"
#include "coordinator/proposals/checkpoint.h"
#include "model/schema/mutation_check.h"
#include "server/backup/jobs/damage.h"
#include "server/backup/jobs/internal.h"
#include "server/backup/jobs/placement.h"
#include "storage/restore/restore.h"

/* The logs of this period after the point in time tell what became of its open proposals. */
enum { AFTERMATH_MS = 10000, SKEW_MARGIN_MS = 1000 };

typedef struct reading {
    log_survey *survey;
    surveyed_host *host;
    log_start start;
    replay_segment segment;
    segment_summary summary;
    const table *state_table, *keyspaces_table;
    arena scratch;
} reading;

/* ---- one mutation ---- */

static void add_event(const reading *from, table_event x, arena *a)
{
    replay_plan *p = from->survey->plan;
    x.precedes_backup = x.time_us / 1000 < from->start.at_ms;
    table_event *e = p->events;
    while (e < p->events + p->n_events &&
           !(uuid_eq(e->table, x.table) && uuid_eq(e->host, x.host) && !e->edit.p == !x.edit.p))
        e++;
    if (e == p->events + p->n_events)
        e = array_add(a, p->events, p->n_events);
    else if (e->time_us > x.time_us)
        return;
    *e = x;
    e->edit = arena_copy(a, x.edit);
}

static int note_truncation(backup_task *t, reading *x, const mutation *m)
{
    manifest_edit edit;
    int64_t time_us = m->deletion.timestamp;
    if (!truncation_edit_read(m->key, &edit) || time_us < 0 || time_us > TIME_MAX_MS * 1000)
        return err_set(&t->err, ERR_CORRUPT, "a truncation record is malformed");
    add_event(x, (table_event){edit.table, x->segment.host, time_us, m->key}, &t->arena);
    return 0;
}

/* Of system.ilion_state. */
static void note_state(backup_task *t, reading *x, const mutation *m, int64_t time_ms)
{
    size_t n = strlen(IMPORT_KEY);
    table_event import = {.host = x->segment.host, .time_us = time_ms * 1000};
    const cell *value = m->n_rows ? local_state_value(t->node->fixed, m->rows) : NULL;
    if (m->key.n > n && memcmp(m->key.p, IMPORT_KEY, n) == 0 &&
        uuid_parse(bytes_from(m->key, n), &import.table) == 0)
        add_event(x, import, &t->arena);
    if (bytes_eq_str(m->key, PAXOS_CHECKPOINT_KEY) && value && value->value.n == sizeof(int64_t) &&
        time_ms > x->host->checkpoint_ms && time_ms <= x->segment.until_ms - x->survey->skew_ms) {
        x->host->checkpoint_ms = time_ms;
        x->host->checkpoint_ballot_us = (int64_t)get_be64(value->value.p);
    }
}

/* The value that a mutation gives to a column; empty if it gives none. */
static bytes value_set(const mutation *m, const column *c)
{
    const cell *set = m->n_rows ? row_find(m->rows, c->id) : NULL;
    return set ? set->value : BYTES_EMPTY;
}

/* A replication that cannot be read tolerates nothing. */
static unsigned tolerance_of(const column *c, bytes value, arena *a)
{
    option *p = NULL;
    unsigned n = 0;
    elements it;
    replication parsed;
    if (elements_open(c->type, value, &it, NULL) < 0)
        return 0;
    for (bytes name, text; elements_next(&it, &name) && elements_next(&it, &text);) {
        *array_add(a, p, n) = (option){arena_str(a, name), arena_str(a, text)};
    }
    return !it.bad && replication_parse(&(options){n, p}, &parsed, NULL) == 0
               ? replication_tolerance(&parsed)
               : 0;
}

static void note_keyspace(backup_task *t, reading *x, const mutation *m)
{
    const column *replication_column = table_column(x->keyspaces_table, BYTES_LIT("replication"));
    bytes durable = value_set(m, table_column(x->keyspaces_table, BYTES_LIT("durable_writes")));
    bytes wanted = value_set(m, replication_column);
    keyspace_history *h = map_get(&x->survey->keyspaces, m->key);
    if (!h) {
        map_put(&x->survey->keyspaces, m->key, h = arena_new(&t->arena, keyspace_history));
        h->least_tolerance = UINT_MAX;
    }
    if (durable.n)
        *(durable.p[0] ? &h->was_durable : &h->was_not_durable) = true;
    if (wanted.n)
        h->least_tolerance =
            MIN(h->least_tolerance, tolerance_of(replication_column, wanted, &x->scratch));
}

static int note_schema_change(backup_task *t, reading *x, const logged_mutation *logged)
{
    mutation m;
    int r = mutation_decode(arena_copy(&t->arena, logged->encoded), &t->arena, &m, &t->err);
    if (r < 0)
        return r;
    *mutations_add(x->survey->schema_rows, &t->arena) = m;
    if (uuid_eq(m.table, x->keyspaces_table->id) && logged->time_ms >= x->start.at_ms)
        note_keyspace(t, x, &m);
    return 0;
}

static int note_role_change(backup_task *t, reading *x, const table *of,
                            const logged_mutation *logged)
{
    log_survey *s = x->survey;
    role_change c = {logged->time_ms, logged->time_ms <= x->start.whole_ms};
    if (mutation_decode(arena_copy(&t->arena, logged->encoded), &t->arena, &c.m, &t->err) < 0 ||
        mutation_check(of, &c.m, &x->scratch, &t->err) < 0)
        return err_set(&t->err, ERR_CORRUPT, "a write to system_auth.%s is malformed", of->name);
    *array_add(&t->arena, s->role_changes, s->n_role_changes) = c;
    return 0;
}

static void note_paxos(segment_summary *s, const paxos_state *state)
{
    if (!ballot_is_none(state->committed.ballot))
        s->newest_ballot_us = MAX(s->newest_ballot_us, uuid_unix_us(state->committed.ballot));
    if (ballot_is_none(state->accepted.ballot))
        return;
    int64_t us = uuid_unix_us(state->accepted.ballot);
    s->oldest_accepted_us = MIN(s->oldest_accepted_us, us);
    s->newest_accepted_us = MAX(s->newest_accepted_us, us);
    s->newest_ballot_us = MAX(s->newest_ballot_us, us);
}

static void count_write(map *sizes, const logged_mutation *logged, arena *a)
{
    uint64_t *sum = map_get(sizes, uuid_bytes(&logged->table));
    if (!sum)
        map_put(sizes, arena_copy(a, uuid_bytes(&logged->table)), sum = arena_new(a, uint64_t));
    *sum += logged->encoded.n;
}

static int survey_mutation(backup_task *t, void *arg, const logged_mutation *logged)
{
    reading *x = arg;
    const table *fixed = schema_table_by_id(t->node->fixed, &logged->table);
    bool is_truncation = uuid_eq(logged->table, restore_truncations);
    logged_state paxos;
    mutation m;
    arena_reset(&x->scratch);
    x->summary.last_ms = MAX(x->summary.last_ms, logged->time_ms);
    int r = logged_state_read(t, logged, &x->scratch, &paxos);
    if (r > 0)
        note_paxos(&x->summary, &paxos.state);
    if (r != 0 || logged->time_ms > x->segment.until_ms)
        return MIN(r, 0);
    if (fixed && strcmp(fixed->keyspace, "system_schema") == 0)
        return note_schema_change(t, x, logged);
    if (fixed && strcmp(fixed->keyspace, "system_auth") == 0)
        return logged->time_ms < x->segment.from_ms ? 0 : note_role_change(t, x, fixed, logged);
    count_write(&x->survey->plan->bytes, logged, &t->arena);
    if (!is_truncation && fixed != x->state_table)
        return 0;
    if ((r = mutation_decode(logged->encoded, &x->scratch, &m, &t->err)) < 0 || is_truncation)
        return r < 0 ? r : note_truncation(t, x, &m);
    note_state(t, x, &m, logged->time_ms);
    return 0;
}

/* ---- the logs ---- */

/* Other replicas may stand in for a segment that cannot be read. */
static int survey_segment(backup_task *t, reading *x)
{
    log_survey *s = x->survey;
    replay_plan *p = s->plan;
    x->summary = (segment_summary){.oldest_accepted_us = INT64_MAX};
    int r = task_check_stop(t);
    if (r == 0)
        r = log_object_read(t, log_object_name(&x->segment.host, &x->segment.object, &t->arena),
                            survey_mutation, x);
    if (is_object_fault(r)) {
        log_holes_add_damaged(&s->holes, x->host->log, &x->segment.object, t->err.text);
        return 0;
    }
    s->summaries = arena_grow(&t->arena, s->summaries, p->n_segments, sizeof *s->summaries);
    s->summaries[p->n_segments] = x->summary;
    *array_add(&t->arena, p->segments, p->n_segments) = x->segment;
    return r;
}

/* A log whose clock was wrong at the point in time counts only up to where that began. */
static int survey_host(backup_task *t, reading *x, const host_log *l)
{
    log_survey *s = x->survey;
    int64_t at_ms = s->plan->at_ms;
    log_start start = host_log_start(l, s->backup);
    const log_gap *doubt = log_status_clock_gap(&l->status, at_ms);
    unsigned end = log_holes_select(&s->holes, l, at_ms + AFTERMATH_MS);
    int r = 0;
    *x->host = (surveyed_host){l, s->plan->n_segments};
    x->start = start;
    for (unsigned i = start.first; i < end && r == 0; i++) {
        x->segment = (replay_segment){l->host, l->objects[i], start.replay_ms,
                                      doubt ? doubt->from_ms - 1 : at_ms};
        r = survey_segment(t, x);
    }
    x->host->end = s->plan->n_segments;
    return r;
}

int survey_logs(backup_task *t, void *arg)
{
    log_survey *s = arg;
    const schema *fixed = t->node->fixed;
    reading x = {s, .state_table = local_state_table(fixed),
                 .keyspaces_table = schema_table(fixed, "system_schema", "keyspaces")};
    cluster_log all;
    int r = cluster_log_read_all(t, &all);
    if (r < 0)
        return r;
    s->logs = cluster_log_of(&all, s->backup, &t->arena);
    s->holes = log_holes_find(&s->logs, s->backup, s->plan->at_ms, &t->arena);
    s->hosts = arena_array(&t->arena, surveyed_host, s->logs.n);
    s->skew_ms = 2 * t->node->config->clock_skew_warn_threshold_ms + SKEW_MARGIN_MS;
    s->keyspaces = s->plan->bytes = (map){.arena = &t->arena};
    arena_init_shared(&x.scratch, 4096);
    for (unsigned i = 0; i < s->logs.n && r == 0; i++) {
        x.host = &s->hosts[i];
        r = survey_host(t, &x, &s->logs.hosts[i]);
    }
    arena_done(&x.scratch);
    return r;
}
