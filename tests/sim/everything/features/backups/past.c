/* past.c: a backup is judged long after it was taken, by the circumstances of its own time. */
#include "base/vec.h"
#include "tests/sim/everything/features/backups/backups.h"

#define SAMPLE_US (SECOND / 20)
#define SKEW_US (10 * SECOND) /* the most that the action `skew` applies */

typedef struct period {
    int64_t from_us, to_us;
} period;

static vec(period) periods[PAST_CONDITIONS];
static int64_t sampled_us, ready_us = NEVER;

static bool any_host_is(world *w, host_role role, bool only_down)
{
    EACH_HOST (w, h)
        if (h->role == role && !(only_down && host_serves(h)))
            return true;
    return false;
}

static bool has_held_since(world *w, condition c, int64_t us)
{
    switch (c) {
    case PAST_TROUBLE:
        return activity_ran_since(&w->faults, us) || any_host_is(w, HOST_MEMBER, true) ||
               any_host_is(w, HOST_LEAVING, true);
    case PAST_SHRINKING:
        return w->losing_data || any_host_is(w, HOST_LEAVING, false);
    case PAST_OWING:
        return w->losing_data || (w->lost_us && world_owes_ranges(w));
    default:
        return c >= PAST_ABSENCE ? w->hosts[c - PAST_ABSENCE].role != HOST_MEMBER
                                 : !space_promises(&w->spaces[c - PAST_EXCUSE], us);
    }
}

static void sample(world *w)
{
    for (unsigned c = 0; c < PAST_CONDITIONS; c++) {
        if (!has_held_since(w, c, sampled_us))
            continue;
        if (!periods[c].n || periods[c].p[periods[c].n - 1].to_us < sampled_us)
            vec_push(&periods[c], (period){sampled_us});
        periods[c].p[periods[c].n - 1].to_us = world_now(w);
    }
    sampled_us = world_now(w);
}

static void co_fn keep_sampling(void *arg)
{
    world *w = arg;
    AWAIT(w, w->clients_run);
    for (ready_us = sampled_us = world_now(w);; world_sleep(w, SAMPLE_US))
        sample(w);
}

void past_start(world *w)
{
    env_spawn(w->env, keep_sampling, w);
}

bool past_had(world *w, condition c, int64_t from_us, int64_t to_us)
{
    sample(w);
    for (size_t i = 0; i < periods[c].n; i++)
        if (periods[c].p[i].from_us <= to_us && periods[c].p[i].to_us >= from_us)
            return true;
    return false;
}

/* An operator often wants the state at the time of an incident, above all of a long one. */
int64_t past_draw_moment(random_state *dice, int64_t from_us, int64_t to_us)
{
    size_t n = periods[PAST_TROUBLE].n;
    if (n && !dice_one_in(dice, 3)) {
        period p = periods[PAST_TROUBLE].p[dice_below(dice, n)];
        period other = periods[PAST_TROUBLE].p[dice_below(dice, n)];
        p = other.to_us - other.from_us > p.to_us - p.from_us ? other : p;
        if (p.from_us <= to_us && p.to_us >= from_us) {
            from_us = p.from_us > from_us ? p.from_us : from_us;
            to_us = p.to_us < to_us ? p.to_us : to_us;
        }
    } else if (dice_one_in(dice, 3)) {
        return to_us;
    }
    return from_us + (int64_t)dice_below(dice, (uint64_t)(to_us - from_us + 1));
}

int64_t past_ready_us(void)
{
    return ready_us;
}

/* The times of backups are in milliseconds. */
int64_t past_clock_error_us(const world *w)
{
    return 1000 + (report_has_circumstance(w->report, "skew") ? SKEW_US : 0);
}

/* A clock that differs by more than clock_skew_warn_threshold is not used, unless it is right again
 * before the node has looked at it. */
int64_t past_moment_error_us(const world *w)
{
    if (report_has_circumstance(w->report, "brief-skew"))
        return past_clock_error_us(w);
    return 1000 + (report_has_circumstance(w->report, "skew") ? 2 * SECOND : 0);
}
