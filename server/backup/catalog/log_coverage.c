#include "server/backup/catalog/log_coverage.h"

#include <sys/param.h>

enum {
    CLOCK_STEP_MS = 1000,    /* a smaller step of a clock is not recorded */
    UNKNOWN_SKEW_MS = 60000, /* for a backup without the times of its nodes */
    WRITE_SPREAD_MS = 3000   /* the replicas of a write log it at different times */
};

/* ---- the start ---- */

/* For a node that has not stated when the backup began. The others have the writes that it logged
 * just after that, so an error matters only for those at lower consistency levels. */
static int64_t earliest_start_ms(const backup_manifest *m)
{
    int64_t ms = m->id.started_ms;
    for (unsigned i = 0; i < m->n_hosts; i++)
        ms = m->hosts[i].log_ms ? MIN(ms, m->hosts[i].log_ms) : ms;
    return ms;
}

/* A clock that is set back gives earlier times to the records after the backup. What an earlier
 * data directory has logged before the backup may never have reached this one. */
log_start host_log_start(const host_log *l, const backup_manifest *m)
{
    const backup_host *h = manifest_host(m, &l->host);
    log_start s = {h && h->log_ms ? h->log_ms : earliest_start_ms(m)};
    const log_gap *doubt = log_status_clock_gap(&l->status, s.at_ms);
    bool is_guess = h && h->present && !h->log_ms;
    s.replay_ms = (doubt ? doubt->from_ms : s.at_ms) - (is_guess ? UNKNOWN_SKEW_MS : CLOCK_STEP_MS);
    for (const log_gap *g = l->status.gaps; g < l->status.gaps + l->status.n_gaps; g++)
        if (g->kind == GAP_REPLACED && g->to_ms <= s.at_ms)
            s.replay_ms = MAX(s.replay_ms, g->to_ms);
    while (s.first < l->n && (h && h->log_number ? l->objects[s.first].number < h->log_number
                                                 : l->objects[s.first].uploaded_ms < s.replay_ms))
        s.first++;
    s.whole_ms = s.first ? MIN(l->objects[s.first - 1].uploaded_ms, s.at_ms) : 0;
    return s;
}

/* ---- holes ---- */

/* Keeps the part in which the node was a member. */
static void add_hole(log_holes *all, log_hole h)
{
    h.from_ms = MAX(h.from_ms, h.log->joined_ms - WRITE_SPREAD_MS);
    h.to_ms = MIN(h.to_ms, h.log->left_ms);
    if (h.from_ms >= h.to_ms)
        return;
    *array_add(all->arena, all->p, all->n) = h;
}

static const char *gap_text(const log_gap *g, arena *a)
{
    static const char *const formats[GAP_KINDS] = {
        [GAP_DISCARDED] = "it discarded segments, sent them elsewhere, or had no backup_continuous",
        [GAP_REPLACED] = "its data directory was replaced, and the last segments were lost",
        [GAP_CLOCK] = "its clock was set back, or differed from those of the other nodes"};
    return arena_printf(a, "%s, between %s and %s", formats[g->kind], time_text(g->from_ms, a),
                        time_text(g->to_ms, a));
}

static void add_stated_holes(log_holes *all, const host_log *l, int64_t at_ms)
{
    const log_status *s = &l->status;
    arena *a = all->arena;
    int64_t start_ms = host_log_start(l, all->backup).at_ms;
    const log_gap *doubt = at_ms ? log_status_clock_gap(s, at_ms) : NULL;
    if (l->left_ms <= start_ms)
        return;
    if (s->since_ms > start_ms)
        add_hole(all,
                 (log_hole){l, 0, s->since_ms,
                            arena_printf(a, "its log begins at %s", time_text(s->since_ms, a))});
    for (unsigned i = 0; i < s->n_gaps; i++)
        if (s->gaps[i].kind < GAP_CLOCK && s->gaps[i].to_ms > start_ms)
            add_hole(all,
                     (log_hole){l, s->gaps[i].from_ms, s->gaps[i].to_ms, gap_text(&s->gaps[i], a)});
    if (doubt)
        add_hole(all, (log_hole){l, doubt->from_ms - 1, TIME_MAX_MS, gap_text(doubt, a)});
    if (!s->next)
        add_hole(all, (log_hole){l, 0, TIME_MAX_MS,
                                 l->unreadable ? l->unreadable : "it has uploaded no log",
                                 l->unreadable ? log_status_name(&l->host, a) : NULL});
    else if (!s->has_left)
        add_hole(all, (log_hole){l, s->until_ms, TIME_MAX_MS,
                                 arena_printf(a, "its log ends at %s", time_text(s->until_ms, a))});
}

log_holes log_holes_find(const cluster_log *logs, const backup_manifest *m, int64_t at_ms, arena *a)
{
    log_holes all = {logs, m, a};
    for (unsigned i = 0; i < logs->n; i++)
        add_stated_holes(&all, &logs->hosts[i], at_ms);
    return all;
}

static void add_missing(log_holes *all, const host_log *l, uint64_t number, int64_t from_ms,
                        int64_t to_ms)
{
    const char *prefix = log_number_prefix(&l->host, number, all->arena);
    const char *why = arena_printf(
        all->arena, "Object %s*, a commit log segment, is missing from the destination", prefix);
    add_hole(all, (log_hole){l, from_ms, MAX(to_ms, from_ms + 1), why, prefix});
}

/* A purge leaves the last object before the needed ones, which tells the first needed number. */
unsigned log_holes_select(log_holes *all, const host_log *l, int64_t until_ms)
{
    const backup_host *h = manifest_host(all->backup, &l->host);
    log_start start = host_log_start(l, all->backup);
    unsigned end = start.first;
    uint64_t next = h && h->log_number ? h->log_number : end ? l->objects[end - 1].number + 1 : 1;
    int64_t complete_ms = end ? l->objects[end - 1].complete_ms : 0;
    if (l->left_ms <= start.at_ms)
        return end;
    for (; end < l->n; next = l->objects[end++].number + 1) {
        const log_object *o = &l->objects[end];
        if (o->number > next)
            add_missing(all, l, next, complete_ms, o->uploaded_ms);
        if (o->complete_ms >= until_ms)
            return end;
        complete_ms = MAX(complete_ms, o->complete_ms);
    }
    if (next < l->status.next)
        add_missing(all, l, next, complete_ms, TIME_MAX_MS);
    return end;
}

void log_holes_add_damaged(log_holes *all, const host_log *l, const log_object *o, const char *why)
{
    add_hole(all,
             (log_hole){l, o->complete_ms, MAX(o->uploaded_ms, o->complete_ms + 1),
                        arena_strdup(all->arena, why), log_object_name(&l->host, o, all->arena)});
}

/* ---- the end ---- */

bool log_hole_follows(const log_hole *h, int64_t ms)
{
    return h->from_ms <= ms && ms < h->to_ms + WRITE_SPREAD_MS;
}

/* A replication factor may exceed the number of nodes. */
static bool lacks_too_many(const log_holes *all, int64_t ms, unsigned tolerated)
{
    unsigned members = 0, lacking = 0;
    for (const host_log *l = all->logs->hosts; l < all->logs->hosts + all->logs->n; l++) {
        bool lacks = false;
        for (unsigned i = 0; i < all->n && !lacks; i++)
            lacks = all->p[i].log == l && log_hole_follows(&all->p[i], ms);
        lacking += lacks;
        members += lacks || (l->joined_ms <= ms && ms < l->left_ms);
    }
    return lacking > tolerated || lacking == members;
}

int64_t log_holes_end(const log_holes *all, unsigned tolerated)
{
    int64_t end_ms = 0;
    for (unsigned i = 0; i < all->logs->n; i++)
        end_ms = MAX(end_ms, all->logs->hosts[i].status.until_ms);
    for (unsigned i = 0; i < all->n; i++) {
        int64_t ms = MAX(all->p[i].from_ms, earliest_start_ms(all->backup));
        if (ms < end_ms && lacks_too_many(all, ms, tolerated))
            end_ms = ms;
    }
    return end_ms;
}

const char *log_hole_text(const log_holes *all, const log_hole *h)
{
    const backup_host *known = manifest_host(all->backup, &h->log->host);
    return arena_printf(all->arena, "Node %s: %s",
                        known ? known->address : uuid_text(h->log->host, all->arena), h->why);
}

/* The time just before the first such change after the backup began. A new node may state the
 * arrival of the schema as fewer replicas; the older nodes state a real change. */
static int64_t before_change_ms(const cluster_log *logs, const backup_manifest *m, gap_kind kind)
{
    int64_t ms = TIME_MAX_MS;
    for (const host_log *l = logs->hosts; l < logs->hosts + logs->n; l++)
        for (const log_gap *g = l->status.gaps; g < l->status.gaps + l->status.n_gaps; g++)
            if (g->kind == kind && g->to_ms >= host_log_start(l, m).at_ms &&
                (kind != GAP_FEWER_REPLICAS || g->from_ms - WRITE_SPREAD_MS > l->joined_ms))
                ms = MIN(ms, g->from_ms - 1);
    return ms;
}

int catalog_find_windows(backup_task *t, void *arg)
{
    catalog *c = arg;
    cluster_log all = {0};
    int64_t *listed_ms = arena_array(&t->arena, int64_t, c->n + 1);
    int r = 0;
    for (unsigned i = 0; i < c->n && r == 0; i++)
        r = cluster_log_read_statuses(t, &c->entries[i].manifest, &all);
    for (catalog_entry *e = c->entries; e < c->entries + c->n && r == 0; e++) {
        if (e->unreadable || e->has_expired_logs)
            continue;
        const backup_manifest *m = &e->manifest;
        cluster_log logs = cluster_log_of(&all, m, &t->arena);
        log_holes holes = log_holes_find(&logs, m, 0, &t->arena);
        int64_t end_ms =
            MAX(log_holes_end(&holes, 0), MIN(log_holes_end(&holes, m->tolerance),
                                              before_change_ms(&logs, m, GAP_FEWER_REPLICAS)));
        int64_t whole_ms = MIN(end_ms, before_change_ms(&logs, m, GAP_UNLOGGED));
        e->log_end_ms = e->is_exact && whole_ms >= m->frozen_ms ? whole_ms : 0;
        /* A keyspace on all nodes tolerates the most. Healthy logs differ by one interval. */
        int64_t most_ms = log_holes_end(&holes, logs.n / 2);
        if (most_ms - end_ms > t->node->config->backup_continuous_interval_ms + WRITE_SPREAD_MS)
            end_ms = most_ms;
        listed_ms[e->cluster] = MAX(listed_ms[e->cluster], e->log_end_ms);
        e->partial_end_ms = end_ms > MAX(listed_ms[e->cluster], m->frozen_ms) ? end_ms : 0;
    }
    return r;
}
