#include "coordinator/replicas/owed.h"

#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/proposals/paxos_table.h"
#include "storage/maintenance/maintenance.h"

typedef struct held_debt {
    debt debt;
    arena arena; /* of its ranges */
} held_debt;

typedef struct owed {
    pthread_mutex_t lock; /* worker 0 takes it to change the rest, other workers to read it */
    vec(held_debt *) debts;
    bool expected;
} owed;

static const uuid NO_ID;

/* ---- the debts ---- */

uuid owed_keyspace_id(const keyspace *ks)
{
    return uuid_name(bytes_str(ks->name));
}

/* The number of debts if there is no such debt. */
static size_t index_of(const owed *o, debt_kind kind, const uuid *id)
{
    size_t i = 0;
    while (i < o->debts.n &&
           !(o->debts.p[i]->debt.kind == kind && uuid_eq(o->debts.p[i]->debt.id, *id)))
        i++;
    return i;
}

const debt *owed_at(const coordinator *c, size_t i)
{
    return i < c->owed->debts.n ? &c->owed->debts.p[i]->debt : NULL;
}

const debt *owed_find(const coordinator *c, debt_kind kind, const uuid *id)
{
    return owed_at(c, index_of(c->owed, kind, id));
}

/* The table whose tombstones must stay while older rows may arrive; NULL: all. */
static const uuid *purged_table(const coordinator *c, const debt *d)
{
    return d->kind == DEBT_EVERYTHING ? NULL : d->kind == DEBT_PAXOS ? paxos_table_id(c) : &d->id;
}

debt owed_copy(const debt *d, arena *a)
{
    debt copy = *d;
    copy.ranges = arena_array(a, key_range, d->n_ranges);
    for (unsigned i = 0; i < d->n_ranges; i++) {
        key_range k = d->ranges[i];
        copy.ranges[i] =
            (key_range){k.from.n ? arena_copy(a, k.from) : BYTES_EMPTY, arena_copy(a, k.to)};
    }
    return copy;
}

static held_debt *copy_debt(const debt *d)
{
    held_debt *x = xzalloc(sizeof *x);
    arena_init_shared(&x->arena, 256);
    x->debt = owed_copy(d, &x->arena);
    return x;
}

static void free_debt(held_debt *x)
{
    if (x)
        arena_done(&x->arena);
    free(x);
}

void owed_put(coordinator *c, const debt *d)
{
    owed *o = c->owed;
    must(env_here() == c->home);
    size_t i = index_of(o, d->kind, &d->id);
    held_debt *old = i < o->debts.n ? o->debts.p[i] : NULL;
    held_debt *fresh = d->n_ranges ? copy_debt(d) : NULL;
    if (fresh && !old)
        storage_hold_purges(c->storage, purged_table(c, d));
    if (old && !fresh)
        storage_release_purges(c->storage, purged_table(c, d));
    pthread_mutex_lock(&o->lock);
    if (old)
        o->debts.p[i] = fresh ? fresh : o->debts.p[--o->debts.n];
    else if (fresh)
        vec_push(&o->debts, fresh);
    c->owes = o->expected || o->debts.n;
    pthread_mutex_unlock(&o->lock);
    free_debt(old);
}

void owed_expect(coordinator *c, bool on)
{
    owed *o = c->owed;
    pthread_mutex_lock(&o->lock);
    o->expected = on;
    c->owes = o->expected || o->debts.n;
    pthread_mutex_unlock(&o->lock);
}

/* ---- checks ---- */

/* d may be NULL. */
static bool overlaps(const debt *d, key_range k)
{
    unsigned low = 0, n = d ? d->n_ranges : 0;
    for (unsigned high = n; low < high && k.from.n;) { /* finds the first that ends after k.from */
        unsigned middle = (low + high) / 2;
        if (d->ranges[middle].to.p && bytes_cmp(d->ranges[middle].to, k.from) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < n && (!k.to.p || bytes_cmp(d->ranges[low].from, k.to) < 0);
}

static bool is_owed(const coordinator *c, debt_kind kind, const uuid *id, key_range k)
{
    owed *o = c->owed;
    pthread_mutex_lock(&o->lock);
    bool found = o->expected || overlaps(owed_find(c, DEBT_EVERYTHING, &NO_ID), k) ||
                 overlaps(owed_find(c, kind, id), k);
    pthread_mutex_unlock(&o->lock);
    return found;
}

bool owed_has_rows(const coordinator *c, const env *e, const uuid *id, key_range k)
{
    const table *t = schema_table_by_id(current_schema(c, e), id);
    return (!t || keyspace_is_replicated(t->in)) && is_owed(c, DEBT_ROWS, id, k);
}

bool owed_has_paxos(const coordinator *c, const keyspace *ks, key_range k)
{
    uuid id = owed_keyspace_id(ks);
    return keyspace_is_replicated(ks) && is_owed(c, DEBT_PAXOS, &id, k);
}

static key_range range_of_partition(const coordinator *c, bytes key, arena *a)
{
    bytes prefix = key_partition_prefix(c->info->partitioner, key, a);
    return (key_range){prefix, arena_join(a, prefix, BYTES_LIT("\xff"))};
}

/* A read by an index deletes the entries that do not match their rows, so it needs all rows. */
static bool lacks_index(const coordinator *c, const env *e, const uuid *id)
{
    const key_range all = {0};
    const table *t = schema_table_by_id(current_schema(c, e), id);
    return t && keyspace_is_replicated(t->in) &&
           (is_owed(c, DEBT_ROWS, id, all) || is_owed(c, DEBT_INDEXES, id, all));
}

int owed_refuse_read(const coordinator *c, request *rq, const read_command *cmd)
{
    key_range k =
        cmd->key.p ? range_of_partition(c, cmd->key, rq->arena) : (key_range){cmd->from, cmd->to};
    bool lacks = cmd->index.value.p ? lacks_index(c, rq->env, &cmd->table)
                                    : owed_has_rows(c, rq->env, &cmd->table, k);
    return lacks ? err_set(rq->err, ERR_BOOTSTRAPPING,
                           "this node has yet to fetch these rows from the other replicas")
                 : 0;
}

int owed_refuse_vote(const coordinator *c, request *rq, const keyspace *ks, bytes key)
{
    return owed_has_paxos(c, ks, range_of_partition(c, key, rq->arena))
               ? err_set(rq->err, ERR_BOOTSTRAPPING,
                         "this node has yet to fetch the Paxos state from the other replicas")
               : 0;
}

/* ---- life cycle ---- */

owed *owed_new(void)
{
    owed *o = xzalloc(sizeof *o);
    pthread_mutex_init(&o->lock, NULL);
    return o;
}

owed *owed_free(owed *o)
{
    for (size_t i = 0; i < o->debts.n; i++)
        free_debt(o->debts.p[i]);
    vec_done(&o->debts);
    pthread_mutex_destroy(&o->lock);
    free(o);
    return NULL;
}
