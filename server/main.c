/* iliond: reads the command line and the configuration, becomes a daemon, runs one node. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/allocator.h"
#include "base/must.h"
#include "config/config.h"
#include "server/admin/admin.h"
#include "server/admin/restart/preflight.h"
#include "server/core/version.h"
#include "server/identity/services.h"
#include "server/membership/cluster.h"
#include "server/membership/founding.h"
#include "server/membership/join.h"
#include "server/membership/old_peers.h"
#include "server/open.h"
#include "server/process/file_modes.h"
#include "server/process/log_file.h"
#include "server/process/options.h"
#include "server/process/temporary.h"

enum { PARENT_POLL_US = 1000000 };

typedef struct daemon_process {
    char **argv;
    char *program; /* read at the start, because an upgrade may replace the file */
    launch_options options;
    config *config;
    log_file *log;
    daemon_link link;
    temporary temporary;
    runtime *runtime;
    node *node;
    admin *admin;
    bool starting, started, failed, stopping;
    bool signalled;
    bool restarts; /* the program runs again after the stop */
} daemon_process;

/* The start must not go on with parts that the stop frees. A commit log replay and a bootstrap are
 * not waited for. */
static void co_fn wait_for_start(daemon_process *d)
{
    while (d->starting && d->node->storage && !join_is_waiting(d->node)) {
        join_stop_asking_seeds(d->node);
        env_await_change(d->node->home, NO_DEADLINE);
    }
}

static int complain(const char *sentence)
{
    fprintf(stderr, "iliond: %s\n", sentence);
    return 1;
}

static bool is_restarting(const daemon_process *d)
{
    return d->restarts && !d->signalled;
}

static void remove_files(daemon_process *d)
{
    if (d->options.pid_file && !d->failed && !is_restarting(d))
        unlink(d->options.pid_file);
    temporary_close(&d->temporary);
}

/* Runs the program again if the node restarts. Otherwise returns the exit status. */
static int restart_or_status(const daemon_process *d)
{
    err_info err = {0};
    if (is_restarting(d) && daemon_restart(d->program ? d->program : d->argv[0], d->argv, &err) < 0)
        return complain(err.text);
    return d->failed;
}

/* Ends the process without waiting for its threads. */
static void exit_at_once(void *arg, bool durable)
{
    daemon_process *d = arg;
    d->failed |= !durable;
    d->restarts &= durable;
    remove_files(d);
    _exit(restart_or_status(d));
}

static void co_fn shut_down(daemon_process *d)
{
    watchdog *dog = watchdog_start(d->node, exit_at_once, d);
    wait_for_start(d);
    node_shut_down(d->node, &d->admin, dog);
    if (d->starting) /* it still opens the storage, and may wait for restore_command */
        exit_at_once(d, true);
    watchdog_stop(dog);
    runtime_stop(d->runtime);
}

static void co_fn stop(void *arg)
{
    daemon_process *d = arg;
    if (d->stopping)
        return;
    d->stopping = true;
    d->restarts = (admin_wants_restart(d->admin) || founding_is_mistaken(d->node)) && !d->failed &&
                  !d->signalled;
    /* After STOPPING, systemd would wait for the process to end. */
    daemon_notify(d->restarts ? "RELOADING=1\nSTATUS=Restarting" : "STOPPING=1\nSTATUS=Draining");
    shut_down(d);
}

/* Stops a node that has learned after its start that it must not be in its ring. This is a failure
 * unless the node can restart to join another ring, which a temporary node cannot. */
static void co_fn on_refusal(void *arg, const err_info *why)
{
    daemon_process *d = arg;
    if (!founding_is_mistaken(d->node) || d->options.temporary) {
        daemon_failed(&d->link, why->text);
        d->failed = true;
    }
    while (!d->started && !d->stopping && !join_is_waiting(d->node))
        env_await_change(d->node->home, NO_DEADLINE);
    stop(d);
}

/* Stops a temporary node when its parent process has ended. It polls, because a signal at the
 * parent's death would also come when only the thread that started the node ends. */
static void co_fn stop_with_parent(daemon_process *d)
{
    while (!d->stopping && !temporary_is_orphaned(&d->temporary))
        env_sleep_until(d->node->home, env_period_end(d->node->home, PARENT_POLL_US));
    stop(d);
}

static void co_fn start(void *arg)
{
    daemon_process *d = arg;
    err_info err = {0};
    env *home = runtime_env(d->runtime, 0);
    daemon_notify("STATUS=Opening the data files and replaying the commit log");
    d->starting = true;
    if (QUICK_BUILD)
        log_info(home->log, "This is a quick build, which is slower than a release. Before you "
                            "measure its speed, run scripts/build and restart it");
    int r = preflight_check(home, d->config, NULL, &err);
    if (r == 0)
        r = old_peers_check_saved(d->node, &err);
    if (d->stopping)
        return;
    if (r == 0)
        r = node_start(d->node, &err);
    if (r == 0)
        r = admin_start(d->node, stop, d, &d->admin, &err);
    admin_keep_history(d->admin);
    if (!d->options.temporary)
        admin_allow_restarts(d->admin, &d->options.source);
    if (r == 0 && d->config->join_ring)
        daemon_notify("STATUS=Joining the ring; nodetool netstats shows the progress");
    if (r == 0)
        r = node_join(d->node, &err);
    d->starting = false;
    env_signal_change(home);
    if (d->stopping) /* before the node had joined: stop() does the rest */
        return;
    if (r < 0) {
        log_error(home->log, "%s", err.text);
        daemon_failed(&d->link, err.text);
        d->failed = d->stopping = true;
        shut_down(d);
        return;
    }
    d->started = true;
    daemon_ready(&d->link);
    if (d->options.temporary) {
        temporary_announce(&d->temporary, d->config);
        stop_with_parent(d);
    }
}

/* A signal also ends a node that is about to restart. */
static void co_fn on_stop_signal(void *arg, int signo)
{
    daemon_process *d = arg;
    (void)signo;
    d->signalled = true;
    stop(d);
}

static void on_reopen_signal(void *arg, int signo)
{
    daemon_process *d = arg;
    (void)signo;
    log_file_reopen(d->log);
    log_info(log_file_logger(d->log), "Log reopened");
}

/* SSTables and connections are open files: as many as the system lets us have. */
static void raise_file_limit(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) < 0)
        return;
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
}

/* Leaves half of the descriptors to connections and other files. */
static void apply_file_limit(config *c, logger *log)
{
    enum { PLENTY = 16384 };
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) < 0)
        return;
    if ((rlim_t)c->max_open_sstables > files.rlim_cur / 2)
        c->max_open_sstables = (int64_t)(files.rlim_cur / 2);
    if (files.rlim_cur < PLENTY)
        log_warn(log,
                 "At most %llu files can be open (ulimit -n), which may be too few for many tables "
                 "or connections",
                 (unsigned long long)files.rlim_cur);
}

static bool logs_to_stdout(const daemon_process *d)
{
    return d->options.foreground && !d->options.temporary;
}

static int run(daemon_process *d, err_info *err)
{
    const config *c = d->config;
    file_modes_restrict_new(c);
    const log_options logging = {c->log_file, (log_level)c->log_level, logs_to_stdout(d),
                                 (log_style)c->log_format};
    int r = log_file_open(&logging, &d->log, err);
    if (r < 0)
        return r;
    logger *log = log_file_logger(d->log);
    log_info(log, "Logging initialized");
    log_info(log, "Ilion version: " ILION_VERSION);
    for (size_t i = 0; i < c->warnings.n; i++)
        log_warn(log, "%s", c->warnings.p[i]);
    file_modes_restrict_existing(c, log);
    apply_file_limit(d->config, log);
    if (c->memory_ceiling_bytes)
        allocator_release_eagerly();
    else
        allocator_release_in_background();
    runtime_options o = {
        .workers = (unsigned)c->worker_threads,
        .io_threads = (unsigned)c->io_threads,
        .flush_threads = (unsigned)c->flush_threads,
        .long_threads = (unsigned)c->concurrent_compactors,
        .skip_syncs = c->skip_syncs,
        .log = log,
    };
    d->runtime = runtime_new_uv(&o);
    d->node = node_new(c, runtime_env(d->runtime, 0), err);
    if (!d->node)
        return err->code;
    cluster_on_refusal(d->node, on_refusal, d);
    runtime_on_signal(d->runtime, SIGTERM, on_stop_signal, d);
    runtime_on_signal(d->runtime, SIGINT, on_stop_signal, d);
    runtime_on_signal(d->runtime, SIGHUP, on_reopen_signal, d);
    runtime_run(d->runtime, start, d);
    return 0;
}

static void done(daemon_process *d)
{
    d->node = node_free(d->node);
    if (d->runtime)
        d->runtime = runtime_free(d->runtime);
    d->log = log_file_close(d->log);
    remove_files(d);
    d->config = config_free(d->config);
    options_done(&d->options);
}

static int read_config(daemon_process *d, err_info *err)
{
    launch_options *o = &d->options;
    int r = o->temporary ? temporary_open(&d->temporary, &o->source, err) : 0;
    if (r == 0 && (r = config_load(&o->source, &d->config, err)) == 0 && o->temporary)
        d->config->skip_syncs = true;
    return r;
}

/* Earlier releases serve the network without an authenticator. */
static int co_fn check_upgrade(env *home, const config *c, err_info *err)
{
    node *n = config_refuses_network(c) ? node_new(c, home, err) : NULL;
    const bool is_upgrade = n && old_peers_is_upgrade(n);
    node_free(n);
    return is_upgrade
               ? err_set(err, ERR_CONFIG,
                         "After the upgrade, this node would refuse its clients and peers on "
                         "other machines. To keep serving them, first add authenticator: "
                         "AllowAllAuthenticator to %s",
                         c->file)
               : 0;
}

/* A node may be running with this configuration, so its ports may be in use. */
static void co_fn check_start(void *arg)
{
    daemon_process *d = arg;
    err_info err = {0};
    env *home = runtime_env(d->runtime, 0);
    if (preflight_check(home, d->config, d->config, &err) < 0 ||
        check_upgrade(home, d->config, &err) < 0)
        d->failed = complain(err.text);
    identity_services_check_files(runtime_env(d->runtime, 0), d->config);
    runtime_stop(d->runtime);
}

static int check_config(daemon_process *d)
{
    err_info err = {0};
    d->options.pid_file = NULL; /* it may be that of the running node */
    if (read_config(d, &err) < 0) {
        d->failed = complain(err.text);
    } else {
        for (size_t i = 0; i < d->config->warnings.n; i++)
            printf("warning: %s\n", d->config->warnings.p[i]);
        d->runtime = runtime_new_uv(&(runtime_options){.workers = 1, .log = &log_stderr});
        runtime_run(d->runtime, check_start, d);
    }
    done(d);
    return d->failed;
}

/* Reads the configuration and becomes the node's process. */
static int prepare(daemon_process *d, err_info *err)
{
    launch_options *o = &d->options;
    int r = read_config(d, err);
    if (r < 0)
        return r;
    if (!d->config->log_file && !logs_to_stdout(d))
        return err_set(err, ERR_CONFIG,
                       "log_to_file: false leaves only standard output for the log, so start the "
                       "node in the foreground with -f");
    bool stays = daemon_take_restart_mark() || o->foreground || o->temporary;
    return stays ? daemon_foreground(o->pid_file, &d->link, err)
                 : daemonize(o->pid_file, &d->link, err);
}

int main(int argc, char **argv)
{
    static daemon_process d;
    err_info err = {0};
    raise_file_limit();
    if (options_parse(argc, argv, &d.options, &err) < 0)
        return complain(err.text);
    if (d.options.ilion_version) {
        puts("iliond (Ilion) " ILION_VERSION "\nCassandra version: " ILION_RELEASE_VERSION);
        return 0;
    }
    if (d.options.help || d.options.version) {
        fputs(d.options.help ? options_usage : ILION_RELEASE_VERSION "\n", stdout);
        return 0;
    }
    if (d.options.check_config)
        return check_config(&d);
    d.argv = argv;
    d.program = realpath("/proc/self/exe", NULL);
    int r = prepare(&d, &err);
    if (r < 0) {
        temporary_close(&d.temporary);
        return complain(err.text);
    }
    r = run(&d, &err);
    if (r < 0) {
        daemon_failed(&d.link, err.text);
        d.failed = true;
    }
    done(&d);
    return restart_or_status(&d);
}
