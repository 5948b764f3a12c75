#include "tests/sim/everything/actions/actions.h"

#include "coordinator/stream/stream.h"

bool host_is_spare(const host *h)
{
    return h->role == HOST_SPARE && !h->reserved && !h->attacked;
}

bool host_is_free_member(const host *h)
{
    return h->role == HOST_MEMBER && !h->reserved && host_serves(h);
}

bool host_has_port(const host *h)
{
    return host_is_alive(h) && h->member->admin;
}

static bool any_change_is_at(world *w, transition_step at)
{
    EACH_HOST (w, h)
        if (host_serves(h) && host_ring(h)->change.step == at)
            return true;
    return false;
}

static bool any_transaction_runs(world *w)
{
    EACH_SPACE (w, k)
        if (k->transactions)
            return true;
    return false;
}

/* It looks less often than a transaction lasts, so that all phases of one are equally likely. */
static void co_fn await_transaction(world *w)
{
    for (unsigned i = 0; i < 100 && !any_transaction_runs(w); i++)
        world_sleep(w, SECOND / 64);
}

static void co_fn await_change(world *w, transition_step at)
{
    for (int64_t until_us = world_now(w) + 40 * SECOND;
         w->ring_changes.running && !any_change_is_at(w, at) && world_now(w) < until_us;)
        world_sleep(w, 5000);
}

static bool any_data_is_streamed(world *w)
{
    bool found = false;
    arena a;
    const stream_progress *streams;
    arena_init(&a, 1024);
    EACH_HOST (w, h)
        found |=
            host_serves(h) && coordinator_list_streams(h->member->node->coordinator, &a, &streams);
    arena_done(&a);
    return found;
}

void co_fn world_await_stream(world *w, int64_t most_us)
{
    int64_t until_us = world_now(w) + most_us;
    while (!(w->ring_changes.running && any_data_is_streamed(w)) && world_now(w) < until_us)
        world_sleep(w, 20000);
}

/* A random moment would seldom hit the short steps of a ring change. */
void co_fn step_await_moment(step *s)
{
    world *w = s->world;
    uint64_t aim = dice_below(&s->dice, 5);
    int64_t delay_us = dice_one_in(&s->dice, 2) ? dice_duration(&s->dice, SECOND / 100, 16 * SECOND)
                                                : (int64_t)dice_below(&s->dice, 16 * SECOND);
    if (aim == 0 && w->ring_changes.running) {
        await_change(w, STEP_SWITCHED);
        return;
    }
    if (aim == 1 && w->ring_changes.running) {
        await_change(w, STEP_STREAMING);
        delay_us /= 2;
    } else if (aim == 2 && w->ring_changes.running) {
        world_await_stream(w, 30 * SECOND);
        delay_us /= 8;
    }
    world_sleep(w, delay_us);
    if (!dice_one_in(&s->dice, 3))
        await_transaction(w);
}
