/* Virtual tables of repairs and streams. */
#include "base/hash.h"
#include "coordinator/repair/repair.h"
#include "coordinator/stream/stream.h"
#include "server/inspect/virtual_tables/virtual_tables.h"

/* ---- repairs ---- */

static void put_repair(virtual_rows *v, const repair_status *r)
{
    static const char *const states[] = {
        [REPAIR_RUNNING] = "repair_start", [REPAIR_DONE] = "success", [REPAIR_FAILED] = "failure"};
    static const char *const ends[] = {
        [REPAIR_DONE] = "state_success_timestamp", [REPAIR_FAILED] = "state_failure_timestamp"};
    bytes key = arena_copy(v->a, uuid_bytes(&r->id));
    int64_t until_us = r->ended_us ? r->ended_us : env_now_us(node_of(v)->home);
    const char *last = r->n_lines ? arena_strdup(v->a, r->lines[r->n_lines - 1]) : NULL;
    virtual_row(v, &key, NULL);
    virtual_int(v, "command_id", r->number);
    virtual_flag(v, "completed", r->state != REPAIR_RUNNING);
    virtual_int(v, "duration_millis", (until_us - r->began_us) / 1000);
    virtual_text(v, "keyspace_name", arena_strdup(v->a, r->keyspace));
    virtual_time(v, "last_updated_at", until_us / 1000);
    virtual_time(v, "state_start_timestamp", r->began_us / 1000);
    virtual_text(v, "status", states[r->state]);
    virtual_text(v, "type", "repair");
    if (r->state == REPAIR_RUNNING)
        return;
    virtual_time(v, ends[r->state], r->ended_us / 1000);
    virtual_text(v, r->state == REPAIR_DONE ? "success_message" : "failure_cause", last);
}

/* Runs on worker 0, which owns the repairs, and copies their strings. */
static void put_repairs(void *arg)
{
    virtual_rows *v = arg;
    repair_status *const *all;
    unsigned n = repair_list(node_of(v)->coordinator, v->a, &all);
    for (unsigned i = 0; i < n; i++)
        put_repair(v, all[i]);
}

void co_fn fill_repairs(virtual_rows *v)
{
    env_call(v->x->rq.env, node_of(v)->home, put_repairs, v);
}

/* ---- streams ---- */

/* Streams have no IDs, so this derives one from the peer, the table and the direction. */
static bytes stream_id(virtual_rows *v, const stream_progress *s)
{
    const char *name = arena_printf(v->a, "%s %s %d", s->peer, s->table, s->sending);
    uuid id = uuid_time(0, 0, hash_fast(bytes_str(name)));
    return arena_copy(v->a, uuid_bytes(&id));
}

static void put_stream(virtual_rows *v, const stream_progress *s)
{
    const char *peer = s->peer;
    uint64_t total = s->bytes + s->left_bytes;
    bytes key = stream_id(v, s);
    virtual_row(v, &key, NULL);
    virtual_int(v, s->sending ? "bytes_sent" : "bytes_received", (int64_t)s->bytes);
    virtual_int(v, s->sending ? "bytes_to_send" : "bytes_to_receive", (int64_t)total);
    virtual_flag(v, "follower", !s->sending);
    virtual_list(v, "peers", &peer, 1);
    virtual_text(v, "status", "start");
}

void fill_streaming(virtual_rows *v)
{
    const stream_progress *all;
    unsigned n = coordinator_list_streams(node_of(v)->coordinator, v->a, &all);
    for (unsigned i = 0; i < n; i++)
        put_stream(v, &all[i]);
}
