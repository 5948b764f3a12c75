#include "tools/migrate/undo_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/hash.h"

enum { HEADER_BYTES = 8 };

static const char title[] = "ilion-migrate undo\n";

void undo_file_close(undo_file *f)
{
    if (f->stream)
        fclose(f->stream);
    f->stream = NULL;
}

/* ---- writing ---- */

static bool sync_directory(const char *path)
{
    autofree char *copy = xstrdup(path);
    int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_synced = fd >= 0 && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    return is_synced;
}

/* Only its owner may read it, because it has the values of masked columns. */
static bool create(undo_file *f)
{
    int fd = open(f->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    f->stream = fd < 0 ? NULL : fdopen(fd, "w");
    return f->stream && fputs(title, f->stream) >= 0 && sync_directory(f->path);
}

static void put_values(saved_values v, buf *out)
{
    buf_vint(out, v.n);
    for (unsigned i = 0; i < v.n; i++)
        buf_nullable(out, v.p[i]);
}

int undo_file_add(undo_file *f, const undo_record *r, err_info *e)
{
    uint8_t header[HEADER_BYTES];
    buf body = {0};
    buf_vbytes(&body, bytes_str(r->keyspace));
    buf_vbytes(&body, bytes_str(r->table));
    buf_be64(&body, r->definition);
    buf_u8(&body, r->part);
    buf_be64(&body, (uint64_t)r->read_us);
    put_values(r->key, &body);
    put_values(r->before, &body);
    put_values(r->wanted, &body);
    put_be32(header, (uint32_t)body.n);
    put_be32(header + 4, hash_crc32(0, buf_view(&body)));
    bool is_saved = (f->stream || create(f)) && !ferror(f->stream) &&
                    fwrite(header, sizeof header, 1, f->stream) == 1 &&
                    fwrite(body.p, body.n, 1, f->stream) == 1 && fflush(f->stream) == 0 &&
                    fdatasync(fileno(f->stream)) == 0;
    int result =
        is_saved ? 0 : err_set_errno(e, errno, "cannot write %s (see --undo-file)", f->path);
    buf_done(&body);
    return result;
}

/* ---- reading ---- */

static int open_to_read(undo_file *f, err_info *e)
{
    char line[sizeof title] = "";
    struct stat st;
    if (stat(f->path, &st) < 0 || (S_ISREG(st.st_mode) && !(f->stream = fopen(f->path, "re"))))
        return err_set_errno(e, errno, "cannot open %s", f->path);
    return f->stream && fgets(line, sizeof line, f->stream) && strcmp(line, title) == 0
               ? 0
               : err_set(e, ERR_INVALID, "%s is not an undo file of verify --repair", f->path);
}

static uint64_t bytes_left(FILE *stream)
{
    struct stat st;
    off_t at = ftello(stream);
    return fstat(fileno(stream), &st) == 0 && st.st_size > at ? (uint64_t)(st.st_size - at) : 0;
}

static saved_values read_values(reader *in, arena *a)
{
    uint64_t n = rd_vint(in);
    in->bad |= n > rd_left(in);
    if (in->bad || !n)
        return (saved_values){0};
    bytes *p = arena_array(a, bytes, n);
    for (uint64_t i = 0; i < n; i++)
        p[i] = rd_nullable(in);
    return (saved_values){(unsigned)n, p};
}

static bool decode(bytes body, arena *a, undo_record *r)
{
    reader in = reader_of(body);
    r->keyspace = arena_str(a, rd_vbytes(&in));
    r->table = arena_str(a, rd_vbytes(&in));
    r->definition = rd_be64(&in);
    r->part = rd_u8(&in);
    r->read_us = (int64_t)(rd_be64(&in) & INT64_MAX);
    r->key = read_values(&in, a);
    r->before = read_values(&in, a);
    r->wanted = read_values(&in, a);
    return !in.bad;
}

/* The repair has not begun to write a row whose record is torn. */
int undo_file_next(undo_file *f, arena *a, undo_record *ret, err_info *e)
{
    uint8_t header[HEADER_BYTES];
    int r = f->stream ? 0 : open_to_read(f, e);
    if (r < 0)
        return r;
    uint64_t left = bytes_left(f->stream);
    bool has_header = fread(header, sizeof header, 1, f->stream) == 1;
    if (!ferror(f->stream) && (!has_header || get_be32(header) > left - sizeof header)) {
        if (left)
            printf("Note: the last %llu bytes of the file are no whole row, and are ignored.\n",
                   (unsigned long long)left);
        return 0;
    }
    size_t n = has_header ? get_be32(header) : 0;
    uint8_t *body = arena_alloc(a, n + 1);
    if (!has_header || fread(body, 1, n, f->stream) != n)
        return err_set_errno(e, errno, "cannot read %s", f->path);
    return hash_crc32(0, bytes_of(body, n)) == get_be32(header + 4) &&
                   decode(bytes_of(body, n), a, ret)
               ? 1
               : err_set(e, ERR_CORRUPT, "%s is damaged", f->path);
}
