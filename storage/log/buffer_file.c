/* buffer_file.c: see buffer_file.h. */
#include "storage/log/buffer_file.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/alloc.h"
#include "storage/format/segment.h"

enum { FILE_BYTES_MAX = 16 << 20 };

char *buffer_file_path(const char *dir, uint64_t number)
{
    return xprintf("%s/Buffer-%" PRIu64 ".map", dir, number);
}

typedef struct file_job {
    env *env;
    file *file;
    const char *path;
    size_t bytes;
    bool keep;
} file_job;

/* The zeros allocate the file's blocks, so that a store rarely meets a full disk. */
static int create_file(void *arg, err_info *err)
{
    file_job *j = arg;
    const int flags = FILE_READ | FILE_WRITE | FILE_CREATE | FILE_TRUNCATE;
    int r = env_open(j->env, j->path, flags, &j->file, err);
    return r == 0 ? file_fill(j->file, j->bytes, err) : r;
}

static void close_file(void *arg)
{
    const file_job *j = arg;
    if (!j->keep)
        env_unlink(j->env, file_path(j->file), NULL);
    file_close(j->file);
}

int co_fn buffer_file_open(buffer_file *b, env *e, const char *path, size_t capacity, err_info *err)
{
    buffer_file_close(b, e, false);
    file_job j = {.env = e, .path = path, .bytes = BUFFER_HEADER + capacity};
    int r = env_offload_job(e, POOL_IO, create_file, &j, err);
    b->file = j.file;
    if (r == 0)
        r = file_map(b->file, j.bytes, err);
    if (r == 0)
        b->used = b->capacity = capacity;
    else
        buffer_file_close(b, e, false);
    return r;
}

void co_fn buffer_file_close(buffer_file *b, env *e, bool keep)
{
    file_job j = {.env = e, .file = b->file, .keep = keep};
    *b = (buffer_file){0};
    if (j.file)
        env_offload(e, POOL_IO, close_file, &j);
}

static bool store(buffer_file *b, size_t offset, bytes what)
{
    if (!file_store(b->file, offset, what.p, what.n))
        b->capacity = 0;
    return b->capacity;
}

void buffer_file_reset(buffer_file *b, uint64_t segment, uint64_t offset)
{
    uint8_t header[BUFFER_HEADER];
    buffer_put_header(header, segment, offset);
    b->used = 0;
    if (b->capacity)
        store(b, 0, bytes_of(header, sizeof header));
}

bool buffer_file_put(buffer_file *b, bytes records)
{
    size_t at = BUFFER_HEADER + b->used;
    b->used += records.n;
    return b->used <= b->capacity && store(b, at, records);
}

void buffer_file_written(buffer_file *b, uint64_t segment, uint64_t offset)
{
    if (b->used >= b->capacity)
        buffer_file_reset(b, segment, offset);
}

/* ---- the files of an earlier run ---- */

typedef struct listing {
    env *env;
    const char *dir;
    buffer_files *all;
    int result;
    err_info *err;
} listing;

/* The path (malloc) of a directory entry that is a buffer file, or NULL. */
static char *path_of(const listing *l, const char *name)
{
    int end = 0;
    sscanf(name, "Buffer-%*[0-9].map%n", &end);
    return end && !name[end] ? xprintf("%s/%s", l->dir, name) : NULL;
}

static void read_entry(void *arg, const char *name)
{
    listing *l = arg;
    autofree char *path = path_of(l, name);
    bytes content;
    err_info why;
    if (!path || l->result < 0)
        return;
    l->result = env_read_file(l->env, path, FILE_BYTES_MAX, &l->all->arena, &content, &why);
    if (l->result == 0)
        vec_push(&l->all->contents, content);
    else
        err_set(l->err, l->result,
                "%s; to start without this buffer file, which loses no acknowledged write, move it "
                "away and restart",
                why.text);
}

int buffer_files_read(buffer_files *all, env *e, const char *dir, err_info *err)
{
    listing l = {.env = e, .dir = dir, .all = all, .err = err};
    *all = (buffer_files){0};
    arena_init_shared(&all->arena, 4096);
    int r = env_list(e, dir, read_entry, &l, err);
    return r < 0 && r != ERR_NOT_FOUND ? r : l.result;
}

void buffer_files_done(buffer_files *all)
{
    vec_done(&all->contents);
    arena_done(&all->arena);
}

static void remove_entry(void *arg, const char *name)
{
    const listing *l = arg;
    autofree char *path = path_of(l, name);
    if (path)
        env_unlink(l->env, path, NULL);
}

void buffer_files_remove(env *e, const char *dir)
{
    env_list(e, dir, remove_entry, &(listing){.env = e, .dir = dir}, NULL);
}
