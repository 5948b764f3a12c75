#include "runtime/trace.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"

enum {
    TRACE_MAGIC = 0x54524143,
    ACTIVITY_MAX = 4096,  /* a statement may be megabytes long */
    KEPT_MAX = 128 << 10, /* of one trace: a request may read thousands of partitions */
};

struct trace {
    int magic;
    atomic_uint refs;
    tracer *to;
    uuid session;
    int64_t began_us, began_tick_ns;
    pthread_mutex_t lock; /* guards what follows */
    int64_t last_us;
    size_t kept;
    trace_events events;
};

static void begin_events(trace *t)
{
    t->events = (trace_events){.session = t->session, .began_us = t->began_us};
    arena_init_shared(&t->events.memory, 1024);
}

trace *trace_new(tracer *to, env *e, uuid session)
{
    trace *t = xzalloc(sizeof *t);
    t->magic = TRACE_MAGIC;
    atomic_init(&t->refs, 1);
    t->to = to;
    t->began_us = env_now_us(e) / 1000 * 1000; /* as its row tells it, so that all times agree */
    t->began_tick_ns = env_tick_ns(e);
    t->session = session;
    pthread_mutex_init(&t->lock, NULL);
    begin_events(t);
    return t;
}

trace *trace_ref(trace *t)
{
    if (t)
        atomic_fetch_add(&t->refs, 1);
    return t;
}

trace *trace_unref(trace *t)
{
    if (!t || atomic_fetch_sub(&t->refs, 1) > 1)
        return NULL;
    must_be(t, TRACE_MAGIC);
    if (t->events.n)
        t->to->record(t->to, &t->events);
    else
        arena_done(&t->events.memory);
    pthread_mutex_destroy(&t->lock);
    t->magic = 0;
    free(t);
    return NULL;
}

const uuid *trace_session(const trace *t)
{
    return &t->session;
}

int64_t trace_elapsed_us(const trace *t, env *e)
{
    return (env_tick_ns(e) - t->began_tick_ns) / 1000;
}

void trace_take(trace *t, trace_events *ret)
{
    pthread_mutex_lock(&t->lock);
    *ret = t->events;
    begin_events(t);
    pthread_mutex_unlock(&t->lock);
}

static void trace_keep(trace *t, env *e, const char *activity)
{
    trace_events *all = &t->events;
    int64_t elapsed_us = trace_elapsed_us(t, e), at_us = t->began_us + elapsed_us;
    t->last_us = at_us > t->last_us ? at_us : t->last_us + 1;
    all->p = arena_grow(&all->memory, all->p, all->n, sizeof *all->p);
    all->p[all->n++] =
        (trace_event){t->last_us, elapsed_us, e->worker, arena_strdup(&all->memory, activity)};
}

/* Of UTF-8 that was cut: the last one goes, if it has several bytes. */
static void end_with_character(char *text, size_t n)
{
    while (n && (text[n - 1] & 0xc0) == 0x80)
        n--;
    if (n && text[n - 1] & 0x80)
        n--;
    text[n] = 0;
}

void trace_tell(trace *t, env *e, const char *format, ...)
{
    char activity[ACTIVITY_MAX];
    va_list ap;
    must_be(t, TRACE_MAGIC);
    va_start(ap, format);
    int n = vsnprintf(activity, sizeof activity, format, ap);
    va_end(ap);
    must(n >= 0);
    if (n >= ACTIVITY_MAX)
        end_with_character(activity, ACTIVITY_MAX - 1);
    pthread_mutex_lock(&t->lock);
    bool had_room = t->kept < KEPT_MAX;
    t->kept += sizeof(trace_event) + strlen(activity);
    if (t->kept < KEPT_MAX)
        trace_keep(t, e, activity);
    else if (had_room)
        trace_keep(t, e, "The trace is full; further events are omitted");
    pthread_mutex_unlock(&t->lock);
}
