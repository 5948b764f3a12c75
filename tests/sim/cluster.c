#include "tests/sim/cluster.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "server/admin/admin.h"
#include "server/membership/cluster.h"
#include "server/membership/join.h"
#include "server/membership/membership.h"
#include "server/open.h"

enum { WORKERS = 2, SEGMENT_BYTES = 64 << 10 };

/* ---- configuration ---- */

static int resolve(void *arg, const char *name, char *ret_ip, size_t cap)
{
    (void)arg;
    return snprintf(ret_ip, cap, "%s", name) < (int)cap ? 0 : ERR_INVALID;
}

static int no_interface(void *arg, const char *name, bool ipv6, char *ret_ip, size_t cap)
{
    (void)arg, (void)name, (void)ipv6, (void)ret_ip, (void)cap;
    return ERR_NOT_FOUND;
}

static unsigned region_of(const sim_cluster_options *o, unsigned member)
{
    return o->region_of ? o->region_of[member] : o->regions ? member % o->regions : 0;
}

static unsigned workers_of(const sim_cluster_options *o)
{
    return o->workers ? o->workers : WORKERS;
}

static char *yaml_of(const sim_cluster_options *o, const sim_member *m)
{
    char sync[64] = "";
    if (o->sync_ms)
        snprintf(sync, sizeof sync, "commitlog_sync: periodic\ncommitlog_sync_period: %ums\n",
                 o->sync_ms);
    const char *name = o->ring ? "Sim" : m->address;
    const char *seeds = o->regions ? "10.0.0.1,10.1.0.2" : "10.0.0.1,10.0.0.2";
    return xprintf("cluster_name: '%s'\n"
                   "listen_address: %s\n"
                   "rpc_address: %s\n"
                   "num_tokens: %u\n"
                   "data_file_directories: ['/var/ilion/data']\n"
                   "commitlog_directory: /var/ilion/commitlog\n"
                   "saved_caches_directory: /var/ilion/caches\n"
                   "hints_directory: /var/ilion/hints\n"
                   "hints_flush_period: 500ms\n"
                   "%s"
                   "commitlog_segment_size: 1MiB\n"
                   "commitlog_total_space: 16MiB\n"
                   "memtable_heap_space: %uMiB\n"
                   "file_cache_size: 1MiB\n"
                   "start_rpc: true\n"
                   "seed_provider:\n"
                   "  - class_name: org.apache.cassandra.locator.SimpleSeedProvider\n"
                   "    parameters:\n"
                   "      - seeds: '%s'\n"
                   "%s",
                   name, m->address, m->address, o->num_tokens, sync, o->memtable_mib,
                   o->ring ? seeds : m->address, o->config ? o->config : "");
}

static config *configure(const sim_cluster_options *o, const sim_member *m)
{
    const config_host host = {
        .resolve = resolve, .interface = no_interface, .name = "sim", .cores = workers_of(o)};
    const config_source source = {.host = &host};
    err_info e = {0};
    char *yaml autofree = yaml_of(o, m);
    config *c = config_new();
    int r = config_parse_yaml(c, "cassandra.yaml", bytes_str(yaml), &e);
    if (r == 0)
        r = config_finish(c, &source, &e);
    if (r < 0) {
        fprintf(stderr, "a member's configuration: %s\n", e.text);
        abort();
    }
    /* Less than a user may say, so that a short run sees many begin, and a full disk refuse one. */
    c->commitlog_segment_size_bytes = SEGMENT_BYTES;
    if (o->regions || o->region_of) /* as RackInferringSnitch has it */
        c->dc = arena_printf(&c->mem, "%u", region_of(o, m->index));
    return c;
}

sim_cluster *sim_cluster_new(sim *s, const sim_cluster_options *o)
{
    sim_cluster *c = xzalloc(sizeof *c);
    c->sim = s;
    c->options = *o;
    c->members = xzalloc(o->n * sizeof *c->members);
    for (unsigned i = 0; i < o->n; i++) {
        sim_member *m = &c->members[i];
        char *name autofree = xprintf("n%u", i + 1);
        snprintf(m->address, sizeof m->address, "10.%u.%u.%u", region_of(o, i),
                 o->rack_of ? o->rack_of[i] : 0, i + 1);
        m->cluster = c;
        m->index = i;
        m->host = sim_node_add(s, name, m->address);
        sim_node_set_workers(m->host, workers_of(o));
        m->config = configure(o, m);
        m->excused_us = -1;
        sim_member_heal(m);
    }
    return c;
}

sim_cluster *sim_cluster_free(sim_cluster *c)
{
    for (unsigned i = 0; i < c->options.n; i++)
        config_free(c->members[i].config);
    free(c->members);
    free(c);
    return NULL;
}

/* ---- life ---- */

/* This and start_main follow server/main.c. */
static void co_fn stop_main(void *arg)
{
    sim_member *m = arg;
    node *n = m->process;
    m->stopping = true;
    while (m->starting && !join_is_waiting(n)) {
        join_stop_asking_seeds(n);
        env_sleep_us(n->home, 10000);
    }
    node_shut_down(n, &m->admin, NULL);
    if (m->node && !n->storage) /* else a request that hangs still uses it */
        m->node = m->process = node_free(n);
    m->stopped = true;
}

static void co_fn on_refusal(void *arg, const err_info *why)
{
    sim_member *m = arg;
    m->failure = *why;
    m->failed = true;
}

static void co_fn start_main(void *arg)
{
    sim_member *m = arg;
    bool management = m->cluster->options.management;
    node *n = m->process = node_new(m->config, sim_node_env(m->host), &m->failure);
    if (n && management)
        cluster_on_refusal(n, on_refusal, m);
    m->starting = true;
    int r = n ? node_start(n, &m->failure) : ERR_CONFIG;
    if (r == 0 && management)
        r = admin_start(n, stop_main, m, &m->admin, &m->failure);
    if (r == 0)
        r = node_join(n, &m->failure);
    m->starting = false;
    m->failed |= r < 0;
    if (r < 0 || m->stopping)
        return;
    m->node = n;
    m->serving = true;
}

static bool alive(const sim_member *m)
{
    return sim_node_lives(m->host) == m->life;
}

bool sim_member_serves(const sim_member *m)
{
    return m->serving && alive(m) && !m->stopping;
}

int co_fn sim_member_start(sim_member *m, int64_t timeout_us)
{
    env *home = sim_env(m->cluster->sim);
    int64_t deadline = env_mono_us(home) + timeout_us;
    sim_node_boot(m->host);
    m->life = sim_node_lives(m->host);
    m->serving = m->failed = m->stopping = m->stopped = false;
    m->node = m->process = NULL;
    m->admin = NULL;
    m->killed = 0;
    m->failure = (err_info){0};
    sim_node_run(m->host, start_main, m);
    while (alive(m) && !m->serving && !m->failed) {
        if (env_mono_us(home) > deadline)
            return ERR_TIMEOUT;
        env_sleep_us(home, 5000);
    }
    return !alive(m) ? ERR_CLOSED : m->failed ? m->failure.code : 0;
}

void sim_member_move(sim_member *m, const char *address)
{
    must(!alive(m) || !m->serving);
    snprintf(m->address, sizeof m->address, "%s", address);
    sim_node_add_address(m->host, address);
    config_free(m->config);
    m->config = configure(&m->cluster->options, m);
}

static void set_address(sim_member *m, const char *address)
{
    config *c = m->config;
    snprintf(m->address, sizeof m->address, "%s", address);
    c->listen_address = c->broadcast_address = c->rpc_address = c->broadcast_rpc_address =
        arena_strdup(&c->mem, address);
}

void sim_members_exchange_addresses(sim_member *a, sim_member *b)
{
    const char *first = a->config->broadcast_address;
    set_address(a, b->config->broadcast_address);
    set_address(b, first);
    sim_nodes_exchange_addresses(a->host, b->host);
}

void sim_member_heal(sim_member *m)
{
    sim_node_heal(m->host);
    if (m->cluster->options.no_reserve)
        sim_node_fault(m->host, SIM_CANNOT, SIM_TRUNCATE, NULL, 1, -1);
}

void sim_member_crash(sim_member *m, unsigned how)
{
    m->killed++;
    sim_node_crash(m->host, how);
}

void co_fn sim_member_stop(sim_member *m)
{
    env *home = sim_env(m->cluster->sim);
    if (!alive(m) || m->stopping || (!m->serving && !m->admin))
        return;
    m->stopping = true;
    unsigned life = sim_node_lives(m->host); /* it may die meanwhile, and be started again */
    sim_node_run(m->host, stop_main, m);
    while (sim_node_lives(m->host) == life && !m->stopped)
        env_sleep_us(home, 1000);
    if (sim_node_lives(m->host) == life) /* the process ends */
        sim_member_crash(m, SIM_KILL);
}

void sim_member_excuse(sim_member *m, int64_t us)
{
    int64_t until = env_mono_us(sim_env(m->cluster->sim)) + 2 * us + 2000000;
    if (until > m->excused_us)
        m->excused_us = until;
}

bool sim_member_awaits_replication(const sim_member *m)
{
    if (!sim_member_serves(m))
        return false;
    const transition *t = &m->process->ring->change;
    bool waits = t->kind == TRANSITION_REPLICATION && transition_is_active(t);
    schema *s = coordinator_newest_schema(m->process->coordinator);
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        waits |= keyspace_awaits_replication(s->keyspaces[i]);
    schema_unref(s);
    return waits || membership_roles_are_due(cluster_membership(m->process));
}

bool co_fn sim_cluster_await_replication(sim_cluster *c, int64_t timeout_us)
{
    env *e = sim_env(c->sim);
    const int64_t deadline = env_mono_us(e) + timeout_us;
    for (unsigned i = 0; i < c->options.n; i++)
        while (sim_member_awaits_replication(&c->members[i])) {
            if (env_mono_us(e) > deadline)
                return false;
            env_sleep_us(e, 100000);
        }
    return true;
}
