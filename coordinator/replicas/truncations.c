#include "coordinator/replicas/truncations.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/alloc.h"

typedef struct truncated_table {
    uuid id;
    int64_t begun_us, since_us; /* the times of the last truncation that began, and that ended */
    int64_t until_us;           /* it is enforced until then */
    int64_t ballots_us;         /* truncations_ballot_floor */
} truncated_table;

typedef struct truncations {
    pthread_mutex_t lock;
    vec(truncated_table) tables;
    _Atomic int64_t latest_us; /* begun_us of any table; writes read it without the lock */
    _Atomic uint64_t listed;   /* the table_bit of each of `tables`, likewise */
} truncations;

truncations *truncations_new(void)
{
    truncations *all = xzalloc(sizeof *all);
    pthread_mutex_init(&all->lock, NULL);
    return all;
}

truncations *truncations_free(truncations *all)
{
    vec_done(&all->tables);
    pthread_mutex_destroy(&all->lock);
    free(all);
    return NULL;
}

/* The lock is held. */
static truncated_table *truncation_of(coordinator *c, const uuid *table)
{
    for (size_t i = 0; i < c->truncations->tables.n; i++)
        if (uuid_eq(c->truncations->tables.p[i].id, *table))
            return &c->truncations->tables.p[i];
    return NULL;
}

/* The state of a table that was not truncated since this node started. */
static truncated_table never_truncated(const coordinator *c, const uuid *table)
{
    return (truncated_table){*table, .since_us = c->info->started_us};
}

static uint64_t table_bit(const uuid *table)
{
    return UINT64_C(1) << table->b[3] % 64; /* this byte varies in IDs of either version */
}

/* Every Paxos vote asks, so most tables are answered without the lock. */
static truncated_table copy_state(coordinator *c, const uuid *table)
{
    if (!(atomic_load(&c->truncations->listed) & table_bit(table)))
        return never_truncated(c, table);
    pthread_mutex_lock(&c->truncations->lock);
    const truncated_table *t = truncation_of(c, table);
    truncated_table copy = t ? *t : never_truncated(c, table);
    pthread_mutex_unlock(&c->truncations->lock);
    return copy;
}

int64_t truncations_since(coordinator *c, const uuid *table)
{
    return copy_state(c, table).since_us;
}

int64_t truncations_latest(coordinator *c)
{
    return atomic_load(&c->truncations->latest_us);
}

int64_t truncations_now(coordinator *c, env *e)
{
    int64_t now = env_now_us(e), latest = truncations_latest(c);
    return now > latest ? now : latest;
}

int64_t truncations_next(coordinator *c, env *e, const uuid *table)
{
    int64_t now = env_now_us(e), last = copy_state(c, table).begun_us;
    return now > last ? now : last + 1;
}

/* The lock is held. */
static truncated_table *find_or_add(coordinator *c, const uuid *table)
{
    atomic_fetch_or(&c->truncations->listed, table_bit(table));
    if (!truncation_of(c, table))
        vec_push(&c->truncations->tables, never_truncated(c, table));
    return truncation_of(c, table);
}

void truncations_raise_ballot_floor(coordinator *c, const uuid *table, int64_t time_us)
{
    pthread_mutex_lock(&c->truncations->lock);
    truncated_table *t = find_or_add(c, table);
    if (t->ballots_us < time_us)
        t->ballots_us = time_us;
    pthread_mutex_unlock(&c->truncations->lock);
}

int64_t truncations_ballot_floor(coordinator *c, const uuid *table)
{
    return copy_state(c, table).ballots_us;
}

void truncations_begin(coordinator *c, env *e, const uuid *table, int64_t time_us)
{
    pthread_mutex_lock(&c->truncations->lock);
    truncated_table *t = find_or_add(c, table);
    if (t->begun_us < time_us)
        t->begun_us = time_us;
    if (atomic_load(&c->truncations->latest_us) < time_us)
        atomic_store(&c->truncations->latest_us, time_us);
    t->until_us = env_mono_us(e) + 2 * c->timeouts.truncate_us;
    pthread_mutex_unlock(&c->truncations->lock);
}

/* The entry may be gone, if the table was dropped during a truncation that took very long. */
void truncations_end(coordinator *c, const uuid *table, int64_t time_us)
{
    pthread_mutex_lock(&c->truncations->lock);
    truncated_table *t = find_or_add(c, table);
    if (t->since_us < time_us)
        t->since_us = time_us;
    pthread_mutex_unlock(&c->truncations->lock);
}

void truncations_forget_dropped(coordinator *c, env *e)
{
    truncations *all = c->truncations;
    uint64_t listed = 0;
    size_t kept = 0;
    pthread_mutex_lock(&all->lock);
    for (size_t i = 0; i < all->tables.n; i++) {
        truncated_table t = all->tables.p[i];
        if (t.until_us <= env_mono_us(e) && storage_was_dropped(c->storage, &t.id))
            continue;
        all->tables.p[kept++] = t;
        listed |= table_bit(&t.id);
    }
    all->tables.n = kept;
    atomic_store(&all->listed, listed);
    pthread_mutex_unlock(&all->lock);
}

int64_t truncations_enforced(coordinator *c, env *e, const uuid *table)
{
    truncated_table t = copy_state(c, table);
    return t.until_us > env_mono_us(e) ? t.begun_us : 0;
}

int truncations_check_read(coordinator *c, request *rq, const message *q, const uuid *table)
{
    if (q->since_us <= truncations_since(c, table))
        return 0;
    return err_set(rq->err, ERR_TRUNCATE, "the table is being truncated");
}

int truncations_check_rows(coordinator *c, request *rq, const message *q, const uuid *table)
{
    bool is_checked = q->since_us || q->verb == VERB_READ_REPAIR;
    if (!is_checked || q->since_us >= atomic_load(&c->truncations->latest_us) ||
        q->since_us >= truncations_enforced(c, rq->env, table))
        return 1;
    return q->since_us ? err_set(rq->err, ERR_TRUNCATE, "the table is being truncated") : 0;
}
