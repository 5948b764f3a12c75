/* commands.c: the operator starts a job, and may interrupt it. */
#include <stdarg.h>
#include <stdio.h>

#include "base/alloc.h"
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/features/backups/backups.h"
#include "tests/sim/everything/nodetool.h"

typedef struct interruption {
    step *step;
    host *victim;
    co_event job_ended;
    bool is_over;
} interruption;

static void co_fn interrupt_main(void *arg)
{
    interruption *i = arg;
    world *w = i->step->world;
    int64_t at_us = world_now(w) + dice_duration(&i->step->dice, SECOND / 256, SECOND);
    if (co_wait(w->env, &i->job_ended, at_us) == ERR_TIMEOUT && host_is_free_member(i->victim)) {
        step_say(i->step, "the operator gives up, and kills %s, which restarts", i->victim->name);
        sim_member_crash(i->victim->member, SIM_KILL);
    }
    i->is_over = true;
}

static bool co_fn may_lead_job(host *h)
{
    json_auto_t *status = nodetool_get(h, "backups/status");
    size_t i;
    const json_t *job;
    json_array_foreach(json_object_get(status, "jobs"), i, job)
    {
        if (strcmp(json_text_of(job, "state"), "running") == 0)
            return true;
    }
    return !status;
}

/* The features whose tables a job's warnings name. Any table may be that of a feature with several.
 */
static unsigned find_gaps(const world *w, const char *text)
{
    unsigned gaps = 0;
    for (unsigned i = 0; i < w->n_features; i++) {
        const used_feature *u = &w->features[i];
        char *warning autofree = xprintf("Warning: %s.%s", u->space->name,
                                         u->feature->changes_tables ? "" : u->feature->name);
        gaps |= strstr(text, warning) ? 1u << i : 0;
    }
    return gaps;
}

/* A job outlives the connection that has started it. */
static bool co_fn lead(host *h, const char *path, command *ret)
{
    unsigned life = sim_node_lives(h->member->host);
    json_auto_t *job = nodetool_post(h, "backups/%s", path);
    while (!job && sim_node_lives(h->member->host) == life && may_lead_job(h))
        world_sleep(h->world, SECOND);
    char *text autofree = job ? json_dumps(job, 0) : NULL;
    ret->has_answer = job != NULL;
    ret->warns_of_gaps = text && strstr(text, "too few complete replicas");
    ret->gaps = ret->warns_of_gaps ? find_gaps(h->world, text) : 0;
    snprintf(ret->backup, sizeof ret->backup, "%s", json_text_of(job, "name"));
    snprintf(ret->error, sizeof ret->error, "%s", job ? json_text_of(job, "error") : "no result");
    return strcmp(json_text_of(job, "state"), "succeeded") == 0;
}

bool co_fn command_run(step *s, command *ret, const char *fmt, ...)
{
    char path[200];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(path, sizeof path, fmt, ap);
    va_end(ap);
    *ret = (command){.error = "no node is running"};
    host *h = step_pick_host(s, host_has_port);
    if (!h)
        return false;
    step_say(s, "backups/%s on %s", path, h->name);
    interruption i = {s, dice_one_in(&s->dice, 3) ? step_pick_host(s, host_has_port) : h,
                      .is_over = !s->gives_up};
    co_event_init(&i.job_ended);
    if (s->gives_up)
        env_spawn(s->world->env, interrupt_main, &i);
    s->gives_up = false;
    bool succeeded = lead(h, path, ret);
    co_signal(s->world->env, &i.job_ended);
    while (!i.is_over)
        world_sleep(s->world, 1);
    sim_say(s->world->sim, "backups/%s ends: %s", path, succeeded ? "done" : ret->error);
    return succeeded;
}
