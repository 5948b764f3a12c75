#include "tools/stress/own_node.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <libgen.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/real.h"

/* An installation has it beside this program, and a build in server/. */
static char *find_daemon(void)
{
    autofree char *self = realpath("/proc/self/exe", NULL);
    const char *dir = self ? dirname(self) : ".";
    autofree char *beside = xprintf("%s/iliond", dir);
    return xprintf(access(beside, X_OK) == 0 ? "%s/iliond" : "%s/../server/iliond", dir);
}

static int spawn_node(unsigned workers, int output, pid_t *ret, err_info *err)
{
    autofree char *program = find_daemon();
    autofree char *setting = xprintf("-Dcassandra.settings.worker_threads=%u", workers);
    char *const argv[] = {program, "--temporary", setting,
                          "-Dcassandra.settings.nodes_on_machine=1", NULL};
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    int failure = posix_spawn(ret, program, &actions, NULL, argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    return failure ? err_set_errno(err, failure, "cannot start %s", program) : 0;
}

/* The port in the node's announcement; 0: it has ended without one. */
static uint16_t read_port(int input)
{
    json_t *ports = json_loadfd(input, JSON_DISABLE_EOF_CHECK, NULL);
    json_int_t port = json_integer_value(json_object_get(ports, "cql_port"));
    json_decref(ports);
    return (uint16_t)port;
}

int own_node_start(unsigned workers, own_node *ret, err_info *err)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return err_set_errno(err, errno, "cannot create a pipe");
    int r = spawn_node(workers, ends[1], &ret->pid, err);
    close(ends[1]);
    ret->port = r == 0 ? read_port(ends[0]) : 0;
    close(ends[0]);
    if (r < 0 || ret->port)
        return r;
    own_node_stop(ret);
    return err_set(err, ERR_IO, "the node with %u workers did not start", workers);
}

void own_node_stop(const own_node *n)
{
    kill(n->pid, SIGTERM);
    waitpid(n->pid, NULL, 0);
}

/* ---- CPU time ---- */

/* The first number of schedstat is the time on a CPU, in nanoseconds. */
static double read_seconds(const char *threads, long id)
{
    autofree char *path = xprintf("%s/%ld/schedstat", threads, id);
    char text[32] = "";
    FILE *f = fopen(path, "re");
    if (!f)
        return 0;
    double ns = fgets(text, sizeof text, f) ? real_scan(text, false, NULL) : 0;
    fclose(f);
    return ns / 1e9;
}

thread_times own_node_times(const own_node *n)
{
    thread_times all = {0};
    autofree char *threads = xprintf("/proc/%d/task", (int)n->pid);
    DIR *d = opendir(threads);
    for (const struct dirent *entry; d && (entry = readdir(d));) {
        long id = strtol(entry->d_name, NULL, 10);
        if (id)
            vec_push(&all, ((thread_time){id, read_seconds(threads, id)}));
    }
    if (d)
        closedir(d);
    return all;
}

static double seconds_of(const thread_times *all, long id)
{
    for (size_t i = 0; i < all->n; i++)
        if (all->p[i].id == id)
            return all->p[i].seconds;
    return 0;
}

cpu_use own_node_use_since(const own_node *n, const thread_times *before)
{
    cpu_use use = {0};
    thread_times now = own_node_times(n);
    for (size_t i = 0; i < now.n; i++) {
        double seconds = now.p[i].seconds - seconds_of(before, now.p[i].id);
        use.total_s += seconds;
        use.busiest_s = seconds > use.busiest_s ? seconds : use.busiest_s;
    }
    vec_done(&now);
    return use;
}
