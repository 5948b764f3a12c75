/* application.c: a client that uses the tables of a copy while a restore creates them, and ignores
 * errors.
 *
 * It adds 0 to counters. That changes no value, unless the counter is not loaded yet and starts
 * again, which the model of the counters then finds. It counts the rows of the other tables. */
#include <inttypes.h>
#include <sys/param.h>

#include "coordinator/cluster/versions.h"
#include "tests/sim/everything/features/backups/backups.h"

enum { COUNTERS = 3, LEAST_GAP_US = 2000, POLL_US = 10000 };

static bool has_one_table(const application *a, const used_feature *u)
{
    return u->feature->inspect && !u->feature->changes_tables && u->space == a->from->space &&
           (!a->from->only || a->from->only == u);
}

static bool co_fn count_rows(const application *a, const used_feature *u, int64_t *ret)
{
    QUERY(q, CL_QUORUM, .may_be_invalid = true);
    if (!query_run(a->world, &q, "SELECT count(*) FROM %s.%s", a->copy->keyspace, u->feature->name))
        return false;
    *ret = query_number(&q, 0, 0);
    return true;
}

static void co_fn use_table(application *a, unsigned i)
{
    world *w = a->world;
    const used_feature *u = &w->features[i];
    QUERY(q, CL_QUORUM, .may_be_invalid = true);
    int64_t n;
    if (u->feature == &feature_counters)
        query_run(w, &q, "UPDATE %s.counters SET n = n + 0 WHERE k = %u", a->copy->keyspace,
                  world_choose(w, COUNTERS));
    else if (!a->copy->is_reused && count_rows(a, u, &n))
        a->fewest_rows[i] = MIN(a->fewest_rows[i], n);
}

static bool has_keyspace(const application *a)
{
    const host *h = host_first_serving(a->world);
    const node *n = h ? h->member->node : NULL;
    return n && schema_keyspace(current_schema(n->coordinator, n->home), a->copy->keyspace);
}

/* The requests begin with the keyspace, and get rarer, because a restore can wait for minutes. */
static void co_fn application_main(void *arg)
{
    application *a = arg;
    world *w = a->world;
    while (!a->must_stop && !has_keyspace(a))
        world_sleep(w, POLL_US);
    for (const int64_t begin_us = world_now(w); !a->must_stop;) {
        for (unsigned i = 0; i < w->n_features && !a->must_stop; i++)
            if (has_one_table(a, &w->features[i]))
                use_table(a, i);
        world_sleep(w, MIN(LEAST_GAP_US + (world_now(w) - begin_us) / 8, SECOND));
    }
    a->is_running = false;
}

void application_start(application *a, world *w, const copy *c, const source *from)
{
    *a = (application){w, c, from, .is_running = true};
    for (unsigned i = 0; i < w->n_features; i++)
        a->fewest_rows[i] = INT64_MAX;
    env_spawn(w->env, application_main, a);
}

void co_fn application_stop(application *a)
{
    a->must_stop = true;
    while (a->is_running)
        world_sleep(a->world, POLL_US);
}

/* A fault can take rows from a replica of the copy, and nothing repairs it. */
void co_fn application_check(const application *a)
{
    world *w = a->world;
    int64_t n;
    for (unsigned i = 0; w && i < w->n_features; i++)
        if (a->fewest_rows[i] != INT64_MAX && count_rows(a, &w->features[i], &n) &&
            world_checks(w, !past_had(w, PAST_TROUBLE, a->copy->begin_us, world_now(w)) &&
                                !past_had(w, PAST_OWING, a->copy->begin_us, world_now(w))) &&
            a->fewest_rows[i] < n)
            world_fail(w, "wrong-restore",
                       "%s.%s has served %" PRId64 " of its %" PRId64 " rows during the restore",
                       a->copy->keyspace, w->features[i].feature->name, a->fewest_rows[i], n);
}
