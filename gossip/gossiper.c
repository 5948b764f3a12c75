#include "gossip/gossiper.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/must.h"
#include "runtime/background.h"

enum { GOSSIPER_MAGIC = 0x474f5352, LOAD_EVERY = 60, MINOR_EVERY = 10 /* rounds */ };
#define ROUND_US 1000000
#define ECHO_TIMEOUT_US 2000000
#define SHADOW_AGAIN_US 500000

struct gossiper {
    int magic;
    env *env;
    messaging *messaging;
    gossip *gossip;
    seeds *seeds;
    uuid host_id;
    uint16_t storage_port; /* everybody's; log lines name it */
    bool running, shadowing, asking_logged, needs_member;
    bool hidden;        /* answers no ECHO */
    bool minor_changed; /* since the last snapshot */
    ring *newest;
    uint64_t rounds;
    background tasks;
    list echoes; /* under way */
    co_event answered;
    void (*on_ring)(void *arg, ring *r);
    void (*on_change)(void *arg, const gossip_change *c);
    bool (*has_history)(void *arg);
    double (*load_bytes)(void *arg);
    bool (*refuses_writes)(void *arg);
    uint64_t (*unbuilt_indexes)(void *arg);
    disk_usage (*disk)(void *arg);
    void *arg;
};

/* ---- carrying out ---- */

static void carry_out(gossiper *g, gossip_output *out);

typedef struct echo {
    message_wait wait; /* first */
    gossiper *g;
    list link;
    char peer[INTERNODE_ADDRESS_MAX + 1];
} echo;

static void echo_done(message_wait *w, int result, bytes body, const err_info *err)
{
    echo *x = (echo *)w;
    gossiper *g = x->g;
    gossip_output out;
    (void)body, (void)err;
    list_remove(&x->link);
    gossip_output_init(&out);
    gossip_echoed(g->gossip, x->peer, result == 0, env_mono_us(g->env), &out);
    carry_out(g, &out);
    free(x);
}

static void send_echo(gossiper *g, const char *peer)
{
    echo *x = xzalloc(sizeof *x);
    x->wait.done = echo_done;
    x->g = g;
    strncpy(x->peer, peer, sizeof x->peer - 1);
    list_push(&g->echoes, &x->link);
    err_info ignored;
    request rq = {.env = g->env, .err = &ignored};
    rq.deadline = env_mono_us(g->env) + ECHO_TIMEOUT_US;
    int r =
        messaging_request(g->messaging, &rq, &(message){peer, VERB_ECHO, BYTES_EMPTY}, &x->wait);
    if (r < 0)
        echo_done(&x->wait, r, BYTES_NULL, NULL);
}

static void cancel_echoes(gossiper *g)
{
    for (list *l; (l = list_pop(&g->echoes));) {
        echo *x = container_of(l, echo, link);
        messaging_cancel(&x->wait);
        free(x);
    }
}

/* Whom we cannot reach now is asked again in a later round; a lost message is no error. */
static void send_all(gossiper *g, const gossip_output *out)
{
    err_info ignored;
    for (size_t i = 0; i < out->sends.n; i++) {
        const gossip_send *s = &out->sends.p[i];
        if (s->verb == VERB_ECHO)
            send_echo(g, s->to);
        else
            messaging_send(g->messaging, REQUEST(g->env, NULL, &ignored),
                           &(message){s->to, s->verb, s->body});
    }
}

static void note_state(gossiper *g, const gossip_change *c)
{
    const member *m = gossip_find(g->gossip, c->address);
    if (c->state == STATE_STATUS && m && member_is(m, "NORMAL"))
        log_info(g->env->log, "Node /%s:%u state jump to NORMAL", c->address, g->storage_port);
}

static void note_change(gossiper *g, const gossip_change *c)
{
    logger *log = g->env->log;
    const member *m = gossip_find(g->gossip, c->address);
    if (m && (c->kind == CHANGE_NEW || c->kind == CHANGE_RESTARTED))
        messaging_expect_host(g->messaging, c->address, m->host);
    switch (c->kind) {
    case CHANGE_NEW:
        log_info(log, "Node /%s:%u is now part of the cluster", c->address, g->storage_port);
        break;
    case CHANGE_RESTARTED:
        log_info(log, "Node /%s:%u has restarted, now UP", c->address, g->storage_port);
        messaging_peer_restarted(g->messaging, c->address, m ? m->generation : 0);
        break;
    case CHANGE_UP:
        log_info(log, "InetAddress /%s:%u is now UP", c->address, g->storage_port);
        messaging_peer_up(g->messaging, c->address);
        break;
    case CHANGE_DOWN:
        log_info(log, "InetAddress /%s:%u is now DOWN", c->address, g->storage_port);
        messaging_peer_down(g->messaging, c->address);
        break;
    case CHANGE_REMOVED:
        log_info(log, "Removing /%s from gossip: %s", c->address, c->text);
        break;
    case CHANGE_EXPELLED:
        log_error(log, "Another node has removed this node from the ring");
        break;
    case CHANGE_COLLISION:
        log_error(log, "Address collision at /%s: %s", c->address, c->text);
        break;
    case CHANGE_STATE:
        note_state(g, c);
        break;
    case CHANGE_ADDRESS_TAKEN:
    case CHANGE_SUPERSEDED:
    case CHANGE_OUTDATED:
    case CHANGE_OTHER_RING:
        break; /* the node logs what it does */
    }
}

static void publish(gossiper *g)
{
    g->minor_changed = false;
    ring_unref(g->newest);
    g->newest = gossip_ring(g->gossip);
    g->on_ring(g->arg, ring_ref(g->newest));
}

/* Ends the output. A restarted peer's link forgets its failures before something is sent. */
static void carry_out(gossiper *g, gossip_output *out)
{
    for (size_t i = 0; i < out->changes.n; i++)
        note_change(g, &out->changes.p[i]);
    send_all(g, out);
    g->minor_changed |= out->minor_changed;
    if (out->ring_changed && g->running)
        publish(g);
    for (size_t i = 0; i < out->changes.n && g->on_change; i++)
        g->on_change(g->arg, &out->changes.p[i]);
    gossip_output_done(out);
}

/* ---- what peers send ---- */

/* Arrives on any worker; the machine lives on worker 0. */
typedef struct arrival {
    gossiper *g;
    verb verb;
    char from[INTERNODE_ADDRESS_MAX + 1];
    size_t n;
    uint8_t body[];
} arrival;

static bool has_answer(const gossiper *g)
{
    return gossip_shadow_done(g->gossip) && (!g->needs_member || gossip_size(g->gossip) > 1);
}

static void take_arrival(void *arg)
{
    arrival *a = arg;
    gossiper *g = a->g;
    gossip_message m = {a->from, a->verb, bytes_of(a->body, a->n)};
    gossip_output out;
    err_info err = {0};
    if (!g->running && !g->shadowing) {
        free(a);
        return;
    }
    gossip_output_init(&out);
    if (g->has_history && g->has_history(g->arg))
        gossip_note_history(g->gossip);
    if (messaging_finds_other_host(g->messaging, a->from))
        gossip_found_other_host(g->gossip, a->from, &out);
    if (gossip_receive(g->gossip, &m, env_mono_us(g->env), &out, &err) < 0)
        log_warn(g->env->log, "Ignored %s from /%s: %s", verb_name(a->verb), a->from, err.text);
    carry_out(g, &out);
    if (has_answer(g))
        co_signal(g->env, &g->answered);
    free(a);
}

static int co_fn on_gossip(void *arg, request *rq, const message *q, buf *reply)
{
    gossiper *g = arg;
    arrival *a = xmalloc(sizeof *a + q->body.n);
    (void)rq, (void)reply;
    *a = (arrival){.g = g, .verb = q->verb, .n = q->body.n};
    strncpy(a->from, q->peer, sizeof a->from - 1);
    if (q->body.n)
        memcpy(a->body, q->body.p, q->body.n);
    env_post(g->env, take_arrival, a);
    return 0;
}

/* A node whose gossip is off is not up. `running` is one word, read here from any worker. */
static int co_fn on_echo(void *arg, request *rq, const message *q, buf *reply)
{
    gossiper *g = arg;
    (void)q, (void)reply;
    return __atomic_load_n(&g->running, __ATOMIC_RELAXED) &&
                   !__atomic_load_n(&g->hidden, __ATOMIC_RELAXED)
               ? 0
               : err_set(rq->err, ERR_BOOTSTRAPPING, "gossip is not running");
}

static void set_running(gossiper *g, bool running)
{
    __atomic_store_n(&g->running, running, __ATOMIC_RELAXED);
}

/* ---- rounds ---- */

static void tell_load(gossiper *g, gossip_output *out)
{
    static const char *const disks[] = {"SPACIOUS", "STUFFED", "FULL"};
    if (g->load_bytes)
        gossip_set_text(g->gossip, STATE_LOAD,
                        arena_printf(&out->arena, "%.1f", g->load_bytes(g->arg)), out);
    disk_usage usage = g->disk ? g->disk(g->arg) : DISK_SPACIOUS;
    if (usage != DISK_SPACIOUS || member_value(gossip_self(g->gossip), STATE_DISK_USAGE).p)
        gossip_set_text(g->gossip, STATE_DISK_USAGE, disks[usage], out);
}

static void announce_if_changed(gossiper *g, application_state state, const char *text)
{
    const bytes old = member_value(gossip_self(g->gossip), state);
    if (old.n ? !bytes_eq_str(old, text) : *text)
        gossiper_set(g, state, bytes_str(text));
}

/* Announces this node's unbuilt indexes, and whether it refuses writes. Coordinators read from an
 * impaired node only if they must, so a change is sent to all nodes at once. */
static void announce_impairments(gossiper *g)
{
    char mask[2 * sizeof(uint64_t) + 1] = "";
    const uint64_t unbuilt = g->unbuilt_indexes ? g->unbuilt_indexes(g->arg) : 0;
    const bool refuses = g->refuses_writes && g->refuses_writes(g->arg);
    if (unbuilt)
        snprintf(mask, sizeof mask, "%" PRIx64, unbuilt);
    announce_if_changed(g, STATE_UNBUILT_INDEXES, mask);
    announce_if_changed(g, STATE_REFUSES_WRITES, refuses ? "true" : "");
}

static void run_round(gossiper *g)
{
    gossip_output out;
    announce_impairments(g);
    gossip_output_init(&out);
    if (g->rounds % LOAD_EVERY == 0)
        tell_load(g, &out);
    gossip_tick(g->gossip, env_mono_us(g->env), &out);
    if (g->minor_changed && g->rounds % MINOR_EVERY == 0)
        out.ring_changed = true;
    g->rounds++;
    carry_out(g, &out);
}

static void co_fn rounds_main(void *arg)
{
    gossiper *g = arg;
    int64_t next = env_mono_us(g->env);
    do {
        run_round(g);
        int64_t now = env_mono_us(g->env);
        next = next + ROUND_US > now ? next + ROUND_US : now + ROUND_US;
    } while (background_sleep(&g->tasks, next));
}

void co_fn gossiper_adopt(gossiper *g, uuid host)
{
    char text[UUID_TEXT];
    must(!g->running);
    g->host_id = host;
    gossiper_set(g, STATE_HOST_ID, bytes_str(uuid_format(host, text)));
    messaging_adopt_host(g->messaging, host);
}

void gossiper_note_history(gossiper *g)
{
    gossip_note_history(g->gossip);
}

void gossiper_push(gossiper *g)
{
    gossip_output out;
    gossip_output_init(&out);
    if (g->running)
        gossip_push(g->gossip, &out);
    carry_out(g, &out);
}

void gossiper_set_generation(gossiper *g, int32_t generation)
{
    gossip_restart(g->gossip, generation);
    if (g->running)
        publish(g);
}

void gossiper_hide(gossiper *g, bool hidden)
{
    __atomic_store_n(&g->hidden, hidden, __ATOMIC_RELAXED);
}

void gossiper_start(gossiper *g)
{
    must_be(g, GOSSIPER_MAGIC);
    must(!g->running);
    g->shadowing = false;
    set_running(g, true);
    log_info(g->env->log, "Starting up server gossip");
    for (size_t i = 0; i < gossip_size(g->gossip); i++) {
        const member *m = gossip_member(g->gossip, i);
        if (m != gossip_self(g->gossip))
            messaging_expect_host(g->messaging, m->address, m->host);
    }
    publish(g);
    background_resume(&g->tasks);
    background_spawn(&g->tasks, rounds_main, g);
}

void co_fn gossiper_stop(gossiper *g)
{
    gossip_output out;
    g->shadowing = false;
    if (!g->running)
        return;
    log_info(g->env->log, "Announcing shutdown");
    set_running(g, false);
    gossip_output_init(&out);
    gossip_leave(g->gossip, &out);
    carry_out(g, &out);
    cancel_echoes(g);
    background_stop(&g->tasks);
}

void gossiper_restart(gossiper *g, int32_t generation)
{
    if (g->running)
        return;
    gossip_restart(g->gossip, generation);
    gossiper_start(g);
}

bool gossiper_running(const gossiper *g)
{
    return g->running;
}

/* ---- shadow round ---- */

/* "/10.0.0.1:7000, /10.0.0.2:7000"; empty: none but this node. */
static const char *other_seeds(const gossiper *g, arena *a)
{
    char *const *seeds;
    size_t n = gossip_seeds(g->gossip, &seeds);
    const char *text = "";
    for (size_t i = 0; i < n; i++)
        text = arena_printf(a, "%s%s/%s:%u", text, i ? ", " : "", seeds[i], g->storage_port);
    return text;
}

static void ask_seeds(gossiper *g)
{
    gossip_output out;
    gossip_output_init(&out);
    gossip_shadow(g->gossip, &out);
    carry_out(g, &out);
}

static int check_identity(gossiper *g, err_info *err)
{
    int32_t generation;
    int r = gossip_shadow_check(g->gossip, g->host_id, &generation, err);
    if (r == 0 && generation > gossip_self(g->gossip)->generation)
        gossip_restart(g->gossip, generation);
    return r;
}

/* Returns how many seeds have rejected this node, and the last one's reason in *err. */
static size_t count_rejections(gossiper *g, err_info *err)
{
    char *const *addresses;
    size_t rejections = 0;
    for (size_t i = gossip_seeds(g->gossip, &addresses); i-- > 0;) {
        const char *why = messaging_rejection(g->messaging, g->env, addresses[i]);
        if (why)
            err_set(err, ERR_REFUSED,
                    "Unable to gossip with any seeds: /%s:%u is up, but %s. Check seeds, "
                    "cluster_name, partitioner and server_encryption_options",
                    addresses[i], g->storage_port, why);
        rejections += why != NULL;
    }
    return rejections;
}

static int explain_silence(gossiper *g, err_info *err)
{
    arena a;
    const char *name = seeds_unresolved(g->seeds);
    if (count_rejections(g, err))
        return ERR_REFUSED;
    arena_init(&a, 256);
    const char *asked = other_seeds(g, &a);
    const char *silent = *asked ? arena_printf(&a, "no answer from %s", asked) : "";
    int r = name ? err_set(err, ERR_NOT_FOUND,
                           "Unable to gossip with any seeds: the name %s does not resolve%s%s",
                           name, *asked ? ", and " : "", silent)
                 : err_set(err, ERR_TIMEOUT, "Unable to gossip with any seeds: %s", silent);
    arena_done(&a);
    return r;
}

static void log_asking(gossiper *g)
{
    arena a;
    arena_init(&a, 256);
    const char *asked = other_seeds(g, &a);
    if (*asked && !g->asking_logged)
        log_info(g->env->log, "Requesting the cluster's members from the seeds: %s", asked);
    g->asking_logged |= *asked != 0;
    arena_done(&a);
}

static int co_fn wait_for_seed(gossiper *g, int64_t deadline, err_info *err)
{
    char *const *addresses;
    while (!has_answer(g) || !seeds_looked_up(g->seeds)) {
        int64_t now = env_mono_us(g->env);
        size_t others = gossip_seeds(g->gossip, &addresses);
        bool resolved = !seeds_unresolved(g->seeds);
        if (resolved && !others)
            return 0;
        if (now >= deadline && has_answer(g))
            break;
        if (now >= deadline || (resolved && count_rejections(g, NULL) == others))
            return explain_silence(g, err);
        g->shadowing = true;
        ask_seeds(g);
        co_wait(g->env, &g->answered,
                now + SHADOW_AGAIN_US < deadline ? now + SHADOW_AGAIN_US : deadline);
        if (!g->shadowing)
            return err_set(err, ERR_CANCELLED, "This node was stopped while it asked the seeds");
    }
    return check_identity(g, err);
}

void gossiper_need_member(gossiper *g, bool needs)
{
    g->needs_member = needs;
}

int co_fn gossiper_shadow(gossiper *g, int64_t deadline, err_info *err)
{
    must_be(g, GOSSIPER_MAGIC);
    log_asking(g);
    int r = wait_for_seed(g, deadline, err);
    g->shadowing &= r == 0 || r == ERR_EXISTS;
    return r;
}

static void take_seeds(void *arg)
{
    gossiper *g = arg;
    const char **addresses;
    arena a;
    arena_init(&a, 4096);
    size_t n = seeds_addresses(g->seeds, &a, &addresses);
    gossip_set_seeds(g->gossip, addresses, n);
    arena_done(&a);
    co_signal(g->env, &g->answered);
}

const seeds *gossiper_seeds(const gossiper *g)
{
    return g->seeds;
}

int co_fn gossiper_replace_seeds(gossiper *g, const char *const *names, size_t n, err_info *err)
{
    seeds *fresh = seeds_new(g->env, names, n, take_seeds, g), *unused = fresh;
    arena a;
    while (!seeds_looked_up(fresh))
        env_await_change(g->env, NO_DEADLINE);
    arena_init(&a, 1024);
    const char *addresses = seeds_text(fresh, &a);
    int r = *addresses ? 0
                       : err_set(err, ERR_INVALID, "the name %s does not resolve",
                                 seeds_unresolved(fresh));
    if (r == 0) {
        unused = g->seeds;
        g->seeds = fresh;
        take_seeds(g);
        log_info(g->env->log, "The seeds are now %s", addresses);
    }
    arena_done(&a);
    seeds_free(unused);
    return r;
}

/* ---- between lives ---- */

void gossiper_save(const gossiper *g, buf *out)
{
    gossip_save(g->gossip, out);
}

int gossiper_recall(gossiper *g, bytes saved, err_info *err)
{
    must(!g->running && !g->shadowing);
    int r = gossip_recall(g->gossip, saved, err);
    if (r == 0)
        log_info(g->env->log, "Loaded %zu peers from the saved peer list",
                 gossip_size(g->gossip) - 1);
    return r;
}

/* ---- telling ---- */

static void spread(gossiper *g, gossip_output *out)
{
    if (g->running)
        gossip_spread(g->gossip, out);
    carry_out(g, out);
}

void gossiper_set(gossiper *g, application_state state, bytes value)
{
    gossip_output out;
    if (bytes_eq(member_value(gossip_self(g->gossip), state), value))
        return;
    gossip_output_init(&out);
    gossip_set(g->gossip, state, value, &out);
    spread(g, &out);
}

void gossiper_set_checkpoint(gossiper *g, uint64_t number, bool last)
{
    gossip_output out;
    gossip_output_init(&out);
    gossip_set_text(g->gossip, STATE_CHECKPOINT,
                    arena_printf(&out.arena, "%llu", (unsigned long long)number), &out);
    if (last)
        gossip_push(g->gossip, &out);
    carry_out(g, &out);
}

void gossiper_set_tokens(gossiper *g, const bytes *tokens, unsigned n)
{
    buf b = {0};
    gossip_put_tokens(&b, tokens, n);
    gossiper_set(g, STATE_TOKENS, buf_view(&b));
    buf_done(&b);
}

void gossiper_set_status(gossiper *g, uuid host, const char *status)
{
    gossip_output out;
    gossip_output_init(&out);
    gossip_set_status(g->gossip, host, status, env_now_us(g->env) / 1000, &out);
    if (out.ring_changed)
        spread(g, &out);
    else
        gossip_output_done(&out);
}

void gossiper_set_schema(gossiper *g, uuid version)
{
    char text[UUID_TEXT];
    gossiper_set(g, STATE_SCHEMA, bytes_str(uuid_format(version, text)));
}

void gossiper_set_serving(gossiper *g, bool serves)
{
    gossiper_set(g, STATE_RPC_READY, bytes_str(serves ? "true" : "false"));
}

const gossip *gossiper_state(const gossiper *g)
{
    return g->gossip;
}

ring *gossiper_ring(gossiper *g)
{
    return g->newest ? ring_ref(g->newest) : gossip_ring(g->gossip);
}

/* ---- life ---- */

int gossiper_new(env *home, const gossiper_options *o, gossiper **ret, err_info *err)
{
    gossip_output out;
    gossip *state;
    gossip_options go = {
        .partitioner = o->partitioner,
        .address = o->self->address,
        .generation = o->self->generation,
        .phi_convict_threshold = o->phi_convict_threshold,
        .interval_us = ROUND_US,
        .first_arrival_us = o->first_arrival_us,
        .ring_delay_us = o->ring_delay_us,
        .reuse_address = o->reuse_address,
        .seed = env_random(home),
        .adopts_address = o->adopts_address,
        .was_member = o->was_member,
        .merges_rings = o->merges_rings,
        .empty_schema = o->empty_schema,
    };
    int r = gossip_new(&go, &state, err);
    if (r < 0)
        return r;
    gossiper *g = xzalloc(sizeof *g);
    *g = (gossiper){.magic = GOSSIPER_MAGIC,
                    .env = home,
                    .messaging = o->messaging,
                    .gossip = state,
                    .host_id = o->self->host_id,
                    .storage_port = o->self->storage_port,
                    .on_ring = o->on_ring,
                    .on_change = o->on_change,
                    .has_history = o->has_history,
                    .load_bytes = o->load_bytes,
                    .refuses_writes = o->refuses_writes,
                    .unbuilt_indexes = o->unbuilt_indexes,
                    .disk = o->disk,
                    .arg = o->arg};
    background_init(&g->tasks, home);
    list_init(&g->echoes);
    co_event_init(&g->answered);
    g->seeds = seeds_new(home, o->seeds, o->n_seeds, take_seeds, g);
    take_seeds(g);
    gossip_output_init(&out);
    gossip_set_endpoint(state, o->self, &out);
    gossip_output_done(&out);
    for (verb v = VERB_GOSSIP_SYN; v <= VERB_GOSSIP_SHUTDOWN; v++)
        messaging_handle(o->messaging, v, on_gossip, g);
    messaging_handle(o->messaging, VERB_ECHO, on_echo, g);
    *ret = g;
    return 0;
}

gossiper *co_fn gossiper_free(gossiper *g)
{
    if (!g)
        return NULL;
    must(!g->running && !background_is_running(&g->tasks));
    seeds_free(g->seeds);
    cancel_echoes(g);
    gossip_free(g->gossip);
    ring_unref(g->newest);
    free(g);
    return NULL;
}
