#include "server/process/temporary.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/unicode.h"

/* The data directories default to $CASSANDRA_HOME/data, and the home is the temporary directory.
 * With one worker, a schema change involves no other thread. Test runners start many such nodes. */
static const char CONFIG[] = "listen_address: 127.0.0.1\n"
                             "rpc_address: 127.0.0.1\n"
                             "start_rpc: true\n"
                             "auto_snapshot: false\n"
                             "worker_threads: 1\n"
                             "nodes_on_machine: 16\n";
static const char *const PORT_KEYS[TEMPORARY_PORTS] = {"native_transport_port", "rpc_port",
                                                       "admin_port", "storage_port"};

/* ---- the remover ---- */

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    remove(path);
    return 0;
}

static void remove_tree(const char *dir)
{
    enum { OPEN_DIRECTORIES = 16 };
    nftw(dir, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

/* Its own session spares it the signals for the node's process group. It closes the standard
 * streams, so that their reader sees them end with the node. */
static _Noreturn void run_remover(const char *dir, int fd)
{
    char nothing;
    setsid();
    signal(SIGTERM, SIG_IGN);
    for (int i = 0; i <= STDERR_FILENO; i++)
        if (i != fd)
            close(i);
    while (read(fd, &nothing, 1) < 0 && errno == EINTR)
        continue;
    remove_tree(dir);
    _exit(0);
}

static int start_remover(temporary *t, err_info *e)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return err_set_errno(e, errno, "cannot create a pipe");
    t->remover = fork();
    int err_no = errno;
    if (t->remover == 0) {
        close(ends[1]);
        run_remover(t->dir, ends[0]);
    }
    close(ends[0]);
    t->remover_fd = ends[1];
    return t->remover < 0 ? err_set_errno(e, err_no, "cannot start a process") : 0;
}

/* ---- ports and configuration ---- */

/* Binds a free port without listening. With SO_REUSEADDR the node's listener can bind it too, while
 * the kernel gives it to no other socket that asks for a free one. Returns the port. */
static int reserve_port(int *ret_fd, err_info *e)
{
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof a;
    int on = 1, fd = *ret_fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *)&a, size) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
        getsockname(fd, (struct sockaddr *)&a, &size) < 0)
        return err_set_errno(e, errno, "cannot find a free port on 127.0.0.1");
    return ntohs(a.sin_port);
}

static int write_config(temporary *t, err_info *e)
{
    char *path autofree = xprintf("%s/cassandra.yaml", t->dir);
    FILE *f = fopen(path, "we");
    if (!f)
        return err_set_errno(e, errno, "cannot write %s", path);
    int port = 0;
    fputs(CONFIG, f);
    for (int i = 0; i < TEMPORARY_PORTS && (port = reserve_port(&t->sockets[i], e)) > 0; i++)
        fprintf(f, "%s: %d\n", PORT_KEYS[i], port);
    if (fclose(f) != 0)
        return err_set_errno(e, errno, "cannot write %s", path);
    return port < 0 ? port : 0;
}

/* ---- life cycle ---- */

int temporary_open(temporary *t, config_source *source, err_info *e)
{
    const char *base = getenv("TMPDIR");
    base = base && *base ? base : "/tmp";
    *t = (temporary){.parent = getppid(), .remover_fd = -1, .sockets = {-1, -1, -1, -1}};
    char *name autofree = xprintf("%s/ilion-XXXXXX", base);
    if (!mkdtemp(name) || !(t->dir = realpath(name, NULL)))
        return err_set_errno(e, errno, "cannot create a directory in %s ($TMPDIR)", base);
    prctl(PR_SET_PDEATHSIG, SIGCONT); /* a paused node must notice its parent's end too */
    source->home = source->conf_dir = t->dir;
    int r = start_remover(t, e);
    return r < 0 ? r : write_config(t, e);
}

void temporary_announce(const temporary *t, const config *c)
{
    json_t *line =
        json_pack("{s:s, s:I, s:I, s:I, s:i, s:s?}", "host", c->broadcast_rpc_address, "cql_port",
                  (json_int_t)c->native_transport_port, "thrift_port", (json_int_t)c->rpc_port,
                  "admin_port", (json_int_t)c->admin_port, "pid", (int)getpid(), "directory",
                  unicode_is_valid(bytes_str(t->dir)) ? t->dir : NULL);
    json_dumpf(line, stdout, 0);
    json_decref(line);
    putchar('\n');
    fflush(stdout);
}

bool temporary_is_orphaned(const temporary *t)
{
    return getppid() != t->parent;
}

void temporary_close(temporary *t)
{
    if (!t->dir)
        return;
    for (int i = 0; i < TEMPORARY_PORTS; i++)
        close(t->sockets[i]);
    close(t->remover_fd);
    if (t->remover > 0)
        waitpid(t->remover, NULL, 0);
    else
        remove_tree(t->dir);
    free(t->dir);
    t->dir = NULL;
}
