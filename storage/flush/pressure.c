/* pressure.c: how full the memory for memtables is. See pressure.h. */
#include <math.h>

#include "storage/flush/flush_internal.h"

#define END_SHARE 0.25 /* the share of the memory above full_at that is kept for a flush's end */

void pressure_init(pressure *p, const storage_options *o)
{
    must(o->memtable_cleanup > 0);
    slabs_init(&p->slabs);
    p->memory.slabs = &p->slabs;
    p->most = o->memtable_bytes;
    p->flush_at = (uint64_t)((double)o->memtable_bytes * o->memtable_cleanup);
    p->due_at = p->flush_at;
    p->full_at = o->memtable_bytes - p->flush_at;
    if (p->full_at <= p->flush_at)
        p->full_at = p->flush_at + 1;
}

memtable_budget *pressure_budget(struct flushing *f)
{
    must_be(f, FLUSHING_MAGIC);
    return &f->pressure.memory;
}

static uint64_t minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0; /* two counters that are read one after the other */
}

uint64_t pressure_scale(const pressure *p, uint64_t bound)
{
    uint64_t all = p->most, gone = pressure_stuck(p);
    if (__builtin_expect(gone == 0, 1))
        return bound;
    return gone >= all ? 0 : (uint64_t)((double)bound * (double)(all - gone) / (double)all);
}

/* Returns the position of the unflushed bytes between flush_at (0) and full_at (1). Also returns 1
 * if all memory is in use. */
double pressure_level(const pressure *p)
{
    uint64_t all = pressure_used(p);
    uint64_t flush_at = pressure_scale(p, p->flush_at), full_at = pressure_scale(p, p->full_at);
    uint64_t written = atomic_load_explicit(&p->memory.written, memory_order_relaxed);
    uint64_t unflushed = minus(minus(all, written), pressure_stuck(p));
    if (all >= p->most || unflushed >= full_at)
        return 1;
    return (double)minus(unflushed, flush_at) / (double)(full_at - flush_at);
}

/* All of it may be taken although little takes writes: by memtables that long reads hold on to. */
bool pressure_is_due(const pressure *p)
{
    uint64_t sealed = atomic_load_explicit(&p->memory.sealed, memory_order_relaxed);
    uint64_t open = minus(pressure_used(p), sealed);
    return open > pressure_scale(p, p->due_at) || (open > 0 && pressure_used(p) >= p->most);
}

bool pressure_is_full(const storage *s)
{
    return pressure_level(&s->flushing->pressure) >= 1;
}

double pressure_pace(const storage *s)
{
    const pressure *p = &s->flushing->pressure;
    if (!atomic_load_explicit(&s->flushing->pending, memory_order_relaxed))
        return pressure_level(p);
    const uint64_t stuck = pressure_stuck(p);
    const double flush_at = (double)pressure_scale(p, p->flush_at);
    const double full_at = (double)pressure_scale(p, p->full_at);
    const double above = fmax((double)minus(p->most, stuck) - full_at, 1);
    const double sealed = fmax((double)minus(p->memory.sealed, stuck), 1);
    const double credit = (double)p->memory.written * fmin(above * (1 - END_SHARE) / sealed, 1);
    const double ahead = (double)minus(pressure_used(p), stuck) - credit;
    if (ahead >= full_at)
        return 1 + fmin((ahead - full_at) / (above * END_SHARE), 1);
    return ahead > flush_at ? (ahead - flush_at) / (full_at - flush_at) : 0;
}

bool pressure_flush_must_hurry(const storage *s)
{
    const pressure *p = &s->flushing->pressure;
    return atomic_load_explicit(&p->awaited, memory_order_relaxed) || pressure_pace(s) > 0;
}

void pressure_await(storage *s, bool on)
{
    s->flushing->pressure.awaited += on ? 1 : -1;
}

bool pressure_exceeds_base(const storage *s, uint64_t bytes)
{
    const uint64_t base = s->o.memtable_base_bytes;
    return base && base < s->o.memtable_bytes &&
           (double)bytes > (double)base * s->o.memtable_cleanup;
}

uint64_t pressure_used_bytes(const storage *s)
{
    return pressure_used(&s->flushing->pressure);
}

uint64_t pressure_unwritten_bytes(const storage *s)
{
    const pressure *p = &s->flushing->pressure;
    return minus(pressure_used(p), p->memory.written);
}

/* ---- tables ---- */

size_t pressure_of_table(storage *s, storage_table *t)
{
    table_version *v = table_version_ref(t);
    size_t n = 0;
    for (unsigned i = 0; i < v->n_memtables; i++)
        n += atomic_load_explicit(&v->memtables[i]->bytes, memory_order_relaxed);
    table_version_leave(s, v);
    return n;
}

void pressure_measure_stuck(storage *s)
{
    struct flushing *f = s->flushing;
    uint64_t n = 0;
    if (!f->may_be_stuck)
        return;
    f->may_be_stuck = false;
    for (storage_table *t = NULL; (t = table_next(s, t));)
        if (atomic_load_explicit(&t->flushing->error, memory_order_relaxed)) {
            f->may_be_stuck = true;
            n += pressure_of_table(s, t);
        }
    atomic_store(&f->pressure.stuck, n);
}
