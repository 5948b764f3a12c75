/* The repair commands that run on this node, or recently did, with their sessions and tables.
 * Other replicas answer a repair's requests without knowing the command, so they list nothing. */
#include <stdlib.h>

#include "coordinator/repair/repair.h"
#include "server/inspect/virtual_tables/virtual_tables.h"

typedef void command_fn(virtual_rows *v, const repair_status *r);

typedef struct listing {
    virtual_rows *v;
    command_fn *put;
} listing;

static void list_at_home(void *arg)
{
    const listing *l = arg;
    repair_status *const *all;
    unsigned n = repair_list(node_of(l->v)->coordinator, l->v->a, &all);
    for (unsigned i = 0; i < n; i++)
        l->put(l->v, all[i]);
}

/* The rows are built on worker 0, which owns the repairs. */
static void co_fn each_command(virtual_rows *v, command_fn *put)
{
    env_call(v->x->rq.env, node_of(v)->home, list_at_home, &(listing){v, put});
}

static void put_repair(virtual_rows *v, const repair_status *r)
{
    static const char *const states[] = {
        [REPAIR_RUNNING] = "repair_start", [REPAIR_DONE] = "success", [REPAIR_FAILED] = "failure"};
    static const char *const ends[] = {
        [REPAIR_DONE] = "state_success_timestamp", [REPAIR_FAILED] = "state_failure_timestamp"};
    bytes key = arena_copy(v->a, uuid_bytes(&r->id));
    int64_t until_us = r->ended_us ? r->ended_us : env_now_us(node_of(v)->home);
    const char *last = r->n_lines ? r->lines[r->n_lines - 1] : NULL;
    virtual_row(v, &key, NULL);
    virtual_int(v, "command_id", r->number);
    virtual_flag(v, "completed", r->state != REPAIR_RUNNING);
    virtual_int(v, "duration_millis", (until_us - r->began_us) / 1000);
    virtual_text(v, "keyspace_name", r->keyspace);
    virtual_time(v, "last_updated_at", until_us / 1000);
    virtual_time(v, "state_start_timestamp", r->began_us / 1000);
    virtual_text(v, "status", states[r->state]);
    virtual_text(v, "type", "repair");
    if (r->state == REPAIR_RUNNING)
        return;
    virtual_time(v, ends[r->state], r->ended_us / 1000);
    virtual_text(v, r->state == REPAIR_DONE ? "success_message" : "failure_cause", last);
}

static void put_progress(virtual_rows *v, const repair_step *s)
{
    bytes key = arena_copy(v->a, uuid_bytes(&s->id));
    int64_t until_us = s->ended_us ? s->ended_us : env_now_us(node_of(v)->home);
    virtual_row(v, &key, NULL);
    virtual_flag(v, "completed", s->ended_us);
    virtual_int(v, "duration_millis", (until_us - s->began_us) / 1000);
    virtual_text(v, "failure_cause", s->error);
    virtual_time(v, "last_updated_at", until_us / 1000);
    virtual_time(v, "state_init_timestamp", s->began_us / 1000);
    if (s->ended_us)
        virtual_time(v, s->error ? "state_failure_timestamp" : "state_success_timestamp",
                     s->ended_us / 1000);
}

static void put_step(virtual_rows *v, const repair_status *r, const repair_step *s)
{
    put_progress(v, s);
    virtual_uuid(v, "repair_id", r->id);
    virtual_text(v, "keyspace_name", r->keyspace);
    virtual_list(v, "ranges", s->ranges.p, s->ranges.n);
    virtual_text(v, "status", !s->ended_us ? "start" : s->error ? "failure" : "success");
    virtual_time(v, "state_start_timestamp", s->began_us / 1000);
}

static int by_uuid(const void *a, const void *b)
{
    return type_compare(type_native(TYPE_UUID), *(const bytes *)a, *(const bytes *)b);
}

/* session NULL: of all sessions. */
static void put_job_ids(virtual_rows *v, const char *column, const repair_status *r,
                        const uuid *session)
{
    bytes *ids = arena_array(v->a, bytes, r->n_jobs + 1);
    unsigned n = 0;
    for (unsigned i = 0; i < r->n_jobs; i++)
        if (!session || uuid_eq(r->jobs[i].session, *session))
            ids[n++] = uuid_bytes(&r->jobs[i].id);
    qsort(ids, n, sizeof *ids, by_uuid);
    const type *set = table_column(v->table, bytes_str(column))->type;
    virtual_bytes(v, column, elements_build(v->a, set, ids, n));
}

static void put_sessions(virtual_rows *v, const repair_status *r)
{
    for (const repair_step *s = r->sessions; s < r->sessions + r->n_sessions; s++) {
        put_step(v, r, s);
        virtual_list(v, "participants", s->participants.p, s->participants.n);
        virtual_list(v, "table_names", r->tables.p, r->tables.n);
        put_job_ids(v, "jobs", r, &s->id);
    }
}

static void put_table_step(virtual_rows *v, const repair_status *r, const repair_step *s)
{
    put_step(v, r, s);
    virtual_uuid(v, "session_id", s->session);
    virtual_text(v, "table_name", s->table);
}

static void put_jobs(virtual_rows *v, const repair_status *r)
{
    for (const repair_step *s = r->jobs; s < r->jobs + r->n_jobs; s++) {
        put_table_step(v, r, s);
        virtual_list(v, "participants", s->participants.p, s->participants.n);
    }
}

static const char *initiator(virtual_rows *v)
{
    const config *c = node_of(v)->config;
    return arena_printf(v->a, "/%s:%d", c->broadcast_address, (int)c->storage_port);
}

/* A job compares and repairs in one pass, so it is its own validation. */
static void put_validations(virtual_rows *v, const repair_status *r)
{
    for (const repair_step *s = r->jobs; s < r->jobs + r->n_jobs; s++) {
        put_table_step(v, r, s);
        virtual_text(v, "initiator", initiator(v));
    }
}

static void put_participation(virtual_rows *v, const repair_status *r)
{
    put_progress(
        v, &(repair_step){
               .id = r->id, .began_us = r->began_us, .ended_us = r->ended_us, .error = r->error});
    virtual_flag(v, "incremental", false);
    virtual_text(v, "initiator", initiator(v));
    virtual_list(v, "tables", r->tables.p, r->tables.n);
    put_job_ids(v, "validations", r, NULL);
}

void co_fn fill_repairs(virtual_rows *v)
{
    each_command(v, put_repair);
}

void co_fn fill_repair_sessions(virtual_rows *v)
{
    each_command(v, put_sessions);
}

void co_fn fill_repair_jobs(virtual_rows *v)
{
    each_command(v, put_jobs);
}

void co_fn fill_repair_validations(virtual_rows *v)
{
    each_command(v, put_validations);
}

void co_fn fill_repair_participates(virtual_rows *v)
{
    each_command(v, put_participation);
}
