#include "tools/stress/pauses.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/vec.h"

enum {
    SLEEP_US = 250,
    LATE_US = 100,    /* less is how long it takes to wake */
    SETTLED_US = 2000 /* until then every watcher has told of a pause */
};

/* ---- what is known ---- */

void pause_log_add(pause_log *l, standstill p)
{
    for (; l->n && p.from_us <= l->p[l->n - 1].until_us; l->n--) {
        p.from_us = MIN(p.from_us, l->p[l->n - 1].from_us);
        p.until_us = MAX(p.until_us, l->p[l->n - 1].until_us);
    }
    if (l->n == PAUSE_LOG)
        memmove(l->p, l->p + 1, --l->n * sizeof *l->p);
    l->p[l->n++] = p;
}

int64_t pause_log_explain(const pause_log *l, int64_t due_us, int64_t end_us)
{
    int64_t sum = 0;
    for (unsigned i = 0; i < l->n; i++) {
        int64_t until = MIN(l->p[i].until_us, end_us), length = until - l->p[i].from_us;
        if (length > 0)
            sum += MAX(0, length + MIN(until - due_us, length)) / 2;
    }
    return MIN(sum, end_us - due_us);
}

/* ---- who watches ---- */

typedef struct watcher {
    pauses *all;
    unsigned core;
    pthread_t thread;
} watcher;

typedef struct answer {
    int64_t due_us, end_us;
} answer;

struct pauses {
    vec(answer) slow; /* to be judged when the watchers have told */
    histogram latency;
    pthread_mutex_t lock; /* of what follows */
    pause_log log;
    int64_t longest_us;
    atomic_bool ends;
    unsigned n;
    watcher watchers[];
};

static void note(pauses *p, standstill late)
{
    pthread_mutex_lock(&p->lock);
    pause_log_add(&p->log, late);
    p->longest_us = MAX(p->longest_us, late.until_us - late.from_us);
    pthread_mutex_unlock(&p->lock);
}

static void *watch(void *arg)
{
    watcher *w = arg;
    cpu_set_t core;
    CPU_ZERO(&core);
    CPU_SET(w->core, &core);
    sched_setaffinity(0, sizeof core, &core); /* refused: then it watches some other core */
    while (!w->all->ends) {
        int64_t due = clock_mono_us() + SLEEP_US;
        nanosleep(&(struct timespec){.tv_nsec = SLEEP_US * 1000}, NULL);
        int64_t woke = clock_mono_us();
        if (woke - due > LATE_US)
            note(w->all, (standstill){due, woke});
    }
    return NULL;
}

static int start(watcher *w)
{
    pthread_attr_t attr;
    pthread_attr_init(&attr);
    pthread_attr_setinheritsched(&attr, PTHREAD_EXPLICIT_SCHED);
    pthread_attr_setschedpolicy(&attr, SCHED_FIFO);
    struct sched_param highest = {.sched_priority = sched_get_priority_max(SCHED_FIFO)};
    pthread_attr_setschedparam(&attr, &highest);
    int r = pthread_create(&w->thread, &attr, watch, w);
    pthread_attr_destroy(&attr);
    return r;
}

pauses *pauses_watch(void)
{
    unsigned cores = (unsigned)sysconf(_SC_NPROCESSORS_ONLN);
    pauses *p = xzalloc(sizeof *p + cores * sizeof *p->watchers);
    pthread_mutex_init(&p->lock, NULL);
    for (; p->n < cores; p->n++) {
        p->watchers[p->n] = (watcher){.all = p, .core = p->n};
        int r = start(&p->watchers[p->n]);
        if (r != 0) {
            pauses_free(p);
            errno = r;
            return NULL;
        }
    }
    return p;
}

static void judge(pauses *p, int64_t until_us)
{
    size_t n = 0;
    pthread_mutex_lock(&p->lock);
    for (; n < p->slow.n && p->slow.p[n].end_us <= until_us; n++) {
        answer a = p->slow.p[n];
        int64_t explained = pause_log_explain(&p->log, a.due_us, a.end_us);
        histogram_record(&p->latency, (uint64_t)(a.end_us - a.due_us - explained));
    }
    pthread_mutex_unlock(&p->lock);
    p->slow.n -= n;
    memmove(p->slow.p, p->slow.p + n, p->slow.n * sizeof *p->slow.p);
}

void pauses_record(pauses *p, int64_t due_us, int64_t now_us)
{
    if (now_us - due_us < LATE_US)
        histogram_record(&p->latency, (uint64_t)(now_us - due_us));
    else
        vec_push(&p->slow, (answer){due_us, now_us});
    if (p->slow.n && p->slow.p[0].end_us <= now_us - 2 * SETTLED_US)
        judge(p, now_us - SETTLED_US);
}

const histogram *pauses_server_latency(pauses *p)
{
    nanosleep(&(struct timespec){.tv_nsec = SETTLED_US * 1000}, NULL);
    judge(p, INT64_MAX);
    return &p->latency;
}

int64_t pauses_longest_us(pauses *p)
{
    pthread_mutex_lock(&p->lock);
    int64_t us = p->longest_us;
    pthread_mutex_unlock(&p->lock);
    return us;
}

pauses *pauses_free(pauses *p)
{
    if (!p)
        return NULL;
    p->ends = true;
    for (unsigned i = 0; i < p->n; i++)
        pthread_join(p->watchers[i].thread, NULL);
    pthread_mutex_destroy(&p->lock);
    vec_done(&p->slow);
    free(p);
    return NULL;
}
