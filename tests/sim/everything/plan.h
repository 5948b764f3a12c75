/* plan.h: what a seed chooses.
 *
 * The surprises, each feature and each step are parts that the runner can leave out (sim_test.h).
 * That changes no other choice.
 */
#pragma once
#include "tests/sim/everything/world.h"

typedef struct plan {
    random_state table_dice[FEATURES_MAX]; /* of the features in use */
} plan;

/* Creates the cluster, and fills the hosts, spaces, features and steps of the world. */
void plan_draw(world *w, uint64_t seed, plan *ret);
