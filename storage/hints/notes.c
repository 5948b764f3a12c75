/* notes.c: what the store knows of a node besides its hints, and the file NOTES that keeps it. */
#include <stdio.h>
#include <sys/param.h>

#include "storage/hints/hint_store_internal.h"

enum { FILE_BYTES_MAX = 16 << 20 };

/* ---- in memory ---- */

/* Unlocks the hint store. If the caller has changed state that is kept on disk (has_changed), asks
 * for a flush to save it. */
static void unlock_notes(hint_store *s, bool has_changed)
{
    const bool is_first = has_changed && !s->has_unsaved_notes;
    s->has_unsaved_notes |= has_changed;
    pthread_mutex_unlock(&s->lock);
    if (is_first)
        s->o.on_pressure(s->o.pressure_arg);
}

void hint_store_note_missed(hint_store *s, const uuid *host, int64_t begun_us)
{
    const int64_t since_s = MAX(begun_us / 1000000, 0);
    pthread_mutex_lock(&s->lock);
    hint_gap *gap = &hint_target_get(s, host)->gap;
    const bool is_earlier = !gap->writes || since_s < gap->since_s;
    gap->since_s = is_earlier ? since_s : gap->since_s;
    gap->writes++;
    unlock_notes(s, is_earlier);
}

hint_gap hint_store_get_gap(hint_store *s, const uuid *host)
{
    pthread_mutex_lock(&s->lock);
    const hint_gap gap = hint_target_get(s, host)->gap;
    pthread_mutex_unlock(&s->lock);
    return gap;
}

void hint_store_close_gap(hint_store *s, const uuid *host, const hint_gap *reported)
{
    pthread_mutex_lock(&s->lock);
    hint_gap *gap = &hint_target_get(s, host)->gap;
    const bool is_closed = gap->writes == reported->writes;
    if (is_closed)
        *gap = (hint_gap){0};
    unlock_notes(s, is_closed);
}

bool hint_store_pin(hint_store *s, const uuid *host)
{
    pthread_mutex_lock(&s->lock);
    hint_target *t = hint_target_get(s, host);
    const bool has_all = !t->was_discarded;
    t->is_pinned = true;
    pthread_mutex_unlock(&s->lock);
    return has_all;
}

bool hint_store_is_pinned(hint_store *s, const uuid *host)
{
    pthread_mutex_lock(&s->lock);
    const bool is_pinned = hint_target_get(s, host)->is_pinned;
    pthread_mutex_unlock(&s->lock);
    return is_pinned;
}

void notes_unpin_if_empty(hint_store *s, hint_target *t)
{
    pthread_mutex_lock(&s->lock);
    t->is_pinned &= t->files.n || t->waiting.n;
    pthread_mutex_unlock(&s->lock);
}

/* ---- the file ---- */

static char *notes_path(const hint_store *s)
{
    return xprintf("%s/NOTES", s->o.dir);
}

static bool read_line(hint_store *s, const char *line)
{
    char id[UUID_TEXT];
    long long since_s = 0;
    uuid host;
    if (sscanf(line, "%36s missed %18lld", id, &since_s) != 2 || since_s < 0 ||
        uuid_parse(bytes_str(id), &host) < 0)
        return false;
    hint_target_get(s, &host)->gap = (hint_gap){since_s, 1};
    return true;
}

int notes_load(hint_store *s, err_info *err)
{
    arena a;
    bytes content = BYTES_EMPTY;
    autofree char *path = notes_path(s);
    arena_init(&a, 1024);
    const int r = env_read_file(s->env, path, FILE_BYTES_MAX, &a, &content, err);
    char *rest = arena_str(&a, content);
    pthread_mutex_lock(&s->lock);
    for (const char *line; (line = strsep(&rest, "\n"));)
        if (*line && !read_line(s, line))
            log_error(s->env->log, "%s is damaged: run a repair on the nodes that were down", path);
    pthread_mutex_unlock(&s->lock);
    arena_done(&a);
    return r == ERR_NOT_FOUND ? 0 : r;
}

static void put_notes(const hint_target *t, buf *text)
{
    char id[UUID_TEXT];
    uuid_format(t->host, id);
    if (t->gap.writes)
        buf_printf(text, "%s missed %lld\n", id, (long long)t->gap.since_s);
}

static int write_notes(void *arg, err_info *err)
{
    hint_store *s = arg;
    buf text = {0};
    autofree char *path = notes_path(s);
    pthread_mutex_lock(&s->lock);
    s->has_unsaved_notes = false;
    for (size_t i = 0; i < s->targets.n; i++)
        put_notes(s->targets.p[i], &text);
    pthread_mutex_unlock(&s->lock);
    int r =
        text.n ? env_write_file(s->env, path, buf_view(&text), err) : env_unlink(s->env, path, err);
    r = !text.n && r == ERR_NOT_FOUND ? 0 : r;
    pthread_mutex_lock(&s->lock);
    s->has_unsaved_notes |= r < 0;
    pthread_mutex_unlock(&s->lock);
    buf_done(&text);
    return r;
}

int co_fn notes_flush(hint_store *s, err_info *err)
{
    return s->has_unsaved_notes ? env_offload_job(s->env, POOL_IO, write_notes, s, err) : 0;
}
