#include "server/membership/secret/secret.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/hex.h"
#include "base/must.h"
#include "gossip/members.h"
#include "server/core/state.h"
#include "server/membership/cluster_internal.h"
#include "server/membership/secret/secret_file.h"

enum {
    PERIOD_US = 1000000,
    PERIOD_PER_MEMBER_US = 100000, /* so that a long upgrade of a large ring stays cheap */
    TIMEOUT_US = 2000000,
    PARALLEL_QUESTIONS = 16,
};

static const char STATE_CLOSED[] = "requires_secret";

struct cluster_secret {
    node *node;
    const key_engine *engine;
    secret_list list;
    trust_mode mode;
    bool is_started;
    bool is_stored;   /* the file has `list` */
    bool is_recorded; /* the state says that the node has closed */
    bool has_warned;
    co_mutex changing;
    char awaited[INTERNODE_ADDRESS_MAX + 1]; /* a member that held up the last round */
};

/* ---- what the configuration asks for ---- */

static bool has_own_secret(const node *n)
{
    return node_requires_login(n) || n->config->cluster_secret;
}

static bool wants_secret(const node *n)
{
    return has_own_secret(n) && !n->config->admits_any_peer;
}

static local_trust local_trust_of(const config *c)
{
    return c->cluster_secret ? LOCAL_NONE : c->is_private ? LOCAL_ALL : LOCAL_OPERATORS;
}

static void publish(const cluster_secret *s)
{
    trust t = {s->mode, local_trust_of(s->node->config), s->engine, .n_secrets = s->list.n};
    t.advice =
        t.local == LOCAL_ALL
            ? CONFIG_PRIVATE_TEXT
            : "Give every new node the same cluster_secret. For a cluster that already runs, "
              "nodetool getclustersecret prints it";
    memcpy(t.secrets, s->list.at, sizeof t.secrets);
    messaging_set_trust(s->node->messaging, &t);
}

/* ---- storing ---- */

static int co_fn record(cluster_secret *s, bool is_closed, err_info *err)
{
    const bytes value = is_closed ? BYTES_LIT("1") : BYTES_EMPTY;
    const int r = s->is_recorded == is_closed ? 0 : state_put(s->node, STATE_CLOSED, value, err);
    if (r == 0)
        s->is_recorded = is_closed;
    return r;
}

static bool should_be_recorded(const cluster_secret *s)
{
    return s->mode == TRUST_PROVEN && (s->is_recorded || wants_secret(s->node));
}

/* A full disk must not prevent a start, so after a failure the next round tries again. */
static void co_fn store(cluster_secret *s)
{
    err_info err = {0};
    int r = s->is_stored ? 0 : secret_file_write(s->node, &s->list, &err);
    s->is_stored = r == 0;
    if (r == 0)
        r = record(s, should_be_recorded(s), &err);
    if (r < 0 && !s->has_warned)
        log_warn(s->node->home->log, "Cannot store the cluster's secret yet: %s", err.text);
    s->has_warned = r < 0;
}

/* ---- members ---- */

static bool is_peer(const gossip *g, const member *m)
{
    return m && m != gossip_self(g) && !member_is_dead(m);
}

static bool is_known(const node *n, const char *address)
{
    const gossip *g = gossiper_state(n->gossiper);
    return is_peer(g, members_find(g, address));
}

static unsigned count_peers(const node *n)
{
    const gossip *g = gossiper_state(n->gossiper);
    unsigned count = 0;
    for (size_t i = 0; i < gossip_size(g); i++)
        count += is_peer(g, gossip_member(g, i));
    return count;
}

/* The members' machines keep their connections, so that no request fails. */
static void co_fn disconnect_strangers(const cluster_secret *s)
{
    const gossip *g = gossiper_state(s->node->gossiper);
    arena a;
    map known = {0};
    arena_init(&a, 4096);
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *m = gossip_member(g, i);
        const bytes addresses[] = {bytes_str(m->address), member_value(m, STATE_INTERNAL_IP)};
        for (size_t k = 0; k < ARRAY_LEN(addresses) && is_peer(g, m); k++)
            if (addresses[k].n)
                map_put(&known, arena_copy(&a, addresses[k]), &known);
    }
    messaging_disconnect_unproven(s->node->messaging, &known);
    map_done(&known);
    arena_done(&a);
}

/* ---- answering ---- */

/* A rank and a name of a secret. Of two, the better one is greater by memcmp. */
typedef struct secret_id {
    uint8_t rank, name[SECRET_BYTES];
} secret_id;

static secret_id identify(const cluster_secret *s, const secret_key *secret, secret_rank rank)
{
    secret_id id = {(uint8_t)rank};
    if (rank != RANK_NONE)
        s->engine->sign(secret, BYTES_LIT("name"), id.name);
    return id;
}

static secret_id current_id(const cluster_secret *s)
{
    return identify(s, &s->list.at[0], s->list.rank);
}

static bool gives_way(const secret_id *held, const secret_id *to)
{
    return held->rank != RANK_FIXED && memcmp(held, to, sizeof *to) < 0;
}

static void offer(const cluster_secret *s, const char *peer)
{
    uint8_t body[1 + SECRET_BYTES] = {(uint8_t)s->list.rank};
    memcpy(body + 1, s->list.at[0].b, SECRET_BYTES);
    messaging_send(s->node->messaging, REQUEST(s->node->home, NULL, &(err_info){0}),
                   &(message){peer, VERB_SECRET_OFFER, bytes_of(body, sizeof body)});
}

static int answer_question(void *arg, request *rq, const message *q, buf *reply)
{
    const cluster_secret *s = arg;
    const secret_id own = current_id(s);
    secret_id theirs;
    if (q->body.n < sizeof theirs)
        return err_set(rq->err, ERR_CORRUPT, "a malformed body: secret state");
    memcpy(&theirs, q->body.p, sizeof theirs);
    const bool is_same = own.rank && memcmp(own.name, theirs.name, SECRET_BYTES) == 0;
    if (s->is_started && wants_secret(s->node) && theirs.rank && !is_same &&
        gives_way(&theirs, &own) && is_known(s->node, q->peer))
        offer(s, q->peer);
    buf_u8(reply, wants_secret(s->node));
    buf_u8(reply, is_same && s->is_stored);
    return 0;
}

static int co_fn take_offer(void *arg, request *rq, const message *q, buf *reply)
{
    cluster_secret *s = arg;
    secret_key secret;
    (void)reply;
    if (q->body.n < 1 + SECRET_BYTES || q->body.p[0] > RANK_FIXED)
        return err_set(rq->err, ERR_CORRUPT, "a malformed body: secret offer");
    if (!s->is_started || !wants_secret(s->node) || !is_known(s->node, q->peer))
        return 0;
    memcpy(secret.b, q->body.p + 1, SECRET_BYTES);
    co_lock(s->node->home, &s->changing);
    const secret_id own = current_id(s), offered = identify(s, &secret, q->body.p[0]);
    if (gives_way(&own, &offered)) {
        secret_list_push(&s->list, &secret, offered.rank);
        s->is_stored = false;
        publish(s);
        store(s);
    }
    co_unlock(s->node->home, &s->changing);
    return 0;
}

/* ---- asking ---- */

typedef struct survey {
    cluster_secret *secret;
    secret_id id;
    arena arena;
    vec(const char *) peers; /* those that can answer */
    const char *dissenter;
} survey;

static void co_fn ask_peer(void *arg, unsigned i)
{
    survey *x = arg;
    node *n = x->secret->node;
    const bool wants = wants_secret(n);
    const message q = {x->peers.p[i], VERB_SECRET_STATE, bytes_of(&x->id, sizeof x->id)};
    request *rq = REQUEST(n->home, &x->arena, &(err_info){0});
    bytes reply;
    rq->deadline = env_mono_us(n->home) + TIMEOUT_US;
    if (messaging_ask(n->messaging, rq, &q, &reply) < 0 || reply.n < 2 || reply.p[0] != wants ||
        (wants && !reply.p[1]))
        x->dissenter = q.peer;
}

/* Whether all members have stored this secret and require it. If this node requires none: whether
 * they do not either. */
static bool co_fn members_agree(cluster_secret *s, const secret_id *id)
{
    const gossip *g = gossiper_state(s->node->gossiper);
    survey x = {s, wants_secret(s->node) ? *id : (secret_id){0}};
    const char *silent = NULL;
    arena_init(&x.arena, 4096);
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *m = gossip_member(g, i);
        if (is_peer(g, m) && m->alive && member_release(m) >= RELEASE_0_9)
            vec_push(&x.peers, arena_strdup(&x.arena, m->address));
        else if (is_peer(g, m))
            silent = arena_strdup(&x.arena, m->address);
    }
    env_each(s->node->home, (unsigned)x.peers.n, PARALLEL_QUESTIONS, ask_peer, &x);
    strcpy(s->awaited, silent ? silent : x.dissenter ? x.dissenter : "");
    const bool agree = !*s->awaited && x.peers.n == count_peers(s->node);
    vec_done(&x.peers);
    arena_done(&x.arena);
    return agree;
}

static bool awaits_members(const cluster_secret *s)
{
    if (!wants_secret(s->node))
        return s->mode == TRUST_PROVEN && !s->node->config->is_private;
    return s->mode != TRUST_PROVEN || s->list.rank != RANK_FIXED || s->list.n > 1;
}

/* Ends what awaits_members waits for. */
static void co_fn conclude(cluster_secret *s)
{
    logger *log = s->node->home->log;
    if (!wants_secret(s->node)) {
        log_info(log, "No member has passwords any more, so the storage port admits every node");
        s->mode = TRUST_ALL;
        publish(s);
        return;
    }
    if (s->mode != TRUST_PROVEN || s->list.n > 1)
        log_info(log, "All members have the cluster's secret; the storage port admits no other");
    s->mode = TRUST_PROVEN;
    s->list = (secret_list){{s->list.at[0]}, 1, RANK_FIXED};
    s->is_stored = false;
    publish(s);
    disconnect_strangers(s);
}

static void co_fn run_round(cluster_secret *s)
{
    const secret_id asked = current_id(s);
    const bool agree = s->is_stored && awaits_members(s) && members_agree(s, &asked);
    co_lock(s->node->home, &s->changing);
    const secret_id own = current_id(s);
    if (agree && memcmp(&own, &asked, sizeof own) == 0)
        conclude(s);
    store(s);
    co_unlock(s->node->home, &s->changing);
}

static bool has_work(const cluster_secret *s)
{
    return awaits_members(s) || !s->is_stored || s->is_recorded != should_be_recorded(s);
}

static void co_fn run_rounds(void *arg)
{
    cluster_secret *s = arg;
    while (has_work(s) && background_sleep_us(
                              &s->node->cluster_tasks,
                              MAX(PERIOD_US, (int64_t)count_peers(s->node) * PERIOD_PER_MEMBER_US)))
        run_round(s);
}

/* ---- life ---- */

cluster_secret *secret_new(node *n)
{
    cluster_secret *s = xzalloc(sizeof *s);
    s->node = n;
    co_mutex_init(&s->changing);
    messaging_handle_at_home(n->messaging, VERB_SECRET_STATE, answer_question, s);
    messaging_handle_at_home(n->messaging, VERB_SECRET_OFFER, take_offer, s);
    return s;
}

cluster_secret *secret_free(cluster_secret *s)
{
    free(s);
    return NULL;
}

/* *ret_is_upgrade: a release without secrets has run the node last, and so has left it open. */
static int co_fn load_record(cluster_secret *s, bool *ret_is_upgrade, err_info *err)
{
    arena a;
    bytes value;
    release_number last = RELEASE_CURRENT;
    arena_init(&a, 64);
    int r = state_get(s->node, STATE_CLOSED, &a, &value, err);
    if (r == 0)
        r = state_last_release(s->node, &a, &last, err);
    s->is_recorded = value.n;
    arena_done(&a);
    *ret_is_upgrade = last < RELEASE_0_9;
    return r == 0 && *ret_is_upgrade ? record(s, false, err) : r;
}

/* A widely known password gives no secret: the default, which the image names, or the first one of
 * an upgraded cluster, which may have been retired long ago. */
static int co_fn configure_list(cluster_secret *s, bool is_upgrade, err_info *err)
{
    node *n = s->node;
    const char *named = n->config->cluster_secret,
               *password = n->config->initial_superuser_password;
    if (named)
        return secret_list_derive(n, s->engine, named, RANK_FIXED, &s->list, err);
    if (s->list.n || !node_requires_login(n))
        return 0;
    if (password && !is_upgrade && strcmp(password, "cassandra") != 0)
        return secret_list_derive(n, s->engine, password, RANK_PASSWORD, &s->list, err);
    secret_list_make_up(n->home, &s->list);
    return 0;
}

static trust_mode first_mode(const cluster_secret *s, bool has_peers)
{
    const node *n = s->node;
    if (n->config->admits_any_peer)
        return TRUST_ALL;
    if (!wants_secret(n))
        return n->config->is_private || (s->is_recorded && has_peers) ? TRUST_PROVEN : TRUST_ALL;
    return s->is_recorded ? TRUST_PROVEN : has_peers ? TRUST_ALL_FOR_NOW : TRUST_AS_SEEDS;
}

int co_fn secret_load(cluster_secret *s, err_info *err)
{
    node *n = s->node;
    secret_list stored;
    bool is_upgrade = false;
    int r = secret_file_read(n, &stored, err);
    s->list = stored;
    if (r == 0 && (stored.n || has_own_secret(n)))
        r = env_load_keys(n->home, &s->engine, err);
    if (r == 0)
        r = load_record(s, &is_upgrade, err);
    if (r == 0)
        r = configure_list(s, is_upgrade, err);
    if (r < 0)
        return r;
    s->is_stored = memcmp(&stored, &s->list, sizeof stored) == 0;
    s->mode = first_mode(s, cluster_is_member(n));
    publish(s);
    return 0;
}

void secret_choose_peers(cluster_secret *s)
{
    s->mode = first_mode(s, count_peers(s->node));
    publish(s);
}

void co_fn secret_start(cluster_secret *s)
{
    if (s->mode == TRUST_AS_SEEDS) {
        const bool seeds_are_open = messaging_trust(s->node->messaging).mode == TRUST_ALL_FOR_NOW;
        s->mode = seeds_are_open ? TRUST_ALL_FOR_NOW : TRUST_PROVEN;
        if (seeds_are_open && s->list.rank == RANK_PASSWORD) { /* as in configure_list */
            secret_list_make_up(s->node->home, &s->list);
            s->is_stored = false;
        }
    }
    publish(s);
    store(s);
    if (!count_peers(s->node))
        run_round(s);
    s->is_started = true;
    if (s->mode == TRUST_ALL_FOR_NOW)
        log_warn(s->node->home->log,
                 "The storage port admits any node until all members run Ilion %s with passwords",
                 release_version_text(RELEASE_0_9));
    if (has_work(s))
        background_spawn(&s->node->cluster_tasks, run_rounds, s);
}

/* ---- for operators ---- */

int secret_text(const node *n, arena *a, const char **ret, err_info *err)
{
    const cluster_secret *s = n->cluster->secret;
    if (s->list.rank == RANK_FIXED)
        *ret = hex_text(a, "", bytes_of(s->list.at[0].b, SECRET_BYTES));
    else if (!wants_secret(n))
        return err_set(err, ERR_INVALID, "This node requires no secret of other nodes");
    else
        return err_set(err, ERR_INVALID,
                       "The members have not agreed on a secret yet. All must be up, and run Ilion "
                       "%s with passwords%s%s",
                       release_version_text(RELEASE_0_9),
                       *s->awaited ? "; this node waits for /" : "", s->awaited);
    return 0;
}

secret_gap secret_find_gap(const node *n, const char **ret_member)
{
    const cluster_secret *s = n->cluster->secret;
    *ret_member = s->awaited;
    if (!wants_secret(n))
        return has_own_secret(n) ? SECRET_NOT_REQUIRED : SECRET_NO_GAP;
    if (!*s->awaited)
        return SECRET_NO_GAP;
    return s->mode == TRUST_ALL_FOR_NOW ? SECRET_AWAITED
           : s->list.n > 1              ? SECRET_CHANGING
                                        : SECRET_NO_GAP;
}
