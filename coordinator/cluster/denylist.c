#include "coordinator/cluster/denylist.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hex.h"
#include "coordinator/cluster/versions.h"
#include "model/key.h"
#include "model/schema/key_print.h"

typedef struct denylist {
    denied_keys *_Atomic keys; /* a reader may use the list until it suspends */
    _Atomic unsigned kinds;
    _Atomic uint64_t refusals[DENIED_KINDS];
} denylist;

/* ---- a list of keys ---- */

denied_keys *denied_keys_new(void)
{
    denied_keys *list = xzalloc(sizeof *list);
    arena_init_shared(&list->memory, 1024);
    return list;
}

denied_keys *denied_keys_free(denied_keys *list)
{
    if (!list)
        return NULL;
    arena_done(&list->memory);
    free(list->p);
    free(list);
    return NULL;
}

/* Orders entries by their tables' names. */
static int compare_tables(const denied_key *a, const denied_key *b)
{
    const int order = strcmp(a->keyspace, b->keyspace);
    return order ? order : strcmp(a->table, b->table);
}

/* Orders entries by table and position. */
static int compare_keys(const void *a, const void *b)
{
    const denied_key *x = a, *y = b;
    const int order = compare_tables(x, y);
    return order ? order : bytes_cmp(x->position, y->position);
}

void denied_keys_sort(denied_keys *list)
{
    if (list->n)
        qsort(list->p, list->n, sizeof *list->p, compare_keys);
}

/* Returns the number of entries that sort before a position in the table. A null position is after
 * the table's last key. */
static size_t rank_of(const denied_keys *list, const table *t, bytes position)
{
    const denied_key wanted = {t->keyspace, t->name, .position = position};
    size_t low = 0, high = list->n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (position.p ? compare_keys(&list->p[middle], &wanted) < 0
                       : compare_tables(&list->p[middle], &wanted) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

size_t denied_keys_count(const denied_keys *list, const table *t, bytes from, bytes to)
{
    const size_t first = rank_of(list, t, from.p ? from : BYTES_EMPTY), end = rank_of(list, t, to);
    return end > first ? end - first : 0;
}

bool denied_keys_has(const denied_keys *list, const table *t, bytes position)
{
    const denied_key wanted = {t->keyspace, t->name, .position = position};
    return list->n && bsearch(&wanted, list->p, list->n, sizeof wanted, compare_keys);
}

/* ---- the node's copy ---- */

denylist *denylist_new(void)
{
    denylist *d = xzalloc(sizeof *d);
    d->keys = denied_keys_new();
    return d;
}

denylist *denylist_free(denylist *d)
{
    denied_keys_free(d->keys);
    free(d);
    return NULL;
}

/* Does nothing, and serves as a barrier: once a worker has run it, none of the worker's requests is
 * in the middle of a check. */
static void worker_barrier(void *arg)
{
    (void)arg;
}

void co_fn denylist_publish(coordinator *c, denied_keys *list)
{
    denied_keys *previous = atomic_exchange(&c->denylist->keys, list);
    denylist_enforce(c, c->denylist->kinds);
    for (unsigned i = 1; i < c->home->workers; i++)
        env_call(c->home, c->home->peers[i], worker_barrier, NULL);
    denied_keys_free(previous);
}

void denylist_enforce(coordinator *c, unsigned kinds)
{
    c->denylist->kinds = kinds;
    c->denies_partitions = kinds && denylist_size(c);
}

size_t denylist_size(const coordinator *c)
{
    return atomic_load(&c->denylist->keys)->n;
}

uint64_t denylist_refusals(const coordinator *c, denied_kind kind)
{
    return c->denylist->refusals[kind];
}

/* ---- checks ---- */

/* Whether this kind of access by the request is subject to the denylist. Only the client protocols
 * set has_left, and only reads and writes have a timeout. A scan is judged by its range alone, also
 * when it goes on to read single partitions. */
static bool is_subject_to_list(const coordinator *c, const request *rq, denied_kind kind)
{
    const request_limit *limit = rq->work ? &rq->work->limit : NULL;
    return c->denylist->kinds & 1u << kind && limit && limit->has_left && limit->timeout_us &&
           !(kind == DENIED_READ && limit->has_scanned);
}

/* Whether the list refuses this access to a partition. t is NULL if the table was dropped. */
static bool denies_key(coordinator *c, request *rq, const table *t, bytes key, denied_kind kind)
{
    const denied_keys *list = c->denylist->keys;
    return t && is_subject_to_list(c, rq, kind) &&
           denied_keys_count(list, t, BYTES_NULL, BYTES_NULL) &&
           denied_keys_has(list, t, key_partition_prefix(c->info->partitioner, key, rq->arena));
}

/* Counts the denylisted keys in the part of a range that the command has yet to read. */
static size_t count_in_range(coordinator *c, request *rq, const table *t, const read_command *cmd)
{
    const denied_keys *list = c->denylist->keys;
    if (!t || !is_subject_to_list(c, rq, DENIED_RANGE_READ))
        return 0;
    if (!cmd->resume_key.p)
        return denied_keys_count(list, t, cmd->from, cmd->to);
    const bytes from = key_partition_prefix(cmd->partitioner, cmd->resume_key, rq->arena);
    const size_t n = denied_keys_count(list, t, from, cmd->to);
    return n - (n && !cmd->resume_clustering.p && denied_keys_has(list, t, from));
}

/* Sets the error for a denylisted partition. Cassandra's sentence, which has the DecoratedKey after
 * "0x", is followed by the key as text. */
static int refuse_key(coordinator *c, request *rq, const table *t, bytes key, const char *action)
{
    enum { SHOWN_BYTES = 64 };
    const partitioner p = c->info->partitioner;
    uint8_t room[TOKEN_FIXED_MAX];
    const bytes shown = bytes_of(key.p, key.n < SHOWN_BYTES ? key.n : SHOWN_BYTES);
    const bytes token = token_of(p, p == PARTITIONER_BYTE_ORDERED ? shown : key, room);
    return err_set(rq->err, ERR_INVALID,
                   "Unable to %s denylisted partition [0xDecoratedKey(%s, %s%s)] in %s/%s (%s)",
                   action, token_to_text(p, token, rq->arena), hex_text(rq->arena, "", shown),
                   shown.n < key.n ? "..." : "", t->keyspace, t->name,
                   key_print_condition(rq->arena, t, key));
}

int denylist_check_key(coordinator *c, request *rq, const table *t, bytes key, denied_kind kind)
{
    if (!denies_key(c, rq, t, key, kind))
        return 0;
    c->denylist->refusals[kind]++;
    return refuse_key(c, rq, t, key, kind == DENIED_WRITE ? "write to" : "read");
}

int denylist_check_write(coordinator *c, request *rq, const write_request *w)
{
    const schema *s = current_schema(c, rq->env);
    int r = 0;
    for (size_t i = 0; i < w->n && r == 0; i++) {
        const mutation *m = w->mutations[i];
        r = denylist_check_key(c, rq, schema_table_by_id(s, &m->table), m->key, DENIED_WRITE);
    }
    return r;
}

int denylist_check_cas(coordinator *c, request *rq, const cas_request *q)
{
    if (!denies_key(c, rq, q->table, q->key, DENIED_WRITE))
        return denylist_check_key(c, rq, q->table, q->key, DENIED_READ);
    c->denylist->refusals[DENIED_WRITE]++;
    return refuse_key(c, rq, q->table, q->key, "CAS write to");
}

/* Formats the token that precedes a range's bound, because Cassandra's ranges exclude their
 * start. */
static const char *bound_text(partitioner p, bytes bound, arena *a)
{
    static const uint8_t zeros[TOKEN_FIXED_MAX];
    uint8_t token[TOKEN_FIXED_MAX];
    const size_t size = token_prefix_size(p);
    if (!bound.p || bound.n < size || (size && !memcmp(bound.p, zeros, size)))
        return token_to_text(p, token_minimum(p), a);
    if (!size)
        return hex_text(a, "", bound);
    memcpy(token, bound.p, size);
    for (size_t i = size; i > 0 && token[i - 1]-- == 0;)
        i--;
    return token_to_text(p, bytes_of(token, size), a);
}

/* Checks a read of a range, and notes that the request is a scan. */
static int check_range(coordinator *c, request *rq, const table *t, const read_command *cmd)
{
    const size_t n = count_in_range(c, rq, t, cmd);
    rq->work->limit.has_scanned = true;
    if (!n)
        return 0;
    c->denylist->refusals[DENIED_RANGE_READ]++;
    return err_set(rq->err, ERR_INVALID,
                   "Attempted to read a range containing %zu denylisted keys in %s/%s. Range read: "
                   "token range: (%s, %s%c",
                   n, t->keyspace, t->name, bound_text(cmd->partitioner, cmd->from, rq->arena),
                   bound_text(cmd->partitioner, cmd->to, rq->arena), cmd->to.p ? ']' : ')');
}

int denylist_check_read(coordinator *c, request *rq, const read_command *cmd)
{
    if (!rq->work || rq->work->limit.has_begun)
        return 0;
    const table *t = schema_table_by_id(current_schema(c, rq->env), &cmd->table);
    if (!cmd->key.p)
        return check_range(c, rq, t, cmd);
    const int r = denylist_check_key(c, rq, t, cmd->key, DENIED_READ);
    return r < 0 || rq->work->limit.only_reads
               ? r
               : denylist_check_key(c, rq, t, cmd->key, DENIED_WRITE);
}

bool denylist_denies_read(coordinator *c, request *rq, const read_command *cmd)
{
    const table *t = schema_table_by_id(current_schema(c, rq->env), &cmd->table);
    return cmd->key.p ? denies_key(c, rq, t, cmd->key, DENIED_READ)
                      : count_in_range(c, rq, t, cmd) > 0;
}

int coordinator_check_keys(coordinator *c, request *rq, const table *t, const bytes *keys, size_t n)
{
    int r = 0;
    for (size_t i = 0; i < n && r == 0 && denylist_is_active(c); i++)
        r = denylist_check_key(c, rq, t, keys[i], DENIED_READ);
    return r;
}
