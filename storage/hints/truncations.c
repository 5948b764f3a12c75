/* truncations.c: hints that were kept before their table was truncated must not bring rows back.
 * TRUNCATED has a line for each table: its id, and when. */
#include <stdio.h>
#include <stdlib.h>

#include "storage/hints/hint_store_internal.h"

enum { LARGEST_BYTES = 16 << 20 };

static char *truncations_path(const hint_store *s)
{
    return xprintf("%s/TRUNCATED", s->o.dir);
}

static void truncation_note(hint_store *s, const uuid *table, int64_t us)
{
    for (size_t i = 0; i < s->truncated.n; i++) {
        truncation_mark *m = &s->truncated.p[i];
        if (!uuid_eq(m->table, *table))
            continue;
        m->us = us > m->us ? us : m->us;
        return;
    }
    vec_push(&s->truncated, (truncation_mark){*table, us});
}

static bool truncation_read(hint_store *s, bytes line)
{
    uuid table;
    char number[24], *end;
    if (line.n < UUID_TEXT + 1 || line.n - UUID_TEXT >= sizeof number ||
        uuid_parse(bytes_of(line.p, UUID_TEXT - 1), &table) < 0)
        return false;
    snprintf(number, sizeof number, "%.*s", (int)(line.n - UUID_TEXT), line.p + UUID_TEXT);
    int64_t us = strtoll(number, &end, 10);
    if (!*end)
        truncation_note(s, &table, us);
    return !*end;
}

static void read_lines(hint_store *s, const char *path, bytes text)
{
    while (text.n) {
        const uint8_t *end = memchr(text.p, '\n', text.n);
        size_t n = end ? (size_t)(end - text.p) : text.n;
        if (!truncation_read(s, bytes_of(text.p, n)))
            log_error(s->env->log, "%s is damaged: pending hints may bring back truncated rows",
                      path);
        n += end != NULL;
        text = bytes_of(text.p + n, text.n - n);
    }
}

/* Loads the truncation times, even if there are no hints. A node that has left the ring misses
 * truncations, and may hand older hints to this node. */
int truncations_load(hint_store *s, err_info *err)
{
    arena a;
    bytes text;
    autofree char *path = truncations_path(s);
    arena_init(&a, 1024);
    int r = env_read_file(s->env, path, LARGEST_BYTES, &a, &text, err);
    if (r == 0)
        read_lines(s, path, text);
    arena_done(&a);
    return r == ERR_NOT_FOUND ? 0 : r;
}

static int truncations_save(void *arg, err_info *err)
{
    hint_store *s = arg;
    buf text = {0};
    char id[UUID_TEXT];
    autofree char *path = truncations_path(s);
    for (size_t i = 0; i < s->truncated.n; i++)
        buf_printf(&text, "%s %lld\n", uuid_format(s->truncated.p[i].table, id),
                   (long long)s->truncated.p[i].us);
    int r = env_write_file(s->env, path, buf_view(&text), err);
    buf_done(&text);
    return r;
}

int co_fn truncations_flush(hint_store *s, err_info *err)
{
    int r =
        s->has_unsaved_truncation ? env_offload_job(s->env, POOL_IO, truncations_save, s, err) : 0;
    s->has_unsaved_truncation = r < 0;
    return r;
}

int co_fn hint_store_note_truncated(hint_store *s, const uuid *table, int64_t now_us, err_info *err)
{
    co_lock(s->env, &s->busy);
    truncation_note(s, table, now_us);
    s->has_unsaved_truncation = true;
    int r = truncations_flush(s, err);
    co_unlock(s->env, &s->busy);
    return r;
}

void co_fn hint_store_forget_truncation(hint_store *s, const uuid *table)
{
    if (hint_store_truncated_us(s, table) == INT64_MIN)
        return;
    co_lock(s->env, &s->busy); /* a pool thread may be saving the list */
    size_t kept = 0;
    for (size_t i = 0; i < s->truncated.n; i++)
        if (!uuid_eq(s->truncated.p[i].table, *table))
            s->truncated.p[kept++] = s->truncated.p[i];
    s->truncated.n = kept;
    co_unlock(s->env, &s->busy);
}

int64_t hint_store_truncated_us(const hint_store *s, const uuid *table)
{
    for (size_t i = 0; i < s->truncated.n; i++)
        if (uuid_eq(s->truncated.p[i].table, *table))
            return s->truncated.p[i].us;
    return INT64_MIN;
}
