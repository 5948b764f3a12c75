/* output.c: see output.h. */
#include "tools/cdc/output.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/must.h"
#include "base/unicode.h"

enum { FINISH_MS = 5000, POLL_MS = 10 };

static int write_failed(int code, err_info *e)
{
    return err_set_errno(e, code, "cannot write to the standard output");
}

/* The events of the standard output among these and its errors, or 0 after wait_ms. */
static int await(short events, int wait_ms)
{
    struct pollfd p = {STDOUT_FILENO, events};
    return poll(&p, 1, wait_ms) > 0 ? p.revents : 0;
}

/* ---- lines ---- */

/* How many bytes to write next. A pipe or a Unix socket accepts up to PIPE_BUF bytes atomically, so
 * a crash cannot truncate a line that is shorter than that. */
static size_t next_piece(const output *o, bytes rest)
{
    if (o->is_file || rest.n <= PIPE_BUF)
        return rest.n;
    const uint8_t *end = memrchr(rest.p, '\n', PIPE_BUF);
    if (!end)
        end = memchr(rest.p, '\n', rest.n);
    return end ? (size_t)(end + 1 - rest.p) : rest.n;
}

/* Writes some of the first n bytes, and drops them from `rest`. */
static int write_some(output *o, bytes *rest, size_t n, err_info *e)
{
    ssize_t done = write(STDOUT_FILENO, rest->p, n);
    if (done < 0 && errno == EAGAIN)
        await(POLLOUT, -1);
    else if (done < 0 && errno != EINTR)
        return write_failed(errno, e);
    if (done > 0) {
        *rest = bytes_of(rest->p + done, rest->n - (size_t)done);
        o->written += (uint64_t)done;
    }
    return 0;
}

/* After a signal. Small pieces never block, so a consumer that has stopped cannot hold it up. */
static int finish_line(output *o, bytes rest, err_info *e)
{
    int r = 0;
    rest.n = (size_t)((const uint8_t *)memchr(rest.p, '\n', rest.n) + 1 - rest.p);
    while (r == 0 && rest.n)
        r = await(POLLOUT, FINISH_MS)
                ? write_some(o, &rest, rest.n < PIPE_BUF ? rest.n : PIPE_BUF, e)
                : err_set(e, ERR_IO,
                          "the last line is incomplete, because the consumer has stopped reading");
    return r < 0 ? r : ERR_CANCELLED;
}

static int flush(sink *s, err_info *e)
{
    output *o = container_of(s, output, sink);
    bytes rest = buf_view(&s->lines);
    int r = 0;
    while (r == 0 && rest.n) {
        if (*o->interrupted)
            return rest.p == s->lines.p || rest.p[-1] == '\n' ? ERR_CANCELLED
                                                              : finish_line(o, rest, e);
        r = write_some(o, &rest, next_piece(o, rest), e);
    }
    s->lines.n = 0;
    return r;
}

/* Where the last line of the first `end` bytes begins, or -1. */
static off_t find_last_line(int fd, off_t end)
{
    char block[4096];
    while (end > 0) {
        const size_t n = end < (off_t)sizeof block ? (size_t)end : sizeof block;
        end -= (off_t)n;
        if (pread(fd, block, n, end) != (ssize_t)n)
            return -1;
        const char *newline = memrchr(block, '\n', n);
        if (newline)
            return end + (newline + 1 - block);
    }
    return 0;
}

int output_end_last_line(output *o, err_info *e)
{
    static const char own[] = "{\"operation\": \"";
    char first[sizeof own - 1];
    struct stat st;
    if (!o->is_file || fstat(STDOUT_FILENO, &st) < 0 ||
        (!(fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND) &&
         lseek(STDOUT_FILENO, 0, SEEK_CUR) != st.st_size))
        return 0;
    const int fd = open("/proc/self/fd/1", O_RDONLY | O_CLOEXEC);
    const off_t start = find_last_line(fd, st.st_size);
    const ssize_t n = start < 0 ? -1 : pread(fd, first, sizeof first, start);
    if (fd >= 0)
        close(fd);
    if (start == st.st_size)
        return 0;
    if (n <= 0) {
        fputs("ilion-cdc: cannot read the output file to check that its last line is complete\n",
              stderr);
    } else if (memcmp(first, own, (size_t)n) != 0) {
        buf_u8(&o->sink.lines, '\n');
    } else {
        if (ftruncate(STDOUT_FILENO, start) < 0 || lseek(STDOUT_FILENO, start, SEEK_SET) < 0)
            return err_set_errno(e, errno,
                                 "cannot remove the incomplete last line of the output file");
        fputs("ilion-cdc: removed the incomplete last line of the output file\n", stderr);
    }
    return 0;
}

/* ---- checkpoints ---- */

static bool has_lost_reader(const output *o, int wait_ms)
{
    return (o->is_pipe || o->is_socket) && await(0, wait_ms);
}

/* At least the number of bytes that the consumer has not read. A socket counts its overhead too. It
 * discards what a consumer has left unread at its end, and then reports an error. */
static uint64_t count_unread(const output *o)
{
    int unread = 0;
    if ((o->is_pipe || o->is_socket) &&
        ioctl(STDOUT_FILENO, o->is_pipe ? FIONREAD : TIOCOUTQ, &unread) < 0)
        return o->written;
    return o->is_socket && await(0, 0) & POLLERR ? o->written : (uint64_t)unread;
}

static int save_if_safe(output *o, marked_checkpoint *m, err_info *e)
{
    if (!m->is_unsaved || (m->written && m->written + count_unread(o) > o->written))
        return 0;
    if (o->is_file && o->synced < m->written && fdatasync(STDOUT_FILENO) < 0)
        return write_failed(errno, e);
    o->synced = o->written;
    m->is_unsaved = o->oldest.is_unsaved = false;
    return checkpoint_save(o->path, &m->at, e);
}

/* Signals would interrupt the file operations on some file systems. Returns the former mask. */
static sigset_t block_signals(void)
{
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    return before;
}

/* Saves the newest checkpoint if its lines are safe, and else the oldest unsaved one. So the
 * checkpoint advances even if the consumer always lags behind. */
static int save_any(output *o, err_info *e)
{
    const sigset_t before = block_signals();
    int r = save_if_safe(o, &o->newest, e);
    if (r == 0)
        r = save_if_safe(o, &o->oldest, e);
    if (!o->oldest.is_unsaved)
        o->oldest = o->newest;
    sigprocmask(SIG_SETMASK, &before, NULL);
    return r;
}

static int mark(sink *s, const checkpoint *at, err_info *e)
{
    output *o = container_of(s, output, sink);
    int r = flush(s, e);
    if (r < 0)
        return r;
    if (has_lost_reader(o, 0))
        return write_failed(EPIPE, e);
    o->newest = (marked_checkpoint){*at, o->written, o->path != NULL};
    return save_any(o, e);
}

static int forget_columns(sink *s, err_info *e)
{
    output *o = container_of(s, output, sink);
    checkpoint saved;
    const sigset_t before = block_signals();
    int r = o->path ? checkpoint_load(o->path, &saved, e) : ERR_NOT_FOUND;
    saved.columns = o->oldest.at.columns = o->newest.at.columns = COLUMNS_UNKNOWN;
    r = r == ERR_NOT_FOUND ? 0 : r < 0 ? r : checkpoint_save(o->path, &saved, e);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return r;
}

static void warn(sink *s, const char *text)
{
    (void)s;
    unicode_fprintf(stderr, "ilion-cdc: %s\n", text);
}

int output_finish(output *o, err_info *e)
{
    int r = save_any(o, e);
    for (int i = 0; r == 0 && o->newest.is_unsaved && i < FINISH_MS / POLL_MS; i++)
        r = has_lost_reader(o, POLL_MS) ? write_failed(EPIPE, e) : save_any(o, e);
    return r;
}

/* ---- life cycle ---- */

static bool is_network_socket(void)
{
    int domain = AF_UNIX;
    getsockopt(STDOUT_FILENO, SOL_SOCKET, SO_DOMAIN, &domain, &(socklen_t){sizeof domain});
    return domain != AF_UNIX;
}

void output_init(output *o, const char *path, const volatile sig_atomic_t *interrupted)
{
    struct stat st = {0};
    fstat(STDOUT_FILENO, &st);
    *o = (output){{.flush = flush, .mark = mark, .forget_columns = forget_columns, .warn = warn},
                  path,
                  interrupted,
                  S_ISFIFO(st.st_mode),
                  S_ISSOCK(st.st_mode),
                  S_ISREG(st.st_mode)};
    if (path && is_network_socket())
        fputs("ilion-cdc: the standard output is a network socket, so lines that the consumer has "
              "received but not read count as delivered. Use a pipe or a Unix socket\n",
              stderr);
}

void output_done(output *o)
{
    buf_done(&o->sink.lines);
}
