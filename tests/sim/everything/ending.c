/* ending.c: what must hold once the faults have stopped. */
#include <stdio.h>

#include "base/alloc.h"
#include "coordinator/stream/stream.h"
#include "runtime/sim/surprises.h"
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/driver.h"
#include "tests/sim/everything/nodetool.h"

#define CLIENTS_STAY_US (40 * SECOND)
#define PATIENCE_US (600 * SECOND)
#define AUTO_REPAIR_US (120 * SECOND)
#define STOP_US (120 * SECOND)

typedef struct ending {
    world *world;
    /* What the run is waiting for, and until when. */
    const char *symptom, *subject;
    int64_t deadline_us;
} ending;

/* ---- everything ends ---- */

static void describe_rings(world *w)
{
    static const char *const statuses[] = {"N", "J", "L", "M", "C"};
    static const char *const steps[] = {"cancelled", "streaming", "switched", "done"};
    EACH_HOST (w, h) {
        const ring *r = host_ring(h);
        buf b = {0};
        for (unsigned i = 0; r && i < r->n_endpoints; i++)
            buf_printf(&b, " %s %c%s", r->endpoints[i].address, r->endpoints[i].alive ? 'U' : 'D',
                       statuses[r->endpoints[i].status]);
        if (r)
            sim_say(w->sim, "%s is %s; its change %u is %s; it sees%.*s", h->name,
                    node_mode_name(h->member->process), (unsigned)r->change.epoch,
                    steps[r->change.step], (int)b.n, (const char *)b.p);
        buf_done(&b);
    }
}

static void co_fn watch_deadline(void *arg)
{
    ending *e = arg;
    world *w = e->world;
    AWAIT(w, world_now(w) > e->deadline_us);
    describe_rings(w);
    for (const step *s = w->steps; s < w->steps + w->n_steps; s++)
        if (s->running)
            sim_say(w->sim, "the step %s has not ended: %s", s->action->name, s->doing);
    world_fail(w, e->symptom, "without any fault, this does not happen: %s", e->subject);
}

static void expect(ending *e, const char *symptom, int64_t us, const char *subject)
{
    e->symptom = symptom;
    e->subject = subject;
    e->deadline_us = world_now(e->world) + us;
}

static bool steps_have_ended(const world *w)
{
    for (const step *s = w->steps; s < w->steps + w->n_steps; s++)
        if (s->running)
            return false;
    return true;
}

static void co_fn settle(ending *e)
{
    world *w = e->world;
    AWAIT(w, !w->faults.running);
    sim_say(w->sim, "no more faults");
    expect(e, "stuck", PATIENCE_US, "all operations end");
    int64_t until_us = world_now(w) + CLIENTS_STAY_US;
    world_sleep(w, 3 * SECOND);
    AWAIT(w, steps_have_ended(w) || world_now(w) > until_us);
    w->clients_run = false;
    surprises_stop();
    small_disks_end(w);
    /* At the lowest rate, several rebuilds in a row take longer than the patience. */
    AWAIT(w, steps_have_ended(w) || world_now(w) > e->deadline_us - PATIENCE_US / 3);
    EACH_HOST (w, h)
        if (!steps_have_ended(w) && host_serves(h))
            coordinator_limit_streams(h->member->node->coordinator, STREAM_LIMIT_ALL, 0);
    AWAIT(w, steps_have_ended(w));
    for (const used_feature *u = w->features; u < w->features + w->n_features; u++)
        AWAIT(w, !u->requests);
    expect(e, "stuck", PATIENCE_US, "all members are up, and agree on the ring and the schema");
    AWAIT(w, world_members_are_up(w) && world_ring_is_calm(w) && world_schema_agrees(w));
}

/* ---- the data ---- */

static void co_fn inspect_replicas(world *w)
{
    EACH_HOST (w, h)
        if (h->role == HOST_MEMBER)
            world_inspect(w, CL_ONE, h, true);
}

/* Automatic repair alone makes the replicas equal, before any read has repaired them. */
static void co_fn check_data(ending *e)
{
    world *w = e->world;
    if (w->auto_repairs) {
        expect(e, "stuck", PATIENCE_US, "the data is read after automatic repair");
        world_sleep(w, AUTO_REPAIR_US);
        inspect_replicas(w);
    }
    expect(e, "stuck", PATIENCE_US, "the data is read, and a repair succeeds");
    world_inspect(w, CL_QUORUM, NULL, false);
    EACH_SPACE (w, k)
        space_repair(w, k);
    world_sleep(w, 1);
    world_inspect(w, CL_ALL, NULL, true);
    inspect_replicas(w);
    for (const used_feature *u = w->features; u < w->features + w->n_features; u++) {
        expect(e, "stuck", PATIENCE_US, u->feature->name);
        if (u->feature->finish)
            u->feature->finish(w, u->space);
    }
}

/* ---- the verdict ---- */

/* Random tokens are uneven, a table with a short gc_grace_seconds is often overdue, and some runs
 * leave system_auth with one replica. */
static bool is_expected(const world *w, const char *kind)
{
    return strcmp(kind, "uneven_ownership") == 0 || strcmp(kind, "repair_overdue") == 0 ||
           (strcmp(kind, "roles_unreplicated") == 0 && w->role_replicas == 1);
}

static bool is_healthy(const world *w, const json_t *verdict)
{
    size_t i;
    const json_t *reason;
    json_array_foreach(json_object_get(verdict, "reasons"), i, reason)
    {
        if (!is_expected(w, json_text_of(reason, "kind")))
            return false;
    }
    return true;
}

/* Whether it gets that verdict within a minute. ret_summary is the last one. */
static bool co_fn verdict_becomes(world *w, bool healthy, char ret_summary[200])
{
    for (int64_t until_us = world_now(w) + 60 * SECOND; world_now(w) < until_us;
         world_sleep(w, 2 * SECOND)) {
        json_auto_t *overview = nodetool_get(host_first_serving(w), "overview");
        const json_t *verdict = json_object_get(overview, "verdict");
        snprintf(ret_summary, 200, "%s", json_text_of(verdict, "summary"));
        if (verdict && is_healthy(w, verdict) == healthy)
            return true;
    }
    return false;
}

/* With auto_replication_change off, new replicas can be empty. Reads do not repair this table. */
static bool co_fn misses_most_rows(world *w, const space *k)
{
    QUERY(all, CL_ALL, .may_be_invalid = true);
    QUERY(one, CL_ONE, .may_be_invalid = true);
    return query_run(w, &all, "SELECT k FROM %s.purges", k->name) && all.rows.n_rows >= 20 &&
           query_run(w, &one, "SELECT k FROM %s.purges", k->name) &&
           2 * one.rows.n_rows < all.rows.n_rows;
}

static void co_fn check_owed_verdict(world *w)
{
    char summary[200];
    EACH_SPACE (w, k)
        if (k->promised_us == NEVER && misses_most_rows(w, k) &&
            !verdict_becomes(w, false, summary))
            world_fail(w, "blind-verdict",
                       "the verdict is \"%s\" while replicas of %s wait for their data", summary,
                       k->name);
}

/* Only a node that has lost ranges without streaming them, or has seen an owner lost since, keeps
 * leftovers. Any fault during a ring change can bring that about. */
static bool may_keep_leftovers(const world *w)
{
    bool has_moved = activity_ran_since(&w->ring_changes, 1);
    for (const space *k = w->spaces; k < w->spaces + SPACES; k++)
        has_moved |= k->was_altered;
    return has_moved && (w->troubled_us || w->has_small_disks || !w->moves_replicas ||
                         report_has_circumstance(w->report, "cancelled-change"));
}

static bool co_fn diagnosis_has(world *w, const char *kind)
{
    json_auto_t *diagnosis = nodetool_get(host_first_serving(w), "diagnosis");
    size_t i;
    const json_t *reason;
    json_array_foreach(json_object_get(diagnosis, "reasons"), i, reason)
    {
        if (strcmp(json_text_of(reason, "kind"), kind) == 0)
            return true;
    }
    return false;
}

/* Without a lost disk, a report of lost rows stays, and fails the run. */
static void co_fn accept_losses(world *w)
{
    if (w->lost_us && diagnosis_has(w, "rows_lost"))
        nodetool_run(host_first_serving(w), "diagnosis/accept_loss");
}

/* The operator follows the verdict's advice, which must cost no row. */
static void co_fn clean_up_leftovers(ending *e)
{
    world *w = e->world;
    char summary[200];
    expect(e, "stuck", PATIENCE_US, "the leftovers are cleaned up");
    accept_losses(w);
    if (may_keep_leftovers(w) && !verdict_becomes(w, true, summary) &&
        diagnosis_has(w, "rows_unshared")) {
        maintenance_run_everywhere(&(step){w}, "cleanup");
        inspect_replicas(w);
    }
    if (diagnosis_has(w, "cleanup_snapshots"))
        maintenance_run_everywhere(&(step){w}, "snapshot/clear?all=true");
}

/* A restore that was not resumed stays a problem until the operator gives it up. */
static void co_fn abandon_restore(world *w)
{
    char summary[200];
    if (!verdict_becomes(w, true, summary) && diagnosis_has(w, "restore_interrupted"))
        nodetool_run(host_first_serving(w), "backups/restore?abandon=true");
}

/* Behind a long link, a node really is a slow replica, as the periodic reads of roles show. */
static void level_distances(world *w)
{
    EACH_HOST (w, from)
        EACH_HOST (w, to)
            if (from != to)
                sim_link_get(from->member->host, to->member->host)->delay_us = 0;
}

static void co_fn check_verdict(world *w, bool healthy)
{
    char summary[200];
    if (verdict_becomes(w, healthy, summary))
        return;
    if (diagnosis_has(w, "batches_unreplayed"))
        world_note(w, "unreplayed-batch");
    world_fail(w, "wrong-verdict", "the verdict is \"%s\" while %s", summary,
               healthy ? "all is well" : "a node is down");
}

static void co_fn stop_all(ending *e)
{
    world *w = e->world;
    bool is_first = true;
    EACH_HOST (w, h) {
        if (h->role != HOST_MEMBER)
            continue;
        sim_say(w->sim, "%s is stopped", h->name);
        expect(e, "does-not-stop", STOP_US, "a node stops");
        h->enabled = false;
        sim_member_stop(h->member);
        expect(e, "stuck", PATIENCE_US, "the verdict is read");
        if (is_first && host_first_serving(w))
            check_verdict(w, false);
        is_first = false;
    }
}

void co_fn ending_run(world *w)
{
    static ending e;
    e = (ending){w, .deadline_us = NEVER};
    env_spawn(w->env, watch_deadline, &e);
    settle(&e);
    check_owed_verdict(w);
    check_data(&e);
    level_distances(w);
    clean_up_leftovers(&e);
    abandon_restore(w);
    check_verdict(w, true);
    stop_all(&e);
}
