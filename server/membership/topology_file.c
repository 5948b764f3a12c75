#include "server/topology_file.h"

#include <strings.h>

#include "base/hash.h"
#include "server/config/properties.h"

enum { PERIOD_US = 5000000, FILE_MAX = 1 << 20 };

static void compare(node *n, bytes text, const char *path, arena *a)
{
    const config *c = n->config;
    const char *dc, *rack;
    err_info err = {0};
    properties p;
    properties_parse(text, a, &p);
    if (topology_lookup(&p, c->broadcast_address, a, &dc, &rack, &err) < 0)
        log_warn(n->home->log, "%s was not reloaded: %s", path, err.text);
    else if (strcmp(dc, c->dc) || strcmp(rack, c->rack))
        log_warn(n->home->log,
                 "Cannot update data center or rack from %s:%s to %s:%s for live host /%s, %s was "
                 "not reloaded",
                 c->dc, c->rack, dc, rack, c->broadcast_address, path);
    else
        log_info(n->home->log, "Reloaded %s", path);
}

static void co_fn look(node *n)
{
    arena a;
    bytes text;
    arena_init(&a, 4096);
    const char *path = arena_printf(&a, "%s/cassandra-topology.properties", n->config->conf_dir);
    if (env_read_file(n->home, path, FILE_MAX, &a, &text, NULL) == 0) {
        uint64_t hash = hash_fast(text);
        if (n->topology_file.seen && hash != n->topology_file.hash)
            compare(n, text, path, &a);
        n->topology_file.hash = hash;
        n->topology_file.seen = true;
    }
    arena_done(&a);
}

static void co_fn watch(void *arg)
{
    node *n = arg;
    while (n->watching) {
        look(n);
        co_wait(n->home, &n->topology_file.stop, env_mono_us(n->home) + PERIOD_US);
    }
    n->topology_file.running = false;
}

void topology_file_watch(node *n)
{
    if (strcasecmp(n->config->endpoint_snitch, "PropertyFileSnitch") != 0)
        return;
    n->topology_file.running = true;
    co_event_init(&n->topology_file.stop);
    env_spawn(n->home, watch, n);
}

void topology_file_unwatch(node *n)
{
    if (n->topology_file.running)
        co_signal(n->home, &n->topology_file.stop);
}
