/* hosts.c: each host's service manager, and what an operator does when a node refuses to start. */
#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/holdings/holdings.h"
#include "storage/storage.h"
#include "tests/sim/everything/world.h"

unsigned host_bit(const host *h)
{
    return 1u << h->member->index;
}

bool host_is_alive(const host *h)
{
    return h->member->process && sim_node_lives(h->member->host) == h->member->life;
}

bool host_serves(const host *h)
{
    const sim_member *m = h->member;
    const bool may_be_apart = (h->is_founder && h->role == HOST_JOINING) || h->is_damaged;
    return sim_member_serves(m) && !m->failed && node_is_in_cluster(m->node) &&
           !node_is_retired(m->node) && !h->has_forgotten_ring &&
           !(may_be_apart && m->node->ring->n_endpoints == 1);
}

host *host_first_serving(world *w)
{
    EACH_HOST (w, h)
        if (host_serves(h))
            return h;
    return NULL;
}

const ring *host_ring(const host *h)
{
    return host_is_alive(h) ? h->member->process->ring : NULL;
}

unsigned host_owed_causes(const host *h)
{
    return host_serves(h) ? h->member->node->coordinator->holdings->causes & CAUSES_OWED : 0;
}

/* ---- starting ---- */

/* Configuration management keeps each node's seeds current. */
static void name_seeds(host *h)
{
    config *c = h->member->config;
    c->seeds = (config_list){.p = arena_array(&c->mem, const char *, HOSTS)};
    if (h->is_founder) /* only the first seed founds a cluster */
        c->seeds.p[c->seeds.n++] = h->member->address;
    EACH_HOST (h->world, other)
        if (other == h ? c->is_seed && !h->is_founder : other->role == HOST_MEMBER)
            c->seeds.p[c->seeds.n++] = other->member->address;
}

static void remove_named_file(host *h, const char *message)
{
    const char *start = strstr(message, "/var/");
    must(start);
    char *path autofree = xprintf("%.*s", (int)strcspn(start, ":"), start);
    env_unlink(sim_node_env(h->member->host), path, NULL); /* a disk fault may fail it */
}

/* Follows the manual. The overrides are for one start. */
static void handle_refusal(host *h)
{
    config *c = h->member->config;
    const err_info *why = &h->member->failure;
    sim_say(h->world->sim, "%s exits: %s", h->name, why->text);
    if (strstr(why->text, "is an older copy") && h->reserved && h->world->losing_data)
        h->is_refused = true;
    else if (strstr(why->text, "move it away and restart") && h->world->losing_data)
        remove_named_file(h, why->text);
    else if (why->code == ERR_CORRUPT && h->world->losing_data)
        c->disk_failure_policy = POLICY_IGNORE;
    else if (strstr(why->text, "will not rejoin the ring") && h->role == HOST_LEAVING)
        h->has_left = true;
}

static bool has_ended(const sim_member *m)
{
    return sim_node_lives(m->host) != m->life || (m->failed && !m->stopping);
}

/* A young node can lose its peers and its schema with a commit log segment, and then runs alone.
 * Soon after a peer has answered, it exits as an older copy, or lacks writes until a repair. */
static void co_fn await_forgotten_ring(host *h)
{
    const sim_member *m = h->member;
    h->has_forgotten_ring = true;
    EACH_SPACE (h->world, k)
        space_begin_disturbance(h->world, k, true);
    AWAIT(h->world, has_ended(m) || (sim_member_serves(m) && m->node->ring->n_endpoints > 1));
    const int64_t until_us = world_now(h->world) + 3 * SECOND;
    AWAIT(h->world, has_ended(m) || world_now(h->world) > until_us);
    EACH_SPACE (h->world, k)
        space_end_disturbance(h->world, k);
    h->has_forgotten_ring = false;
}

static void co_fn run_process(host *h)
{
    sim_member *m = h->member;
    name_seeds(h);
    sim_node_set_clock(m->host, 0); /* a node that starts alone cannot correct it */
    if (sim_member_start(m, NEVER / 2) == 0) {
        m->config->allow_stale_data = false;
        m->config->disk_failure_policy = POLICY_STOP;
        if (h->is_damaged && m->node->ring->n_endpoints == 1)
            await_forgotten_ring(h);
    }
    AWAIT(h->world, has_ended(m));
    if (sim_node_lives(m->host) != m->life)
        return;
    handle_refusal(h);
    sim_member_stop(m);
    if (sim_node_lives(m->host) == m->life)
        sim_member_crash(m, SIM_KILL);
    world_sleep(h->world, 2 * SECOND);
}

static void co_fn manage_service(void *arg)
{
    host *h = arg;
    for (;;) {
        AWAIT(h->world, h->enabled && !h->has_left && world_now(h->world) >= h->down_until_us);
        run_process(h);
    }
}

static void give_new_name(host *h)
{
    static unsigned count;
    config *c = h->member->config;
    c->node_name = h->world->has_names ? arena_printf(&c->mem, "node-%u", ++count) : NULL;
}

void hosts_start(world *w)
{
    w->has_names = world_choose(w, 2);
    w->empty_disk = sim_node_copy_disk(w->hosts[0].member->host);
    EACH_HOST (w, h) {
        h->enabled = h->member->config->is_seed = h->role == HOST_MEMBER;
        give_new_name(h);
        co_event_init(&h->request_sent);
        env_spawn(w->env, manage_service, h);
    }
}

/* ---- what operators do with a host ---- */

void host_install(host *h)
{
    h->role = HOST_JOINING;
    h->enabled = true;
}

void host_kill(host *h)
{
    h->enabled = false;
    sim_member_crash(h->member, SIM_KILL);
}

void host_wipe(host *h)
{
    config *c = h->member->config;
    host_kill(h);
    sim_node_restore_disk(h->member->host, h->world->empty_disk);
    give_new_name(h);
    c->is_seed = c->auto_replace = false;
    c->auto_bootstrap = true;
    c->replace_address_first_boot = NULL;
    h->role = HOST_SPARE;
    h->has_left = h->is_refused = h->is_founder = false;
}
