#include "server/admin/admin.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/must.h"
#include "server/admin/endpoints/handlers.h"
#include "server/admin/monitor/monitor.h"
#include "server/admin/port.h"
#include "server/admin/restart/restart.h"

static int listen_at(admin *a, const char *address, listener **ret, err_info *err)
{
    int port = (int)a->node->config->admin_port;
    err_info why = {0};
    int r = env_listen(a->home, address, (uint16_t)port, connection_serve, a, ret, &why);
    if (r < 0)
        return err_set(err, r, "Cannot listen on %s:%d (the management port, admin_port): %s",
                       address, port, r == ERR_ADDRESS_IN_USE ? strerror(EADDRINUSE) : why.text);
    listener_use_reserve(*ret);
    log_info(a->home->log, "Listening for management (%s) on /%s:%d",
             a->node->config->admin_encryption ? "HTTPS" : "HTTP", address, port);
    return 0;
}

/* Nodes on several loopback addresses of one machine that keep the default port share it:
 * 127.0.0.1 is then left to the node that listens there. A port of its own (as cluster launchers
 * give each node) is served at 127.0.0.1, too. */
static void listen_at_loopback(admin *a)
{
    static const char loopback[] = "127.0.0.1";
    enum { DEFAULT_PORT = 7199 };
    const config *c = a->node->config;
    err_info err = {0};
    bool sibling = strncmp(c->listen_address, "127.", 4) == 0 && c->admin_port == DEFAULT_PORT;
    if (strcmp(c->listen_address, loopback) == 0 || sibling)
        return;
    if (listen_at(a, loopback, &a->listeners[1], &err) < 0)
        log_warn(a->home->log, "%s; the management port listens on %s only", err.text,
                 c->listen_address);
}

static void warn_if_exposed(const node *n, const char *address)
{
    const config *c = n->config;
    if (!node_requires_login(n) || address_is_loopback(address))
        return;
    if (!access_has_logins(n))
        log_warn(n->home->log,
                 "The management port on %s accepts any caller without a login (admin_login: "
                 "never)",
                 address);
    else if (!c->admin_encryption || c->admin_encryption_optional)
        log_warn(n->home->log,
                 "Passwords sent to the management port on %s can cross the network unencrypted. "
                 "Require TLS in admin_encryption_options, or set admin_address: 127.0.0.1",
                 address);
}

int co_fn admin_start(node *n, void (*stop)(void *arg), void *arg, admin **ret, err_info *err)
{
    must_be(n, NODE_MAGIC);
    const config *c = n->config;
    if (c->admin_port == 0) {
        log_info(n->home->log, "Management port is off (admin_port: 0)");
        *ret = NULL;
        return 0;
    }
    admin *a = xzalloc(sizeof *a);
    *a = (admin){.node = n, .home = n->home, .stop = stop, .stop_arg = arg};
    list_init(&a->connections);
    co_event_init(&a->changed);
    co_mutex_init(&a->switching);
    background_init(&a->restart.tasks, a->home);
    a->relay = relay_new(a, relay_start_job);
    a->monitor = monitor_new(a);
    gethostname(a->host_name, sizeof a->host_name - 1);
    const char *address = c->admin_address ? c->admin_address : c->listen_address;
    int r = listen_at(a, address, &a->listeners[0], err);
    if (r < 0) {
        admin_free(a);
        return r;
    }
    if (!c->admin_address)
        listen_at_loopback(a);
    warn_if_exposed(n, address);
    *ret = a;
    return 0;
}

void admin_keep_history(admin *a)
{
    if (a)
        monitor_start_sampling(a->monitor);
}

void co_fn admin_allow_restarts(admin *a, const config_source *source)
{
    if (!a)
        return;
    rolling_restart_load(a);
    a->restart.source = source;
}

bool admin_wants_restart(const admin *a)
{
    return a && a->restart.phase == RESTART_DECIDED;
}

void co_fn admin_quiesce(admin *a)
{
    if (!a)
        return;
    a->stopping = true;
    env_signal_change(a->home);
    connections_finish_requests(a);
    relay_finish_jobs(a->relay);
    background_stop(&a->restart.tasks);
    samples_stop_job(a);
    monitor_stop(a->monitor);
}

admin *co_fn admin_free(admin *a)
{
    if (!a)
        return NULL;
    admin_quiesce(a);
    for (unsigned i = 0; i < ADMIN_LISTENERS; i++)
        listener_close(a->listeners[i]);
    connections_close(a);
    monitor_free(a->monitor);
    relay_free(a->relay);
    json_decref(a->restart.run);
    free(a);
    return NULL;
}
