/* Work on other coroutines and threads that the caller waits for. Its arenas are charged to the
 * caller's account. */
#include "base/must.h"
#include "runtime/env_ops.h"

typedef struct work {
    void (*fn)(void *arg);
    void *arg;
    memory_account *account;
} work;

static void co_fn work_run(void *arg)
{
    work *w = arg;
    memory_account *outer = account_enter(w->account);
    w->fn(w->arg);
    account_enter(outer);
}

void co_fn env_offload(env *e, env_pool pool, void (*fn)(void *arg), void *arg)
{
    must(co_self() != NULL);
    e->ops->offload(e, pool, work_run, &(work){fn, arg, account_running});
}

typedef struct call {
    env *from;
    work work;
    bool done;
    co_event back;
} call;

static void call_return(void *arg)
{
    call *c = arg;
    c->done = true;
    co_signal(c->from, &c->back);
}

static void co_fn call_run(void *arg)
{
    call *c = arg;
    work_run(&c->work);
    env_run_hooks(env_here());
    env_post(c->from, call_return, c);
}

void co_fn env_call(env *from, env *to, void (*fn)(void *arg), void *arg)
{
    call c = {.from = from, .work = {fn, arg, account_running}};
    co_event_init(&c.back);
    env_post(to, call_run, &c);
    while (!c.done)
        co_wait(from, &c.back, NO_DEADLINE);
}

typedef struct job {
    env_job *fn;
    void *arg;
    int result;
    err_info err;
} job;

static void co_fn job_run(void *arg)
{
    job *j = arg;
    j->result = j->fn(j->arg, &j->err);
}

static int job_result(const job *j, err_info *err)
{
    if (j->result < 0 && err)
        *err = j->err;
    return j->result;
}

int co_fn env_offload_job(env *e, env_pool pool, env_job *fn, void *arg, err_info *err)
{
    job j = {fn, arg};
    env_offload(e, pool, job_run, &j);
    return job_result(&j, err);
}

int co_fn env_call_job(env *from, env *to, env_job *fn, void *arg, err_info *err)
{
    job j = {fn, arg};
    env_call(from, to, job_run, &j);
    return job_result(&j, err);
}

typedef struct crowd {
    void (*fn)(void *arg, unsigned i);
    void *arg;
    env *env;
    memory_account *account;
    unsigned next, running;
    co_event ended;
} crowd;

static void co_fn crowd_run(void *arg)
{
    crowd *c = arg;
    account_enter(c->account);
    c->fn(c->arg, c->next++);
    c->running--;
    co_signal(c->env, &c->ended);
}

void co_fn env_each(env *e, unsigned n, unsigned at_once, void (*fn)(void *arg, unsigned i),
                    void *arg)
{
    crowd c = {.fn = fn, .arg = arg, .env = e, .account = account_running};
    co_event_init(&c.ended);
    while (c.next < n || c.running) {
        if (c.next < n && c.running < at_once) {
            c.running++;
            env_spawn(e, crowd_run, &c); /* runs at once, so takes the next */
        } else {
            co_wait(e, &c.ended, NO_DEADLINE);
        }
    }
}
