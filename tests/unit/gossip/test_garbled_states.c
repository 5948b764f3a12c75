/* Gossip and saved peer lists that decode, but whose values are cut short or make no sense. */
#include "gossip/gossip.h"
#include "tests/unit/gossip/net.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

#define STRANGER "10.0.0.9"
#define STRANGER_ID "99999999-9999-4999-8999-999999999999"
enum { MEMBERS = 3, SECOND_US = 1000000 };

static void start_ring(net *w)
{
    net_init(w, MEMBERS, 1);
    for (unsigned i = 0; i < MEMBERS; i++)
        net_start(w, i, 1, ENDPOINT_NORMAL);
    net_run(w, 10 * SECOND_US);
    check(net_converged(w));
}

static int receive(net *w, verb v, bytes body)
{
    gossip_output out;
    err_info e = {0};
    gossip_output_init(&out);
    int r = gossip_receive(w->nodes[0], &(gossip_message){STRANGER, v, body}, w->now_us, &out, &e);
    gossip_output_done(&out);
    return r;
}

static void tell(net *w, gossip_node n)
{
    buf b = {0};
    const ring_identity same = {true, false, uuid_bytes(&gossip_self(w->nodes[0])->host)};
    gossip_body_encode(&(gossip_body){.n_nodes = 1, .nodes = &n, .ring = same}, &b);
    receive(w, VERB_GOSSIP_ACK2, buf_view(&b));
    buf_done(&b);
}

/* The members are in the ring as they were, and every endpoint is usable. Returns how many. */
static unsigned check_ring(net *w)
{
    ring *r = gossip_ring(w->nodes[0]);
    unsigned members = 0, n = r->n_endpoints;
    for (const endpoint *x = r->endpoints; x < r->endpoints + n; x++) {
        check(x->n_tokens > 0 && x->storage_port && x->native_port && x->dc && x->rack);
        for (unsigned i = 0; i < x->n_tokens; i++)
            check(x->tokens[i].n == token_prefix_size(PARTITIONER_MURMUR3));
        members += strcmp(x->address, STRANGER) != 0 && x->alive && x->n_tokens == 2;
    }
    check(members == MEMBERS);
    ring_unref(r);
    return n;
}

static transition full_transition(void)
{
    return (transition){.epoch = 7,
                        .first_epoch = 6,
                        .step = STEP_DONE,
                        .kind = TRANSITION_JOIN,
                        .n_companions = 2,
                        .n_absent = 2};
}

/* What a healthy member says, with another host id and token, and with every optional state. */
static gossip_node healthy_stranger(const net *w, arena *a)
{
    const member *model = gossip_self(w->nodes[1]);
    const transition change = full_transition();
    gossip_node n = {BYTES_LIT(STRANGER), 1, 1,
                     .values = arena_array(a, gossip_value, GOSSIP_STATES_MAX)};
    buf encoded = {0};
    transition_encode(&change, &encoded);
    for (unsigned s = 0; s < GOSSIP_STATES_MAX; s++) {
        bytes v = s == STATE_HOST_ID      ? BYTES_LIT(STRANGER_ID)
                  : s == STATE_TOKENS     ? BYTES_LIT("\0\0\0\10tokentok\0\0\0\0")
                  : s == STATE_TRANSITION ? arena_copy(a, buf_view(&encoded))
                  : s == STATE_CHECKPOINT ? BYTES_LIT("12")
                  : s == STATE_DISK_USAGE ? BYTES_LIT("STUFFED")
                                          : member_value(model, s);
        if (application_state_name(s) && v.p)
            n.values[n.n_values++] = (gossip_value){(uint8_t)s, 1, v};
    }
    buf_done(&encoded);
    return n;
}

/* Tells of the stranger in a new generation, with one value replaced. */
static unsigned tell_with(net *w, gossip_node *n, gossip_value *v, bytes value)
{
    bytes was = v->value;
    v->value = value;
    n->generation++;
    tell(w, *n);
    v->value = was;
    const member *m = gossip_find(w->nodes[0], STRANGER);
    bool ignored = v->state == STATE_HOST_ID && !bytes_eq(value, was); /* it needs a host id */
    check(m && (m->generation == n->generation) == !ignored);
    check(ignored || bytes_eq(member_value(m, v->state), value));
    check(member_position(m).checkpoint <= 99999999);
    return check_ring(w);
}

static void garbled_values(void **state)
{
    (void)state;
    const bytes nonsense[] = {BYTES_LIT("-1"), BYTES_LIT("99999999"), BYTES_LIT("1,x"),
                              BYTES_LIT("\0\0\0\3abc\0\0\0\0"), BYTES_LIT("\0\0\0\0")};
    net w;
    arena a;
    start_ring(&w);
    arena_init(&a, 4096);
    gossip_node n = healthy_stranger(&w, &a);
    for (gossip_value *v = n.values; v < n.values + n.n_values; v++) {
        bool places = v->state == STATE_TOKENS || v->state == STATE_STATUS;
        check(tell_with(&w, &n, v, v->value) == MEMBERS + 1);
        for (size_t i = 0; i < ARRAY_LEN(nonsense); i++)
            check(tell_with(&w, &n, v, nonsense[i]) == (places ? MEMBERS : MEMBERS + 1));
        for (size_t cut = 0; cut < v->value.n; cut++) {
            unsigned endpoints = tell_with(&w, &n, v, bytes_of(v->value.p, cut));
            check(v->state != STATE_TOKENS || endpoints == MEMBERS);
            check(v->state != STATE_TRANSITION ||
                  gossip_epoch(w.nodes[0], member_host(gossip_find(w.nodes[0], STRANGER))) == 0);
        }
    }
    arena_done(&a);
    net_done(&w);
}

static void senseless_messages(void **state)
{
    (void)state;
    net w;
    buf empty = {0};
    start_ring(&w);
    gossip_body_encode(&(gossip_body){0}, &empty);
    check(receive(&w, VERB_READ, buf_view(&empty)) == ERR_PROTOCOL);
    check(receive(&w, VERB_GOSSIP_SHUTDOWN, BYTES_EMPTY) == 0);
    gossip_value id = {STATE_HOST_ID, 1, BYTES_LIT(STRANGER_ID)};
    tell(&w, (gossip_node){BYTES_LIT("no address"), 1, 1, 1, &id});
    check(check_ring(&w) == MEMBERS && gossip_size(w.nodes[0]) == MEMBERS);

    /* A peer cannot make the node remember more than a message can hold. */
    for (unsigned i = 0; i < GOSSIP_NODES_MAX; i++) {
        autofree char *address = xprintf("10.1.%u.%u", i / 256, i % 256);
        char host[UUID_TEXT];
        id.value = bytes_str(uuid_format(uuid_random(i, 2), host));
        tell(&w, (gossip_node){bytes_str(address), 1, 1, 1, &id});
    }
    check(check_ring(&w) == MEMBERS && gossip_size(w.nodes[0]) == GOSSIP_NODES_MAX);
    buf_done(&empty);
    net_done(&w);
}

/* A change that decodes is within its bounds, and encodes to something that decodes alike. */
static void damaged_transitions(void **state)
{
    (void)state;
    const transition whole = full_transition();
    buf b = {0}, again = {0};
    transition t, u;
    transition_encode(&whole, &b);
    for (size_t i = 0; i < b.n * 8; i++) {
        b.p[i / 8] ^= 1 << i % 8;
        if (transition_decode(buf_view(&b), &t, NULL) == 0) {
            check(t.step <= STEP_DONE && t.kind <= TRANSITION_REPLICATION);
            check(t.n_absent <= TRANSITION_ABSENT_MAX &&
                  t.n_companions <= TRANSITION_COMPANIONS_MAX);
            again.n = 0;
            transition_encode(&t, &again);
            check(transition_decode(buf_view(&again), &u, NULL) == 0 &&
                  transition_same_goal(&t, &u));
        }
        b.p[i / 8] ^= 1 << i % 8;
    }
    buf_done(&b);
    buf_done(&again);
}

static gossip *recall_at(const net *w, unsigned i, bytes saved, int expected)
{
    gossip_options o;
    gossip *g;
    err_info e = {0};
    net_options(w, i, &o);
    ok(gossip_new(&o, &g, &e));
    check(gossip_recall(g, saved, &e) == expected);
    return g;
}

static void saved_peer_lists(void **state)
{
    (void)state;
    net w;
    buf saved = {0};
    start_ring(&w);
    gossip_save(w.nodes[0], &saved);
    for (size_t cut = 0; cut <= saved.n; cut++) {
        bool whole = cut == saved.n;
        gossip *g = recall_at(&w, 0, bytes_of(saved.p, cut), whole ? 0 : ERR_CORRUPT);
        check(gossip_size(g) == (whole ? MEMBERS : 1));
        gossip_free(g);
    }
    /* The data directory of node 0 starts at the address of node 1. */
    gossip *g = recall_at(&w, 1, buf_view(&saved), 0);
    const member *displaced = gossip_find_host(g, uuid_random(1, 1));
    check(gossip_size(g) == MEMBERS && address_is_placeholder(displaced->address));
    gossip_free(g);
    buf_done(&saved);
    net_done(&w);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(garbled_values),
        cmocka_unit_test(senseless_messages),
        cmocka_unit_test(damaged_transitions),
        cmocka_unit_test(saved_peer_lists),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
