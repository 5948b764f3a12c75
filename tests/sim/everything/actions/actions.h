/* actions.h: the kinds of steps. Each table ends with an empty action.
 *
 * A step does nothing if the manual does not allow it in the cluster's present state.
 */
#pragma once
#include "tests/sim/everything/world.h"

extern const action fault_actions[], topology_actions[], factor_actions[], dc_actions[],
    maintenance_actions[], disk_actions[], small_disk_actions[], clock_actions[],
    identity_actions[], second_loss_actions[], rename_actions[];

/* A node misses some writes, and gets no hints. Many runs begin with it. */
extern const action action_lapse;

/* For step_pick_host. */
bool host_is_spare(const host *h);
bool host_is_free_member(const host *h); /* it serves, and no procedure is about it */
bool host_has_port(const host *h);       /* its management port is open; it may be joining */

/* Waits for a random while, and often until a ring change streams or switches, or a transaction
 * runs. */
void co_fn step_await_moment(step *s);
/* Waits until a ring change sends data. */
void co_fn world_await_stream(world *w, int64_t most_us);
/* Adds this spare host to the ring. False: the operator has given up. */
bool co_fn topology_join(step *s, host *h);
/* Whether enough members would remain for every keyspace. */
bool topology_may_leave(const host *h);
/* Kills a member for good, and begins the change that remedies that. The remedy is one word. */
void topology_lose_host(step *s, host *h, const char *remedy);
void topology_end_change(host *h);
/* These kill the host for good, and return when the ring is whole again. */
void co_fn topology_remove(step *s, host *h);
void co_fn topology_replace(step *s, host *dead);
/* Kills a host for so long that a ring change can end without it. Returns at once. */
void faults_start_outage(step *s);
/* Cuts the links between two sets of hosts in one direction (`by` 1), or restores them (-1). Cuts
 * may overlap. Clients reach all nodes. */
void faults_change_cuts(world *w, unsigned from_hosts, unsigned to_hosts, int by);
/* Repeats a rebuild until it succeeds. */
void co_fn maintenance_rebuild(step *s, host *h, const char *parameters);
/* Runs a command on each member that serves, one after the other. */
void co_fn maintenance_run_everywhere(step *s, const char *command);
