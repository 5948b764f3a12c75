#include "coordinator/derived/index/last_candidates.h"

#include "runtime/rare_path.h"

enum {
    STEP_ENTRIES = 64, /* listing these costs about as much as the caller's scan between steps */
    KEPT_MAX = 4096,
    KEPT_MAX_BYTES = 1 << 20 /* estimated from the size of one clustering */
};

static bool is_before(bytes clustering, bytes before)
{
    return !before.p || bytes_cmp(clustering, before) < 0;
}

/* Appends a clustering to the ring buffer, which can grow until it first wraps around. */
static void keep_clustering(last_candidates *tail, bytes clustering)
{
    const bool has_room = tail->kept.n < KEPT_MAX && tail->kept.n * clustering.n < KEPT_MAX_BYTES &&
                          !(tail->kept.n && SURPRISE("a reversed index read keeps few candidates"));
    if (tail->end == tail->kept.n && has_room)
        vec_push(&tail->kept, (buf){0});
    buf *place = &tail->kept.p[tail->end++ % tail->kept.n];
    place->n = 0;
    buf_bytes(place, clustering);
    tail->first += tail->end - tail->first > tail->kept.n;
}

int co_fn last_candidates_list(last_candidates *tail, candidates *from, bytes before,
                               arena *scratch)
{
    int r = 0;
    if (tail->has_been_started && !tail->end)
        r = candidates_rewind(from);
    tail->has_been_started = true;
    for (unsigned i = 0; r >= 0 && !tail->is_listed && (i < STEP_ENTRIES || !tail->end); i++) {
        index_position at;
        r = candidates_next(from, scratch, &at);
        tail->is_listed = r == 0 || (r == 1 && !is_before(at.clustering, before));
        if (r == 1 && !tail->is_listed && read_command_selects(from->q.cmd, at.clustering))
            keep_clustering(tail, at.clustering);
    }
    return r < 0 ? r : 0;
}

bytes last_candidates_take(last_candidates *tail, bytes before, arena *a)
{
    while (tail->end > tail->first) {
        const buf *last = &tail->kept.p[--tail->end % tail->kept.n];
        if (is_before(buf_view(last), before))
            return last->n ? arena_copy(a, buf_view(last)) : BYTES_EMPTY;
    }
    tail->is_listed = !tail->first;
    tail->first = tail->end = 0;
    return BYTES_NULL;
}

void last_candidates_done(last_candidates *tail)
{
    for (size_t i = 0; i < tail->kept.n; i++)
        buf_done(&tail->kept.p[i]);
    vec_done(&tail->kept);
}
