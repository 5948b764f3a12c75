#include "coordinator/read/read_queue.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"
#include "coordinator/request/flow.h"
#include "runtime/rare_path.h"
#include "runtime/trace.h"

enum {
    WINDOW_MAX_BYTES = 16 << 20, /* more reads at a time would only delay each other */
    FIRST_USUAL_BYTES = 1 << 20,
    SLOW_PART = 8,     /* of its timeout: a read that runs longer has had too much company */
    USUAL_SAMPLES = 8, /* the length of the moving average */
    SLOTS_MIN = 4,
    STUCK_FACTOR = 8, /* times the usual duration: such a read waits for something else */
    USUAL_MIN_US = 2500,
    FIRST_USUAL_US = 25000,
    KNOWN_LARGE = 2048,
    LONG_REQUEST_BYTES = 1 << 20, /* a request that has read as much, and goes on, is long */
    POLL_US = 2000,               /* other workers and slow clients free memory without a signal */
};

struct read_queue {
    list waiting; /* of read_admission */
    list holders; /* of the slots, the oldest first */
    unsigned slots;
    unsigned running; /* requests that hold a slot */
    unsigned early;   /* those of them that are ADMISSION_EARLY */
    unsigned starved; /* flows that have waiting requests, and no admitted one in a slot */
    struct flow {
        unsigned waiting, admitted;
    } flows[FLOWS];
    size_t usual_bytes;                /* what recent large reads have held at their end */
    int64_t usual_us;                  /* and how long the successful ones have run */
    uint32_t known_large[KNOWN_LARGE]; /* hashes of reads that were too large for their cap */
} __attribute__((aligned(64)));

read_queue *read_queues_new(const env *home)
{
    read_queue *all = xzalloc_apart(home->workers * sizeof *all);
    for (unsigned i = 0; i < home->workers; i++) {
        list_init(&all[i].waiting);
        list_init(&all[i].holders);
        all[i].slots = SLOTS_MIN;
        all[i].usual_us = FIRST_USUAL_US;
        all[i].usual_bytes = FIRST_USUAL_BYTES;
    }
    return all;
}

/* ---- slots ---- */

/* Half of the shared memory is left for the answers that are being sent. */
static size_t window_bytes(const request *rq)
{
    return MIN(rq->account->budget->shared_max / 2 / rq->env->workers, WINDOW_MAX_BYTES);
}

static bool is_starved(const struct flow *f)
{
    return f->waiting && !f->admitted;
}

static void count_in_flow(read_queue *q, const read_admission *t, int waiting, int admitted)
{
    struct flow *f = &q->flows[t->flow];
    q->starved -= is_starved(f);
    f->waiting += (unsigned)waiting;
    f->admitted += (unsigned)admitted;
    q->starved += is_starved(f);
}

static void take_slot(read_queue *q, read_admission *t)
{
    list_push(&q->holders, &t->link);
    q->running++;
    q->early += t->state == ADMISSION_EARLY;
}

static void return_slot(read_queue *q, read_admission *t)
{
    list_remove(&t->link);
    q->running--;
    q->early -= t->state == ADMISSION_EARLY;
    if (t->state != ADMISSION_GRANTED)
        return;
    account_end_promise(t->account);
    count_in_flow(q, t, 0, -1);
}

/* In an overload all reads are slow. One that is far slower than the others waits for a silent
 * replica or a disk, and goes on without its slot. */
static void reclaim_slots(read_queue *q, int64_t now_us)
{
    while (!list_empty(&q->holders)) {
        read_admission *t = container_of(q->holders.next, read_admission, link);
        if (now_us - t->began_us < STUCK_FACTOR * MAX(q->usual_us, USUAL_MIN_US))
            return;
        return_slot(q, t);
    }
}

/* After a large read that has succeeded. The slots follow the memory that such reads take, and grow
 * by one at a time while they end soon. */
static void adapt_slots(read_queue *q, const request *rq, size_t bytes)
{
    const int64_t took_us = env_mono_us(rq->env) - rq->work->admission.began_us;
    const bool was_slow = took_us > rq->work->limit.timeout_us / SLOW_PART;
    const unsigned wanted =
        was_slow ? q->slots - 1 : q->slots + (q->early >= q->slots / 2 || q->running >= q->slots);
    q->usual_bytes = (q->usual_bytes * (USUAL_SAMPLES - 1) + bytes) / USUAL_SAMPLES;
    q->usual_us = (q->usual_us * (USUAL_SAMPLES - 1) + took_us) / USUAL_SAMPLES;
    q->slots = (unsigned)MAX(MIN(wanted, window_bytes(rq) / q->usual_bytes), SLOTS_MIN);
}

/* When a large read that has no slot yet gives up. */
static int64_t give_up_us(const request *rq)
{
    const int64_t deadline = request_wait_deadline(rq);
    return deadline - (deadline - request_begin_wait(rq)) / 4;
}

/* A scan is seldom small, so it may take any free slot. */
static bool may_start_early(const read_queue *q, const request *rq, const read_command *cmd)
{
    return q->running < q->slots && (q->early < q->slots / 2 || !cmd->key.p) &&
           list_empty(&q->waiting) &&
           !atomic_load_explicit(&rq->account->budget->waiting, memory_order_relaxed) &&
           (!rq->work->limit.waited_us || env_mono_us(rq->env) < give_up_us(rq));
}

/* ---- reads that are known to be large ---- */

static uint32_t hash_read(const read_command *cmd)
{
    const clustering_slice first = cmd->n_slices ? cmd->slices[0] : (clustering_slice){0};
    const bytes parts[] = {uuid_bytes(&cmd->table),
                           cmd->key,
                           cmd->from,
                           cmd->to,
                           first.start,
                           first.end,
                           cmd->resume_key,
                           cmd->resume_clustering,
                           cmd->index.value};
    uint64_t hash = cmd->limit;
    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        hash = hash * 31 + (parts[i].n ? hash_fast(parts[i]) : 0);
    return (uint32_t)hash | 1;
}

static uint32_t *place_of(read_queue *q, uint32_t hash)
{
    return &q->known_large[hash / 2 % KNOWN_LARGE];
}

/* In an overload, the capped attempts of reads that will give up would take most of the time. */
static bool is_known_large(read_queue *q, const read_command *cmd)
{
    const uint32_t hash = hash_read(cmd);
    return *place_of(q, hash) == hash;
}

/* ---- the queue ---- */

static void set_lacks_memory(read_admission *t, bool lacks)
{
    if (t->lacks_memory != lacks)
        account_count_waiter(t->account, lacks ? 1 : -1);
    t->lacks_memory = lacks;
}

static read_admission *first_waiter(const read_queue *q)
{
    return list_empty(&q->waiting) ? NULL : container_of(q->waiting.next, read_admission, link);
}

/* Wakes the request, and its successor if that has to take over the polling. */
static void dequeue(read_queue *q, env *e, read_admission *t, admission_state next)
{
    const bool was_first = first_waiter(q) == t;
    list_remove(&t->link);
    set_lacks_memory(t, false);
    count_in_flow(q, t, -1, next == ADMISSION_GRANTED);
    t->state = next;
    t->began_us = env_mono_us(e);
    if (next == ADMISSION_GRANTED)
        take_slot(q, t);
    co_signal(e, &t->changed);
    if (was_first && first_waiter(q))
        co_signal(e, &first_waiter(q)->changed);
}

/* Gives the free slots to the first requests whose memory is available. A flow that has no slot
 * gets one more. */
static void admit_waiters(read_queue *q, env *e)
{
    reclaim_slots(q, env_mono_us(e));
    for (list *l = q->waiting.next; l != &q->waiting && (q->running < q->slots || q->starved);) {
        read_admission *t = container_of(l, read_admission, link);
        memory_account *a = t->account;
        l = l->next;
        if (q->running >= q->slots && q->flows[t->flow].admitted)
            continue;
        const bool has_share =
            account_fits(a, t->bytes) || !a->budget->reserve_taken || a->has_reserve;
        set_lacks_memory(t, !has_share || !account_promise(a, t->bytes));
        if (!has_share)
            continue;
        if (t->lacks_memory)
            break; /* the process is at its ceiling, which holds for the others too */
        dequeue(q, e, t, ADMISSION_GRANTED);
    }
}

/* A few very large reads must not make every other one wait for as much memory. The holder of the
 * budget's reserve does not wait for a slot, because the reads in the slots may be waiting for it.
 */
static void enqueue(read_queue *q, const request *rq, read_admission *t)
{
    memory_account *a = rq->account;
    const size_t held = a->held, most = a->budget->request_max;
    const size_t usual = MIN(q->usual_bytes, window_bytes(rq) / SLOTS_MIN);
    const size_t goal = MIN(MAX(a->wanted, held + usual), most);
    t->bytes = goal > held ? goal - held : 0;
    t->account = a;
    t->state = ADMISSION_WAITING;
    account_set_cap(a, 0);
    co_event_init(&t->changed);
    list_push(&q->waiting, &t->link);
    count_in_flow(q, t, 1, 0);
    if (a->has_reserve)
        dequeue(q, rq->env, t, ADMISSION_GRANTED);
    admit_waiters(q, rq->env);
}

static void co_fn await_slot(read_queue *q, const request *rq, read_admission *t)
{
    env *e = rq->env;
    const int64_t mark_us = request_begin_wait(rq), until_us = give_up_us(rq);
    while (t->state == ADMISSION_WAITING && env_mono_us(e) < until_us) {
        const bool polls = first_waiter(q) == t;
        co_wait(e, &t->changed, polls ? MIN(until_us, env_mono_us(e) + POLL_US) : until_us);
        if (polls)
            admit_waiters(q, e);
    }
    if (t->state == ADMISSION_WAITING)
        dequeue(q, e, t, ADMISSION_EXPIRED);
    request_end_wait(rq, mark_us);
}

int co_fn read_queue_wait(coordinator *c, const request *rq, const read_request *asked)
{
    read_queue *q = &c->read_queues[rq->env->worker];
    read_admission *t = &rq->work->admission;
    if (t->state == ADMISSION_EARLY || t->state == ADMISSION_GRANTED)
        return request_reserve_refused(rq);
    *rq->err = (err_info){0};
    t->hash = hash_read(asked->command);
    *place_of(q, t->hash) = t->hash;
    REACHED("a large read asks for admission");
    TRACE(rq, "Waiting for the admission of a large read");
    if (env_mono_us(rq->env) >= give_up_us(rq)) {
        request_end_wait(rq, request_begin_wait(rq)); /* its earlier wait counts as a delay */
        return ERR_TIMEOUT;
    }
    if (t->state == ADMISSION_CAPPED) {
        t->flow = (uint8_t)flow_of(&asked->command->table, asked->cl,
                                   t->read_bytes >= LONG_REQUEST_BYTES);
        enqueue(q, rq, t);
    }
    await_slot(q, rq, t);
    return t->state == ADMISSION_GRANTED ? 0 : ERR_TIMEOUT;
}

/* ---- a request's reads ---- */

int co_fn read_queue_enter(coordinator *c, const request *rq, const read_request *asked)
{
    const read_command *cmd = asked->command;
    read_queue *q = &c->read_queues[rq->env->worker];
    read_admission *t = &rq->work->admission;
    memory_account *a = rq->account;
    if (t->readers++ == 0) {
        if (t->state == ADMISSION_GRANTED) /* the next page has its own time to wait */
            rq->work->limit.waited_us = 0;
        const bool is_early =
            may_start_early(q, rq, cmd) && !SURPRISE("a read starts without a slot");
        t->state = is_early ? ADMISSION_EARLY : ADMISSION_CAPPED;
        t->held_before = a->held;
        t->began_us = env_mono_us(rq->env);
        if (is_early)
            take_slot(q, t);
    }
    if (t->state != ADMISSION_CAPPED)
        return 0;
    if (q->running > q->early && is_known_large(q, cmd)) {
        a->wanted = 0;
        return read_queue_wait(c, rq, asked);
    }
    account_set_cap(a, MAX(a->cap, a->held) + ACCOUNT_SMALL_READ);
    return 0;
}

void read_queue_leave(coordinator *c, const request *rq)
{
    read_queue *q = &c->read_queues[rq->env->worker];
    read_admission *t = &rq->work->admission;
    memory_account *a = rq->account;
    if (--t->readers)
        return;
    if (t->state != ADMISSION_EARLY && t->state != ADMISSION_GRANTED) {
        account_set_cap(a, 0);
        return;
    }
    const bool is_large = a->held > t->held_before + ACCOUNT_SMALL_READ;
    if (is_large && !rq->err->code)
        adapt_slots(q, rq, a->held - t->held_before);
    if (!is_large && !rq->err->code && t->state == ADMISSION_GRANTED)
        *place_of(q, t->hash) = 0;
    if (!list_empty(&t->link))
        return_slot(q, t);
    if (is_large)
        t->read_bytes += a->held - t->held_before;
    if (!list_empty(&q->waiting))
        admit_waiters(q, rq->env);
}
