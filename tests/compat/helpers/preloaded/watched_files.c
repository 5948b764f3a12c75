/* Preloaded into a daemon: reports each way in which an event loop could wait for a disk.
 *
 * While the file that DISK_WAITS names exists, every operation on a file below WATCHED_DIRECTORY is
 * delayed, and a line is appended to that file when
 *
 *   - an event loop makes the operation, or
 *   - an event loop locks a mutex that any thread has held during one.
 *
 * A line has the operation, the path and a stack of offsets in the program, separated by tabs. An
 * event loop is a thread that has called epoll. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dirent.h>
#include <dlfcn.h>
#include <execinfo.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { DELAY_US = 500, FRAMES = 16, HELD_MAX = 64, MUTEXES = 1 << 20 };
enum { LOCKED_BY_LOOP = 1, HELD_OVER_FILE = 2 };

#define OF_THREAD static _Thread_local __attribute__((tls_model("initial-exec")))
/* The function of the C library. */
#define NEXT(name)                                                                                 \
    ({                                                                                             \
        static void *_Atomic next;                                                                 \
        if (!next)                                                                                 \
            next = dlsym(RTLD_NEXT, #name);                                                        \
        (__typeof__(&name))next;                                                                   \
    })

OF_THREAD bool is_loop, is_reporting;
OF_THREAD pthread_mutex_t *held[HELD_MAX];
OF_THREAD unsigned n_held;

static struct mutex_use {
    _Atomic uintptr_t address;
    atomic_uint flags;
} uses[MUTEXES];

/* ---- reports ---- */

static void report(const char *operation, const char *path)
{
    char line[PATH_MAX + 512];
    void *frames[FRAMES];
    Dl_info in;
    is_reporting = true;
    int n = snprintf(line, sizeof line, "%s\t%s\t", operation, path);
    for (int i = 0, depth = backtrace(frames, FRAMES); i < depth; i++)
        if (dladdr(frames[i], &in) && !strstr(in.dli_fname, ".so"))
            n += sprintf(line + n, "%tx ", (char *)frames[i] - (char *)in.dli_fbase - 1);
    line[n++] = '\n';
    long fd = syscall(SYS_openat, AT_FDCWD, getenv("DISK_WAITS"), O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd >= 0) {
        syscall(SYS_write, fd, line, n);
        syscall(SYS_close, fd);
    }
    is_reporting = false;
}

static atomic_uint *flags_of(const pthread_mutex_t *m)
{
    for (uintptr_t i = (uintptr_t)m / 8 * 2654435761u;; i++) {
        struct mutex_use *u = &uses[i % MUTEXES];
        uintptr_t found = 0;
        if (atomic_compare_exchange_strong(&u->address, &found, (uintptr_t)m) ||
            found == (uintptr_t)m)
            return &u->flags;
    }
}

/* Reports a mutex once, when it gets the second of the two flags. */
static void note_use(const pthread_mutex_t *m, unsigned flag, const char *path)
{
    if (atomic_fetch_or(flags_of(m), flag) == ((LOCKED_BY_LOOP | HELD_OVER_FILE) & ~flag))
        report("mutex", path);
}

static void at_path(const char *operation, const char *path)
{
    const char *directory = getenv("WATCHED_DIRECTORY");
    if (is_reporting || strncmp(path, directory, strlen(directory)) != 0 ||
        syscall(SYS_faccessat, AT_FDCWD, getenv("DISK_WAITS"), F_OK) < 0)
        return;
    for (unsigned i = 0; i < n_held; i++)
        note_use(held[i], HELD_OVER_FILE, path);
    if (is_loop)
        report(operation, path);
    else
        usleep(DELAY_US);
}

static void at_descriptor(const char *operation, int fd)
{
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0)
        at_path(operation, path);
}

/* ---- event loops and mutexes ---- */

int epoll_wait(int fd, struct epoll_event *events, int n, int timeout)
{
    is_loop = true;
    return NEXT(epoll_wait)(fd, events, n, timeout);
}

int epoll_pwait(int fd, struct epoll_event *events, int n, int timeout, const sigset_t *signals)
{
    is_loop = true;
    return NEXT(epoll_pwait)(fd, events, n, timeout, signals);
}

static int note_held(pthread_mutex_t *m, int result)
{
    if (result == 0 && n_held < HELD_MAX)
        held[n_held++] = m;
    return result;
}

int pthread_mutex_lock(pthread_mutex_t *m)
{
    if (is_loop && !is_reporting)
        note_use(m, LOCKED_BY_LOOP, "");
    return note_held(m, NEXT(pthread_mutex_lock)(m));
}

int pthread_mutex_trylock(pthread_mutex_t *m)
{
    return note_held(m, NEXT(pthread_mutex_trylock)(m));
}

int pthread_mutex_unlock(pthread_mutex_t *m)
{
    for (unsigned i = n_held; i-- > 0;)
        if (held[i] == m)
            held[i] = held[--n_held];
    return NEXT(pthread_mutex_unlock)(m);
}

int pthread_mutex_destroy(pthread_mutex_t *m)
{
    *flags_of(m) = 0;
    return NEXT(pthread_mutex_destroy)(m);
}

/* ---- file operations ---- */

#define WATCH(type, name, at, subject, parameters, ...)                                            \
    type name parameters                                                                           \
    {                                                                                              \
        at(#name, subject);                                                                        \
        return NEXT(name)(__VA_ARGS__);                                                            \
    }
#define ON_PATH(type, name, ...) WATCH(type, name, at_path, path, __VA_ARGS__)
#define ON_DESCRIPTOR(type, name, ...) WATCH(type, name, at_descriptor, fd, __VA_ARGS__)

#define OPEN(name)                                                                                 \
    int name(const char *path, int flags, ...)                                                     \
    {                                                                                              \
        va_list more;                                                                              \
        va_start(more, flags);                                                                     \
        mode_t mode = flags & O_CREAT ? va_arg(more, mode_t) : 0;                                  \
        va_end(more);                                                                              \
        at_path(#name, path);                                                                      \
        return NEXT(name)(path, flags, mode);                                                      \
    }

/* preadv2 is missing because the node calls it only with RWF_NOWAIT. */
/* clang-format off */
OPEN(open)
OPEN(open64)
ON_PATH(FILE *, fopen, (const char *path, const char *mode), path, mode)
ON_PATH(FILE *, fopen64, (const char *path, const char *mode), path, mode)
ON_PATH(DIR *, opendir, (const char *path), path)
ON_PATH(int, access, (const char *path, int mode), path, mode)
ON_PATH(int, stat, (const char *path, struct stat *s), path, s)
ON_PATH(int, stat64, (const char *path, struct stat64 *s), path, s)
ON_PATH(int, statvfs, (const char *path, struct statvfs *s), path, s)
ON_PATH(int, statvfs64, (const char *path, struct statvfs64 *s), path, s)
ON_PATH(int, mkdir, (const char *path, mode_t mode), path, mode)
ON_PATH(int, rmdir, (const char *path), path)
ON_PATH(int, unlink, (const char *path), path)
ON_PATH(int, rename, (const char *path, const char *to), path, to)
ON_PATH(int, link, (const char *path, const char *to), path, to)
ON_DESCRIPTOR(int, close, (int fd), fd)
ON_DESCRIPTOR(int, fsync, (int fd), fd)
ON_DESCRIPTOR(int, fdatasync, (int fd), fd)
ON_DESCRIPTOR(int, sync_file_range, (int fd, off64_t at, off64_t n, unsigned how), fd, at, n, how)
ON_DESCRIPTOR(int, ftruncate, (int fd, off_t n), fd, n)
ON_DESCRIPTOR(int, ftruncate64, (int fd, off64_t n), fd, n)
ON_DESCRIPTOR(int, fallocate, (int fd, int how, off_t at, off_t n), fd, how, at, n)
ON_DESCRIPTOR(int, fallocate64, (int fd, int how, off64_t at, off64_t n), fd, how, at, n)
ON_DESCRIPTOR(ssize_t, read, (int fd, void *p, size_t n), fd, p, n)
ON_DESCRIPTOR(ssize_t, pread, (int fd, void *p, size_t n, off_t at), fd, p, n, at)
ON_DESCRIPTOR(ssize_t, pread64, (int fd, void *p, size_t n, off64_t at), fd, p, n, at)
ON_DESCRIPTOR(ssize_t, write, (int fd, const void *p, size_t n), fd, p, n)
ON_DESCRIPTOR(ssize_t, pwrite, (int fd, const void *p, size_t n, off_t at), fd, p, n, at)
ON_DESCRIPTOR(ssize_t, pwrite64, (int fd, const void *p, size_t n, off64_t at), fd, p, n, at)
/* clang-format on */
