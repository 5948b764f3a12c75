/* ring_bench.c: what a large ring costs each of its nodes.
 *
 *     ring_bench [NODES [TOKENS]]          1000 nodes with 256 tokens each
 *
 * First one node alone: the memory of what it knows of the others, how long it takes to make a
 * snapshot of the ring, and to find the replicas of a token. Then all nodes: their gossip machines
 * talk in virtual time over a network that delays and loses messages; after each change, how long
 * it takes until all know, and what a node does for that in a second. That takes the memory of as
 * many nodes, and minutes.
 */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/must.h"
#include "gossip/gossip.h"
#include "server/membership/allocation.h"

enum {
    SEEDS = 3,
    WHEEL_MS = 4096, /* nothing is under way for longer */
    DELAY_MS = 50,
    QUIET_MS = 60000,
    ECHO_MS = 2000,
    STILL_MS = 10000,
    LOSS_PERCENT = 1,
    PATIENCE_S = 120,
    LOOKUPS = 1000000,
    SNAPSHOTS = 5
};

typedef enum parcel_kind { PARCEL_MESSAGE, PARCEL_ECHO, PARCEL_ANSWER, PARCEL_SILENCE } parcel_kind;

typedef struct parcel {
    struct parcel *next;
    parcel_kind kind;
    verb verb;
    unsigned from, to;
    size_t n;
    uint8_t body[];
} parcel;

typedef struct world {
    unsigned n, n_tokens;
    gossip **nodes; /* NULL: not there, or dead */
    int still;      /* this one does nothing now; -1: none */
    parcel *wheel[WHEEL_MS], *wheel_end[WHEEL_MS];
    int64_t ms, quiet_ms;
    uint64_t random, messages, bytes, snapshots;
} world;

static uint64_t chance(world *w, uint64_t n)
{
    w->random = w->random * 6364136223846793005 + 1442695040888963407;
    return (w->random >> 33) % n;
}

static double cpu_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static double heap_mib(void)
{
    struct mallinfo2 m = mallinfo2();
    return (double)(m.uordblks + m.hblkhd) / (1 << 20);
}

/* ---- nodes ---- */

static const char *address_of(unsigned i, char room[16])
{
    snprintf(room, 16, "10.%u.%u.%u", (uint8_t)(i >> 16), (uint8_t)(i >> 8), (uint8_t)i);
    return room;
}

static unsigned node_at(const char *address)
{
    unsigned a, b, c;
    must(sscanf(address, "10.%u.%u.%u", &a, &b, &c) == 3);
    return a << 16 | b << 8 | c;
}

static uint64_t mixed(uint64_t z)
{
    z = (z + 1) * 0x9e3779b97f4a7c15; /* splitmix64 */
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
    z = (z ^ z >> 27) * 0x94d049bb133111eb;
    return z ^ z >> 31;
}

static void set_endpoint(const world *w, gossip *g, unsigned i)
{
    uint8_t(*room)[TOKEN_FIXED_MAX] = calloc(w->n_tokens, sizeof *room);
    bytes *tokens = calloc(w->n_tokens, sizeof *tokens);
    char address[16], rack[16];
    gossip_output out;
    for (unsigned k = 0; k < w->n_tokens; k++)
        tokens[k] = token_of_int((int64_t)mixed(i * w->n_tokens + k), room[k]);
    snprintf(rack, sizeof rack, "r%u", i % 8);
    endpoint self = {.address = address_of(i, address),
                     .listen_address = address,
                     .rpc_address = address,
                     .storage_port = 7000,
                     .native_port = 9042,
                     .thrift_port = 9160,
                     .dc = i % 2 ? "dc1" : "dc2",
                     .rack = rack,
                     .release_version = "4.1.3",
                     .host_id = uuid_random(i, 1),
                     .n_tokens = w->n_tokens,
                     .tokens = tokens};
    gossip_output_init(&out);
    gossip_set_endpoint(g, &self, &out);
    gossip_output_done(&out);
    free(tokens);
    free(room);
}

static gossip *start_node(const world *w, unsigned i)
{
    char address[16];
    const char *const seeds[SEEDS] = {"10.0.0.0", "10.0.0.1", "10.0.0.2"};
    gossip_options o = {.partitioner = PARTITIONER_MURMUR3,
                        .address = address_of(i, address),
                        .generation = 1,
                        .seeds = seeds,
                        .n_seeds = SEEDS,
                        .seed = i + 1};
    gossip *g;
    must(gossip_new(&o, &g, NULL) == 0);
    set_endpoint(w, g, i);
    return g;
}

/* What a node that was in the ring for long remembers of the others. */
static buf memory_of_all(const world *w)
{
    buf all = {0}, one = {0};
    arena a;
    gossip_body b = {.nodes = calloc(w->n, sizeof *b.nodes)};
    arena_init(&a, 1 << 20);
    for (unsigned i = 0; i < w->n; i++) {
        gossip_body own;
        gossip_output out;
        gossip *g = start_node(w, i);
        one.n = 0;
        gossip_output_init(&out);
        gossip_body_encode(&(gossip_body){0}, &one);
        must(gossip_receive(g, &(gossip_message){"10.9.9.9", VERB_GOSSIP_SYN, buf_view(&one)}, 1,
                            &out, NULL) == 0);
        must(gossip_body_decode(arena_copy(&a, out.sends.p[0].body), &a, &own, NULL) == 0);
        b.nodes[b.n_nodes++] = own.nodes[0];
        gossip_output_done(&out);
        gossip_free(g);
    }
    gossip_body_encode(&b, &all);
    free(b.nodes);
    buf_done(&one);
    arena_done(&a);
    return all;
}

/* ---- one node ---- */

static void measure_lookups(world *w, const ring *r, const char *what, const replication *rep)
{
    uint16_t found[RING_NODES_MAX];
    uint64_t sum = 0;
    double before = cpu_s();
    for (unsigned i = 0; i < LOOKUPS; i++) {
        uint8_t room[TOKEN_FIXED_MAX];
        w->random = w->random * 6364136223846793005 + 1442695040888963407;
        sum += ring_replicas(r, rep, token_of_int((int64_t)w->random, room), found);
    }
    printf("%u replicas of a token, %s: %.0f ns\n", (unsigned)(sum / LOOKUPS), what,
           (cpu_s() - before) * 1e9 / LOOKUPS);
}

static void measure_allocation(const world *w, const ring *r)
{
    arena a;
    arena_init(&a, 1 << 20);
    double before = cpu_s();
    must(allocation_choose(&(allocation){.ring = r, .n = w->n_tokens, .replication_factor = 3},
                           &a) != NULL);
    printf("choosing the tokens of a node that joins: %.1f s\n", cpu_s() - before);
    arena_done(&a);
}

static void measure_snapshots(world *w, gossip *g)
{
    const replication simple = {.strategy = STRATEGY_SIMPLE, .factor = 3};
    const replication both = {
        .strategy = STRATEGY_NETWORK_TOPOLOGY, .n_dcs = 2, .dcs = {{"dc1", 3}, {"dc2", 3}}};
    double before = cpu_s();
    ring *r = gossip_ring(g);
    printf("with a snapshot of the ring: %.1f MiB, made in %.0f ms\n", heap_mib(),
           (cpu_s() - before) * 1e3);
    before = cpu_s();
    for (unsigned i = 0; i < SNAPSHOTS; i++) {
        ring *next = gossip_ring(g);
        ring_unref(r);
        r = next;
    }
    printf("a snapshot after a change: %.1f ms\n", (cpu_s() - before) * 1e3 / SNAPSHOTS);
    measure_lookups(w, r, "SimpleStrategy", &simple);
    measure_lookups(w, r, "NetworkTopologyStrategy", &both);
    measure_allocation(w, r);
    ring_unref(r);
}

static void measure_one(world *w, bytes memory)
{
    double before = heap_mib();
    gossip *g = start_node(w, 0);
    must(gossip_recall(g, memory, NULL) == 0);
    printf("what a node knows of %u others: %.1f MiB, %.1f of which were there before\n", w->n - 1,
           heap_mib(), before);
    measure_snapshots(w, g);
    gossip_free(g);
}

/* ---- all of them ---- */

static void send(world *w, int64_t after_ms, const parcel *head, bytes body)
{
    parcel *p = malloc(sizeof *p + body.n);
    size_t at = (size_t)(w->ms + after_ms) % WHEEL_MS;
    *p = *head;
    p->next = NULL;
    p->n = body.n;
    if (body.n)
        memcpy(p->body, body.p, body.n);
    if (w->wheel[at])
        w->wheel_end[at]->next = p;
    else
        w->wheel[at] = p;
    w->wheel_end[at] = p;
}

static int64_t delay(world *w)
{
    return 1 + (int64_t)chance(w, DELAY_MS);
}

static void carry_out(world *w, unsigned from, gossip_output *out)
{
    w->snapshots += out->ring_changed;
    for (size_t i = 0; i < out->sends.n; i++) {
        const gossip_send *s = &out->sends.p[i];
        parcel head = {.verb = s->verb, .from = from, .to = node_at(s->to)};
        head.kind = s->verb == VERB_ECHO ? PARCEL_ECHO : PARCEL_MESSAGE;
        w->messages++;
        w->bytes += s->body.n;
        if (head.kind == PARCEL_ECHO || chance(w, 100) >= LOSS_PERCENT)
            send(w, delay(w), &head, s->body);
    }
    gossip_output_done(out);
}

static void answer_echo(world *w, const parcel *p)
{
    bool there = w->nodes[p->to] != NULL && (int)p->to != w->still;
    parcel head = {.kind = there ? PARCEL_ANSWER : PARCEL_SILENCE, .from = p->to, .to = p->from};
    send(w, there ? delay(w) : ECHO_MS, &head, BYTES_NULL);
}

static void deliver(world *w, const parcel *p)
{
    gossip *g = w->nodes[p->to];
    gossip_output out;
    char from[16];
    int64_t now_us = w->ms * 1000;
    if (p->kind == PARCEL_ECHO)
        answer_echo(w, p);
    if (!g || p->kind == PARCEL_ECHO || (int)p->to == w->still)
        return;
    gossip_output_init(&out);
    address_of(p->from, from);
    if (p->kind == PARCEL_MESSAGE)
        must(gossip_receive(g, &(gossip_message){from, p->verb, bytes_of(p->body, p->n)}, now_us,
                            &out, NULL) == 0);
    else
        gossip_echoed(g, from, p->kind == PARCEL_ANSWER, now_us, &out);
    carry_out(w, p->to, &out);
}

static void run_ms(world *w)
{
    size_t at = (size_t)w->ms % WHEEL_MS;
    for (parcel *p; (p = w->wheel[at]);) {
        w->wheel[at] = p->next;
        deliver(w, p);
        free(p);
    }
    for (unsigned i = (unsigned)(w->ms % 1000); i < w->n; i += 1000) {
        gossip_output out;
        if (!w->nodes[i] || (int)i == w->still)
            continue;
        gossip_output_init(&out);
        gossip_tick(w->nodes[i], w->ms * 1000, &out);
        carry_out(w, i, &out);
    }
    w->ms++;
}

/* What a change is, and whether a node knows of it. */
typedef struct scene {
    const char *what;
    void (*begin)(world *w);
    bool (*knows)(const world *w, const gossip *g);
} scene;

static unsigned who_knows(const world *w, const scene *s)
{
    unsigned n = 0;
    for (unsigned i = 0; i < w->n; i++)
        n += w->nodes[i] && s->knows(w, w->nodes[i]);
    return n;
}

static unsigned how_many(const world *w)
{
    unsigned n = 0;
    for (unsigned i = 0; i < w->n; i++)
        n += w->nodes[i] != NULL;
    return n;
}

static void play(world *w, const scene *s)
{
    int64_t begin = w->ms;
    double cpu = cpu_s();
    w->messages = w->bytes = w->snapshots = 0;
    s->begin(w);
    while (who_knows(w, s) < how_many(w) && w->ms - begin < PATIENCE_S * 1000)
        for (int i = 0; i < 100; i++)
            run_ms(w);
    double node_s = (double)(w->ms - begin) / 1000 * w->n;
    printf("%s: %u of %u know after %.1f s; in each second a node sends %.1f messages, %.0f KiB, "
           "takes %.2f ms, and makes %.2f snapshots\n",
           s->what, who_knows(w, s), how_many(w), (double)(w->ms - begin) / 1000,
           (double)w->messages / node_s, (double)w->bytes / 1024 / node_s,
           (cpu_s() - cpu) * 1000 / node_s, (double)w->snapshots / node_s);
}

static bool sees(const world *w, const gossip *g, unsigned i, bool alive)
{
    char address[16];
    const member *m = gossip_find(g, address_of(i, address));
    (void)w;
    return m && m->alive == alive;
}

static void nothing(world *w)
{
    w->quiet_ms = w->ms + QUIET_MS;
}

/* So that all have an idea of how often they hear of each other. */
static bool has_heard(const world *w, const gossip *g)
{
    (void)g;
    return w->ms >= w->quiet_ms;
}

static bool knows_all(const world *w, const gossip *g)
{
    unsigned alive = 0;
    for (size_t i = 0; i < gossip_size(g); i++)
        alive += gossip_member(g, i)->alive;
    return alive >= how_many(w);
}

static void set_schema(world *w)
{
    gossip_output out;
    gossip_output_init(&out);
    gossip_set_text(w->nodes[w->n / 2], STATE_SCHEMA, "changed", &out);
    gossip_spread(w->nodes[w->n / 2], &out);
    carry_out(w, w->n / 2, &out);
}

static bool knows_schema(const world *w, const gossip *g)
{
    char address[16];
    const member *m = gossip_find(g, address_of(w->n / 2, address));
    return bytes_eq_str(member_value(m, STATE_SCHEMA), "changed");
}

static void kill_last(world *w)
{
    w->nodes[w->n - 1] = gossip_free(w->nodes[w->n - 1]);
}

static bool misses_last(const world *w, const gossip *g)
{
    return sees(w, g, w->n - 1, false);
}

static void start_last(world *w)
{
    w->nodes[w->n - 1] = start_node(w, w->n - 1);
    gossip_restart(w->nodes[w->n - 1], 2);
}

static bool meets_last(const world *w, const gossip *g)
{
    return sees(w, g, w->n - 1, true);
}

/* Does anybody take it for down? */
static void measure_pause(world *w)
{
    unsigned most = 0;
    w->still = (int)w->n / 2;
    for (int ms = 0; ms < 2 * STILL_MS; ms++) {
        if (ms == STILL_MS)
            w->still = -1;
        run_ms(w);
        unsigned n = 0;
        for (unsigned i = 0; i < w->n && ms % 500 == 0; i++)
            n += w->nodes[i] && i != w->n / 2 && !sees(w, w->nodes[i], w->n / 2, true);
        most = n > most ? n : most;
    }
    printf("one stands still for %d s: %u take it for down\n", STILL_MS / 1000, most);
}

static void measure_all(world *w, bytes memory)
{
    static const scene scenes[] = {{"all start at once", nothing, knows_all},
                                   {"a minute of peace", nothing, has_heard},
                                   {"one has another schema", set_schema, knows_schema},
                                   {"one dies", kill_last, misses_last},
                                   {"it is back, and knows nobody", start_last, meets_last}};
    for (unsigned i = 0; i < w->n; i++) {
        w->nodes[i] = start_node(w, i);
        must(gossip_recall(w->nodes[i], memory, NULL) == 0);
    }
    for (unsigned i = 0; i < sizeof scenes / sizeof *scenes; i++) {
        play(w, &scenes[i]);
        fflush(stdout);
    }
    measure_pause(w);
    printf("a node: %.1f MiB\n", heap_mib() / w->n);
}

int main(int argc, char **argv)
{
    static world w = {.random = 1, .still = -1};
    w.n = argc > 1 ? (unsigned)atoi(argv[1]) : 1000;
    w.n_tokens = argc > 2 ? (unsigned)atoi(argv[2]) : 256;
    must(w.n > SEEDS && w.n <= RING_NODES_MAX && w.n_tokens);
    w.ms = 1000;
    w.nodes = calloc(w.n, sizeof(gossip *));
    buf memory = memory_of_all(&w);
    measure_one(&w, buf_view(&memory));
    fflush(stdout);
    measure_all(&w, buf_view(&memory));
    buf_done(&memory);
    return 0;
}
