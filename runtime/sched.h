/* sched.h: who runs next: ready coroutines, timers and end-of-turn hooks of one thread.
 *
 * Every implementation of env has a sched per thread and drives it; what it waits for between
 * two turns (epoll, or the next event of virtual time) is its own affair. A turn is:
 *     now_us is set; sched_fire; sched_run; output leaves
 *
 * Owner:  embeds; sched_done() releases it.
 * Thread: its own.
 * Order:  first in, first out for ready coroutines; timers by deadline, then by age.
 */
#pragma once
#include <stdatomic.h>

#include "base/list.h"
#include "base/vec.h"
#include "runtime/co.h"
#include "runtime/env.h"
#include "runtime/long_work.h"

typedef struct sched_timer {
    int64_t deadline;
    uint64_t age;
    size_t at; /* 1 + index in the heap; 0: not set */
    void (*fn)(struct sched_timer *t);
    void *arg;
} sched_timer;

typedef struct sched {
    int64_t now_us;
    bool ran;                  /* something ran since the hooks did */
    bool stopped;              /* by sched_stop */
    list ready;                /* of co.link */
    list later;                /* yielded: ready when the next turn begins */
    int64_t slice_end_ns;      /* of the one that was resumed last */
    int64_t quantum_end_ns;    /* of the running coroutine, if hurried; 0 until it first asks */
    vec(sched_timer *) timers; /* 4-ary heap */
    uint64_t age;
    list hooks;
    list *next_hook; /* while they run: may be unhooked under our feet */
    co_pool pool;
    sched_timer trim;
    bool trims;       /* gives surplus stacks back after a while */
    co_event changed; /* env_await_change waits for it */
    /* The state of memory_line.c. Any thread reads memory_waiters and is_memory_retry_due. */
    list memory_line;
    _Atomic unsigned memory_waiters;
    atomic_bool is_memory_retry_due;
    sched_timer held_back; /* set while all long work waits for an awaited level */
    long_work long_work;   /* the coroutines that have yielded in a long computation */
} sched;

void sched_init(sched *s, size_t stack_bytes, bool trims);
void sched_done(sched *s);
/* No coroutine, timer or hook runs any more, until sched_abandon. On any stack. */
void sched_stop(sched *s);
/* Forgets every coroutine, timer and hook. */
void sched_abandon(sched *s);

void sched_ready(sched *s, co *c);
/* Sets a timer that is not set; fn runs on the plain stack within sched_fire. */
void sched_timer_set(sched *s, sched_timer *t, int64_t deadline);
void sched_timer_stop(sched *s, sched_timer *t); /* not set: nothing happens */
int64_t sched_next_deadline(const sched *s);     /* NO_DEADLINE: none */

/* What yielded becomes ready. */
void sched_begin(sched *s);
/* Runs the timers that are due. */
void sched_fire(sched *s);
/* Calls each hook once. Not reentrant: a hook must not call it. */
void sched_run_hooks(sched *s);
/* Resumes at most so many ready coroutines, and returns their number. The hooks stay due. */
int sched_run_ready(sched *s, int most);
/* Runs ready coroutines and then the hooks, until nothing is ready or enough was done. */
void sched_run(sched *s);
/* Resumes long computations for one slice of time. Once in a loop iteration, after the others. */
void sched_run_long_work(sched *s, env *e);
/* Whether a long computation has to yield now. */
bool sched_slice_is_over(sched *s, bool hurried, int64_t now_ns);
/* Queues the running coroutine among the long computations that have yielded (long_work.h). It must
 * then suspend. */
void sched_add_long_work(sched *s, co *self, int64_t now_ns);
/* Somebody could run at once. */
bool sched_busy(const sched *s);

/* One coroutine in a co_event's list; lives on its stack. */
typedef struct waiter {
    list link;
    co *co;
    sched *sched;
    sched_timer timer;
    bool signalled;
} waiter;

/* co_signal for implementations, on the plain stack: resumes the first waiter here and now. */
void co_signal_now(co_event *v);
