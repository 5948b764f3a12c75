/* repair.c: commands. See repair.h. */
#include "coordinator/repair/repair_internal.h"

#include <stdlib.h>

#include "base/must.h"
#include "coordinator/repair/repair_compare.h"

enum { JOBS_KEPT = 16, THREADS_MAX = 4 };

/* ---- life cycle ---- */

static void add_line(repair_job *j, char *line)
{
    vec_push(&j->lines, line);
    j->status.lines = j->lines.p;
    j->status.n_lines = (unsigned)j->lines.n;
    env_signal_change(j->all->c->home);
}

static void job_free(repair_job *j)
{
    must(j->all->n_jobs > 0);
    list_remove(&j->link);
    j->all->n_jobs--;
    for (size_t i = 0; i < j->lines.n; i++)
        free(j->lines.p[i]);
    vec_done(&j->lines);
    schema_unref(j->schema);
    ring_unref(j->ring);
    arena_done(&j->arena);
    free(j);
}

static repair_job *job_of(list *l)
{
    return container_of(l, repair_job, link);
}

static void forget_old(repairs *all)
{
    for (list *l = all->jobs.next, *next; l != &all->jobs && all->n_jobs > JOBS_KEPT; l = next) {
        next = l->next;
        if (job_of(l)->status.state != REPAIR_RUNNING)
            job_free(job_of(l));
    }
}

/* ---- output, as Cassandra's nodetool prints it ---- */

static void put_names(buf *out, const char *title, const repair_names *names)
{
    buf_printf(out, ", %s: [", title);
    for (unsigned i = 0; i < names->n; i++)
        buf_printf(out, "%s%s", i ? ", " : "", names->p[i]);
    buf_u8(out, ']');
}

static const char *bool_text(bool x)
{
    return x ? "true" : "false";
}

static void report_begin(repair_job *j)
{
    static const char *const orders[] = {"parallel", "sequential", "dc_parallel"};
    const repair_request *q = &j->q;
    char id[UUID_TEXT];
    buf out = {0};
    uuid_format(j->status.id, id);
    buf_printf(&out,
               "Starting repair command #%u (%s), repairing keyspace %s with repair options "
               "(parallelism: %s, primary range: %s, incremental: false, job threads: %u",
               j->status.number, id, q->keyspace, orders[q->order], bool_text(q->primary_range),
               q->threads);
    put_names(&out, "ColumnFamilies", &q->tables);
    put_names(&out, "dataCenters", &q->dcs);
    put_names(&out, "hosts", &q->hosts);
    buf_printf(&out,
               ", previewKind: %s, # of ranges: %u, pull repair: %s, force repair: %s, optimise "
               "streams: false, ignore unreplicated keyspaces: false, repairPaxos: false, "
               "paxosOnly: false)",
               q->preview ? "ALL" : "NONE", j->sessions.n_ranges, bool_text(q->pull),
               bool_text(q->force));
    buf_u8(&out, 0);
    add_line(j, xprintf("%s", (const char *)out.p));
    buf_done(&out);
}

static void report_session(repair_job *j, unsigned i, int result)
{
    const repair_session *s = &j->sessions.list[i];
    char id[UUID_TEXT];
    buf ranges = {0};
    arena a;
    arena_init(&a, 1024);
    uuid_format(j->session_id, id);
    for (unsigned k = 0; k < s->n_ranges; k++)
        buf_printf(&ranges, "%s%s", k ? ", " : "",
                   token_range_text(&s->ranges[k], j->ring->partitioner, &a));
    buf_u8(&ranges, 0);
    unsigned progress = (i + 1) * 100 / j->sessions.n;
    add_line(j, result == 0
                    ? xprintf("Repair session %s for range [%s] finished (progress: %u%%)", id,
                              (const char *)ranges.p, progress)
                    : xprintf("Repair session %s for range [%s] failed with error %s (progress: "
                              "%u%%)",
                              id, (const char *)ranges.p, j->why.text, progress));
    buf_done(&ranges);
    arena_done(&a);
}

static void report_views(repair_job *j)
{
    for (unsigned i = 0; i < j->n_tables; i++) {
        if (!j->tables[i]->view)
            continue;
        char *text = view_sums_text(&j->sums[i].view, j->tables[i], j->q.preview);
        log_info(j->all->c->home->log, "%s", text);
        add_line(j, text);
    }
}

static void put_time_unit(buf *out, int64_t n, const char *unit)
{
    buf_printf(out, "%s%lld %s%s", out->n ? " " : "", (long long)n, unit, n == 1 ? "" : "s");
}

static void report_end(repair_job *j, unsigned failed)
{
    int64_t s = (j->status.ended_us - j->status.began_us) / 1000000;
    buf took = {0};
    if (s >= 3600)
        put_time_unit(&took, s / 3600, "hour");
    if (s >= 60)
        put_time_unit(&took, s / 60 % 60, "minute");
    put_time_unit(&took, s % 60, "second");
    buf_u8(&took, 0);
    if (failed)
        add_line(j, xprintf("Repair command #%u finished with error", j->status.number));
    else if (j->q.preview && !j->total.differences)
        add_line(j, xprintf("Previewed data was in sync"));
    else if (j->q.preview)
        add_line(j, xprintf("Preview complete: %llu small ranges differ",
                            (unsigned long long)j->total.differences));
    else
        add_line(j, xprintf("Repair completed successfully"));
    if (!failed)
        add_line(j, xprintf("Repair command #%u finished in %s", j->status.number,
                            (const char *)took.p));
    buf_done(&took);
}

/* ---- steps, for system_views ---- */

static void steps_init(repair_job *j)
{
    repair_status *s = &j->status;
    const char **names = arena_array(&j->arena, const char *, j->n_tables);
    for (unsigned i = 0; i < j->n_tables; i++)
        names[i] = j->tables[i]->name;
    s->tables = (repair_names){names, j->n_tables};
    s->sessions = arena_array(&j->arena, repair_step, j->sessions.n);
    s->jobs = arena_array(&j->arena, repair_step,
                          s->parts < REPAIR_JOBS_LISTED ? s->parts : REPAIR_JOBS_LISTED);
}

static repair_step *begin_session_step(repair_job *j)
{
    const repair_session *s = j->session;
    const char **ranges = arena_array(&j->arena, const char *, s->n_ranges);
    const char **hosts = arena_array(&j->arena, const char *, s->n_others + 1);
    for (unsigned i = 0; i < s->n_ranges; i++)
        ranges[i] = token_range_text(&s->ranges[i], j->ring->partitioner, &j->arena);
    for (unsigned i = 0; i <= s->n_others; i++) {
        const endpoint *e = &j->ring->endpoints[i < s->n_others ? s->others[i] : j->ring->local];
        hosts[i] = arena_printf(&j->arena, "/%s:%u", e->address, e->storage_port);
    }
    must(j->status.n_sessions < j->sessions.n);
    repair_step *step = &j->status.sessions[j->status.n_sessions++];
    *step = (repair_step){.id = j->session_id,
                          .session = j->session_id,
                          .ranges = {ranges, s->n_ranges},
                          .participants = {hosts, s->n_others + 1},
                          .began_us = env_now_us(j->all->c->home)};
    return step;
}

/* Replaces the oldest job that has ended, once the list is full. */
static repair_step *begin_job_step(repair_job *j, const table *t)
{
    repair_status *s = &j->status;
    repair_step *step;
    do
        step = &s->jobs[j->jobs_begun++ % REPAIR_JOBS_LISTED];
    while (step->began_us && !step->ended_us);
    s->n_jobs += s->n_jobs < REPAIR_JOBS_LISTED;
    *step = s->sessions[s->n_sessions - 1];
    step->began_us = env_now_us(j->all->c->home);
    step->id = uuid_time(step->began_us, 0, get_be64(step->session.b + 8) + j->jobs_begun);
    step->table = t->name;
    return step;
}

static void end_step(repair_job *j, repair_step *step, const char *error)
{
    step->ended_us = env_now_us(j->all->c->home);
    step->error = error ? arena_strdup(&j->arena, error) : NULL;
}

/* ---- running a command ---- */

static void update_totals(repair_job *j)
{
    j->total = (repair_sums){0};
    for (const repair_sums *s = j->sums; s < j->sums + j->n_tables; s++) {
        uint64_t view_rows = view_sums_differences(&s->view);
        j->total.entries += s->entries + s->view.rows[VIEW_EQUAL] + view_rows;
        j->total.differences += s->differences + view_rows;
        j->total.rows += s->rows + (j->q.preview ? 0 : view_rows);
        j->total.bytes += s->bytes;
    }
    j->status.rows_compared = j->total.entries;
    j->status.rows_written = j->total.rows;
}

static void co_fn run_table(void *arg, unsigned i)
{
    repair_job *j = arg;
    err_info why = {0};
    repair_part base_part = {.table = j->tables[i],
                             .ring = j->ring,
                             .order = j->q.order,
                             .preview = j->q.preview,
                             .pull = j->q.pull,
                             .force = j->q.force,
                             .stop = &j->stop};
    /* Tools send thousands of commands for subranges, which must not each flush the table. */
    base_part.round = j->q.start.p ? 0 : (uint64_t)j->status.began_us / 1000;
    if (j->why.code) {
        repair_history_end_table(j, j->tables[i], &j->why);
        return;
    }
    repair_step *step = begin_job_step(j, j->tables[i]);
    int r = repair_table(j->all->c, &base_part, j->session, &j->sums[i], &why);
    end_step(j, step, r < 0 ? why.text : NULL);
    update_totals(j);
    j->status.parts_done++;
    if (r < 0 && !j->why.code)
        err_set(&j->why, r, "%s.%s: %s", j->tables[i]->keyspace, j->tables[i]->name, why.text);
    repair_history_end_table(j, j->tables[i], r < 0 ? &why : NULL);
}

static int co_fn run_session(repair_job *j, unsigned i)
{
    env *e = j->all->c->home;
    j->session = &j->sessions.list[i];
    j->session_id = uuid_time(env_now_us(e), 0, env_random(e));
    j->why = (err_info){0};
    repair_step *step = begin_session_step(j);
    repair_history_begin_session(j);
    if (j->session->down)
        err_set(&j->why, ERR_UNAVAILABLE,
                "Cannot proceed on repair because a neighbor (/%s) is dead: session failed",
                j->session->down);
    env_each(e, j->n_tables, j->q.threads, run_table, j);
    j->status.parts_done = (i + 1) * j->n_tables;
    end_step(j, step, j->why.code ? j->why.text : NULL);
    return j->why.code;
}

static void log_end(const repair_job *j, unsigned failed)
{
    log_at(j->all->c->home->log, failed ? LOG_WARN : LOG_INFO,
           "Repair command #%u of keyspace %s: %u of %u sessions failed; %llu rows compared, %llu "
           "written (%llu bytes)%s%s",
           j->status.number, j->q.keyspace, failed, j->sessions.n,
           (unsigned long long)j->total.entries, (unsigned long long)j->total.rows,
           (unsigned long long)j->total.bytes, failed ? "; the last failure: " : "",
           failed ? j->why.text : "");
}

static void co_fn job_main(void *arg)
{
    repair_job *j = arg;
    repairs *all = j->all;
    err_info last = {0};
    unsigned failed = 0;
    report_begin(j);
    repair_history_begin(j);
    for (unsigned i = 0; i < j->sessions.n && !j->stop; i++) {
        int r = run_session(j, i);
        failed += r < 0;
        last = r < 0 ? j->why : last;
        report_session(j, i, r);
    }
    j->why = last;
    if (j->stop && !failed) {
        err_set(&j->why, ERR_CANCELLED, "The repair was stopped");
        failed++;
    }
    repair_history_end(j, failed ? &j->why : NULL);
    j->status.ended_us = env_now_us(all->c->home);
    report_views(j);
    report_end(j, failed);
    log_end(j, failed);
    j->status.error = failed ? j->why.text : NULL;
    j->status.state = failed ? REPAIR_FAILED : REPAIR_DONE;
    env_signal_change(j->all->c->home);
    forget_old(all);
}

/* ---- starting a command ---- */

static repair_names copy_names(arena *a, repair_names names)
{
    const char **copy = arena_array(a, const char *, names.n);
    for (unsigned i = 0; i < names.n; i++)
        copy[i] = arena_strdup(a, names.p[i]);
    return (repair_names){copy, names.n};
}

static void copy_request(repair_job *j, const repair_request *q)
{
    arena *a = &j->arena;
    j->q = *q;
    j->q.keyspace = arena_strdup(a, q->keyspace);
    j->q.tables = copy_names(a, q->tables);
    j->q.dcs = copy_names(a, q->dcs);
    j->q.hosts = copy_names(a, q->hosts);
    j->q.start = arena_copy(a, q->start);
    j->q.end = arena_copy(a, q->end);
    j->q.threads = q->threads < 1 ? 1 : q->threads > THREADS_MAX ? THREADS_MAX : q->threads;
}

static void add_table(repair_job *j, map *added, const table *t)
{
    if (!t || map_get(added, uuid_bytes(&t->id)))
        return;
    map_put(added, uuid_bytes(&t->id), j);
    j->tables[j->n_tables++] = t;
    j->q.alone |= t->view != NULL;
}

/* Adds each table with its materialized views, and a view after its base table. */
static int find_tables(repair_job *j, const keyspace *ks, err_info *err)
{
    table_list all = keyspace_stored_tables(j->schema, ks, &j->arena);
    unsigned n = j->q.tables.n ? j->q.tables.n : all.n;
    map added = {.arena = &j->arena};
    j->tables = arena_array(&j->arena, const table *, all.n);
    for (unsigned i = 0; i < n; i++) {
        const char *name = j->q.tables.n ? j->q.tables.p[i] : all.p[i]->name;
        const table *t = schema_table(j->schema, ks->name, name);
        if (!t || (t->flags & TABLE_VIRTUAL))
            return err_set(err, ERR_NOT_FOUND, "Unknown keyspace/cf pair (%s.%s)", ks->name, name);
        table_list views = schema_views(j->schema, &t->id);
        if (t->view)
            add_table(j, &added, schema_table_by_id(j->schema, &t->view->base_id));
        add_table(j, &added, t);
        for (unsigned k = 0; k < views.n; k++)
            add_table(j, &added, views.p[k]);
    }
    j->sums = arena_array(&j->arena, repair_sums, j->n_tables);
    return 0;
}

static int prepare(repair_job *j, err_info *err)
{
    const replication *rep;
    const keyspace *ks = schema_keyspace(j->schema, j->q.keyspace);
    if (!ks || ks->virtual_)
        return err_set(err, ERR_NOT_FOUND, "Keyspace [%s] does not exist.", j->q.keyspace);
    int r = find_tables(j, ks, err);
    if (r == 0)
        r = repair_check_names(&j->q, j->ring, err);
    if (r == 0)
        r = ring_find_replication(j->ring, ks, &rep, err);
    if (r < 0 || rep->strategy == STRATEGY_LOCAL)
        return r;
    return repair_find_sessions(REQUEST(j->all->c->home, &j->arena, err), &j->q, j->ring, rep,
                                &j->sessions);
}

int repair_begin(coordinator *c, const repair_request *q, unsigned *ret_number, err_info *err)
{
    repairs *all = c->repairs;
    *ret_number = 0;
    if (background_is_stopping(&all->tasks))
        return err_set(err, ERR_CANCELLED, "This node is stopping");
    repair_job *j = xzalloc(sizeof *j);
    j->all = all;
    arena_init_shared(&j->arena, 4096);
    list_push(&all->jobs, &j->link);
    all->n_jobs++;
    j->schema = coordinator_schema(c, c->home);
    j->ring = coordinator_ring(c, c->home);
    copy_request(j, q);
    int r = prepare(j, err);
    if (r < 0 || !j->sessions.n || !j->n_tables) {
        job_free(j);
        return r;
    }
    int64_t now_us = env_now_us(c->home);
    j->status = (repair_status){.number = *ret_number = ++all->last_number,
                                .id = uuid_time(now_us, 0, env_random(c->home)),
                                .keyspace = j->q.keyspace,
                                .parts = j->sessions.n * j->n_tables,
                                .began_us = now_us};
    steps_init(j);
    background_spawn(&all->tasks, job_main, j);
    return 0;
}

/* ---- status and cancellation ---- */

unsigned repair_list(coordinator *c, arena *a, repair_status *const **ret)
{
    repair_status **found = NULL;
    unsigned n = 0;
    for (list *l = c->repairs->jobs.next; l != &c->repairs->jobs; l = l->next) {
        found = arena_grow(a, found, n, sizeof *found);
        found[n++] = &job_of(l)->status;
    }
    *ret = found;
    return n;
}

int repair_find(coordinator *c, unsigned number, repair_status *ret, err_info *err)
{
    for (list *l = c->repairs->jobs.next; l != &c->repairs->jobs; l = l->next)
        if (job_of(l)->status.number == number) {
            *ret = job_of(l)->status;
            return 0;
        }
    return err_set(err, ERR_NOT_FOUND, "There is no repair command #%u", number);
}

const table *repair_automatic_table(coordinator *c)
{
    return c->repairs->automatic;
}

unsigned repair_cancel(coordinator *c, const uuid *id)
{
    unsigned n = 0;
    for (list *l = c->repairs->jobs.next; l != &c->repairs->jobs; l = l->next) {
        repair_job *j = job_of(l);
        if (j->status.state != REPAIR_RUNNING || (id && !uuid_eq(*id, j->status.id)))
            continue;
        j->stop = true;
        n++;
    }
    return n;
}

/* ---- the module ---- */

repairs *repairs_new(coordinator *c, const auto_repair_options *o)
{
    repairs *all = xzalloc(sizeof *all);
    all->c = c;
    if (o)
        all->options = *o;
    background_init(&all->tasks, c->home);
    background_cancel(&all->tasks);
    list_init(&all->jobs);
    co_event_init(&all->wake);
    return all;
}

repairs *repairs_free(repairs *all)
{
    free(all);
    return NULL;
}

void repairs_start(coordinator *c)
{
    repairs *all = c->repairs;
    background_resume(&all->tasks);
    background_spawn(&all->tasks, repair_auto_loop, all);
}

void co_fn repairs_stop(coordinator *c)
{
    repairs *all = c->repairs;
    repair_cancel(c, NULL);
    background_stop(&all->tasks);
    while (all->jobs.next != &all->jobs)
        job_free(job_of(all->jobs.next));
}
