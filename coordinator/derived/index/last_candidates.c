#include "coordinator/derived/index/last_candidates.h"

#include "runtime/rare_path.h"

enum {
    STEP_ENTRIES = 64, /* they cost about as much as the caller's scan between two steps */
    KEPT_MAX = 4096,
    KEPT_MAX_BYTES = 1 << 20 /* by the size of the first clustering */
};

static bool is_before(bytes clustering, bytes before)
{
    return !before.p || bytes_cmp(clustering, before) < 0;
}

/* The ring grows until it has wrapped around for the first time. */
static void keep(last_candidates *x, bytes clustering)
{
    const bool has_room = x->kept.n < KEPT_MAX && x->kept.n * clustering.n < KEPT_MAX_BYTES &&
                          !(x->kept.n && SURPRISE("a reversed index read keeps few candidates"));
    if (x->end == x->kept.n && has_room)
        vec_push(&x->kept, (buf){0});
    buf *place = &x->kept.p[x->end++ % x->kept.n];
    place->n = 0;
    buf_bytes(place, clustering);
    x->first += x->end - x->first > x->kept.n;
}

int co_fn last_candidates_list(last_candidates *x, candidates *from, bytes before, arena *scratch)
{
    int r = 0;
    if (x->has_been_started && !x->end)
        r = candidates_rewind(from);
    x->has_been_started = true;
    for (unsigned i = 0; r >= 0 && !x->is_listed && (i < STEP_ENTRIES || !x->end); i++) {
        index_position at;
        r = candidates_next(from, scratch, &at);
        x->is_listed = r == 0 || (r == 1 && !is_before(at.clustering, before));
        if (r == 1 && !x->is_listed && read_command_selects(from->q.cmd, at.clustering))
            keep(x, at.clustering);
    }
    return r < 0 ? r : 0;
}

bytes last_candidates_take(last_candidates *x, bytes before, arena *a)
{
    while (x->end > x->first) {
        const buf *last = &x->kept.p[--x->end % x->kept.n];
        if (is_before(buf_view(last), before))
            return last->n ? arena_copy(a, buf_view(last)) : BYTES_EMPTY;
    }
    x->is_listed = !x->first;
    x->first = x->end = 0;
    return BYTES_NULL;
}

void last_candidates_done(last_candidates *x)
{
    for (size_t i = 0; i < x->kept.n; i++)
        buf_done(&x->kept.p[i]);
    vec_done(&x->kept);
}
