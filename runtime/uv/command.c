/* Other programs. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "runtime/uv/worker.h"

enum { LOOK_EVERY_MS = 100, KEEP_BYTES = 256, CAPTURE_BYTES = 64 << 10 };

/* Signals are as in a shell: pool threads block them all. A process group of its own, so that all
 * of it can be killed. */
static int spawn(const char *const *argv, int output, int errors, pid_t *ret)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attr;
    sigset_t none, all;
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_addopen(&files, 0, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&files, output, 1);
    posix_spawn_file_actions_adddup2(&files, errors, 2);
    posix_spawnattr_init(&attr);
    posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                        POSIX_SPAWN_SETPGROUP);
    posix_spawnattr_setsigmask(&attr, &none);
    posix_spawnattr_setsigdefault(&attr, &all);
    int r = posix_spawnp(ret, argv[0], &files, &attr, (char *const *)argv, environ);
    posix_spawnattr_destroy(&attr);
    posix_spawn_file_actions_destroy(&files);
    return r;
}

/* Keeps the last bytes of what it says. */
static bool listen_to(int fd, char *said, size_t *n)
{
    char buf[512];
    ssize_t got = read(fd, buf, sizeof buf);
    if (got <= 0)
        return got < 0 && (errno == EINTR || errno == EAGAIN);
    for (ssize_t i = 0; i < got; i++) {
        if (*n == KEEP_BYTES)
            memmove(said, said + 1, --*n);
        said[(*n)++] = buf[i];
    }
    return true;
}

/* Until it ends; what it started and left behind may still hold the pipe. */
static int wait_for(pid_t child, int fd, const atomic_bool *stop, char *said, size_t *n)
{
    struct pollfd p = {.fd = fd, .events = POLLIN};
    int status;
    bool open = true;
    for (;;) {
        if (poll(&p, open, LOOK_EVERY_MS) > 0)
            open = listen_to(fd, said, n);
        if (stop && atomic_load(stop))
            kill(-child, SIGKILL);
        pid_t r = waitpid(child, &status, WNOHANG);
        if (r == child)
            break;
        if (r < 0 && errno != EINTR)
            return 1 << 8; /* somebody else waited for it: as if it had failed */
    }
    while (open && poll(&p, 1, 0) > 0 && listen_to(fd, said, n))
        ;
    return status;
}

static const char *last_line(char *said, size_t n)
{
    while (n && (said[n - 1] == '\n' || said[n - 1] == ' '))
        n--;
    said[n] = 0;
    char *line = strrchr(said, '\n');
    return line ? line + 1 : said;
}

static int judge(const char *name, int status, const char *line, err_info *err)
{
    const char *colon = *line ? ": " : "";
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return 0;
    if (WIFEXITED(status))
        return err_set(err, ERR_IO, "%s ended with status %d%s%s", name, WEXITSTATUS(status), colon,
                       line);
    return err_set(err, ERR_IO, "%s was killed by signal %d%s%s", name, WTERMSIG(status), colon,
                   line);
}

/* output -1: standard output goes with standard error, and an error quotes their last line. */
static int run(const char *const *argv, int output, const atomic_bool *stop, err_info *err)
{
    int ends[2];
    pid_t child;
    char said[KEEP_BYTES + 1];
    size_t n = 0;
    if (pipe2(ends, O_CLOEXEC) < 0)
        return err_set_errno(err, errno, "cannot run %s", argv[0]);
    int r = spawn(argv, output < 0 ? ends[1] : output, ends[1], &child);
    close(ends[1]);
    if (r != 0) {
        close(ends[0]);
        return err_set(err, ERR_IO, "cannot run %s: %s", argv[0], strerror(r));
    }
    int status = wait_for(child, ends[0], stop, said, &n);
    close(ends[0]);
    return judge(argv[0], status, output < 0 ? last_line(said, n) : "", err);
}

int posix_run(env *e, const char *const *argv, const atomic_bool *stop, err_info *err)
{
    (void)e;
    return run(argv, -1, stop, err);
}

int posix_capture(const char *const *argv, const atomic_bool *stop, buf *output, err_info *err)
{
    int fd = memfd_create("output", MFD_CLOEXEC);
    if (fd < 0)
        return err_set_errno(err, errno, "cannot run %s", argv[0]);
    int r = run(argv, fd, stop, err);
    ssize_t n = r == 0 ? pread(fd, buf_reserve(output, CAPTURE_BYTES), CAPTURE_BYTES, 0) : 0;
    output->n += n > 0 ? (size_t)n : 0;
    close(fd);
    return r;
}
