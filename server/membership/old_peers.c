#include "server/membership/old_peers.h"

#include "coordinator/cluster/local_state.h"
#include "gossip/members.h"
#include "gossip/probe.h"
#include "server/core/encryption.h"
#include "server/core/state.h"
#include "storage/offline/peek.h"

enum { PARALLEL_PROBES = 64 };

/* ---- asking the peers ---- */

typedef struct peer {
    const char *address;
    release_number last; /* that it is known to have run, if it has a place in the ring */
    bool has_left;
} peer;

/* The addresses are in the arena. */
typedef struct survey {
    node *node;
    arena arena;
    vec(peer) peers;
    probe_options options;
    /* Findings: peers that are too old, and a live one of the previous release. */
    peer live_old, silent_old;
    const char *previous;
} survey;

static void survey_init(survey *s, node *n)
{
    const config *c = n->config;
    *s = (survey){.node = n,
                  .options = {c->cluster_name, n->info.partitioner, c->broadcast_address,
                              (uint16_t)c->storage_port,
                              c->internode_tcp_connect_timeout_ms * 1000}};
    if (!s->options.timeout_us)
        s->options.timeout_us = CONNECT_TIMEOUT_US;
    arena_init(&s->arena, 16 << 10);
}

static void survey_done(survey *s)
{
    vec_done(&s->peers);
    arena_done(&s->arena);
}

static void co_fn ask_peer(void *arg, unsigned i)
{
    survey *s = arg;
    const peer p = s->peers.p[i];
    if (p.has_left || !strcmp(p.address, s->options.broadcast_address))
        return;
    release_number release = probe_release(s->node->home, &s->options, p.address);
    if (release_is_too_old(release))
        s->live_old = (peer){p.address, release};
    else if (release == RELEASE_PREVIOUS)
        s->previous = p.address;
    else if (release == RELEASE_UNKNOWN && release_is_too_old(p.last))
        s->silent_old = p;
}

/* The previous release accepts older peers. Through such a node, an old member that is down could
 * return and get a schema that it misreads. */
static int judge(const survey *s, err_info *err)
{
    err_info why = {0};
    if (s->live_old.address)
        release_refuse(s->live_old.last, s->live_old.address, &why);
    else if (s->silent_old.address && s->previous)
        err_set(&why, ERR_REFUSED,
                "/%s is down and last ran Ilion %s, so it could return through /%s. Upgrade it to "
                "%s or remove it, while this node runs that release too. Or stop all nodes and "
                "start them on %s",
                s->silent_old.address, release_version_text(s->silent_old.last), s->previous,
                release_version_text(RELEASE_PREVIOUS), release_version_text(RELEASE_CURRENT));
    return why.code ? err_set(err, ERR_REFUSED, "Cannot join the ring: %s", why.text) : 0;
}

static int co_fn ask_all(survey *s, err_info *err)
{
    node *n = s->node;
    tls_options tls_of_probes;
    if (!s->peers.n)
        return 0;
    if (encryption_of_probes(n->config, &tls_of_probes) &&
        tls_new(n->home, &tls_of_probes, &s->options.tls, err) < 0)
        return err->code;
    env_each(n->home, (unsigned)s->peers.n, PARALLEL_PROBES, ask_peer, s);
    s->options.tls = tls_free(s->options.tls);
    return judge(s, err);
}

/* ---- the seeds ---- */

/* What is saved about an address has priority: its node may have left the ring. */
static void add_seed_address(survey *s, const char *address)
{
    for (size_t i = 0; i < s->peers.n; i++)
        if (!strcmp(s->peers.p[i].address, address))
            return;
    vec_push(&s->peers, (peer){arena_strdup(&s->arena, address)});
}

/* A seed may be a name with several addresses. */
static void co_fn add_seed(void *arg, unsigned i)
{
    survey *s = arg;
    const char *host = s->node->config->seeds.p[i];
    uint8_t order[17];
    host_addresses found;
    if (address_order(host, order))
        add_seed_address(s, host);
    else if (env_resolve(s->node->home, host, &found, &(err_info){0}) == 0)
        for (unsigned k = 0; k < found.n; k++)
            add_seed_address(s, found.ips[k]);
}

/* ---- the node's state, read without opening the storage ---- */

typedef struct saved_state {
    bytes peers;
    bool has_run;
    bool is_current; /* this release ran the last generation */
} saved_state;

static bytes co_fn peek_value(survey *s, storage *from, const char *key)
{
    node *n = s->node;
    const cell *value;
    local_state_find(&(local_state){from, n->fixed, n->info.partitioner},
                     REQUEST(n->home, &s->arena, &(err_info){0}), bytes_str(key), &value);
    return value ? arena_copy(&s->arena, value->value) : BYTES_EMPTY;
}

/* What cannot be read counts as empty, because the start itself reports damage. commitlog_dir may
 * be NULL. */
static saved_state co_fn peek_state(survey *s, const char *commitlog_dir)
{
    node *n = s->node;
    const peek_options o = {n->config->data_file_directories.p[0], commitlog_dir,
                            &local_state_table(n->fixed)->id, 1};
    storage *from;
    if (peek_open(n->home, &o, &from, &(err_info){0}) < 0)
        return (saved_state){0};
    saved_state state = {.peers = peek_value(s, from, "peers")};
    const bytes generation = peek_value(s, from, "gossip_generation");
    state.has_run = generation.n;
    state.is_current = state_is_of_this_release(generation, peek_value(s, from, "release"));
    peek_close(from);
    return state;
}

static void add_saved_peers(survey *s, bytes saved)
{
    gossip_body b;
    if (!saved.n || gossip_body_decode(saved, &s->arena, &b, NULL) < 0)
        return;
    for (const gossip_node *x = b.nodes; x < b.nodes + b.n_nodes; x++) {
        const peer p = {arena_str(&s->arena, x->address), told_release(x), told_has_left(x)};
        vec_push(&s->peers, p);
    }
}

/* ---- the checks ---- */

int co_fn old_peers_check_saved(node *n, err_info *err)
{
    const config *c = n->config;
    survey s;
    survey_init(&s, n);
    /* Most starts need not read the commit log, which may be large. */
    const saved_state flushed = peek_state(&s, NULL);
    const saved_state logged =
        flushed.is_current ? flushed : peek_state(&s, c->commitlog_directory);
    n->is_new_to_release = !logged.is_current;
    if (n->is_new_to_release) {
        add_saved_peers(&s, logged.peers.n ? logged.peers : flushed.peers);
        env_each(n->home, (unsigned)c->seeds.n, PARALLEL_PROBES, add_seed, &s);
    }
    int r = ask_all(&s, err);
    survey_done(&s);
    return r;
}

bool co_fn old_peers_is_upgrade(node *n)
{
    survey s;
    survey_init(&s, n);
    const saved_state state = peek_state(&s, n->config->commitlog_directory);
    survey_done(&s);
    return state.has_run && !state.is_current;
}

int co_fn old_peers_check_members(node *n, err_info *err)
{
    const gossip *g = gossiper_state(n->gossiper);
    survey s;
    survey_init(&s, n);
    bool has_old = false;
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *m = gossip_member(g, i);
        const peer p = {arena_strdup(&s.arena, m->address),
                        member_has_place(m) ? member_release(m) : RELEASE_UNKNOWN,
                        member_has_left(m)};
        has_old |= !p.has_left && release_is_too_old(member_release(m));
        vec_push(&s.peers, p);
    }
    int r = has_old ? ask_all(&s, err) : 0;
    survey_done(&s);
    return r;
}
