/* space.c: see space.h. */
#include "storage/flush/space.h"

#include <limits.h>
#include <sys/param.h>

#include "runtime/rare_path.h"
#include "storage/files/spare.h"
#include "storage/flush/flush_internal.h"
#include "storage/log/commitlog.h"

#define RESERVE_OF_DATA 0.03
#define RESERVE_MOST 0.15 /* of the disk; no space is held back for a larger SSTable */
enum {
    RESERVE_LEAST_BYTES = 5 << 19,
    MARGIN_BYTES = 1 << 20, /* for the manifest, directories and small segments of the log */
    TRANSIENT_PARTS =
        3, /* the memtables may take one such part of the slack, and the log another */
    TRANSIENT_LEAST_BYTES = 128 << 10,
    STEP_LEAST_BYTES = 16 << 10, /* of the memtables, between two measurements */
    SMALL_WRITE_BYTES = 512,
    PATIENCE_US = 5000000,
    BRIEF_US = 10000000, /* a shortage, such as that until replaced SSTables are removed */
    POLL_US = 10000,
};

struct space {
    space_claims_fn *claims;
    space_figures now;
    co_event worse;
    bool has_logged;        /* that writes are refused */
    int64_t brief_until_us; /* BRIEF_US after a flush would last have left space for deletions */
    /* For any thread. */
    atomic_int admitted;
    atomic_bool has_given_up;
    atomic_bool deletions_may_fit; /* after a flush or a brief shortage */
    _Atomic uint64_t reserve;
    _Atomic uint64_t measure_at;      /* the allocated_bytes at which the figures are out of date */
    _Atomic uint64_t full_at;         /* those beyond which a flush might not fit */
    _Atomic uint64_t reserve_full_at; /* the same for requests that may use the reserve */
    _Atomic uint64_t booked;          /* by admitted writes that have not ended */
};

struct space *space_new(space_claims_fn *claims)
{
    struct space *x = xzalloc(sizeof *x);
    x->claims = claims;
    x->measure_at = UINT64_MAX;
    x->full_at = x->reserve_full_at = UINT64_MAX;
    co_event_init(&x->worse);
    return x;
}

struct space *space_free(struct space *x)
{
    free(x);
    return NULL;
}

const space_figures *space_get(const storage *s)
{
    return &s->space->now;
}

double space_slack_share_after(const storage *s, uint64_t growth)
{
    const space_figures *f = space_get(s);
    const double slack = (double)f->slack - (double)growth;
    return f->is_known ? slack / (double)(f->data + f->free + f->log + 1) : 1;
}

double space_slack_share(const storage *s)
{
    return space_slack_share_after(s, 0);
}

/* ---- measuring ---- */

static uint64_t allocated_bytes(const storage *s)
{
    return pressure_allocated(&s->flushing->pressure);
}

bool space_is_on_data_disk(const storage *s, const char *directory)
{
    file_id data, other;
    return env_file_id(s->env, s->o.data_dir, &data, NULL) == 0 &&
           env_file_id(s->env, directory, &other, NULL) == 0 && data.device == other.device;
}

/* The reserve without regard to large SSTables. */
static uint64_t base_reserve(const storage *s, uint64_t data)
{
    return s->o.reserve_bytes == RESERVE_AUTO
               ? MAX(RESERVE_LEAST_BYTES, MARGIN_BYTES + (uint64_t)((double)data * RESERVE_OF_DATA))
               : s->o.reserve_bytes;
}

/* Sets `data` and `reserve`. */
static void measure_files(storage *s, space_figures *f)
{
    uint64_t largest = 0;
    const double most = RESERVE_MOST * (double)(space_get(s)->data + f->free);
    for (storage_table *t = NULL; (t = table_next(s, t));)
        for (unsigned i = 0; i < t->version->n_sstables; i++) {
            const uint64_t size = sstable_disk_bytes(t->version->sstables[i]);
            f->data += size;
            largest = size > largest && (double)size <= most ? size : largest;
        }
    f->reserve = base_reserve(s, f->data);
    if (s->o.reserve_bytes == RESERVE_AUTO)
        f->reserve = MAX(f->reserve, largest + largest / 16 + MARGIN_BYTES);
}

static uint64_t transient_bytes(int64_t slack)
{
    return (uint64_t)MAX(slack / TRANSIENT_PARTS, TRANSIENT_LEAST_BYTES);
}

uint64_t space_flush_bytes(const storage *s)
{
    return transient_bytes(space_get(s)->slack);
}

/* Returns how much of the log is on the data disk and will go with the next flushes. What waits for
 * its archiving may stay. */
static uint64_t limit_log(storage *s, space_figures *f)
{
    const uint64_t bytes = commitlog_bytes(s->log);
    uint64_t elsewhere;
    if (!space_is_on_data_disk(s, s->o.commitlog_dir)) {
        if (s->o.reserve_bytes && env_free_space(s->env, s->o.commitlog_dir, &elsewhere, NULL) == 0)
            commitlog_set_limit(s->log, MAX(elsewhere / 2 + bytes / 2, TRANSIENT_LEAST_BYTES));
        return 0;
    }
    f->log = bytes;
    const uint64_t limit = transient_bytes((int64_t)(f->free + bytes) - (int64_t)f->reserve);
    if (s->o.reserve_bytes)
        commitlog_set_limit(s->log, limit);
    return MIN(bytes, limit);
}

/* left: what the flushes and the running compactions will leave of the free space. Only deletions
 * may take the room for the rewrite of a large SSTable, because they also make that smaller. */
static write_priority lowest_admitted(const storage *s, const space_figures *f, int64_t left)
{
    const int64_t base = (int64_t)base_reserve(s, f->data);
    /* Once writes wait, the node does not begin again for the sake of a few, or the others would
     * wait through many flushes. */
    const int64_t margin = s->space->admitted ? base / 16 : 0;
    return left >= (int64_t)f->reserve + margin     ? PRIORITY_DATA
           : left >= (int64_t)f->reserve - base / 4 ? PRIORITY_TRANSIENT
           : left >= base / 2                       ? PRIORITY_DELETION
                                                    : PRIORITY_ESSENTIAL;
}

/* Decides which writes are admitted, and how much beyond the `allocated` bytes that f includes. */
static void set_limits(storage *s, space_figures *f, uint64_t allocated, int64_t left)
{
    struct space *x = s->space;
    f->admitted = lowest_admitted(s, f, left);
    const uint64_t largest = s->o.segment_bytes / 2; /* of a write */
    const int64_t usable = left - (int64_t)base_reserve(s, f->data) / 2;
    const int64_t next = f->admitted ? usable : left - (int64_t)f->reserve;
    const uint64_t fits = (uint64_t)MAX(usable, 0) / 2; /* once in the log, once in an SSTable */
    x->admitted = f->admitted;
    x->reserve = f->reserve;
    if (f->free + f->log > base_reserve(s, f->data) / 2)
        x->brief_until_us = env_mono_us(s->env) + BRIEF_US;
    x->deletions_may_fit = env_mono_us(s->env) < x->brief_until_us;
    x->measure_at = allocated + (uint64_t)MAX(next / 8, STEP_LEAST_BYTES);
    x->full_at = allocated + MAX(fits, 2 * STEP_LEAST_BYTES);
    x->reserve_full_at =
        allocated + (uint64_t)MAX(left - (int64_t)base_reserve(s, f->data) / 4, 0) / 2;
    if (!f->admitted && x->has_logged)
        log_info(s->env->log, "The data disk has space again; accepting writes");
    if (!f->admitted) {
        x->has_logged = false;
        x->has_given_up = false;
    }
    const bool takes_any_write = !f->admitted && x->measure_at + largest <= x->full_at;
    gate_limit(s, takes_any_write ? x->measure_at : 0, transient_bytes(f->slack));
}

static int urgency(const storage *s)
{
    const double share = space_slack_share(s);
    return (share < SPACE_TIGHT) + (share < SPACE_PRESSED) + !!space_get(s)->admitted;
}

const space_figures *space_measure(storage *s)
{
    must_be_home(s);
    struct space *x = s->space;
    const int before = urgency(s);
    const space_claims claims = x->claims(s);
    /* Read before the free space, so that what a flush writes in between is not overlooked. */
    const uint64_t allocated = allocated_bytes(s), unflushed = pressure_unwritten_bytes(s);
    space_figures f = {0};
    uint64_t there;
    if (s->log && env_free_space(s->env, s->o.data_dir, &there, NULL) == 0) {
        there = MIN(there, UINT64_C(1) << 60);
        f = (space_figures){.free = there + spare_bytes(s) + claims.written, .is_known = true};
        measure_files(s, &f);
        if (there < 2 * f.reserve)
            spare_give_up(s);
        f.unflushed = unflushed;
        f.slack = (int64_t)(f.free + limit_log(s, &f)) - (int64_t)f.reserve;
    }
    const uint64_t beyond = claims.reserved > f.reserve ? claims.reserved - f.reserve : 0;
    /* The log may not have written the latest rows yet. */
    const uint64_t unlogged = f.log && f.unflushed > f.log ? f.unflushed - f.log : 0;
    if (f.is_known && s->o.reserve_bytes)
        set_limits(s, &f, allocated, (int64_t)f.free - (int64_t)(f.unflushed + unlogged + beyond));
    else if (s->log && s->o.reserve_bytes) {
        x->admitted = PRIORITY_DATA;
        x->measure_at = UINT64_MAX;
        x->full_at = x->reserve_full_at = UINT64_MAX;
        gate_limit(s, UINT64_MAX, UINT64_MAX);
    }
    f.openings = x->now.openings + !f.admitted;
    x->now = f;
    if (urgency(s) > before)
        space_wake(s);
    return &x->now;
}

/* A disk that is mostly empty has small shards, and is not worth a large file. */
void co_fn space_keep_spare(storage *s)
{
    const space_figures *f = space_measure(s);
    const uint64_t wanted = f->data > f->free / 8 ? base_reserve(s, f->data) : 0;
    if (f->is_known && f->free > 3 * f->reserve + wanted)
        spare_keep(s, wanted);
}

bool co_fn space_sleep(storage *s, int64_t deadline)
{
    return background_wait_for(&s->tasks, &s->space->worse, deadline);
}

void space_wake(storage *s)
{
    co_signal(s->env, &s->space->worse);
}

/* ---- refusing ---- */

bool space_has_given_up(const storage *s)
{
    return s->space->has_given_up;
}

bool space_is_awaited(const storage *s)
{
    return s->space->admitted && !s->space->has_given_up;
}

void space_give_up(storage *s)
{
    struct space *x = s->space;
    x->has_given_up = x->admitted;
    if (!x->admitted || x->has_logged)
        return;
    x->has_logged = true;
    REACHED("writes are refused to keep the reserve");
    log_error(s->env->log,
              "No space left in %s beyond its reserve of %llu bytes: writes are refused, but "
              "deletions still work. nodetool diagnose says what frees how much",
              s->o.data_dir, (unsigned long long)s->space->reserve);
}

void space_try_again(storage *s)
{
    s->space->has_given_up = false;
    s->space->now.openings++;
    space_wake(s);
}

static int refuse(const storage *s, err_info *err)
{
    return err_set(err, ERR_NO_SPACE,
                   "no space left in %s: writes are refused. The rest is reserved for %sTRUNCATE, "
                   "DROP, cleanup and compaction",
                   s->o.data_dir, s->space->admitted <= PRIORITY_DELETION ? "deletions, " : "");
}

static bool is_derived(const storage_table *t, const mutation *m)
{
    return m->joined || (t && t->is_change_log);
}

/* The rows of views and change logs follow the write that they come with. Those of a view's build
 * or a repair come alone. A Paxos commit has the priority of its proposal, so that a replica does
 * not accept what it cannot commit. */
write_priority space_priority_of(storage *s, const mutation *const *ms, size_t n)
{
    write_priority least[2] = {PRIORITY_ESSENTIAL, PRIORITY_ESSENTIAL}; /* [is_derived] */
    bool has_origin = false, is_commit = false;
    for (size_t i = 0; i < n; i++) {
        const storage_table *t = table_find(s, &ms[i]->table);
        write_priority p = t ? t->priority : PRIORITY_DATA;
        is_commit |= p == PRIORITY_TRANSIENT && !ms[i]->joined;
        if (p < PRIORITY_DELETION && mutation_only_deletes(ms[i]))
            p = PRIORITY_DELETION;
        const bool derived = is_derived(t, ms[i]);
        least[derived] = MIN(least[derived], p);
        has_origin |= !derived;
    }
    if (is_commit)
        least[false] = MAX(least[false], PRIORITY_TRANSIENT);
    return has_origin ? MIN(least[false], MAX(least[true], PRIORITY_DELETION)) : least[true];
}

static void measure_if_due(void *arg)
{
    storage *s = arg;
    if (allocated_bytes(s) > s->space->measure_at)
        space_measure(s);
}

/* Returns the bytes that it has booked, or -1 if the write must wait. Even a request that may use
 * the reserve leaves a quarter of it for flushes. Its deletions and small writes have no limit:
 * those that prune the Paxos state must pass, and only their size tells them from the others. */
static int book(storage *s, const request *rq, const mutation *const *ms, size_t n)
{
    struct space *x = s->space;
    const write_priority priority = space_priority_of(s, ms, n);
    if (priority >= (rq->may_use_reserve ? PRIORITY_DELETION : PRIORITY_ESSENTIAL))
        return 0;
    if (!rq->may_use_reserve && (int)priority < x->admitted)
        return -1;
    const uint64_t full_at = rq->may_use_reserve ? x->reserve_full_at : x->full_at;
    uint64_t bytes = 0;
    for (size_t i = 0; i < n; i++)
        bytes = MIN(bytes + mutation_size(ms[i]), INT_MAX);
    if (rq->may_use_reserve && bytes <= n * SMALL_WRITE_BYTES)
        return 0;
    if (atomic_fetch_add(&x->booked, bytes) + bytes + allocated_bytes(s) <= full_at)
        return (int)bytes;
    x->booked -= bytes;
    return -1;
}

void space_release(storage *s, int booked)
{
    s->space->booked -= (uint64_t)booked;
}

/* Nothing suspends between the last look at the figures and the write, so writes that have waited
 * together do not all pass by the same figures. */
int co_fn space_admit(storage *s, const request *rq, const mutation *const *ms, size_t n,
                      int64_t since_us)
{
    const struct space *x = s->space;
    for (;;) {
        while (allocated_bytes(s) > x->measure_at)
            env_call(rq->env, s->env, measure_if_due, s);
        const int booked = book(s, rq, ms, n);
        if (booked >= 0)
            return booked;
        const int64_t waited_us = env_mono_us(rq->env) - since_us;
        const bool is_worth_waiting =
            waited_us < PATIENCE_US &&
            (rq->may_use_reserve ||
             (x->deletions_may_fit && space_priority_of(s, ms, n) == PRIORITY_DELETION));
        if ((x->has_given_up && !is_worth_waiting) || background_is_stopping(&s->tasks))
            return refuse(s, rq->err);
        if (rq->has_fallback)
            return err_set(rq->err, ERR_REFUSED, "writes wait for space in %s", s->o.data_dir);
        if (waited_us >= PATIENCE_US)
            return err_set(rq->err, ERR_OVERLOADED,
                           "%s is full, and compaction cannot free space as fast as it is written",
                           s->o.data_dir);
        env_sleep_us(rq->env, POLL_US);
    }
}

int space_check_growth(storage *s, uint64_t bytes, err_info *err)
{
    const space_figures *f = space_measure(s);
    const bool fits = !f->is_known || !s->o.reserve_bytes || f->free >= f->reserve + bytes;
    return fits ? 0 : refuse(s, err);
}

uint64_t space_reserve_at(const storage *s, const char *directory)
{
    return space_is_on_data_disk(s, directory) ? s->space->reserve : 0;
}
