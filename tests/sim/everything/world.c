#include "tests/sim/everything/world.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/must.h"
#include "coordinator/holdings/holdings.h"

int64_t world_now(const world *w)
{
    return env_mono_us(w->env);
}

void co_fn world_sleep(const world *w, int64_t us)
{
    env_sleep_us(w->env, us);
}

unsigned world_choose(const world *w, unsigned n)
{
    return (unsigned)sim_choose(w->sim, n);
}

void world_note(world *w, const char *word)
{
    report_circumstance(w->report, word);
}

bool world_checks(world *w, bool applies)
{
    w->report->checks++;
    w->report->excused += !applies;
    return applies;
}

_Noreturn void co_fn world_fail(world *w, const char *symptom, const char *fmt, ...)
{
    va_list ap;
    sim_report *r = w->report;
    if (!r->failure[0]) {
        snprintf(r->symptom, sizeof r->symptom, "%s", symptom);
        va_start(ap, fmt);
        vsnprintf(r->failure, sizeof r->failure, fmt, ap);
        va_end(ap);
    }
    sim_stop(w->sim);
    for (;;)
        world_sleep(w, SECOND);
}

void activity_end(const world *w, struct activity *a)
{
    must(a->running);
    a->running--;
    a->ended_us = world_now(w);
}

bool activity_ran_since(const struct activity *a, int64_t since_us)
{
    return a->running || a->ended_us >= since_us;
}

/* ---- steps ---- */

uint64_t dice_below(random_state *dice, uint64_t n)
{
    return random_below(dice, n);
}

bool dice_one_in(random_state *dice, uint64_t n)
{
    return dice_below(dice, n) == 0;
}

int64_t dice_duration(random_state *dice, int64_t least_us, int64_t most_us)
{
    int doublings = 63 - __builtin_clzll((uint64_t)(most_us / least_us));
    int64_t us = most_us >> (1 + dice_below(dice, (uint64_t)doublings));
    return us + (int64_t)dice_below(dice, (uint64_t)us);
}

void step_say(step *s, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(s->doing, sizeof s->doing, fmt, ap);
    va_end(ap);
    sim_say(s->world->sim, "%s", s->doing);
}

/* It ranks all hosts first, so the choice stays the same if other steps are left out. */
host *step_pick_host(step *s, bool (*fits)(const host *h))
{
    world *w = s->world;
    host *best = NULL;
    uint64_t best_rank = 0;
    bool keeps_focus = dice_one_in(&s->dice, 3);
    EACH_HOST (w, h) {
        uint64_t rank = dice_below(&s->dice, 1000) + (keeps_focus && h == w->in_focus ? 1000 : 0);
        if (fits(h) && rank >= best_rank) {
            best = h;
            best_rank = rank;
        }
    }
    w->in_focus = best ? best : w->in_focus;
    return best;
}

/* ---- the cluster ---- */

void co_fn world_inspect(world *w, consistency cl, host *via, bool is_repaired)
{
    for (const used_feature *u = w->features; u < w->features + w->n_features; u++)
        if (u->feature->inspect && world_checks(w, space_promises(u->space, world_now(w) + 1)))
            u->feature->inspect(w, u->space, &(inspection){u->space->name, cl, via, is_repaired});
}

unsigned world_count_members(world *w, unsigned dc)
{
    unsigned n = 0;
    EACH_HOST (w, h)
        n += h->role == HOST_MEMBER && (dc == DCS || h->dc == dc);
    return n;
}

/* The gossip of the others also covers a host that is down. A torn log or a start with old data
 * costs no acknowledged write, unless the simulator has damaged the host. */
static bool lacks_writes(const host *h)
{
    if (h->world->losing_data & host_bit(h))
        return true;
    if (host_serves(h))
        return host_owed_causes(h) & ~(unsigned)CAUSE_TORN_LOG;
    EACH_HOST (h->world, other) {
        const ring *r = host_serves(other) ? host_ring(other) : NULL;
        for (unsigned i = 0; r && i < r->n_endpoints; i++)
            if (r->endpoints[i].is_owed && !strcmp(r->endpoints[i].address, h->member->address))
                return true;
    }
    return false;
}

static unsigned find_losses(world *w)
{
    unsigned hosts = 0;
    EACH_HOST (w, h)
        hosts |= lacks_writes(h) ? host_bit(h) : 0;
    return hosts;
}

/* A third replica must keep the writes at ALL, and the ring its majority. */
static bool tolerates_second_loss(world *w)
{
    EACH_SPACE (w, k)
        if (k->is_being_altered || space_replicas(k) < 3)
            return false;
    return w->hazard == HAZARD_SECOND_LOSS && w->twice_lost_us != NEVER && !w->ring_changes.running;
}

bool world_spaces_tolerate_loss(world *w)
{
    const int losses = __builtin_popcount(find_losses(w));
    if (losses > tolerates_second_loss(w))
        return false;
    EACH_SPACE (w, k)
        if (k->owes_repair || k->was_single || space_replicas(k) < 2)
            return false;
    /* A running change needs a majority to end. */
    return !w->lacks_nodes && !w->inspects_copy &&
           (world_count_members(w, DCS) > 2 || !w->ring_changes.running);
}

bool world_tolerates_loss(world *w)
{
    return w->role_replicas != 1 && world_spaces_tolerate_loss(w);
}

void world_begin_loss(const host *h)
{
    world *w = h->world;
    if (w->hazard == HAZARD_SECOND_LOSS && find_losses(w) & ~host_bit(h)) {
        sim_say(w->sim, "that is a second loss, which only writes at ALL must survive");
        world_note(w, "second-loss");
        w->twice_lost_us = NEVER;
    }
    w->losing_data |= host_bit(h);
}

void world_end_loss(const host *h)
{
    world *w = h->world;
    w->losing_data &= ~host_bit(h);
    if (!w->losing_data && w->twice_lost_us == NEVER)
        w->twice_lost_us = world_now(w);
}

bool world_owes_ranges(world *w)
{
    EACH_HOST (w, h)
        if (host_owed_causes(h))
            return true;
    return false;
}

bool world_ring_is_calm(world *w)
{
    const ring *first = NULL;
    EACH_HOST (w, h) {
        if (!host_serves(h))
            continue;
        const ring *r = host_ring(h);
        first = first ? first : r;
        if (transition_is_active(&r->change) || ring_hash(r) != ring_hash(first))
            return false;
    }
    return first != NULL;
}

bool world_replication_is_in_force(world *w)
{
    EACH_HOST (w, h)
        if (host_serves(h) && sim_member_awaits_replication(h->member))
            return false;
    return true;
}

bool world_schema_agrees(world *w)
{
    const uuid *first = NULL;
    EACH_HOST (w, h) {
        if (h->role != HOST_MEMBER)
            continue;
        if (!host_serves(h))
            return false;
        const ring *r = host_ring(h);
        const uuid *version = &r->endpoints[r->local].schema_version;
        first = first ? first : version;
        if (!uuid_eq(*first, *version))
            return false;
    }
    return true;
}

bool world_members_are_up(world *w)
{
    EACH_HOST (w, h) {
        if (h->role != HOST_MEMBER)
            continue;
        const ring *r = host_serves(h) ? host_ring(h) : NULL;
        if (!r || r->n_endpoints != world_count_members(w, DCS))
            return false;
        for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
            if (!e->alive || e->status != ENDPOINT_NORMAL)
                return false;
    }
    return true;
}
