/* hint_files.c: the files of one node's hints. See hint_store.h. */
#include <stdio.h>
#include <sys/param.h>

#include "base/must.h"
#include "runtime/request.h"
#include "storage/core/directory.h"
#include "storage/hints/hint_store_internal.h"

enum {
    BLOCK_BYTES = 64 << 10, /* hints that are read, and sent, together */
    WINDOW_BYTES = 128 << 10,
    LEAVE_BYTES = 64 << 20 /* free for what is more urgent: the commit log */
};

static char *hint_file_path(const hint_store *s, const hint_target *t, uint64_t segment)
{
    char id[UUID_TEXT];
    return xprintf("%s/%s-%llu.hints", s->o.dir, uuid_format(t->host, id),
                   (unsigned long long)segment);
}

/* ---- those of earlier runs ---- */

typedef struct finding {
    hint_store *s;
    err_info *err;
    int result;
} finding;

static bool parse_name(const char *name, uuid *ret_host, uint64_t *ret_segment)
{
    unsigned long long segment;
    int end = 0;
    if (strlen(name) <= UUID_TEXT || name[UUID_TEXT - 1] != '-' ||
        uuid_parse(bytes_of(name, UUID_TEXT - 1), ret_host) < 0 ||
        sscanf(name + UUID_TEXT, "%20llu.hints%n", &segment, &end) != 1)
        return false;
    *ret_segment = segment;
    return end && !name[UUID_TEXT + end];
}

/* A file that another version wrote is left alone; one without a whole header was just begun, or is
 * damaged there: what valid blocks it has will be found. */
static bool is_ours(hint_store *s, file *f, uint64_t segment)
{
    uint8_t header[HINT_HEADER];
    uint32_t format = 0;
    err_info why;
    if (file_pread(f, header, sizeof header, 0, NULL) == 0 &&
        hint_check_header(bytes_of(header, sizeof header), segment, &format, &why) < 0 && format)
        log_error(s->env->log, "Ignoring %s: %s", file_path(f), why.text);
    return !format || format == HINT_FORMAT;
}

static int hint_file_take(hint_store *s, hint_target *t, uint64_t segment, err_info *err)
{
    hint_file found = {.segment = segment};
    file *f;
    autofree char *path = hint_file_path(s, t, segment);
    int r = env_open(s->env, path, FILE_READ, &f, err);
    if (r < 0)
        return r;
    r = file_size(f, &found.size, err);
    if (r == 0 && is_ours(s, f, segment)) {
        size_t i = t->files.n;
        vec_push(&t->files, found);
        for (; i && t->files.p[i - 1].segment > segment; i--)
            t->files.p[i] = t->files.p[i - 1];
        t->files.p[i] = found;
    }
    file_close(f);
    return r;
}

static void found_name(void *arg, const char *name)
{
    finding *x = arg;
    uuid host;
    uint64_t segment;
    if (x->result < 0 || !parse_name(name, &host, &segment))
        return;
    if (segment > x->s->last_segment)
        x->s->last_segment = segment;
    pthread_mutex_lock(&x->s->lock);
    hint_target *t = hint_target_get(x->s, &host);
    pthread_mutex_unlock(&x->s->lock);
    x->result = hint_file_take(x->s, t, segment, x->err);
}

int hint_files_load(hint_store *s, err_info *err)
{
    finding x = {.s = s, .err = err};
    int r = directory_make(s->env, s->o.dir, err);
    if (r == 0)
        r = env_list(s->env, s->o.dir, found_name, &x, err);
    return r < 0 ? r : x.result;
}

/* ---- writing ---- */

static hint_file *newest(hint_target *t)
{
    must(t->files.n);
    return &t->files.p[t->files.n - 1];
}

static uint64_t next_segment(hint_store *s)
{
    uint64_t now = (uint64_t)(env_now_us(s->env) / 1000);
    s->last_segment = now > s->last_segment ? now : s->last_segment + 1;
    return s->last_segment;
}

static int begin_file(hint_store *s, hint_target *t, err_info *err)
{
    hint_file begun = {.segment = next_segment(s), .size = HINT_HEADER};
    buf header = {0};
    autofree char *path = hint_file_path(s, t, begun.segment);
    int r = env_open(s->env, path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &t->open, err);
    if (r < 0)
        return r;
    hint_put_header(&header, begun.segment, &t->host);
    r = file_append(t->open, header.p, header.n, err);
    if (r == 0)
        r = env_sync_dir(s->env, s->o.dir, err);
    buf_done(&header);
    vec_push(&t->files, begun);
    return r;
}

static void end_file(hint_target *t)
{
    file_close(t->open);
    t->open = NULL;
}

/* One block at a time, so that the hints are not in memory twice. */
static int write_blocks(const hint_store *s, hint_target *t, bytes hints, uint64_t *ret_size,
                        err_info *err)
{
    hint_place at = {newest(t)->segment, newest(t)->size};
    reader in = reader_of(hints);
    const uint8_t *from = in.p;
    buf block = {0};
    int r = 0;
    for (hint h; r == 0 && hint_next(&in, &h);) {
        size_t n = (size_t)(in.p - from);
        if (n < BLOCK_BYTES && rd_left(&in))
            continue;
        block.n = 0;
        hint_put_block(&block, at, bytes_of(from, n), s->o.compress);
        r = file_append(t->open, block.p, block.n, err);
        at.offset += block.n;
        from = in.p;
    }
    buf_done(&block);
    if (r == 0)
        *ret_size = at.offset;
    return r;
}

/* It ends where it did before, and is not written to any more. */
static void hint_file_give_up(hint_store *s, hint_target *t)
{
    file_truncate(t->open, newest(t)->size, NULL);
    end_file(t);
    if (newest(t)->size > HINT_HEADER)
        return;
    autofree char *path = hint_file_path(s, t, newest(t)->segment);
    env_unlink(s->env, path, NULL);
    t->files.n--;
}

static int check_space(const hint_store *s, size_t more, err_info *err)
{
    uint64_t free;
    const uint64_t leave = LEAVE_BYTES + (s->o.reserve ? s->o.reserve(s->o.pressure_arg) : 0);
    if (s->may_fill_disk || env_free_space(s->env, s->o.dir, &free, NULL) < 0 ||
        free >= more + leave)
        return 0;
    return err_set(err, ERR_NO_SPACE, "no space left in %s for hints", s->o.dir);
}

void hint_store_allow_full_disk(hint_store *s)
{
    s->may_fill_disk = true;
}

int hint_files_append(hint_store *s, hint_target *t, bytes hints, err_info *err)
{
    uint64_t size = 0;
    int r = check_space(s, hints.n, err);
    if (r == 0 && !t->open)
        r = begin_file(s, t, err);
    if (r == 0)
        r = write_blocks(s, t, hints, &size, err);
    if (r == 0)
        r = file_sync(t->open, err);
    if (r == 0)
        newest(t)->size = size;
    else if (t->open)
        hint_file_give_up(s, t);
    if (t->open && newest(t)->size >= s->o.file_bytes)
        end_file(t);
    return r;
}

/* ---- reading ---- */

static int take_block(const hint_block *b, uint64_t segment, arena *a, hint_batch *ret)
{
    err_info why;
    *ret = (hint_batch){.segment = segment, .begin = b->offset, .end = b->end};
    int r = hint_content(b, a, &ret->content, &why);
    if (r == 0 && ret->content.p == b->body.p)
        ret->content = arena_copy(a, ret->content);
    return r;
}

/* 1, or 0: nothing valid is left. */
static int find_in(file *f, const hint_file *h, uint64_t at, const request *rq, hint_batch *ret)
{
    uint64_t want = WINDOW_BYTES;
    buf window = {0};
    int r = 0;
    while (r == 0 && at < h->size) {
        size_t n = (size_t)(want < h->size - at ? want : h->size - at);
        hint_block b;
        r = file_pread(f, buf_reserve(&window, n), n, at, rq->err);
        if (r < 0)
            break;
        hint_part part = {bytes_of(window.p, n), {h->segment, at}, h->size};
        if (hint_find_block(&part, &b)) {
            r = take_block(&b, h->segment, rq->arena, ret) == 0;
            at = b.end;
        } else if (at + n < h->size) {
            at = b.offset;
            want = b.end - b.offset > WINDOW_BYTES ? b.end - b.offset : WINDOW_BYTES;
        } else {
            break;
        }
    }
    buf_done(&window);
    return r;
}

/* Reads the first batch of a file from the offset ret->end on. */
static int read_file(hint_store *s, hint_target *t, const hint_file *h, const request *rq,
                     hint_batch *ret)
{
    file *f;
    autofree char *path = hint_file_path(s, t, h->segment);
    int r = env_open(s->env, path, FILE_READ, &f, rq->err);
    if (r < 0)
        return r;
    uint64_t at = ret->end ? ret->end : HINT_HEADER;
    r = find_in(f, h, at, rq, ret);
    if (at < h->size && (r == 0 || (r > 0 && ret->begin != at)))
        r = find_in(f, h, at, rq, ret); /* what a disk gives wrong once may be right now */
    file_close(f);
    return r;
}

int hint_files_read(hint_store *s, hint_target *t, arena *a, hint_batch *ret, err_info *err)
{
    *ret = (hint_batch){.end = t->at};
    return read_file(s, t, t->files.p, REQUEST(s->env, a, err), ret);
}

int hint_files_peek(hint_store *s, hint_target *t, arena *a, hint_batch *b, err_info *err)
{
    int r = 0;
    for (size_t i = 0; i < t->files.n && r == 0; i++) {
        const hint_file *h = &t->files.p[i];
        hint_batch next = {.end = MAX(h->segment == b->segment ? b->end : 0, i == 0 ? t->at : 0)};
        if (h->segment >= b->segment &&
            (r = read_file(s, t, h, REQUEST(s->env, a, err), &next)) > 0)
            *b = next;
    }
    return r;
}

void hint_files_remove_first(hint_store *s, hint_target *t)
{
    autofree char *path = hint_file_path(s, t, t->files.p[0].segment);
    hint_files_leave_first(t);
    env_unlink(s->env, path, NULL); /* else it is delivered again after the next start */
}

void hint_files_leave_first(hint_target *t)
{
    if (t->files.n == 1)
        end_file(t);
    t->files.n--;
    memmove(t->files.p, t->files.p + 1, t->files.n * sizeof *t->files.p);
    t->at = 0;
}
