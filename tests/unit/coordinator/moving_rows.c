#include "tests/unit/coordinator/moving_rows.h"

#include <stdio.h>

#include "coordinator/internal.h"
#include "coordinator/repair/repair.h"
#include "coordinator/stream/stream.h"
#include "storage/maintenance/maintenance.h"
#include "storage/snapshot/snapshot.h"
#include "storage/storage.h"

enum { MEMBERS = 4 };

/* ---- statements ---- */

static void co_fn set_factor(small_ring *r, unsigned member, const char *verb, unsigned factor)
{
    char text[160];
    snprintf(
        text, sizeof text,
        "%s KEYSPACE m WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %u}",
        verb, factor);
    check(small_ring_query(r, member, CL_ONE, text) == 0);
}

void co_fn moving_create(small_ring *r, unsigned factor)
{
    set_factor(r, 0, "CREATE", factor);
    check(small_ring_query(
              r, 0, CL_ONE,
              "CREATE TABLE m.t (k int PRIMARY KEY, v blob) WITH gc_grace_seconds = 0") == 0);
}

void co_fn moving_alter(small_ring *r, unsigned member, unsigned factor)
{
    set_factor(r, member, "ALTER", factor);
}

void co_fn moving_each(small_ring *r, consistency cl, const char *format, unsigned first,
                       unsigned step)
{
    char text[200];
    for (unsigned k = first; k < ROWS; k += step) {
        snprintf(text, sizeof text, format, k);
        check(small_ring_query(r, 0, cl, text) == 0);
    }
}

void co_fn moving_insert(small_ring *r, consistency cl)
{
    moving_each(r, cl, "INSERT INTO m.t (k, v) VALUES (%u, uuid_as_blob(uuid()))", 0, 1);
}

size_t co_fn moving_count(small_ring *r, unsigned member, consistency cl)
{
    return small_ring_select(r, member, cl, "SELECT k FROM m.t");
}

/* ---- on a member ---- */

typedef struct node_call {
    node *node;
    node_fn *fn;
} node_call;

static int co_fn call_with_node(coordinator *c, request *rq, const table *t, const void *arg)
{
    const node_call *x = arg;
    (void)c, (void)t;
    return x->fn(x->node, rq->err);
}

int co_fn moving_call(small_ring *r, unsigned member, node_fn *fn)
{
    return small_ring_call(r, member, call_with_node, &(node_call){r->members[member].node, fn});
}

uuid moving_table_id(node *n)
{
    schema *s = coordinator_schema(n->coordinator, n->home);
    const uuid id = schema_table(s, "m", "t")->id;
    schema_unref(s);
    return id;
}

int co_fn moving_flush(node *n, err_info *err)
{
    const uuid id = moving_table_id(n);
    return storage_flush(n->storage, &id, err);
}

int moving_factor(node *n, err_info *err)
{
    (void)err;
    schema *s = coordinator_schema(n->coordinator, n->home);
    const int factor = ring_replication(n->ring, schema_keyspace(s, "m"))->factor;
    schema_unref(s);
    return factor;
}

int co_fn moving_repair_age_s(node *n, err_info *err)
{
    arena a;
    repair_summary sum;
    arena_init(&a, 4096);
    schema *s = coordinator_schema(n->coordinator, n->home);
    check(repair_summarize(n->coordinator, REQUEST(n->home, &a, err), schema_table(s, "m", "t"),
                           &sum) == 0);
    schema_unref(s);
    arena_done(&a);
    return sum.repaired_at_us ? (int)((env_now_us(n->home) - sum.repaired_at_us) / 1000000) : -1;
}

static int co_fn count_stored(node *n, err_info *err)
{
    arena a;
    read_result *all;
    const uuid id = moving_table_id(n);
    arena_init(&a, 4096);
    request *rq = REQUEST(n->home, &a, err);
    const read_command cmd = read_command_for(n->coordinator, rq, &id, BYTES_NULL);
    check(storage_read(n->storage, rq, &cmd, &all) == 0);
    const int rows = (int)all->live_rows;
    arena_done(&a);
    return rows;
}

unsigned co_fn moving_stored(small_ring *r, unsigned member)
{
    return (unsigned)moving_call(r, member, count_stored);
}

static int co_fn count_snapshots(node *n, err_info *err)
{
    arena a;
    snapshot_info *list;
    size_t count;
    (void)err;
    arena_init(&a, 4096);
    snapshot_list(n->storage, &a, &list, &count);
    arena_done(&a);
    return (int)count;
}

unsigned co_fn moving_snapshots(small_ring *r, unsigned member)
{
    return (unsigned)moving_call(r, member, count_snapshots);
}

static bool is_running(const sim_member *m)
{
    return m->node && (sim_member_serves(m) || m->starting);
}

int co_fn moving_compact_node(node *n, err_info *err)
{
    const uuid id = moving_table_id(n);
    return storage_compact(n->storage, &id, err);
}

void co_fn moving_compact(small_ring *r)
{
    small_ring_sleep_ms(r, 2000); /* the tombstones are older than gc_grace_seconds */
    for (unsigned i = 0; i < MEMBERS; i++)
        check(!is_running(&r->members[i]) || moving_call(r, i, moving_compact_node) == 0);
}

void moving_limit_streams(small_ring *r, uint64_t bytes_per_s)
{
    for (unsigned i = 0; i < MEMBERS; i++)
        if (sim_member_serves(&r->members[i]))
            coordinator_limit_streams(r->members[i].node->coordinator, STREAM_LIMIT_ALL,
                                      bytes_per_s);
}

void co_fn moving_await_step(small_ring *r, unsigned member, transition_step step)
{
    for (unsigned i = 0; r->members[member].node->ring->change.step != step; i++) {
        check(i < 60000);
        small_ring_sleep_ms(r, 10);
    }
}
