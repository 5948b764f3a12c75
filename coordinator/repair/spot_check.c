#include "coordinator/repair/spot_check.h"

#include "coordinator/internal.h"
#include "gossip/messaging.h"

/* The sample has the first rows after several of the ring's tokens, so it is the same each time. */
enum { TABLES_MAX = 8, PLACES = 8, ROWS_PER_PLACE = 8, PAGE_BYTES = 256 << 10 };
enum { ASK_US = 2000000 };

typedef struct checking {
    coordinator *c;
    spot_check *x;
    bool *failed; /* by endpoint: it is not asked again */
    bool complete;
} checking;

/* 1: the replica has something of the partition, if only a tombstone. 0: nothing. Or an error. */
static int co_fn replica_has(coordinator *c, request *rq, const endpoint *e, const table *t,
                             bytes key)
{
    read_command cmd = read_command_for(c, rq, &t->id, key);
    read_result found;
    buf body = {0};
    bytes reply;
    cmd.limit = 1;
    cmd.max_bytes = PAGE_BYTES;
    read_command_encode(&cmd, &body);
    rq->deadline = env_mono_us(rq->env) + ASK_US;
    int r =
        messaging_ask(c->messaging, rq, &(message){e->address, VERB_READ, buf_view(&body)}, &reply);
    buf_done(&body);
    if (r == 0)
        r = read_result_decode(reply, rq->arena, &found, rq->err);
    return r < 0 ? r : read_result_newest(&found) != NO_TIMESTAMP;
}

/* Rows of ranges that this node no longer replicates prove nothing: they may have been deleted. */
static void co_fn check_partition(checking *k, request *rq, const table *t, bytes key)
{
    const ring *r = k->x->ring;
    uint8_t room[TOKEN_FIXED_MAX];
    uint16_t replicas[RING_NODES_MAX];
    unsigned n = ring_replicas(r, ring_replication(r, k->x->keyspace),
                               token_of(r->partitioner, key, room), replicas);
    if (!replicas_contain(replicas, n, r->local))
        return;
    for (const uint16_t *i = replicas; i < replicas + n; i++) {
        if (*i == r->local || k->failed[*i])
            continue;
        const endpoint *e = &r->endpoints[*i];
        int has = e->alive && !*k->x->stop ? replica_has(k->c, rq, e, t, key) : ERR_UNAVAILABLE;
        k->failed[*i] = has < 0;
        k->complete &= has >= 0;
        k->x->counts[*i].asked += has >= 0;
        k->x->counts[*i].lacking += has == 0;
    }
}

static bool has_old_row(partition *p, int64_t now_s, int64_t before_us)
{
    return p->n_rows && row_is_live(p->rows[p->n_rows - 1], now_s) &&
           read_result_newest(&(read_result){1, p}) < before_us;
}

/* Checks the first rows of one of the ring's PLACES parts. Returns whether it has any. */
static bool co_fn check_place(checking *k, const table *t, unsigned place)
{
    const ring *r = k->x->ring;
    unsigned from = place * r->n_tokens / PLACES, to = (place + 1) * r->n_tokens / PLACES;
    if (from == to)
        return false;
    arena a;
    err_info ignored = {0};
    read_result *page = NULL;
    arena_init(&a, 16 << 10);
    request rq = *REQUEST(k->c->home, &a, &ignored);
    read_command cmd = read_command_for(k->c, &rq, &t->id, BYTES_NULL);
    cmd.from = from ? ring_bound(r, from - 1, &a) : BYTES_NULL;
    cmd.to = to < r->n_tokens ? ring_bound(r, to - 1, &a) : BYTES_NULL;
    cmd.limit = ROWS_PER_PLACE;
    cmd.partition_limit = 1;
    cmd.max_bytes = PAGE_BYTES;
    bool is_read = storage_read(k->c->storage, &rq, &cmd, &page) == 0;
    unsigned n = is_read ? page->n_partitions : 0;
    k->complete &= is_read;
    for (unsigned i = 0; i < n; i++)
        if (has_old_row(&page->partitions[i], cmd.now_s, k->x->keyspace->wanted_us))
            check_partition(k, &rq, t, page->partitions[i].key);
    arena_done(&a);
    return n > 0;
}

bool co_fn spot_check_run(coordinator *c, request *rq, spot_check *x)
{
    checking k = {c, x, arena_array(rq->arena, bool, x->ring->n_endpoints), true};
    table_list all = keyspace_stored_tables(x->schema, x->keyspace, rq->arena);
    x->counts = arena_array(rq->arena, spot_count, x->ring->n_endpoints);
    for (unsigned i = 0, checked = 0; i < all.n && checked < TABLES_MAX && !*x->stop; i++) {
        const table *t = all.p[i];
        bool has_rows = false;
        if (t->view || coordinator_table_created_us(c, t) >= x->keyspace->wanted_us)
            continue;
        for (unsigned place = 0; place < PLACES; place++)
            has_rows |= check_place(&k, t, place);
        checked += has_rows;
    }
    return k.complete && !*x->stop;
}
