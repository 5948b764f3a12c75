/* commitlog.c: the log as a whole: its streams, its finished segments. See commitlog.h. */
#include <sys/param.h>

#include "base/must.h"
#include "storage/log/commitlog_internal.h"

enum { MAGIC = 0x434c4f47, LEAST_PART = 128 };

/* Every stream reserves the space of its current and its next segment. With many streams, segments
 * are smaller than configured, so that these take at most half of the log. */
static uint64_t full_bytes(const commitlog_options *o, unsigned n_streams)
{
    uint64_t share = o->total_bytes / 4 / n_streams;
    if (share >= o->segment_bytes)
        return o->segment_bytes;
    return MIN(o->segment_bytes, MAX(share, 2ULL * SEGMENT_SPARE) - SEGMENT_SPARE);
}

void commitlog_set_limit(commitlog *l, uint64_t bytes)
{
    uint64_t segment = l->usual_full_bytes;
    while (bytes < l->o.total_bytes && segment > bytes / 8 / l->n_streams &&
           segment > SEGMENT_SPARE)
        segment /= 2;
    l->total_bytes = MIN(bytes, l->o.total_bytes);
    l->full_bytes = segment;
}

commitlog *commitlog_new(env *e, const commitlog_options *o)
{
    commitlog *l = xzalloc(sizeof *l);
    l->magic = MAGIC;
    l->o = *o;
    l->n_streams = e->workers;
    l->usual_full_bytes = full_bytes(o, l->n_streams);
    commitlog_set_limit(l, UINT64_MAX);
    l->streams = xzalloc(l->n_streams * sizeof *l->streams);
    l->appended = xzalloc_apart(l->n_streams * sizeof *l->appended);
    l->next_id = o->first_segment;
    pthread_mutex_init(&l->lock, NULL);
    return l;
}

uint64_t commitlog_first_segment(const commitlog *l)
{
    must_be(l, MAGIC);
    return l->o.first_segment;
}

void commitlog_note_closed(commitlog *l, closed_segment c)
{
    must(c.stream <= l->n_streams);
    c.archived = !l->o.archive;
    pthread_mutex_lock(&l->lock);
    vec_push(&l->closed, c);
    pthread_mutex_unlock(&l->lock);
}

void commitlog_add_old(commitlog *l, uint64_t id, uint64_t size, bool archived)
{
    must(id < l->o.first_segment);
    commitlog_note_closed(l, (closed_segment){.id = id, .size = size, .stream = l->n_streams});
    atomic_fetch_add(&l->bytes, size);
    if (archived)
        commitlog_set_archived(l, id);
}

void commitlog_set_archived(commitlog *l, uint64_t id)
{
    must_be(l, MAGIC);
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->closed.n; i++)
        l->closed.p[i].archived |= l->closed.p[i].id == id;
    pthread_mutex_unlock(&l->lock);
}

static log_stream *stream_of(commitlog *l, env *e)
{
    must_be(l, MAGIC);
    must(e->worker < l->n_streams);
    log_stream *s = l->streams[e->worker];
    if (__builtin_expect(!s, 0)) {
        s = log_stream_new(l, e);
        pthread_mutex_lock(&l->lock); /* others look at the array in positions() */
        __atomic_store_n(&l->streams[e->worker], s, __ATOMIC_RELEASE);
        pthread_mutex_unlock(&l->lock);
    }
    return s;
}

static log_stream *stream_at(const commitlog *l, unsigned i)
{
    return __atomic_load_n(&l->streams[i], __ATOMIC_ACQUIRE);
}

int commitlog_begin(commitlog *l, const request *rq, logged_write *w)
{
    const log_stream *s = w->stream = stream_of(l, rq->env);
    if (__builtin_expect(s->failed, 0)) {
        *rq->err = s->why;
        return s->failed;
    }
    int refusing = atomic_load_explicit(&l->refusing, memory_order_relaxed);
    if (__builtin_expect(refusing, 0))
        return err_set(rq->err, refusing,
                       "writes are refused because the commit log failed (commit_failure_policy)");
    if (__builtin_expect(s->full, 0) && !w->urgent)
        return err_set(rq->err, ERR_NO_SPACE, "no space left in %s: writes are refused", l->o.dir);
    return 0;
}

int commitlog_append(logged_write *w, err_info *err)
{
    int r = log_stream_append(w->stream, w, err);
    w->end = atomic_load_explicit(&w->stream->position, memory_order_relaxed);
    return r;
}

int commitlog_wait_for_room(logged_write *w, int64_t deadline, err_info *err)
{
    log_stream *s = w->stream;
    if (!s->waiting_writes++)
        s->awaited_since_us = env_mono_us(s->env);
    const int r = log_stream_wait_for_room(s, w, deadline, err);
    s->waiting_writes--;
    return r;
}

int64_t commitlog_awaited_us(const commitlog *l, const env *e)
{
    const log_stream *s = l->streams[e->worker];
    return s && s->waiting_writes && !s->is_slow ? env_mono_us(s->env) - s->awaited_since_us : -1;
}

encoded_mutations commitlog_encoded(const logged_write *w)
{
    enum { CONTENT = RECORD_HEADER + sizeof(uuid) };
    const log_stream *s = w->stream;
    if (s->made != w)
        return (encoded_mutations){0};
    bool group = s->scratch.p[CONTENT] == RECORD_GROUP;
    size_t begin = CONTENT + group;
    return (encoded_mutations){reader_of(bytes_of(s->scratch.p + begin, s->scratch.n - begin)),
                               group};
}

bytes commitlog_next_encoded(encoded_mutations *x)
{
    if (!rd_left(&x->left))
        return BYTES_NULL;
    return rd_take(&x->left, x->group ? rd_be32(&x->left) : rd_left(&x->left));
}

int commitlog_wait_visible(const logged_write *w, err_info *err)
{
    log_stream *s = w->stream;
    if (s->log->o.sync == SYNC_BATCH || w->synced)
        s->required = w->mark;
    return __builtin_expect(s->is_slow, 0) ? log_stream_wait_handed(s, w->mark, err) : 0;
}

int commitlog_wait(const logged_write *w, sync_point *unsynced, err_info *err)
{
    log_stream *s = w->stream;
    const bool needs_sync = s->log->o.sync == SYNC_BATCH || w->synced;
    if (needs_sync && !unsynced)
        return log_stream_sync(s, w->mark, err);
    if (needs_sync)
        *unsynced = (sync_point){&s->source, w->mark};
    return log_stream_wait_handed(s, w->mark, err);
}

typedef struct stream_call {
    commitlog *log;
    log_stream *stream;
    int (*fn)(log_stream *s, err_info *err);
    int result;
    err_info err;
} stream_call;

static void run_stream_call(void *arg)
{
    stream_call *c = arg;
    c->result = c->fn(c->stream, &c->err);
}

/* Calls fn for each stream, on its own thread, one after the other. */
static int for_each_stream(commitlog *l, env *e, int (*fn)(log_stream *s, err_info *err),
                           err_info *err)
{
    int r = 0;
    for (unsigned i = 0; i < l->n_streams; i++) {
        stream_call c = {.log = l, .stream = stream_at(l, i), .fn = fn};
        if (!c.stream)
            continue;
        env_call(e, c.stream->env, run_stream_call, &c);
        if (c.result < 0 && r == 0) {
            r = c.result;
            if (err)
                *err = c.err;
        }
    }
    return r;
}

static int sync_stream(log_stream *s, err_info *err)
{
    return log_stream_sync(s, s->appended, err);
}

int commitlog_sync_all(commitlog *l, env *e, err_info *err)
{
    must_be(l, MAGIC);
    return for_each_stream(l, e, sync_stream, err);
}

static int co_fn sync_required(log_stream *s, err_info *err)
{
    return s->required > s->source.synced ? log_stream_sync(s, s->required, err) : 0;
}

int co_fn commitlog_sync_required(commitlog *l, env *e, err_info *err)
{
    must_be(l, MAGIC);
    return for_each_stream(l, e, sync_required, err);
}

int commitlog_end_segments(commitlog *l, env *e, err_info *err)
{
    must_be(l, MAGIC);
    return for_each_stream(l, e, log_stream_end_segment, err);
}

int commitlog_rotate(commitlog *l, env *e, err_info *err)
{
    must_be(l, MAGIC);
    return for_each_stream(l, e, log_stream_rotate, err);
}

static int close_stream(log_stream *s, err_info *err)
{
    (void)err;
    log_stream_close(s);
    return 0;
}

commitlog *commitlog_close(commitlog *l, env *e)
{
    if (!l)
        return NULL;
    must_be(l, MAGIC);
    for_each_stream(l, e, close_stream, NULL);
    for (unsigned i = 0; i < l->n_streams; i++)
        free(l->streams[i]);
    log_segment_remove_idle(l, e);
    vec_done(&l->idle);
    pthread_mutex_destroy(&l->lock);
    vec_done(&l->closed);
    free(l->streams);
    free(l->appended);
    l->magic = 0;
    free(l);
    return NULL;
}

void commitlog_positions(const commitlog *l, log_position *ret)
{
    must_be(l, MAGIC);
    for (unsigned i = 0; i < l->n_streams; i++) {
        log_stream *s = stream_at(l, i);
        ret[i] = s ? atomic_load(&s->position) : 0;
    }
}

int64_t commitlog_durable_ms(const commitlog *l, env *e)
{
    int64_t least_ms = env_now_us(e) / 1000;
    for (unsigned i = 0; i < l->n_streams; i++) {
        const log_stream *s = stream_at(l, i);
        const int64_t own_ms = s ? atomic_load(&s->durable_ms) : least_ms;
        least_ms = MIN(least_ms, own_ms);
    }
    return least_ms;
}

/* The greatest id per stream among the finished segments. False: there are none. */
static bool closed_horizon(commitlog *l, uint64_t *ret)
{
    memset(ret, 0, (l->n_streams + 1) * sizeof *ret);
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->closed.n; i++) {
        const closed_segment *c = &l->closed.p[i];
        if (c->id > ret[c->stream])
            ret[c->stream] = c->id;
    }
    const bool has_closed = l->closed.n > 0;
    pthread_mutex_unlock(&l->lock);
    return has_closed;
}

typedef struct discard_job {
    commitlog *log;
    env *env;
    vec(closed_segment) gone;
} discard_job;

/* One that stays is replayed once more: harmless. */
static void remove_segment(const discard_job *j, uint64_t id)
{
    const commitlog_options *o = &j->log->o;
    autofree char *path = commitlog_path(o->dir, id);
    autofree char *mark = commitlog_mark_path(o->dir, id);
    env_unlink(j->env, path, NULL);
    if (o->archive)
        env_unlink(j->env, mark, NULL);
}

static void do_discard(void *arg)
{
    discard_job *j = arg;
    uint64_t *ids = xmalloc(j->gone.n * sizeof *ids);
    for (size_t i = 0; i < j->gone.n; i++)
        ids[i] = j->gone.p[i].id;
    const int r = lengths_forget_several(j->env, j->log->o.dir, ids, j->gone.n, NULL);
    free(ids);
    for (size_t i = 0; i < j->gone.n && r == 0; i++)
        if (!j->gone.p[i].reusable || !log_segment_keep_file(j->log, j->env, j->gone.p[i].id))
            remove_segment(j, j->gone.p[i].id);
}

void commitlog_discard(commitlog *l, env *e, void (*needed)(void *arg, uint64_t *ret), void *arg)
{
    must_be(l, MAGIC);
    /* What is finished now was written by workers that had marked their memtables before; asking
     * who needs what after that misses nobody. */
    size_t n = l->n_streams + 1;
    autofree uint64_t *horizon = xmalloc(2 * n * sizeof *horizon);
    uint64_t *least = horizon + n;
    if (!closed_horizon(l, horizon))
        return;
    needed(arg, least);
    discard_job gone = {.log = l, .env = e};
    pthread_mutex_lock(&l->lock);
    size_t kept = 0;
    for (size_t i = 0; i < l->closed.n; i++) {
        closed_segment c = l->closed.p[i];
        if (c.archived && c.id < least[c.stream] && c.id <= horizon[c.stream]) {
            atomic_fetch_sub(&l->bytes, c.size);
            vec_push(&gone.gone, c);
        } else {
            l->closed.p[kept++] = c;
        }
    }
    l->closed.n = kept;
    pthread_mutex_unlock(&l->lock);
    if (gone.gone.n)
        env_offload(e, POOL_FLUSH, do_discard, &gone);
    vec_done(&gone.gone);
}

static void do_give_back(void *arg)
{
    discard_job *j = arg;
    log_segment_remove_idle(j->log, j->env);
}

void commitlog_give_back(commitlog *l, env *e)
{
    discard_job j = {.log = l, .env = e};
    env_offload(e, POOL_FLUSH, do_give_back, &j);
}

static uint64_t least_closed(commitlog *l, bool archived)
{
    uint64_t id = 0;
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->closed.n; i++)
        if (l->closed.p[i].archived == archived && (!id || l->closed.p[i].id < id))
            id = l->closed.p[i].id;
    pthread_mutex_unlock(&l->lock);
    return id;
}

uint64_t commitlog_last_finished(commitlog *l)
{
    uint64_t id = 0;
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->closed.n; i++)
        id = l->closed.p[i].id > id ? l->closed.p[i].id : id;
    pthread_mutex_unlock(&l->lock);
    return id;
}

uint64_t commitlog_segment_bytes(commitlog *l, uint64_t id)
{
    uint64_t size = 0;
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->closed.n; i++)
        size = l->closed.p[i].id == id ? l->closed.p[i].size : size;
    pthread_mutex_unlock(&l->lock);
    return size;
}

uint64_t commitlog_oldest(commitlog *l)
{
    return least_closed(l, true);
}

uint64_t commitlog_unarchived(commitlog *l)
{
    return least_closed(l, false);
}

uint64_t commitlog_unarchived_count(commitlog *l)
{
    uint64_t n = 0;
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->closed.n; i++)
        n += !l->closed.p[i].archived;
    pthread_mutex_unlock(&l->lock);
    return n;
}

uint64_t commitlog_unarchived_bytes(commitlog *l, uint64_t except, uint64_t *ret_oldest)
{
    uint64_t bytes = 0, oldest = 0;
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->closed.n; i++) {
        const closed_segment *c = &l->closed.p[i];
        if (c->archived || c->id == except)
            continue;
        bytes += c->size;
        oldest = !oldest || c->id < oldest ? c->id : oldest;
    }
    pthread_mutex_unlock(&l->lock);
    *ret_oldest = oldest;
    return bytes;
}

/* The most that the streams reserve ahead of their records: each makes its next segment when the
 * current one is half full. */
static uint64_t reserved_ahead(const commitlog *l, uint64_t total_bytes)
{
    const uint64_t ahead = l->n_streams * (l->full_bytes * 3 / 2 + SEGMENT_SPARE * 2ULL);
    return MIN(ahead, total_bytes / 2);
}

/* A closed segment counts with the space that it still reserves. One that has ended nearly empty
 * counts as a part of a full one, which bounds their number. */
bool commitlog_lacks_room(commitlog *l, uint64_t more)
{
    const uint64_t total = l->total_bytes;
    uint64_t bytes = commitlog_bytes(l) + more, allowed = total - reserved_ahead(l, total);
    uint64_t least = l->o.segment_bytes / LEAST_PART;
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->closed.n; i++) {
        const closed_segment *c = &l->closed.p[i];
        if (!c->archived)
            allowed += c->size;
        else if (l->o.archive && c->size + c->unused < least)
            bytes += least - c->size;
        else
            bytes += MIN(c->unused, l->full_bytes);
    }
    pthread_mutex_unlock(&l->lock);
    return bytes > allowed;
}

bool commitlog_is_over(commitlog *l)
{
    return commitlog_lacks_room(l, 0);
}

/* A segment is subtracted after its records were added, so `bytes` is read first. */
uint64_t commitlog_bytes(const commitlog *l)
{
    uint64_t sum = atomic_load(&l->bytes);
    for (unsigned i = 0; i < l->n_streams; i++)
        sum += l->appended[i].n;
    return sum;
}

bool commitlog_refuses(const commitlog *l)
{
    return atomic_load(&l->refusing) || atomic_load(&l->full);
}

bool commitlog_is_newly_full(const commitlog *l, const env *e)
{
    return l->streams[e->worker] && log_stream_is_newly_full(l->streams[e->worker]);
}
