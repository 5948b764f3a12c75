#include "coordinator/replicas/samples.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/short_mutex.h"
#include "coordinator/internal.h"

typedef struct samples {
    pthread_mutex_t lock; /* guards the rest, and changes of c->sampled */
    bool active;          /* a session is running */
    bool one_table;
    uuid table;
    top_counts of[SAMPLE_KINDS];
    buf key; /* scratch for the key of a new sample */
} samples;

samples *samples_new(void)
{
    samples *s = xzalloc(sizeof *s);
    short_mutex_init(&s->lock);
    return s;
}

void samples_free(samples *s)
{
    buf_done(&s->key);
    pthread_mutex_destroy(&s->lock);
    free(s);
}

/* ---- for requests ---- */

static samples *lock_samples(coordinator *c)
{
    pthread_mutex_lock(&c->samples->lock);
    return c->samples;
}

/* The session may have ended since the request tested the flag. */
static bool is_wanted(const coordinator *c, sample_kind kind, const uuid *table)
{
    const samples *s = c->samples;
    return (atomic_load_explicit(&c->sampled, memory_order_relaxed) & 1u << kind) &&
           (!s->one_table || uuid_eq(s->table, *table));
}

static bytes sample_key(samples *s, const uuid *table, bytes key)
{
    s->key.n = 0;
    buf_put(&s->key, table->b, sizeof table->b);
    buf_bytes(&s->key, key);
    return buf_view(&s->key);
}

void samples_add_writes(coordinator *c, const mutation *const *ms, size_t n)
{
    samples *s = lock_samples(c);
    for (size_t i = 0; i < n; i++) {
        bytes key = sample_key(s, &ms[i]->table, ms[i]->key);
        if (is_wanted(c, SAMPLE_WRITES, &ms[i]->table))
            top_counts_add(&s->of[SAMPLE_WRITES], key, 1);
        if (is_wanted(c, SAMPLE_WRITE_SIZE, &ms[i]->table))
            top_counts_raise(&s->of[SAMPLE_WRITE_SIZE], key, mutation_size(ms[i]));
    }
    pthread_mutex_unlock(&s->lock);
}

void samples_add_read(coordinator *c, const read_command *cmd, int64_t took_us)
{
    samples *s = lock_samples(c);
    bytes key = sample_key(s, &cmd->table, cmd->key);
    if (cmd->key.p && is_wanted(c, SAMPLE_READS, &cmd->table))
        top_counts_add(&s->of[SAMPLE_READS], key, 1);
    if (is_wanted(c, SAMPLE_READ_TIME, &cmd->table))
        top_counts_raise(&s->of[SAMPLE_READ_TIME], key, (uint64_t)took_us);
    pthread_mutex_unlock(&s->lock);
}

void samples_add_contention(coordinator *c, const uuid *table, bytes key)
{
    samples *s = lock_samples(c);
    if (is_wanted(c, SAMPLE_CONTENTIONS, table))
        top_counts_add(&s->of[SAMPLE_CONTENTIONS], sample_key(s, table, key), 1);
    pthread_mutex_unlock(&s->lock);
}

/* ---- for the operator ---- */

int samples_begin(coordinator *c, const sampling *what, err_info *err)
{
    samples *s = lock_samples(c);
    bool busy = s->active;
    if (!busy) {
        s->active = true;
        s->one_table = what->table;
        s->table = what->table ? *what->table : (uuid){0};
        for (int i = 0; i < SAMPLE_KINDS; i++)
            top_counts_init(&s->of[i], what->capacity);
        atomic_store(&c->sampled, what->kinds);
    }
    pthread_mutex_unlock(&s->lock);
    return busy ? err_set(err, ERR_EXISTS, "Sampling already in progress") : 0;
}

void samples_end(coordinator *c, top_counts ret[SAMPLE_KINDS])
{
    samples *s = lock_samples(c);
    atomic_store(&c->sampled, 0);
    memcpy(ret, s->of, sizeof s->of);
    s->active = false;
    pthread_mutex_unlock(&s->lock);
    for (int i = 0; i < SAMPLE_KINDS; i++)
        top_counts_sort(&ret[i]);
}

uuid sample_table(const top_count *c)
{
    uuid id;
    memcpy(id.b, c->key.p, sizeof id.b);
    return id;
}

bytes sample_partition(const top_count *c)
{
    size_t n = c->key.n - sizeof(uuid);
    return n ? bytes_of(c->key.p + sizeof(uuid), n) : (bytes){0};
}
