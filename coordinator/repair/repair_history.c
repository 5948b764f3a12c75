/* repair_history.c: records repair commands in repair_history and parent_repair_history. */
#include "base/must.h"
#include "coordinator/repair/repair_internal.h"

/* A row of one of those tables, while it is built. */
typedef struct entry {
    repair_job *job;
    arena arena;
    const table *table;
    mutation mutation;
    row_builder row;
} entry;

static void entry_begin(entry *e, repair_job *j, const char *name, const bytes *key,
                        const bytes *clustering)
{
    int64_t now_us = env_now_us(j->all->c->home);
    *e = (entry){.job = j, .table = schema_table(j->schema, "system_distributed", name)};
    must(e->table);
    arena_init(&e->arena, 4096);
    row_builder_init(&e->row, e->table, &e->arena, &e->mutation, key, now_us);
    e->row.ttl_s = e->table->options.default_time_to_live_s;
    e->row.now_s = (int32_t)(now_us / 1000000);
    row_builder_row(&e->row, clustering);
}

static void co_fn entry_write(entry *e)
{
    coordinator *c = e->job->all->c;
    const mutation *list = &e->mutation;
    err_info why = {0};
    write_request w = {.mutations = &list, .keyspaces = &e->table->in, .n = 1, .cl = CL_ANY};
    if (coordinate_write(c, REQUEST(c->home, &e->arena, &why), &w) < 0)
        log_warn(c->home->log, "system_distributed.%s: %s", e->table->name, why.text);
    arena_done(&e->arena);
}

static void set_now(entry *e, const char *column)
{
    row_builder_set_int(&e->row, column, e->row.timestamp / 1000);
}

static bytes inet_of(entry *e, const char *address)
{
    bytes value = BYTES_NULL;
    type_from_text(&e->arena, type_native(TYPE_INET), bytes_str(address), &value, NULL);
    return value;
}

/* ---- the command ---- */

static void put_option(entry *e, const char *name, const char *value)
{
    row_builder_add(&e->row, "options", bytes_str(name), bytes_str(value));
}

static const char *names_text(entry *e, const repair_names *names)
{
    const char *text = "";
    for (unsigned i = 0; i < names->n; i++)
        text = arena_printf(&e->arena, "%s%s%s", text, i ? "," : "", names->p[i]);
    return text;
}

static void put_options(entry *e)
{
    static const char *const orders[] = {"parallel", "sequential", "dc_parallel"};
    static const char *const truth[] = {"false", "true"};
    const repair_request *q = &e->job->q;
    put_option(e, "parallelism", orders[q->order]);
    put_option(e, "primaryRange", truth[q->primary_range]);
    put_option(e, "incremental", "false");
    put_option(e, "jobThreads", arena_printf(&e->arena, "%u", q->threads));
    put_option(e, "columnFamilies", names_text(e, &q->tables));
    put_option(e, "dataCenters", names_text(e, &q->dcs));
    put_option(e, "hosts", names_text(e, &q->hosts));
    put_option(e, "sub_range_repair", truth[q->start.p != NULL]);
    put_option(e, "trace", "false");
    put_option(e, "pullRepair", truth[q->pull]);
    put_option(e, "forceRepair", truth[q->force]);
    put_option(e, "previewKind", "NONE");
    put_option(e, "optimiseStreams", "false");
    put_option(e, "repairPaxos", "false");
    put_option(e, "paxosOnly", "false");
}

static void put_ranges(entry *e, const char *column)
{
    const repair_sessions *all = &e->job->sessions;
    for (unsigned i = 0; i < all->n; i++)
        for (unsigned k = 0; k < all->list[i].n_ranges; k++) {
            const char *text =
                token_range_text(&all->list[i].ranges[k], e->job->ring->partitioner, &e->arena);
            row_builder_add(&e->row, column, bytes_str(text), BYTES_EMPTY);
        }
}

void co_fn repair_history_begin(repair_job *j)
{
    entry e;
    bytes key = uuid_bytes(&j->status.id);
    if (j->q.preview)
        return;
    entry_begin(&e, j, "parent_repair_history", &key, NULL);
    row_builder_set_text(&e.row, "keyspace_name", j->q.keyspace);
    for (unsigned i = 0; i < j->n_tables; i++)
        row_builder_add(&e.row, "columnfamily_names", bytes_str(j->tables[i]->name), BYTES_EMPTY);
    put_ranges(&e, "requested_ranges");
    put_options(&e);
    set_now(&e, "started_at");
    entry_write(&e);
}

void co_fn repair_history_end(repair_job *j, const err_info *why)
{
    entry e;
    bytes key = uuid_bytes(&j->status.id);
    if (j->q.preview)
        return;
    entry_begin(&e, j, "parent_repair_history", &key, NULL);
    if (why)
        row_builder_set_text(&e.row, "exception_message", why->text);
    else
        put_ranges(&e, "successful_ranges");
    set_now(&e, "finished_at");
    entry_write(&e);
}

/* ---- its sessions, a row for each table ---- */

static void begin_table(entry *e, repair_job *j, const table *t)
{
    const bytes key[] = {bytes_str(t->keyspace), bytes_str(t->name)};
    bytes id = uuid_bytes(&j->session_id);
    entry_begin(e, j, "repair_history", key, &id);
}

static void put_participants(entry *e)
{
    const repair_session *s = e->job->session;
    for (unsigned i = 0; i < s->n_others; i++) {
        const endpoint *other = &e->job->ring->endpoints[s->others[i]];
        const char *name =
            arena_printf(&e->arena, strchr(other->address, ':') ? "[%s]:%u" : "%s:%u",
                         other->address, other->storage_port);
        row_builder_add(&e->row, "participants", inet_of(e, other->address), BYTES_EMPTY);
        row_builder_add(&e->row, "participants_v2", bytes_str(name), BYTES_EMPTY);
    }
}

/* The table has columns for only one range. As in Cassandra, it gets the session's last range. */
static void put_session(entry *e)
{
    const repair_job *j = e->job;
    const endpoint *self = &j->ring->endpoints[j->ring->local];
    const token_range *range = &j->session->ranges[j->session->n_ranges - 1];
    partitioner p = j->ring->partitioner;
    row_builder_set(&e->row, "parent_id", uuid_bytes(&j->status.id));
    row_builder_set_text(&e->row, "range_begin", token_to_text(p, range->left, &e->arena));
    row_builder_set_text(&e->row, "range_end", token_to_text(p, range->right, &e->arena));
    row_builder_set(&e->row, "coordinator", inet_of(e, self->address));
    row_builder_set_int(&e->row, "coordinator_port", self->storage_port);
    row_builder_set_text(&e->row, "status", "STARTED");
    put_participants(e);
    set_now(e, "started_at");
}

void co_fn repair_history_begin_session(repair_job *j)
{
    entry e;
    for (unsigned i = 0; i < j->n_tables && !j->q.preview; i++) {
        begin_table(&e, j, j->tables[i]);
        put_session(&e);
        entry_write(&e);
    }
}

void co_fn repair_history_end_table(repair_job *j, const table *t, const err_info *why)
{
    entry e;
    if (j->q.preview)
        return;
    begin_table(&e, j, t);
    row_builder_set_text(&e.row, "status", why ? "FAILED" : "SUCCESS");
    if (why)
        row_builder_set_text(&e.row, "exception_message", why->text);
    set_now(&e, "finished_at");
    entry_write(&e);
}
