#include "server/backup/restore/replay.h"

#include "coordinator/cluster/local_state.h"
#include "server/backup/jobs/internal.h"
#include "server/backup/restore/order.h"
#include "storage/log/commitlog.h"
#include "storage/restore/restore.h"

/* Records of one TRUNCATE on different nodes lie this close together. */
enum { SAME_TRUNCATION_US = 10000000 };

/* ---- the survey ---- */

typedef struct survey {
    replay_plan *plan;
    mutations *schema_rows;
    const uuid *host;
    uuid state_table;
    arena scratch;
} survey;

static bool read_edit(bytes encoded, manifest_edit *ret)
{
    reader in = reader_of(encoded);
    return manifest_edit_read(&in, ret) && ret->tag == EDIT_FLUSHED;
}

static void add_event(replay_plan *p, table_event x, arena *a)
{
    table_event *e = p->events;
    while (e < p->events + p->n_events &&
           !(uuid_eq(e->table, x.table) && uuid_eq(e->host, x.host) && !e->edit.p == !x.edit.p))
        e++;
    if (e == p->events + p->n_events) {
        p->events = arena_grow(a, p->events, p->n_events, sizeof x);
        e = &p->events[p->n_events++];
    } else if (e->time_us > x.time_us) {
        return;
    }
    *e = x;
    e->edit = arena_copy(a, x.edit);
}

static int note_truncation(backup_task *t, survey *s, const mutation *m)
{
    manifest_edit edit;
    if (!read_edit(m->key, &edit))
        return err_set(&t->err, ERR_CORRUPT, "a truncation record is malformed");
    add_event(s->plan, (table_event){edit.table, *s->host, m->deletion.timestamp, m->key},
              &t->arena);
    return 0;
}

static void note_import(backup_task *t, survey *s, const mutation *m, int64_t time_ms)
{
    size_t n = strlen(IMPORT_KEY);
    table_event x = {.host = *s->host, .time_us = time_ms * 1000};
    if (m->key.n > n && memcmp(m->key.p, IMPORT_KEY, n) == 0 &&
        uuid_parse(bytes_from(m->key, n), &x.table) == 0)
        add_event(s->plan, x, &t->arena);
}

static int survey_mutation(backup_task *t, void *arg, const logged_mutation *x)
{
    survey *s = arg;
    const table *fixed = schema_table_by_id(t->node->fixed, &x->table);
    bool is_truncation = uuid_eq(x->table, restore_truncations);
    mutation m;
    if (fixed && strcmp(fixed->keyspace, "system_schema") == 0)
        return mutation_decode(arena_copy(&t->arena, x->encoded), &t->arena,
                               mutations_add(s->schema_rows, &t->arena), &t->err);
    if (!is_truncation && !uuid_eq(x->table, s->state_table))
        return 0;
    arena_reset(&s->scratch);
    int r = mutation_decode(x->encoded, &s->scratch, &m, &t->err);
    if (r < 0 || is_truncation)
        return r < 0 ? r : note_truncation(t, s, &m);
    note_import(t, s, &m, x->time_ms);
    return 0;
}

int replay_select_segments(backup_task *t, const backup_manifest *m, const cluster_log *log,
                           replay_plan *p, int64_t until_ms)
{
    int r = 0;
    p->segments = NULL;
    p->n_segments = 0;
    for (const host_log *l = log->hosts; l < log->hosts + log->n && r == 0; l++) {
        unsigned first = 0, end = 0;
        r = host_log_select(t, l, &m->id, until_ms, &first, &end);
        for (unsigned i = first; i < end; i++) {
            p->segments = arena_grow(&t->arena, p->segments, p->n_segments, sizeof *p->segments);
            p->segments[p->n_segments++] = (replay_segment){l->host, l->objects[i]};
        }
    }
    return r;
}

int replay_survey(backup_task *t, const backup_manifest *m, const cluster_log *log,
                  replay_plan *plan, mutations *schema_rows)
{
    survey s = {plan, schema_rows, .state_table = local_state_table(t->node->fixed)->id};
    int r = replay_select_segments(t, m, log, plan, plan->at_ms);
    arena_init_shared(&s.scratch, 4096);
    for (unsigned i = 0; i < plan->n_segments && r == 0; i++) {
        s.host = &plan->segments[i].host;
        r = log_object_read(t, log_object_name(s.host, &plan->segments[i].object, &t->arena),
                            plan->at_ms, survey_mutation, &s);
    }
    arena_done(&s.scratch);
    return r;
}

/* ---- transactions ---- */

/* A timestamp that is far from the node's clock was chosen by a client, and says nothing. */
int64_t replay_transaction_ms(const mutation *m, int64_t logged_ms)
{
    int64_t ms = mutation_timestamps(m).max / 1000;
    bool is_near = ms >= logged_ms - TRANSACTION_LAG_MS && ms <= logged_ms + TRANSACTION_LAG_MS;
    return is_near ? ms : logged_ms;
}

/* ---- truncations and imports ---- */

static int64_t last_event_us(const replay_plan *p, const uuid *table, bool truncation)
{
    int64_t last_us = 0;
    for (const table_event *e = p->events; e < p->events + p->n_events; e++)
        if (uuid_eq(e->table, *table) && (e->edit.p != NULL) == truncation && e->time_us > last_us)
            last_us = e->time_us;
    return last_us;
}

int64_t replay_truncated_us(const replay_plan *p, const uuid *table)
{
    return last_event_us(p, table, true);
}

int64_t replay_imported_us(const replay_plan *p, const uuid *table, const backup_id *id)
{
    int64_t imported_us = last_event_us(p, table, false);
    return imported_us > id->started_ms * 1000 && imported_us > replay_truncated_us(p, table)
               ? imported_us
               : 0;
}

/* A node has no record of its own if it had left the ring, or if its log ends before. */
log_cut replay_find_cut(const replay_plan *p, const uuid *table, const uuid *host)
{
    log_cut c = {.time_us = replay_truncated_us(p, table)};
    for (const table_event *e = p->events; e < p->events + p->n_events; e++)
        if (uuid_eq(e->table, *table) && uuid_eq(e->host, *host) && e->edit.p &&
            e->time_us > c.time_us - SAME_TRUNCATION_US)
            c.is_exact = read_edit(e->edit, &c.edit);
    return c;
}

bool log_cut_removes(const log_cut *c, const logged_mutation *m)
{
    const record *x = m->record;
    if (!c->is_exact)
        return c->time_us && m->time_ms * 1000 <= c->time_us;
    if (x->segment < c->edit.value)
        return true;
    return x->stream < c->edit.content.n / sizeof(log_position) &&
           log_position_of(x->segment, x->end) <=
               get_be64(c->edit.content.p + x->stream * sizeof(log_position));
}

/* ---- for the nodes ---- */

typedef struct replaying {
    const restore_order *order;
    const uuid *host;
    replayed_fn *fn;
    void *arg;
    arena scratch;
} replaying;

static int replay_mutation(backup_task *t, void *arg, const logged_mutation *logged)
{
    replaying *x = arg;
    const restore_order *o = x->order;
    const restore_target *target = o->targets;
    mutation m;
    while (target < o->targets + o->n && !uuid_eq(target->source, logged->table))
        target++;
    log_cut cut = replay_find_cut(&o->replay, &logged->table, x->host);
    if (target == o->targets + o->n || log_cut_removes(&cut, logged))
        return 0;
    arena_reset(&x->scratch);
    int r = mutation_decode(logged->encoded, &x->scratch, &m, &t->err);
    if (r < 0 || (target->is_transactional ? replay_transaction_ms(&m, logged->time_ms)
                                           : logged->time_ms) > o->replay.at_ms)
        return r;
    return x->fn(t, x->arg, &m);
}

int replay_segment_read(backup_task *t, const restore_order *o, const replay_segment *s,
                        replayed_fn *fn, void *arg)
{
    replaying x = {o, &s->host, fn, arg};
    arena_init_shared(&x.scratch, 16 << 10);
    int r = log_object_read(t, log_object_name(&s->host, &s->object, &t->arena),
                            o->replay.at_ms + TRANSACTION_LAG_MS, replay_mutation, &x);
    arena_done(&x.scratch);
    return r;
}

void replay_plan_encode(const replay_plan *p, buf *out)
{
    buf_vint(out, (uint64_t)p->at_ms);
    buf_vint(out, p->n_segments);
    for (const replay_segment *s = p->segments; s < p->segments + p->n_segments; s++) {
        buf_bytes(out, uuid_bytes(&s->host));
        buf_vint(out, s->object.number);
        buf_svint(out, s->object.complete_ms);
        buf_svint(out, s->object.uploaded_ms);
    }
    buf_vint(out, p->n_events);
    for (const table_event *e = p->events; e < p->events + p->n_events; e++) {
        buf_bytes(out, uuid_bytes(&e->table));
        buf_bytes(out, uuid_bytes(&e->host));
        buf_svint(out, e->time_us);
        buf_nullable(out, e->edit);
    }
}

replay_plan replay_plan_decode(reader *in, arena *a)
{
    replay_plan p = {rd_time_ms(in)};
    p.n_segments = rd_count(in, sizeof(uuid));
    p.segments = arena_array(a, replay_segment, p.n_segments + 1);
    for (replay_segment *s = p.segments; s < p.segments + p.n_segments; s++) {
        s->host = rd_uuid(in);
        s->object.number = rd_vint(in);
        s->object.complete_ms = rd_svint(in);
        s->object.uploaded_ms = rd_svint(in);
    }
    p.n_events = rd_count(in, 2 * sizeof(uuid));
    p.events = arena_array(a, table_event, p.n_events + 1);
    for (table_event *e = p.events; e < p.events + p.n_events; e++) {
        e->table = rd_uuid(in);
        e->host = rd_uuid(in);
        e->time_us = rd_svint(in);
        e->edit = rd_nullable(in);
    }
    return p;
}
