#include "server/membership/old_peers.h"

#include "coordinator/cluster/local_state.h"
#include "gossip/members.h"
#include "gossip/probe.h"
#include "server/core/encryption.h"
#include "server/core/state.h"
#include "storage/offline/peek.h"

enum { PARALLEL_PROBES = 64, START_RECORD_BYTES = 5 };

/* ---- asking the peers ---- */

typedef struct survey {
    node *node;
    arena arena;
    vec(const char *) hosts; /* addresses or names, in the arena */
    probe_options options;
    err_info refusal;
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
    vec_done(&s->hosts);
    arena_done(&s->arena);
}

static void co_fn ask_address(survey *s, const char *address)
{
    if (!strcmp(address, s->options.broadcast_address))
        return;
    release_number release = probe_release(s->node->home, &s->options, address);
    if (release_is_too_old(release) && !s->refusal.code)
        release_refuse(release, address, &s->refusal);
}

/* A seed may be a name with several addresses. */
static void co_fn ask_host(void *arg, unsigned i)
{
    survey *s = arg;
    const char *host = s->hosts.p[i];
    uint8_t order[17];
    host_addresses found;
    if (address_order(host, order))
        ask_address(s, host);
    else if (env_resolve(s->node->home, host, &found, &(err_info){0}) == 0)
        for (unsigned k = 0; k < found.n; k++)
            ask_address(s, found.ips[k]);
}

static int co_fn ask_all(survey *s, err_info *err)
{
    node *n = s->node;
    tls_options tls_of_probes;
    if (!s->hosts.n)
        return 0;
    if (encryption_of_probes(n->config, &tls_of_probes) &&
        tls_new(n->home, &tls_of_probes, &s->options.tls, err) < 0)
        return err->code;
    env_each(n->home, (unsigned)s->hosts.n, PARALLEL_PROBES, ask_host, s);
    s->options.tls = tls_free(s->options.tls);
    return s->refusal.code ? err_set(err, ERR_REFUSED, "Cannot join the ring: %s", s->refusal.text)
                           : 0;
}

/* ---- the node's state, read without opening the storage ---- */

typedef struct saved_state {
    bytes peers;
    bool is_current; /* this release ran the last generation */
} saved_state;

/* The generation shows whether an earlier release has run the node since. */
static bytes start_record(uint32_t generation, uint8_t ret[START_RECORD_BYTES])
{
    put_be32(ret, generation);
    ret[4] = (uint8_t)release_net_version(RELEASE_CURRENT);
    return bytes_of(ret, START_RECORD_BYTES);
}

void co_fn old_peers_note_start(node *n)
{
    uint8_t record[START_RECORD_BYTES];
    /* After a failure, as on a full disk, the next start asks the peers again. */
    state_put(n, "release", start_record((uint32_t)n->generation, record), &(err_info){0});
}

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
    uint8_t record[START_RECORD_BYTES];
    storage *from;
    if (peek_open(n->home, &o, &from, &(err_info){0}) < 0)
        return (saved_state){0};
    saved_state state = {.peers = peek_value(s, from, "peers")};
    bytes generation = peek_value(s, from, "gossip_generation");
    bytes last_start = peek_value(s, from, "release");
    state.is_current =
        generation.n == 4 && bytes_eq(last_start, start_record(get_be32(generation.p), record));
    peek_close(from);
    return state;
}

static void add_saved_peers(survey *s, bytes saved)
{
    gossip_body b;
    if (!saved.n || gossip_body_decode(saved, &s->arena, &b, NULL) < 0)
        return;
    for (uint32_t i = 0; i < b.n_nodes; i++)
        vec_push(&s->hosts, arena_str(&s->arena, b.nodes[i].address));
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
    add_saved_peers(&s, logged.peers.n ? logged.peers : flushed.peers);
    for (size_t i = 0; i < c->seeds.n; i++)
        vec_push(&s.hosts, c->seeds.p[i]);
    int r = logged.is_current ? 0 : ask_all(&s, err);
    survey_done(&s);
    return r;
}

int co_fn old_peers_check_members(node *n, err_info *err)
{
    const gossip *g = gossiper_state(n->gossiper);
    survey s;
    survey_init(&s, n);
    for (size_t i = 0; i < gossip_size(g); i++)
        if (release_is_too_old(member_release(gossip_member(g, i))))
            vec_push(&s.hosts, arena_strdup(&s.arena, gossip_member(g, i)->address));
    int r = ask_all(&s, err);
    survey_done(&s);
    return r;
}
