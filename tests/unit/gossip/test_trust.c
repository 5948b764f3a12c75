/* The proof of the cluster's secret, between real nodes and against a scripted peer that has only
 * what it has seen on the network. */
#include "gossip/messaging.h"
#include "gossip/trust.h"
#include "runtime/sim/sim.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

#define STRANGER "10.0.0.9"
enum { PORT = 7000, NODES = 2, PATIENCE_US = 30000000, BACKOFF_US = 120000000 };

static const char *const ADDRESSES[NODES] = {"10.0.0.1", "10.0.0.2"};

typedef struct world {
    env *env;
    messaging *nodes[NODES];
    arena arena;
    unsigned handled;
    err_info err;
    /* What the scripted server does after a hello, and how many bytes follow its last answer. */
    void co_fn (*script)(struct world *w, stream *s, internode_hello h);
    size_t leaked;
} world;

static int handle(void *arg, request *rq, const message *q, buf *reply)
{
    (void)rq, (void)q, (void)reply;
    ((world *)arg)->handled++;
    return 0;
}

/* Each letter stands for a secret. */
static trust trust_of(trust_mode mode, const char *letters)
{
    trust t = {mode, LOCAL_NONE, &ilion_key_engine, .advice = "Advice"};
    for (; *letters; letters++)
        t.secrets[t.n_secrets++].b[0] = (uint8_t)*letters;
    return t;
}

static void set_trust(world *w, unsigned node, trust_mode mode, const char *letters)
{
    const trust t = trust_of(mode, letters);
    messaging_set_trust(w->nodes[node], &t);
}

/* Asks on a new connection. */
static int co_fn ask(world *w, unsigned from, const char *to)
{
    bytes body;
    messaging_peer_down(w->nodes[from], to);
    env_sleep_us(w->env, BACKOFF_US);
    return messaging_ask(w->nodes[from], REQUEST(w->env, &w->arena, &w->err),
                         &(message){to, VERB_READ, BYTES_EMPTY}, &body);
}

static void real_nodes(world *w)
{
    static const struct {
        trust_mode modes[NODES];
        const char *secrets[NODES];
        bool talk;
    } cases[] = {
        {{TRUST_PROVEN, TRUST_PROVEN}, {"a", "a"}, true},
        {{TRUST_PROVEN, TRUST_PROVEN}, {"dcba", "a"}, true},
        {{TRUST_PROVEN, TRUST_PROVEN}, {"ba", "ca"}, true},
        {{TRUST_PROVEN, TRUST_ALL}, {"a", "a"}, true},
        {{TRUST_ALL_FOR_NOW, TRUST_ALL}, {"a", ""}, true},
        {{TRUST_ALL_FOR_NOW, TRUST_ALL_FOR_NOW}, {"a", "b"}, true},
        {{TRUST_AS_SEEDS, TRUST_PROVEN}, {"a", "a"}, true},
        {{TRUST_PROVEN, TRUST_PROVEN}, {"a", "b"}, false},
        {{TRUST_PROVEN, TRUST_PROVEN}, {"", ""}, false},
        {{TRUST_PROVEN, TRUST_ALL}, {"a", ""}, false},
        {{TRUST_PROVEN, TRUST_ALL_FOR_NOW}, {"a", "b"}, false},
        {{TRUST_AS_SEEDS, TRUST_ALL}, {"a", ""}, false},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        for (unsigned k = 0; k < NODES; k++)
            set_trust(w, k, cases[i].modes[k], cases[i].secrets[k]);
        for (unsigned k = 0; k < NODES; k++) {
            w->handled = 0;
            check(ask(w, k, ADDRESSES[!k]) == (cases[i].talk ? 0 : ERR_REFUSED));
            check(w->handled == cases[i].talk);
            check(cases[i].talk || strstr(w->err.text, "has not proved the cluster's secret"));
        }
    }
}

/* Only a node that it has called can open it. */
static void a_new_node_follows_its_seed(world *w)
{
    set_trust(w, 0, TRUST_AS_SEEDS, "a");
    set_trust(w, 1, TRUST_ALL_FOR_NOW, "b");
    check(ask(w, 1, ADDRESSES[0]) == ERR_REFUSED);
    check(messaging_trust(w->nodes[0]).mode == TRUST_AS_SEEDS);
    check(ask(w, 0, ADDRESSES[1]) == 0 && ask(w, 1, ADDRESSES[0]) == 0);
}

/* ---- the scripted peer ---- */

static int64_t soon(const world *w)
{
    return env_mono_us(w->env) + PATIENCE_US;
}

static internode_answer co_fn take_answer(world *w, stream *s)
{
    internode_answer a;
    size_t size;
    stream_kick(s);
    while (internode_read_answer(stream_input(s), &a, &size, NULL) < 0)
        check(stream_wait(s, size, soon(w)) == 0);
    a.nonce = arena_copy(&w->arena, a.nonce);
    a.address = arena_copy(&w->arena, a.address);
    a.reason = BYTES_EMPTY;
    stream_consume(s, size);
    return a;
}

/* The list is empty if the node closes the connection instead. */
static internode_proofs co_fn take_proofs(world *w, stream *s)
{
    internode_proofs p = {0};
    size_t size;
    stream_kick(s);
    while (internode_read_proofs(stream_input(s), &p, &size, NULL) < 0)
        if (stream_wait(s, size, soon(w)) < 0)
            return p;
    stream_consume(s, size);
    return p;
}

static stream *co_fn greet(world *w, const char *as, bytes nonce, internode_answer *ret)
{
    const internode_hello h = {INTERNODE_VERSION_MIN,
                               INTERNODE_VERSION_MAX,
                               .partitioner = PARTITIONER_MURMUR3,
                               .cluster_name = BYTES_LIT("test"),
                               .address = bytes_str(as),
                               .workers = 1,
                               .nonce = nonce};
    stream *s;
    check(env_connect(w->env, ADDRESSES[0], PORT, soon(w), &s, &w->err) == 0);
    internode_put_hello(stream_output(s), &h);
    *ret = take_answer(w, s);
    return s;
}

static internode_answer co_fn prove_and_close(world *w, stream *s, const internode_proofs *p)
{
    internode_put_proofs(stream_output(s), p);
    const internode_answer a = take_answer(w, s);
    stream_close(s);
    return a;
}

static void a_proof_is_good_once(world *w)
{
    const trust t = trust_of(TRUST_PROVEN, "a");
    transcript x = {{.address = STRANGER}, {.address = "10.0.0.1"}};
    const bytes nonce = bytes_of(x.connecting.nonce, INTERNODE_NONCE);
    internode_answer a;
    stream *s = greet(w, STRANGER, nonce, &a);
    check(a.verdict == VERDICT_CHALLENGE && a.proofs.n == 0);
    memcpy(x.accepting.nonce, a.nonce.p, INTERNODE_NONCE);
    const internode_proofs seen = {{trust_prove(&t, 0, &x, SIDE_CONNECTING)}, 1};
    const internode_answer welcome = prove_and_close(w, s, &seen);
    check(welcome.verdict == VERDICT_WELCOME);
    check(trust_verify(&t, &welcome.proofs, &x, SIDE_ACCEPTING) == 0);
    const internode_proofs *replays[] = {&seen, &welcome.proofs, &(internode_proofs){.n = 0}};
    for (size_t i = 0; i < ARRAY_LEN(replays); i++) {
        a = prove_and_close(w, greet(w, STRANGER, nonce, &a), replays[i]);
        check(a.verdict == VERDICT_UNTRUSTED && a.proofs.n == 0);
    }
}

static void requests_do_not_replace_a_proof(world *w)
{
    static const uint8_t zeros[INTERNODE_NONCE];
    for (size_t n = 0; n <= INTERNODE_NONCE; n += INTERNODE_NONCE) {
        internode_answer a;
        stream *s = greet(w, STRANGER, bytes_of(zeros, n), &a);
        check(a.verdict == (n ? VERDICT_CHALLENGE : VERDICT_UNTRUSTED));
        internode_put_frame(stream_output(s), &(internode_frame){VERB_READ, .timeout_ms = 1000});
        stream_kick(s);
        check(stream_wait(s, 1, soon(w)) < 0 && w->handled == 0);
        stream_close(s);
    }
}

static void co_fn serve(void *arg, stream *s)
{
    world *w = arg;
    internode_hello h;
    size_t size;
    while (internode_read_hello(stream_input(s), &h, &size, NULL) < 0)
        check(stream_wait(s, size, soon(w)) == 0);
    h.nonce = arena_copy(&w->arena, h.nonce);
    stream_consume(s, size);
    w->script(w, s, h);
    stream_kick(s);
    stream_wait(s, 1, soon(w));
    w->leaked += stream_input(s).n;
    stream_close(s);
}

static void put_answer(stream *s, internode_verdict verdict, bytes nonce, internode_proofs proofs)
{
    internode_put_answer(stream_output(s),
                         &(internode_answer){verdict, INTERNODE_VERSION_MAX, BYTES_LIT(STRANGER),
                                             .nonce = nonce, .proofs = proofs});
}

static void welcome_as_the_previous_release(world *w, stream *s, internode_hello h)
{
    (void)w, (void)h;
    internode_put_answer(
        stream_output(s),
        &(internode_answer){VERDICT_WELCOME, INTERNODE_VERSION_MIN, BYTES_LIT(STRANGER)});
}

static void co_fn reflect_the_proof(world *w, stream *s, internode_hello h)
{
    put_answer(s, VERDICT_CHALLENGE, h.nonce, (internode_proofs){0});
    put_answer(s, VERDICT_WELCOME, BYTES_EMPTY, take_proofs(w, s));
}

/* Lets the second node meet a challenge of the first. */
static void co_fn pass_on_the_challenge(world *w, stream *s, internode_hello h)
{
    internode_answer a;
    stream *victim = greet(w, ADDRESSES[1], h.nonce, &a);
    put_answer(s, VERDICT_CHALLENGE, a.nonce, (internode_proofs){0});
    const internode_proofs proofs = take_proofs(w, s);
    check(proofs.n == 1 && prove_and_close(w, victim, &proofs).verdict == VERDICT_UNTRUSTED);
    put_answer(s, VERDICT_WELCOME, BYTES_EMPTY, (internode_proofs){0});
}

static void co_fn pass_on_the_address_too(world *w, stream *s, internode_hello h)
{
    internode_answer a;
    stream_close(greet(w, ADDRESSES[1], h.nonce, &a));
    internode_put_answer(stream_output(s), &a);
    check(take_proofs(w, s).n == 0);
}

static void a_stranger_at_a_called_address_gets_nothing(world *w)
{
    static void co_fn (*const scripts[])(world *, stream *, internode_hello) = {
        welcome_as_the_previous_release, reflect_the_proof, pass_on_the_challenge,
        pass_on_the_address_too};
    listener *l;
    check(env_listen(w->env, STRANGER, PORT, serve, w, &l, &w->err) == 0);
    for (size_t i = 0; i < ARRAY_LEN(scripts); i++) {
        w->script = scripts[i];
        check(ask(w, 1, STRANGER) == ERR_REFUSED);
    }
    env_sleep_us(w->env, BACKOFF_US);
    check(w->leaked == 0 && w->handled == 0);
    listener_close(l);
}

static void closing_disconnects_strangers(world *w)
{
    internode_answer a;
    map spared = {0};
    set_trust(w, 0, TRUST_ALL_FOR_NOW, "a");
    stream *s = greet(w, ADDRESSES[1], BYTES_EMPTY, &a);
    check(a.verdict == VERDICT_WELCOME && a.is_open_for_now && ask(w, 1, ADDRESSES[0]) == 0);
    set_trust(w, 0, TRUST_PROVEN, "a");
    messaging_disconnect_unproven(w->nodes[0], &spared);
    check(stream_wait(s, 1, soon(w)) == ERR_EOF);
    check(messaging_is_connected(w->nodes[1], w->env, ADDRESSES[0]));
    stream_close(s);
}

/* ---- life ---- */

typedef struct scenario {
    world w;
    void (*fn)(world *w);
} scenario;

static void run_scenario(void *arg)
{
    scenario *x = arg;
    world *w = &x->w;
    for (unsigned i = 0; i < NODES; i++) {
        w->nodes[i] = messaging_new(w->env, &(messaging_options){"test", PARTITIONER_MURMUR3,
                                                                 ADDRESSES[i], ADDRESSES[i], PORT});
        messaging_handle(w->nodes[i], VERB_READ, handle, w);
        set_trust(w, i, TRUST_PROVEN, "a");
        check(messaging_start(w->nodes[i], &w->err) == 0);
    }
    x->fn(w);
    for (unsigned i = 0; i < NODES; i++) {
        messaging_stop(w->nodes[i]);
        messaging_free(w->nodes[i]);
    }
}

static void run(void **state)
{
    sim *s = sim_new(1);
    scenario x = {{sim_env(s)}, (void (*)(world *)) * state};
    for (unsigned i = 0; i < NODES; i++)
        sim_node_add_address(sim_home(s), ADDRESSES[i]);
    sim_node_add_address(sim_home(s), STRANGER);
    arena_init(&x.w.arena, 4096);
    check(sim_run_main(s, run_scenario, &x));
    sim_free(s);
    arena_done(&x.w.arena);
}

#define SCENARIO(fn) ((struct CMUnitTest){#fn, run, .initial_state = (void *)(fn)})

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SCENARIO(real_nodes),
        SCENARIO(a_new_node_follows_its_seed),
        SCENARIO(a_proof_is_good_once),
        SCENARIO(requests_do_not_replace_a_proof),
        SCENARIO(a_stranger_at_a_called_address_gets_nothing),
        SCENARIO(closing_disconnects_strangers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
