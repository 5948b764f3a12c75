/* How a ring gets, keeps and changes its secret. The last member is the newcomer. */
#include "gossip/trust.h"
#include "server/membership/secret/secret.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

#define OPEN "AllowAllAuthenticator"
#define PASSWORDS "PasswordAuthenticator"
#define FIRST "1111111111111111111111111111111111111111111111111111111111111111"
#define SECOND "2222222222222222222222222222222222222222222222222222222222222222"

enum { MEMBERS = 3, NEWCOMER = 3, PATIENCE_US = 120000000, SETTLING_MS = 20000, SEEDS = 6 };

static void configure(small_ring *r, unsigned member, const char *authenticator, const char *secret)
{
    config *c = r->members[member].config;
    c->authenticator = authenticator;
    c->cluster_secret = secret ? arena_strdup(&c->mem, secret) : NULL;
}

static void co_fn start_members(small_ring *r, const char *authenticator, const char *secret)
{
    for (unsigned i = 0; i < MEMBERS; i++) {
        configure(r, i, authenticator, secret);
        small_ring_start(r, i);
    }
}

static void co_fn check_whole(small_ring *r, unsigned n)
{
    small_ring_sleep_ms(r, SETTLING_MS);
    for (unsigned i = 0; i < n; i++) {
        const ring *seen = r->members[i].node->ring;
        check(seen->n_endpoints == n);
        for (unsigned k = 0; k < n; k++)
            check(seen->endpoints[k].alive);
    }
}

static void co_fn restart(small_ring *r, unsigned member, const char *authenticator,
                          const char *secret)
{
    sim_member_crash(&r->members[member], SIM_POWER);
    configure(r, member, authenticator, secret);
    small_ring_start(r, member);
}

static void co_fn check_refused(small_ring *r, const char *authenticator, const char *secret)
{
    sim_member *m = &r->members[NEWCOMER];
    configure(r, NEWCOMER, authenticator, secret);
    check(sim_member_start(m, PATIENCE_US) == ERR_REFUSED);
    check(strstr(m->failure.text, "secret") && !strstr(m->failure.text, FIRST));
    sim_member_crash(m, SIM_KILL);
}

static void co_fn check_admitted(small_ring *r, const char *authenticator, const char *secret)
{
    configure(r, NEWCOMER, authenticator, secret);
    small_ring_start(r, NEWCOMER);
    check_whole(r, MEMBERS + 1);
}

/* Returns the secret, which all members must have, and require. */
static const char *common_secret(small_ring *r)
{
    arena *a = &r->members[0].config->mem;
    const char *first = NULL, *text, *awaited;
    for (unsigned i = 0; i < MEMBERS; i++) {
        const node *n = r->members[i].node;
        const trust t = messaging_trust(n->messaging);
        check(secret_text(n, a, &text, &(err_info){0}) == 0 && t.mode == TRUST_PROVEN);
        check(t.n_secrets == 1 && secret_find_gap(n, &awaited) == SECRET_NO_GAP);
        first = first ? first : text;
        check(strcmp(first, text) == 0);
    }
    return first;
}

static secret_gap gap_of(small_ring *r, unsigned member)
{
    const char *awaited;
    return secret_find_gap(r->members[member].node, &awaited);
}

/* ---- stories ---- */

static void co_fn the_first_password_gives_the_secret(small_ring *r)
{
    for (unsigned i = 0; i < MEMBERS; i++)
        r->members[i].config->initial_superuser_password = "first";
    start_members(r, PASSWORDS, NULL);
    r->members[1].config->initial_superuser_password = NULL;
    r->members[2].config->initial_superuser_password = "another";
    restart(r, 1, PASSWORDS, NULL);
    restart(r, 2, PASSWORDS, NULL);
    check_whole(r, MEMBERS);
    check_refused(r, OPEN, NULL);
    check_refused(r, PASSWORDS, NULL);
    check_refused(r, PASSWORDS, FIRST);
    r->members[NEWCOMER].config->initial_superuser_password = "first";
    check_admitted(r, PASSWORDS, NULL);
}

/* Any member may lose its power while the others agree. */
static void co_fn turning_passwords_on_closes_the_ring(small_ring *r)
{
    start_members(r, OPEN, NULL);
    const unsigned first = (unsigned)sim_choose(r->sim, MEMBERS);
    for (unsigned i = 0; i < MEMBERS - 1; i++)
        restart(r, (first + i) % MEMBERS, PASSWORDS, NULL);
    check_whole(r, MEMBERS);
    check(gap_of(r, first) == SECRET_AWAITED);
    restart(r, (first + MEMBERS - 1) % MEMBERS, PASSWORDS, NULL);
    for (unsigned i = 0; i < 3; i++) {
        small_ring_sleep_ms(r, (int64_t)sim_choose(r->sim, 1500));
        restart(r, (unsigned)sim_choose(r->sim, MEMBERS), PASSWORDS, NULL);
    }
    check_whole(r, MEMBERS);
    check_refused(r, PASSWORDS, NULL);
    check_admitted(r, PASSWORDS, common_secret(r));
}

static void co_fn a_member_that_is_down_is_awaited(small_ring *r)
{
    start_members(r, OPEN, NULL);
    check_whole(r, MEMBERS);
    sim_member_crash(&r->members[2], SIM_KILL);
    restart(r, 0, PASSWORDS, NULL);
    restart(r, 1, PASSWORDS, FIRST);
    small_ring_sleep_ms(r, SETTLING_MS);
    check(gap_of(r, 0) == SECRET_AWAITED);
    restart(r, 2, PASSWORDS, NULL);
    check_whole(r, MEMBERS);
    check(strcmp(common_secret(r), FIRST) == 0);
}

static void co_fn the_default_password_gives_no_secret(small_ring *r)
{
    for (unsigned i = 0; i <= NEWCOMER; i++)
        r->members[i].config->initial_superuser_password = "cassandra";
    configure(r, 0, PASSWORDS, NULL);
    small_ring_start(r, 0);
    check_refused(r, PASSWORDS, NULL);
}

static void co_fn the_secret_changes_one_node_at_a_time(small_ring *r)
{
    start_members(r, PASSWORDS, FIRST);
    restart(r, 0, PASSWORDS, "a typing mistake");
    for (unsigned i = 0; i < MEMBERS; i++) {
        check_whole(r, MEMBERS);
        check(gap_of(r, 0) == SECRET_CHANGING);
        restart(r, i, PASSWORDS, SECOND);
    }
    check_whole(r, MEMBERS);
    check(strcmp(common_secret(r), SECOND) == 0);
    check_refused(r, PASSWORDS, FIRST);
    check_admitted(r, PASSWORDS, SECOND);
}

static void co_fn the_ring_opens_when_no_member_has_passwords(small_ring *r)
{
    start_members(r, PASSWORDS, FIRST);
    for (unsigned i = 0; i < MEMBERS - 1; i++)
        restart(r, i, OPEN, NULL);
    check_whole(r, MEMBERS);
    check_refused(r, OPEN, NULL);
    restart(r, MEMBERS - 1, OPEN, NULL);
    check_whole(r, MEMBERS);
    check_admitted(r, OPEN, NULL);
}

static void co_fn a_lost_file_does_not_open_a_member(small_ring *r)
{
    start_members(r, PASSWORDS, FIRST);
    check_whole(r, MEMBERS);
    sim_member_crash(&r->members[0], SIM_KILL);
    check(env_unlink(sim_node_env(r->members[0].host), "/var/ilion/data/cluster_secret",
                     &(err_info){0}) == 0);
    restart(r, 0, PASSWORDS, NULL);
    check_refused(r, PASSWORDS, NULL);
    restart(r, 0, PASSWORDS, FIRST);
    check_whole(r, MEMBERS);
}

static void run_seed(void co_fn (*story)(small_ring *r), uint64_t seed)
{
    small_ring_run_seeded(
        (sim_cluster_options){.n = MEMBERS + 1, .num_tokens = 4, .config = "auth_bcrypt_cost: 4\n"},
        seed, story);
}

static void run(void **state)
{
    run_seed((void (*)(small_ring *)) * state, 1);
}

static void run_seeds(void **state)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        run_seed((void (*)(small_ring *)) * state, seed);
}

#define STORY(runner, fn) ((struct CMUnitTest){#fn, runner, .initial_state = (void *)(fn)})

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        STORY(run, the_first_password_gives_the_secret),
        STORY(run, the_default_password_gives_no_secret),
        STORY(run_seeds, turning_passwords_on_closes_the_ring),
        STORY(run, a_member_that_is_down_is_awaited),
        STORY(run, the_secret_changes_one_node_at_a_time),
        STORY(run, the_ring_opens_when_no_member_has_passwords),
        STORY(run, a_lost_file_does_not_open_a_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
