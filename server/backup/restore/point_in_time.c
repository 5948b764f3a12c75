/* point_in_time.c: plans what a restore replays, and refuses a time that it cannot restore. */
#include <limits.h>
#include <sys/param.h>

#include "base/must.h"
#include "server/backup/jobs/placement.h"
#include "server/backup/jobs/roles.h"
#include "server/backup/restore/plan.h"

enum { HOLES_NAMED = 3, HOLES_LISTED = 100 };

int co_fn point_in_time_read(restore_plan *p, log_survey *ret)
{
    job *j = p->job;
    backup_task *t = &j->task;
    *ret = (log_survey){&p->manifest, &p->order.replay, &p->saved.rows};
    job_say(j, "Reading the commit logs from backup %s up to %s", j->name,
            time_text(j->order.at_ms, &t->arena));
    int r = job_run_step(j, STEP_SHIP_LOG, &(buf){0});
    return r < 0 ? r : task_run(t, survey_logs, ret);
}

/* With --allow-missing, a refusal becomes a warning. */
static int waive(job *j, int result)
{
    if (result == 0 || !j->order.allows_missing)
        return result;
    job_say(j, "The point in time is not exact, and may have parts of transactions: %s",
            j->task.err.text);
    return 0;
}

/* ---- the logs ---- */

/* All settings that a keyspace has had from the backup up to the point in time. */
static keyspace_history history_of(const restore_plan *p, const log_survey *s, const char *name)
{
    const keyspace *ends[] = {schema_keyspace(p->at_backup, name),
                              schema_keyspace(p->source, name)};
    const keyspace_history *logged = map_get(&s->keyspaces, bytes_str(name));
    keyspace_history h = logged ? *logged : (keyspace_history){.least_tolerance = UINT_MAX};
    if (ends[0])
        *(ends[0]->durable_writes ? &h.was_durable : &h.was_not_durable) = true;
    for (size_t i = 0; i < ARRAY_LEN(ends); i++)
        if (ends[i] && ends[i]->placed)
            h.least_tolerance = MIN(h.least_tolerance, replication_tolerance(ends[i]->placed));
    return h;
}

static unsigned find_tolerance(const restore_plan *p, const log_survey *s)
{
    unsigned least = UINT_MAX;
    for (const restore_target *x = p->order.targets; x < p->order.targets + p->order.n; x++) {
        keyspace_history h = history_of(p, s, schema_table_by_id(p->source, &x->source)->keyspace);
        least = MIN(least, h.least_tolerance);
    }
    return least;
}

/* The logs must also have the proposals of the mutations that a node with a slower clock has logged
 * by the point in time. */
static int64_t find_end_ms(const restore_plan *p, const log_survey *s, unsigned tolerated)
{
    int64_t error_ms = 0;
    bool has_transactions = false;
    for (unsigned i = 0; i < p->order.n; i++)
        has_transactions |= p->order.targets[i].is_transactional;
    for (unsigned i = 0; i < s->logs.n && has_transactions; i++)
        if (s->logs.hosts[i].status.until_ms >= s->plan->at_ms)
            error_ms = MAX(error_ms, s->logs.hosts[i].status.clock_error_ms);
    return log_holes_end(&s->holes, tolerated) - error_ms;
}

static const char *name_holes(const log_holes *all, int64_t after_ms)
{
    const char *text = "";
    for (unsigned i = 0, n = 0; i < all->n && n < HOLES_NAMED; i++)
        if (log_hole_follows(&all->p[i], after_ms) && ++n)
            text = arena_printf(all->arena, "%s. %s", text, log_hole_text(all, &all->p[i]));
    return text;
}

/* Refuses a point in time that the logs do not reach. Logs with a hole end where the backup began,
 * which for a small backup is the millisecond in which it was frozen. */
static int check_logs(restore_plan *p, const log_survey *s, unsigned tolerated)
{
    backup_task *t = &p->job->task;
    int64_t end_ms = find_end_ms(p, s, tolerated);
    const char *holes =
        name_holes(&s->holes, MAX(log_holes_end(&s->holes, tolerated), p->manifest.id.started_ms));
    if (end_ms < s->plan->at_ms && end_ms <= p->manifest.frozen_ms)
        return err_set(&t->err, ERR_INVALID,
                       "no commit logs continue this backup. A point in time needs "
                       "backup_continuous on every node, without a pause since the backup began%s",
                       holes);
    if (end_ms < s->plan->at_ms)
        return err_set(&t->err, ERR_INVALID,
                       "the commit logs in the destination reach only to %s. Choose a time up to "
                       "then, or a later one: after the next backup or, if a clock was wrong, "
                       "after that period%s",
                       time_text(end_ms, &t->arena), holes);
    for (unsigned i = 0, n = 0; i < s->holes.n && n < HOLES_LISTED; i++)
        if (s->holes.p[i].from_ms < s->plan->at_ms && ++n)
            job_say(p->job, "%s. Other replicas have its writes at QUORUM",
                    log_hole_text(&s->holes, &s->holes.p[i]));
    return 0;
}

/* ---- what the logs do not have ---- */

/* A keyspace that was never durable is restored as the backup has it. */
static int check_durability(restore_plan *p, const log_survey *s, const keyspace *ks)
{
    const keyspace_history h = history_of(p, s, ks->name);
    if (h.was_durable && h.was_not_durable)
        return err_set(&p->job->task.err, ERR_INVALID,
                       "keyspace %s had durable_writes = false for a part of the time since the "
                       "backup, and the commit logs lack those writes. Choose an earlier time, a "
                       "later backup or other keyspaces",
                       ks->name);
    if (!ks->durable_writes)
        job_say(p->job,
                "Keyspace %s has durable_writes = false, so it lacks the writes after the backup",
                ks->name);
    return 0;
}

static bool has_doubtful_time(const log_survey *s, const table_event *e)
{
    return log_status_clock_gap(&cluster_log_find(&s->logs, &e->host)->status, e->time_us / 1000);
}

/* Fails if SSTables were imported into the table, because the commit logs lack their rows. A later
 * truncation makes the logs complete again. */
static int check_unlogged(backup_task *t, const replay_plan *p, const table *source)
{
    int64_t imported_us = replay_last_event_us(p, &source->id, false);
    if (imported_us <= replay_last_event_us(p, &source->id, true))
        return 0;
    return err_set(&t->err, ERR_INVALID,
                   "SSTables were imported or restored into %s.%s at %s, and the commit logs lack "
                   "their rows. Choose an earlier time, or a later backup",
                   source->keyspace, source->name, time_text(imported_us / 1000, &t->arena));
}

/* Leaves out the tables that are newer than the backup and got imported rows, such as a restored
 * copy, so that the other tables can be restored. A table stays in the plan if the command asks for
 * it or its new keyspace. */
static void leave_out_unlogged(restore_plan *p)
{
    job *j = p->job;
    unsigned kept = 0;
    if (j->order.table || j->order.allows_missing ||
        (j->order.keyspace && !schema_keyspace(p->at_backup, j->order.keyspace)))
        return;
    for (const restore_target *x = p->order.targets; x < p->order.targets + p->order.n; x++) {
        const table *t = schema_table_by_id(p->source, &x->source);
        if (schema_table(p->at_backup, t->keyspace, t->name) ||
            check_unlogged(&j->task, &p->order.replay, t) == 0)
            p->order.targets[kept++] = *x;
        else
            job_say(j,
                    "Warning: table %s.%s is left out. It is newer than the backup, and got "
                    "imported or restored rows, which the commit logs lack",
                    t->keyspace, t->name);
    }
    p->order.n = kept;
}

/* Returns a table of this system keyspace that was truncated or got SSTables after the backup. */
static const table *find_changed(const restore_plan *p, const char *name)
{
    const replay_plan *replay = &p->order.replay;
    for (const table_event *e = replay->events; e < replay->events + replay->n_events; e++) {
        const table *changed = schema_table_by_id(p->job->task.node->fixed, &e->table);
        if (changed && !e->precedes_backup && strcmp(changed->keyspace, name) == 0)
            return changed;
    }
    return NULL;
}

static int check_table(backup_task *t, const log_survey *s, const table *source)
{
    const replay_plan *p = s->plan;
    if (check_unlogged(t, p, source) < 0)
        return ERR_INVALID;
    for (const table_event *e = p->events; e < p->events + p->n_events; e++)
        if (uuid_eq(e->table, source->id) && !e->precedes_backup && has_doubtful_time(s, e))
            return err_set(&t->err, ERR_INVALID,
                           "%s.%s was truncated at about %s, while the clock of a node was wrong. "
                           "Choose an earlier time, or a later backup",
                           source->keyspace, source->name, time_text(e->time_us / 1000, &t->arena));
    return 0;
}

/* ---- the roles ---- */

/* The time up to which the logs have every change of system_auth. Beyond it, they could have a
 * GRANT and lack its REVOKE. */
static int64_t find_roles_end_ms(const restore_plan *p, const log_survey *s)
{
    const keyspace_history h = history_of(p, s, "system_auth");
    if (h.was_not_durable || find_changed(p, "system_auth"))
        return 0;
    return MIN(s->plan->at_ms, log_holes_end(&s->holes, h.least_tolerance));
}

static mutations changes_until(const log_survey *s, int64_t end_ms, bool needs_successors, arena *a)
{
    mutations changes = {0};
    for (const role_change *c = s->role_changes; c < s->role_changes + s->n_role_changes; c++)
        if (c->logged_ms <= end_ms && !(needs_successors && c->may_lack_successor))
            *mutations_add(&changes, a) = c->m;
    return changes;
}

/* The saved rows have no timestamps. A logged write that is older than the backup is usually a hint
 * or a repair, which they contain or supersede. But it may come from a slow clock, so the operator
 * is warned if it would change the result. */
static void co_fn advance_roles(restore_plan *p, const log_survey *s, int64_t end_ms)
{
    backup_task *t = &p->job->task;
    const bytes saved = p->saved.roles;
    const int64_t saved_us = p->manifest.id.started_ms * 1000, end_s = end_ms / 1000;
    const mutations all = changes_until(s, end_ms, false, &t->arena);
    const mutations whole = changes_until(s, end_ms, true, &t->arena);
    p->roles_ms = end_ms;
    p->saved.roles = roles_apply(t, saved, saved_us, &all, end_s);
    if (node_requires_login(t->node) &&
        !bytes_eq(roles_apply(t, saved, saved_us, &whole, end_s),
                  roles_apply(t, saved, NO_TIMESTAMP + 1, &whole, end_s)))
        job_say(p->job, "Warning: changes of system_auth with timestamps before the backup are "
                        "left out. Check the restored roles and permissions");
}

static void co_fn plan_roles(restore_plan *p, const log_survey *s)
{
    job *j = p->job;
    int64_t end_ms = find_roles_end_ms(p, s);
    if (end_ms >= p->roles_ms)
        advance_roles(p, s, end_ms);
    if (p->roles_ms < j->order.at_ms && node_requires_login(j->task.node))
        job_say(j,
                "Warning: the commit logs may lack changes of system_auth, so the restored "
                "%spermissions are those of %s. Repeat their later changes",
                j->order.keyspace ? "" : "roles, passwords and ",
                time_text(p->roles_ms, &j->task.arena));
}

/* ---- the plan ---- */

static void drop_later_segments(replay_plan *p)
{
    unsigned kept = 0;
    for (const replay_segment *s = p->segments; s < p->segments + p->n_segments; s++)
        if (s->object.complete_ms < p->at_ms || s->n_decided)
            p->segments[kept++] = *s;
    p->n_segments = kept;
}

int co_fn point_in_time_plan(restore_plan *p, log_survey *s)
{
    job *j = p->job;
    must(s->plan == &p->order.replay);
    must(j->order.at_ms >= p->manifest.frozen_ms); /* restore_choose_backup has checked it */
    leave_out_unlogged(p);
    /* An unlogged change of system_schema concerns every table. */
    const table *definitions = find_changed(p, "system_schema");
    int r = waive(j, check_logs(p, s, find_tolerance(p, s)));
    if (r == 0 && definitions)
        r = waive(j, check_unlogged(&j->task, s->plan, definitions));
    for (unsigned i = 0; i < p->n_keyspaces && r == 0; i++)
        r = waive(j, check_durability(p, s, p->keyspaces[i].source));
    for (unsigned i = 0; i < p->order.n && r == 0; i++)
        r = waive(j, check_table(&j->task, s,
                                 schema_table_by_id(p->source, &p->order.targets[i].source)));
    if (r == 0 && p->saved.roles.n)
        plan_roles(p, s);
    if (r == 0 && (r = task_run(&j->task, decisions_find, s)) == 0)
        drop_later_segments(s->plan);
    return r;
}
