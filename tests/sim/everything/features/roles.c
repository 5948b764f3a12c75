/* roles.c: clients must log in, and an administrator creates and drops roles, and changes
 * the clients' service level.
 *
 * Each role is created once, and dropped at most once. It must exist in between, and never again.
 * system_auth follows the ring, or an operator gives it one replica, or up to three. */
#include <stdlib.h>

#include "base/must.h"
#include "base/vec.h"
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/features/features.h"

enum { FIRST_ROLES = 24 };
#define CLEANUP_US (60 * SECOND) /* automatic cleanup follows a ring change within this time */

typedef struct role {
    int64_t creating_us, created_us; /* the statement began, and was acknowledged; or NEVER */
    int64_t dropping_us, dropped_us;
} role;

static vec(role) roles;
static int64_t sole_loss_us; /* until when the only replica of some roles was being removed */

/* ---- the administrator ---- */

static void co_fn create_role(world *w)
{
    const size_t n = roles.n;
    QUERY(q, CL_ONE);
    vec_push(&roles, (role){world_now(w), NEVER, NEVER, NEVER});
    if (query_run(w, &q, "CREATE ROLE r%zu WITH LOGIN = true", n))
        roles.p[n].created_us = q.end_us;
}

/* The statement is refused if the role was lost. With IF EXISTS, it would succeed without a write.
 */
static void co_fn drop_role(world *w)
{
    const size_t n = world_choose(w, (unsigned)roles.n);
    QUERY(q, CL_ONE, .may_be_invalid = true);
    if (roles.p[n].created_us == NEVER || roles.p[n].dropping_us != NEVER)
        return;
    roles.p[n].dropping_us = world_now(w);
    if (query_run(w, &q, "DROP ROLE r%zu", n))
        roles.p[n].dropped_us = q.end_us;
}

/* No option here may fail a request. The level can be lost with its only replica. */
static void co_fn change_level(world *w)
{
    QUERY(q, CL_ONE, .may_be_invalid = true);
    if (query_run(w, &q, "CREATE SERVICE LEVEL IF NOT EXISTS clients") &&
        query_run(w, &q, "ALTER SERVICE LEVEL clients WITH shares = %u AND workload_type = 'batch'",
                  1 + world_choose(w, 1000)))
        query_run(w, &q, "%s",
                  world_choose(w, 4) ? "ATTACH SERVICE LEVEL clients TO cassandra"
                                     : "DROP SERVICE LEVEL clients");
}

/* ---- checking ---- */

static void co_fn check_role(world *w, const sim_query *read, size_t n, bool exists)
{
    const role *r = &roles.p[n];
    if (exists && r->dropped_us < read->begin_us)
        world_fail(w, "dropped-role-returns",
                   "role r%zu is back through %s at %.3f s; it was dropped at %.3f s", n,
                   read->via->name, (double)read->end_us / SECOND, (double)r->dropped_us / SECOND);
    if (!exists && r->created_us < read->begin_us && r->dropping_us > read->end_us &&
        r->creating_us > sole_loss_us)
        world_fail(w, "lost-role",
                   "role r%zu is missing through %s at %.3f s; it was created at %.3f s", n,
                   read->via->name, (double)read->end_us / SECOND, (double)r->created_us / SECOND);
}

#define SELECT_ROLES "SELECT role FROM system_auth.roles"

static void co_fn check(world *w, const sim_query *read)
{
    const size_t count = roles.n;
    bool *exists autofree = xzalloc(count);
    for (size_t r = 0; r < read->rows.n_rows; r++) {
        const bytes cell = query_cell(read, r, 0);
        if (bytes_eq_str(cell, "cassandra"))
            continue;
        char *name autofree = xprintf("%.*s", (int)cell.n, (const char *)cell.p);
        const size_t n = strtoul(name + 1, NULL, 10);
        if (n >= count || exists[n])
            world_fail(w, "bad-answer", "role %s is invented, or comes twice", name);
        exists[n] = true;
    }
    for (size_t n = 0; n < count; n++)
        check_role(w, read, n, exists[n]);
}

/* A join without streaming suspends the promises of every keyspace, and so those of the roles. */
static void co_fn send_request(world *w, space *k)
{
    QUERY(q, CL_QUORUM);
    const unsigned choice = world_choose(w, 6);
    if (choice < 2)
        create_role(w);
    else if (choice < 4)
        drop_role(w);
    else if (choice < 5)
        change_level(w);
    else if (query_run(w, &q, SELECT_ROLES) && world_checks(w, space_promises(k, q.begin_us)))
        check(w, &q);
}

static void co_fn finish(world *w, space *k)
{
    (void)k;
    QUERY(q, CL_QUORUM);
    query_insist(w, &q, SELECT_ROLES);
    check(w, &q);
}

/* ---- the loss of an only replica ---- */

/* Whether the former replicas have had the time to delete what they have streamed away. They keep
 * the leftovers of a failed or missed change, and serve those if the only replica is lost. */
static bool is_cleaned_up(world *w)
{
    static const char *const causes[] = {"cancelled-change", "missed-change", "missed-ranges",
                                         "unstreamed", "full-disk"};
    const int64_t since_us = world_now(w) - CLEANUP_US;
    for (size_t i = 0; i < ARRAY_LEN(causes); i++)
        if (report_has_circumstance(w->report, causes[i]))
            return false;
    return w->hosts[0].member->config->auto_cleanup && w->troubled_us < since_us &&
           !activity_ran_since(&w->ring_changes, since_us);
}

/* A node joins, takes some roles over, and is lost with them. The other nodes must not bring back
 * those that were dropped meanwhile. */
static void co_fn lose_only_replica(step *s)
{
    world *w = s->world;
    host *h = step_pick_host(s, host_is_spare);
    s->gives_up = false;
    if (!h || w->role_replicas != 1 || !topology_join(s, h))
        return;
    const int64_t until_us = world_now(w) + 2 * CLEANUP_US;
    AWAIT(w, is_cleaned_up(w) || world_now(w) > until_us);
    if (!is_cleaned_up(w) || !topology_may_leave(h) || !world_spaces_tolerate_loss(w))
        return;
    world_note(w, "sole-loss");
    sole_loss_us = NEVER;
    topology_remove(s, h);
    sole_loss_us = world_now(w);
}

/* ---- the feature ---- */

static void configure(world *w, random_state *dice, buf *yaml)
{
    const unsigned members = world_count_members(w, DCS);
    w->roles_follow = dice_one_in(dice, 2) || !w->moves_replicas;
    w->role_replicas = !w->roles_follow && dice_one_in(dice, 2) ? 1 : members < 3 ? members : 3;
    buf_str(yaml, "authenticator: PasswordAuthenticator\nauth_bcrypt_cost: 4\nadmin_login: never\n"
                  "initial_superuser_password: " SUPERUSER_PASSWORD "\n");
}

static void co_fn create(world *w, space *k, random_state *dice)
{
    (void)k, (void)dice;
    QUERY(q, CL_ONE);
    sim_say(w->sim, "system_auth has the factor %u%s", w->role_replicas,
            w->roles_follow ? ", and follows the ring" : "");
    while (roles.n < FIRST_ROLES)
        create_role(w);
    if (!w->roles_follow)
        query_insist(w, &q,
                     "ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', "
                     "'replication_factor': %u}",
                     w->role_replicas);
    AWAIT(w, world_schema_agrees(w) && world_replication_is_in_force(w));
}

static const action actions[] = {{"lose-roles", 4, lose_only_replica}, {0}};

const feature feature_roles = {"roles",
                               20,
                               .configure = configure,
                               .create = create,
                               .request = send_request,
                               .gap_us = SECOND,
                               .hazards = HAZARD_RENAMES,
                               .finish = finish,
                               .actions = actions};
