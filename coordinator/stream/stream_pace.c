/* How fast a node streams: within the configured limits, and behind the requests that it serves.
 *
 * A node without requests handles large pages, many at once. While it has requests, it handles one
 * small page at a time in each direction, so that none of them waits long for its worker. After a
 * page that met a request it pauses for a multiple of that page's time, which grows with the load
 * on the core and the disk.
 */
#include "coordinator/cluster/versions.h"
#include "coordinator/stream/stream_internal.h"
#include "runtime/rare_path.h"

enum {
    PAGE_BYTES = 512 << 10,
    YIELDING_PAGE_BYTES = 128 << 10,
    PAGE_BYTES_MIN = 16 << 10,
    PAGE_US = 2000000,  /* a low limit makes pages small enough to send in this time */
    YIELD_US = 1000000, /* after a request */
    PAUSE_FACTOR = 4,
    PAUSE_MAX_US = 20000,
    WINDOW_BYTES = 256 << 20,
    WINDOW_S = 4,     /* a limit makes windows small enough to send in this time */
    WINDOWS_MAX = 16, /* of what a job has left; large tables get larger files, not more */
};

/* ---- limits ---- */

void coordinator_limit_streams(coordinator *c, stream_limit which, uint64_t bytes_per_s)
{
    atomic_store_explicit(&c->streams->limits[which].bytes_per_s, bytes_per_s,
                          memory_order_relaxed);
}

uint64_t coordinator_stream_limit(const coordinator *c, stream_limit which)
{
    return atomic_load_explicit(&c->streams->limits[which].bytes_per_s, memory_order_relaxed);
}

/* Charges the bytes to a limit, and returns when they may be sent. */
static int64_t reserve(coordinator *c, stream_limit which, size_t bytes, int64_t now_us)
{
    uint64_t rate = coordinator_stream_limit(c, which);
    int64_t *next = &c->streams->limits[which].next_us, at;
    if (!rate)
        return now_us;
    pthread_mutex_lock(&c->streams->lock);
    at = *next > now_us ? *next : now_us;
    *next = at + (int64_t)(bytes * 1000000 / rate);
    pthread_mutex_unlock(&c->streams->lock);
    return at;
}

static bool is_in_other_dc(coordinator *c, const env *e, const char *peer)
{
    const ring *r = current_ring(c, e);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (!strcmp(r->endpoints[i].address, peer))
            return strcmp(r->endpoints[i].dc, r->endpoints[r->local].dc) != 0;
    return false;
}

void co_fn stream_throttle(coordinator *c, env *e, const char *peer, size_t bytes)
{
    int64_t now = env_mono_us(e), at = reserve(c, STREAM_LIMIT_ALL, bytes, now);
    if (is_in_other_dc(c, e, peer)) {
        int64_t other_dc_at = reserve(c, STREAM_LIMIT_OTHER_DCS, bytes, now);
        at = other_dc_at > at ? other_dc_at : at;
    }
    messaging_sleep_until(c->messaging, e, at);
}

/* The bytes that the limits let through in so many seconds, up to `most`. */
static uint64_t within_limits(const coordinator *c, double seconds, uint64_t most)
{
    for (stream_limit i = 0; i < STREAM_LIMITS; i++) {
        double allowed = (double)coordinator_stream_limit(c, i) * seconds;
        if (allowed > 0 && allowed < (double)most)
            most = (uint64_t)allowed;
    }
    return most;
}

uint64_t stream_window_bytes(const coordinator *c, uint64_t left_bytes)
{
    if (SURPRISE("a stream window is small"))
        return SURPRISE_BYTES;
    uint64_t usual = within_limits(c, WINDOW_S, WINDOW_BYTES);
    return usual > left_bytes / WINDOWS_MAX ? usual : left_bytes / WINDOWS_MAX;
}

uint32_t stream_wanted_bytes(bool yields)
{
    return yields ? YIELDING_PAGE_BYTES : PAGE_BYTES;
}

uint32_t stream_page_bytes(const coordinator *c, const stream_turn *t, uint32_t wanted)
{
    if (SURPRISE("a stream page is small"))
        return SURPRISE_BYTES;
    uint32_t most = stream_wanted_bytes(t->yields);
    uint64_t n = within_limits(c, PAGE_US / 1e6 / STREAM_LANES, wanted < most ? wanted : most);
    return n < PAGE_BYTES_MIN ? PAGE_BYTES_MIN : (uint32_t)n;
}

/* ---- yielding to requests ---- */

void streams_note_request(coordinator *c)
{
    coordinator_note_request(c);
}

/* A request that has come since the last look counts as of that look, so that a stream which
 * begins on an idle node does not yield to a request of long ago. */
static void look_for_requests(coordinator *c)
{
    streams *s = c->streams;
    if (atomic_exchange_explicit(&c->requested, false, memory_order_relaxed)) {
        s->yield_until_us = s->looked_us + YIELD_US;
        for (stream_direction d = 0; d < STREAM_DIRECTIONS; d++)
            s->pacers[d].met_request = true;
    }
    s->looked_us = env_mono_us(c->home);
}

bool stream_yields(coordinator *c)
{
    look_for_requests(c);
    return env_mono_us(c->home) < c->streams->yield_until_us;
}

static void co_fn begin_turn(void *arg)
{
    stream_turn *t = arg;
    coordinator *c = t->c;
    stream_pacer *p = &c->streams->pacers[t->direction];
    t->yields = stream_yields(c);
    if (!t->yields)
        return;
    REACHED("a stream yields to requests");
    co_lock(c->home, &p->turn);
    if (p->next_us > env_mono_us(c->home))
        env_sleep_until(c->home, p->next_us);
    t->began_us = env_mono_us(c->home);
}

static void end_turn(void *arg)
{
    stream_turn *t = arg;
    coordinator *c = t->c;
    stream_pacer *p = &c->streams->pacers[t->direction];
    int64_t now = env_mono_us(c->home), pause = PAUSE_FACTOR * (now - t->began_us);
    look_for_requests(c);
    if (p->met_request)
        p->next_us = now + (pause < PAUSE_MAX_US ? pause : PAUSE_MAX_US);
    p->met_request = false;
    co_unlock(c->home, &p->turn);
}

stream_turn co_fn stream_begin_turn(coordinator *c, stream_direction d)
{
    stream_turn t = {.c = c, .direction = d};
    env_call(env_here(), c->home, begin_turn, &t);
    return t;
}

void co_fn stream_end_turn(stream_turn *t)
{
    if (t->yields)
        env_call(env_here(), t->c->home, end_turn, t);
}
