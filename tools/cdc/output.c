/* output.c: see output.h. */
#include "tools/cdc/output.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FINISH_POLLS = 500, POLL_MS = 10 };

/* ---- the file ---- */

static bool parse_checkpoint(char *line, checkpoint *ret)
{
    static const char start[] = "ilion-cdc 1 ";
    const size_t id_at = sizeof start - 1, id_end = id_at + UUID_TEXT - 1;
    char *end;
    if (strlen(line) < id_end || strncmp(line, start, id_at) ||
        uuid_parse(bytes_of(line + id_at, UUID_TEXT - 1), &ret->log_id) < 0)
        return false;
    ret->position_ms = strtoll(line + id_end, &end, 10);
    long ttl_s = *end == ' ' ? strtol(end, &end, 10) : -1;
    ret->ttl_s = (int32_t)ttl_s;
    return ret->position_ms >= 0 && ttl_s >= 0 && ttl_s <= INT32_MAX &&
           strspn(end, "\r\n") == strlen(end) && *end;
}

int checkpoint_load(const char *path, checkpoint *ret, err_info *e)
{
    char line[128];
    FILE *f = fopen(path, "re");
    if (!f)
        return errno == ENOENT ? ERR_NOT_FOUND : err_set_errno(e, errno, "cannot open %s", path);
    size_t n = fread(line, 1, sizeof line - 1, f);
    int r = ferror(f) ? err_set_errno(e, errno, "cannot read %s", path) : 0;
    fclose(f);
    line[n] = 0;
    if (r == 0 && !parse_checkpoint(line, ret))
        r = err_set(e, ERR_CORRUPT,
                    "%s is not a checkpoint of ilion-cdc. Name another file. If it was one, empty "
                    "your copy, delete the file, and begin again with --snapshot",
                    path);
    return r;
}

/* If a power failure undoes the rename, an earlier checkpoint remains. */
static int checkpoint_save(const char *path, const checkpoint *at, err_info *e)
{
    char temporary[PATH_MAX + 8], id[UUID_TEXT];
    snprintf(temporary, sizeof temporary, "%s.new", path);
    FILE *f = fopen(temporary, "we");
    if (!f)
        return err_set_errno(e, errno, "cannot create %s", temporary);
    fprintf(f, "ilion-cdc 1 %s %" PRId64 " %d\n", uuid_format(at->log_id, id), at->position_ms,
            at->ttl_s);
    bool saved = fflush(f) == 0 && fdatasync(fileno(f)) == 0 && rename(temporary, path) == 0;
    int r = saved ? 0 : err_set_errno(e, errno, "cannot write the checkpoint %s", path);
    fclose(f);
    return r;
}

/* ---- lines ---- */

void output_init(output *o, const char *path, const volatile sig_atomic_t *interrupted)
{
    struct stat st = {0};
    fstat(STDOUT_FILENO, &st);
    *o = (output){path, interrupted, S_ISFIFO(st.st_mode), S_ISREG(st.st_mode)};
}

void output_done(output *o)
{
    buf_done(&o->lines);
}

static int write_failed(int code, err_info *e)
{
    return err_set_errno(e, code, "cannot write to the standard output");
}

/* How many bytes to write next. A pipe accepts up to PIPE_BUF bytes atomically, so a crash cannot
 * truncate a line that is shorter than that. */
static size_t next_piece(const output *o, bytes rest)
{
    const uint8_t *end = o->is_pipe && rest.n > PIPE_BUF ? memrchr(rest.p, '\n', PIPE_BUF) : NULL;
    if (!end && o->is_pipe)
        end = rest.n > PIPE_BUF ? memchr(rest.p, '\n', rest.n) : NULL;
    return end ? (size_t)(end + 1 - rest.p) : rest.n;
}

int output_flush(output *o, err_info *e)
{
    for (size_t at = 0; at < o->lines.n;) {
        if (*o->interrupted)
            return ERR_CANCELLED;
        bytes rest = bytes_of(o->lines.p + at, o->lines.n - at);
        ssize_t n = write(STDOUT_FILENO, rest.p, next_piece(o, rest));
        if (n < 0 && errno == EAGAIN)
            poll(&(struct pollfd){STDOUT_FILENO, POLLOUT}, 1, -1);
        else if (n < 0 && errno != EINTR)
            return write_failed(errno, e);
        at += n > 0 ? (size_t)n : 0;
        o->written += n > 0 ? (uint64_t)n : 0;
    }
    o->lines.n = 0;
    return 0;
}

/* ---- checkpoints ---- */

static bool has_lost_reader(const output *o, int wait_ms)
{
    return o->is_pipe && poll(&(struct pollfd){STDOUT_FILENO, 0}, 1, wait_ms) > 0;
}

static int save_if_safe(output *o, marked_checkpoint *m, err_info *e)
{
    int unread = 0;
    if (o->is_pipe)
        ioctl(STDOUT_FILENO, FIONREAD, &unread);
    if (!m->is_unsaved || (m->written && m->written + (uint64_t)unread > o->written))
        return 0;
    if (o->is_file && o->synced < m->written && fdatasync(STDOUT_FILENO) < 0)
        return write_failed(errno, e);
    o->synced = o->written;
    m->is_unsaved = o->oldest.is_unsaved = false;
    return checkpoint_save(o->path, &m->at, e);
}

/* Saves the newest checkpoint if its lines are safe, and else the oldest unsaved one. So the
 * checkpoint advances even if a pipe's reader always lags behind. */
static int save_any(output *o, err_info *e)
{
    int r = save_if_safe(o, &o->newest, e);
    if (r == 0)
        r = save_if_safe(o, &o->oldest, e);
    if (!o->oldest.is_unsaved)
        o->oldest = o->newest;
    return r;
}

int output_mark(output *o, const checkpoint *at, err_info *e)
{
    int r = output_flush(o, e);
    if (r < 0)
        return r;
    if (has_lost_reader(o, 0))
        return write_failed(EPIPE, e);
    o->newest = (marked_checkpoint){*at, o->written, o->path != NULL};
    return save_any(o, e);
}

int output_finish(output *o, err_info *e)
{
    int r = save_any(o, e);
    for (int i = 0; r == 0 && o->newest.is_unsaved && i < FINISH_POLLS; i++)
        r = has_lost_reader(o, POLL_MS) ? write_failed(EPIPE, e) : save_any(o, e);
    return r;
}
