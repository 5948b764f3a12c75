#include "tools/migrate/undo_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/hash.h"

enum { HEADER_BYTES = 12 };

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
    int fd = -1;
    for (const char *const *p = f->candidates; fd < 0 && *p; p++)
        fd = open(f->path = *p, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    f->stream = fd < 0 ? NULL : fdopen(fd, "w");
    return f->stream && fputs(title, f->stream) >= 0 && sync_directory(f->path);
}

static void put_values(saved_values v, buf *out)
{
    buf_vint(out, v.n);
    for (unsigned i = 0; i < v.n; i++)
        buf_nullable(out, v.p[i]);
}

/* Releases the body. */
static int append(undo_file *f, buf *body, bool syncs, err_info *e)
{
    uint8_t header[HEADER_BYTES];
    put_be32(header, (uint32_t)body->n);
    put_be32(header + 4, hash_crc32(0, bytes_of(header, 4)));
    put_be32(header + 8, hash_crc32(0, buf_view(body)));
    bool is_saved = (f->stream || create(f)) && !ferror(f->stream) &&
                    fwrite(header, sizeof header, 1, f->stream) == 1 &&
                    fwrite(body->p, body->n, 1, f->stream) == 1 && fflush(f->stream) == 0 &&
                    (!syncs || fdatasync(fileno(f->stream)) == 0);
    int r = is_saved ? 0 : err_set_errno(e, errno, "cannot write %s (see --undo-file)", f->path);
    buf_done(body);
    return r;
}

int undo_file_add_row(undo_file *f, const undo_row *r, err_info *e)
{
    buf body = {0};
    buf_u8(&body, UNDO_ROW);
    buf_vbytes(&body, bytes_str(r->keyspace));
    buf_vbytes(&body, bytes_str(r->table));
    buf_vbytes(&body, bytes_str(r->table_id));
    buf_u8(&body, r->part);
    buf_be64(&body, (uint64_t)r->read_us);
    put_values(r->key, &body);
    put_values(r->columns, &body);
    put_values(r->before, &body);
    put_values(r->wanted, &body);
    put_values(r->ttls, &body);
    put_values(r->hosts, &body);
    const int result = append(f, &body, true, e);
    f->rows += f->stream != NULL;
    return result;
}

int undo_file_add_outcome(undo_file *f, const undo_outcome *o, err_info *e)
{
    buf body = {0};
    buf_u8(&body, UNDO_OUTCOME);
    buf_vint(&body, o->number);
    buf_be64(&body, (uint64_t)o->latest_us);
    put_values(o->times, &body);
    return append(f, &body, false, e);
}

void undo_file_end(undo_file *f)
{
    if (!f->stream)
        return;
    buf body = {0};
    buf_u8(&body, UNDO_END);
    append(f, &body, true, &(err_info){0});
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

static void read_row(reader *in, arena *a, undo_row *r)
{
    r->keyspace = arena_str(a, rd_vbytes(in));
    r->table = arena_str(a, rd_vbytes(in));
    r->table_id = arena_str(a, rd_vbytes(in));
    r->part = rd_u8(in);
    r->read_us = (int64_t)(rd_be64(in) & INT64_MAX);
    r->key = read_values(in, a);
    r->columns = read_values(in, a);
    r->before = read_values(in, a);
    r->wanted = read_values(in, a);
    r->ttls = read_values(in, a);
    r->hosts = rd_left(in) ? read_values(in, a) : (saved_values){0};
    in->bad |= (r->before.n && r->before.n != 3 * (uint64_t)r->columns.n) ||
               (r->wanted.n && r->wanted.n != r->columns.n) || r->ttls.n != r->wanted.n;
}

/* The undo_kind, or -1. */
static int decode(bytes body, arena *a, undo_record *r)
{
    reader in = reader_of(body);
    const int kind = rd_u8(&in);
    if (kind == UNDO_ROW) {
        read_row(&in, a, &r->row);
    } else if (kind == UNDO_OUTCOME) {
        r->outcome.number = rd_vint(&in);
        r->outcome.latest_us = (int64_t)rd_be64(&in);
        r->outcome.times = read_values(&in, a);
    }
    return in.bad || kind > UNDO_OUTCOME ? -1 : kind;
}

static int read_bytes(undo_file *f, size_t n, arena *a, bytes *ret, err_info *e)
{
    if (n > bytes_left(f->stream))
        return err_set(e, ERR_CORRUPT,
                       "%s ends early. If the repair was interrupted, it has written no other rows",
                       f->path);
    uint8_t *p = arena_alloc(a, n + 1);
    *ret = bytes_of(p, n);
    return fread(p, 1, n, f->stream) == n ? 0 : err_set_errno(e, errno, "cannot read %s", f->path);
}

int undo_file_next(undo_file *f, arena *a, undo_record *ret, err_info *e)
{
    bytes header = {0}, body = {0};
    int r = f->stream ? 0 : open_to_read(f, e);
    if (r < 0 || (r = read_bytes(f, HEADER_BYTES, a, &header, e)) < 0)
        return r;
    const bool has_length = hash_crc32(0, bytes_of(header.p, 4)) == get_be32(header.p + 4);
    if (has_length && (r = read_bytes(f, get_be32(header.p), a, &body, e)) < 0)
        return r;
    r = has_length && hash_crc32(0, body) == get_be32(header.p + 8) ? decode(body, a, ret) : -1;
    return r < 0 ? err_set(e, ERR_CORRUPT, "%s is damaged", f->path) : r;
}
