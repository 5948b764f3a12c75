/* The files of runtime/uv on file systems that interrupt system calls or cannot sync directories.
 * The program is linked with --wrap for each of those calls. */
#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "tests/unit/runtime/sockets.h"
#include "tests/unit/test_main.h"

static _Thread_local bool interrupting, interrupted_last;
static _Thread_local int fsync_error;

/* While `interrupting` is set, every other call fails with EINTR. */
static bool is_interrupted(void)
{
    interrupted_last = interrupting && !interrupted_last;
    if (interrupted_last)
        errno = EINTR;
    return interrupted_last;
}

#define WRAP(type, name, failure, parameters, ...)                                                 \
    type __real_##name parameters;                                                                 \
    type __wrap_##name parameters;                                                                 \
    type __wrap_##name parameters                                                                  \
    {                                                                                              \
        return is_interrupted() ? (failure) : __real_##name(__VA_ARGS__);                          \
    }

WRAP(int, access, -1, (const char *path, int mode), path, mode)
WRAP(int, fallocate64, -1, (int fd, int mode, off_t at, off_t n), fd, mode, at, n)
WRAP(int, fdatasync, -1, (int fd), fd)
WRAP(int, flock, -1, (int fd, int how), fd, how)
WRAP(int, fstat64, -1, (int fd, struct stat *s), fd, s)
WRAP(int, ftruncate64, -1, (int fd, off_t n), fd, n)
WRAP(int, link, -1, (const char *from, const char *to), from, to)
WRAP(int, mkdir, -1, (const char *path, mode_t mode), path, mode)
WRAP(int, open64, -1, (const char *path, int how, mode_t mode), path, how, mode)
WRAP(DIR *, opendir, NULL, (const char *path), path)
WRAP(ssize_t, pread64, -1, (int fd, void *p, size_t n, off_t at), fd, p, n, at)
WRAP(ssize_t, pwrite64, -1, (int fd, const void *p, size_t n, off_t at), fd, p, n, at)
WRAP(struct dirent *, readdir64, NULL, (DIR * d), d)
WRAP(int, rename, -1, (const char *from, const char *to), from, to)
WRAP(int, rmdir, -1, (const char *path), path)
WRAP(int, stat64, -1, (const char *path, struct stat *s), path, s)
WRAP(int, statvfs64, -1, (const char *path, struct statvfs *s), path, s)
WRAP(int, unlink, -1, (const char *path), path)
WRAP(ssize_t, write, -1, (int fd, const void *p, size_t n), fd, p, n)

int __real_fsync(int fd);
int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
    errno = fsync_error;
    return fsync_error || is_interrupted() ? -1 : __real_fsync(fd);
}

static void count_name(void *arg, const char *name)
{
    (void)name;
    ++*(int *)arg;
}

static void write_and_read(env *e0)
{
    err_info e = {0};
    file *f;
    char got[4];
    uint64_t size;
    ok(env_open(e0, "d/a", FILE_READ | FILE_WRITE | FILE_CREATE, &f, &e));
    int r = file_reserve(f, 4096, &e);
    check(r == 0 || r == ERR_NOT_SUPPORTED);
    ok(file_append(f, "abc", 3, &e));
    ok(file_truncate(f, 2, &e));
    ok(file_fill(f, 8, &e));
    ok(file_append(f, "CD", 2, &e));
    ok(file_sync(f, &e));
    ok(file_size(f, &size, &e));
    ok(file_pread(f, got, sizeof got, 0, &e));
    check(size == 8 && memcmp(got, "abCD", 4) == 0);
    file_close(f);
}

static void interrupted_calls_are_repeated(env *e0)
{
    err_info e = {0};
    file *lock;
    file_id id;
    uint64_t free_bytes;
    int names = 0;
    interrupting = true;
    ok(env_mkdirs(e0, "d", &e));
    ok(env_mkdirs(e0, "d", &e));
    write_and_read(e0);
    ok(env_lock_file(e0, "d/a", &lock, &e));
    file_close(lock);
    ok(env_link(e0, "d/a", "d/b", &e));
    ok(env_rename(e0, "d/b", "d/c", &e));
    ok(env_sync_dir(e0, "d", &e));
    ok(env_file_id(e0, "d/c", &id, &e));
    ok(env_free_space(e0, "d", &free_bytes, &e));
    ok(env_list(e0, "d", count_name, &names, &e));
    check(names == 2 && env_exists(e0, "d/c"));
    ok(env_unlink(e0, "d/a", &e));
    ok(env_unlink(e0, "d/c", &e));
    ok(env_rmdir(e0, "d", &e));
    interrupting = false;
}

static void directories_that_cannot_be_synced(env *e0)
{
    err_info e = {0};
    fsync_error = EINVAL;
    ok(env_sync_dir(e0, ".", &e));
    fsync_error = EIO;
    check(env_sync_dir(e0, ".", &e) == ERR_IO);
    fsync_error = 0;
}

typedef struct run {
    void (*fn)(env *e);
    runtime *runtime;
} run;

static void run_main(void *arg)
{
    run *r = arg;
    r->fn(runtime_env(r->runtime, 0));
    runtime_stop(r->runtime);
}

/* Runs a case in an empty working directory, which it must leave empty. */
static void run_case(void **state)
{
    run *r = *state;
    char dir[] = "/tmp/ilion-files-XXXXXX";
    check(mkdtemp(dir) && chdir(dir) == 0);
    r->runtime = runtime_new_uv(
        &(runtime_options){.workers = 1, .io_threads = 1, .long_threads = 1, .log = &log_stderr});
    runtime_run(r->runtime, run_main, r);
    runtime_free(r->runtime);
    check(rmdir(dir) == 0);
}

#define CASE(fn)                                                                                   \
    {                                                                                              \
#fn, run_case, NULL, NULL, &(run)                                                          \
        {                                                                                          \
            fn, NULL                                                                               \
        }                                                                                          \
    }

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        CASE(directories_that_cannot_be_synced),
        CASE(interrupted_calls_are_repeated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
