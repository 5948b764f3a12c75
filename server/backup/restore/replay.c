#include "server/backup/restore/replay.h"

#include "base/map.h"
#include "coordinator/proposals/paxos_table.h"
#include "proto/internode/internode.h"
#include "server/backup/restore/order.h"
#include "storage/log/commitlog.h"

/* Records of one TRUNCATE on different nodes lie this close together. */
enum { SAME_TRUNCATION_US = 10000000 };

/* ---- truncations ---- */

/* Which records of one table in one node's log precede the last truncation. */
typedef struct log_cut {
    int64_t time_us; /* 0: there was none */
    bool is_exact;
    manifest_edit edit; /* if it is */
} log_cut;

bool truncation_edit_read(bytes encoded, manifest_edit *ret)
{
    reader in = reader_of(encoded);
    return manifest_edit_read(&in, ret) && ret->tag == EDIT_FLUSHED;
}

int64_t replay_last_event_us(const replay_plan *p, const uuid *table, bool truncation)
{
    int64_t last_us = 0;
    for (const table_event *e = p->events; e < p->events + p->n_events; e++)
        if (uuid_eq(e->table, *table) && (e->edit.p != NULL) == truncation && !e->precedes_backup &&
            e->time_us > last_us)
            last_us = e->time_us;
    return last_us;
}

/* A node has no record of its own if it had left the ring, or if its log ends before. */
static log_cut find_cut(const replay_plan *p, const uuid *table, const uuid *host)
{
    log_cut c = {replay_last_event_us(p, table, true)};
    for (const table_event *e = p->events; e < p->events + p->n_events; e++)
        if (uuid_eq(e->table, *table) && uuid_eq(e->host, *host) && e->edit.p &&
            (e->precedes_backup ? !c.time_us : e->time_us > c.time_us - SAME_TRUNCATION_US) &&
            truncation_edit_read(e->edit, &c.edit))
            return (log_cut){e->time_us, true, c.edit};
    return c;
}

bool replay_truncates_part(const replay_plan *p, const uuid *host, const part_table *files)
{
    log_cut c = find_cut(p, &files->id, host);
    return c.time_us && (!c.is_exact || files->frozen_us < c.time_us);
}

/* Positions compare only within one data directory, and a replacement continues the log of its
 * host id. So a record that is much later than the truncation always stays. */
static bool cut_removes(const log_cut *c, const logged_mutation *m)
{
    const record *x = m->record;
    if (!c->is_exact || m->time_ms * 1000 > c->time_us + SAME_TRUNCATION_US)
        return c->time_us && m->time_ms * 1000 <= c->time_us;
    if (x->segment < c->edit.value)
        return true;
    return x->stream < c->edit.content.n / sizeof(log_position) &&
           log_position_of(x->segment, x->end) <=
               get_be64(c->edit.content.p + x->stream * sizeof(log_position));
}

/* ---- Paxos ---- */

int logged_state_read(backup_task *t, const logged_mutation *m, arena *a, logged_state *ret)
{
    const coordinator *c = t->node->coordinator;
    mutation decoded;
    if (!uuid_eq(m->table, *paxos_table_id(c)))
        return 0;
    int r = mutation_decode(m->encoded, a, &decoded, &t->err);
    if (r < 0 || decoded.n_rows != 1 || !paxos_table_of(c, a, decoded.rows, &ret->table))
        return r;
    ret->key = decoded.key;
    ret->state = paxos_state_of(c, decoded.rows);
    return 1;
}

int proposal_each_mutation(backup_task *t, const proposal *p, arena *a, replayed_fn *fn, void *arg)
{
    proposal_content content = proposal_content_of(p);
    const bytes lists[] = {content.own, content.others};
    int r = 0;
    for (size_t i = 0; i < sizeof lists / sizeof *lists && r == 0; i++) {
        const mutation *const *ms;
        size_t n = 0;
        r = lists[i].n ? mutations_decode(lists[i], a, &ms, &n, &t->err) : 0;
        for (size_t k = 0; r == 0 && k < n; k++)
            r = fn(t, arg, ms[k]);
    }
    return r;
}

/* ---- one segment ---- */

typedef struct replaying {
    const replay_segment *segment;
    map cuts; /* of the restored tables, by their ids */
    unsigned next_decided;
    const logged_mutation *logged;
    replayed_fn *fn;
    void *arg;
    arena scratch;
} replaying;

static bool is_wanted(const replaying *x, const uuid *table)
{
    const log_cut *cut = map_get(&x->cuts, uuid_bytes(table));
    return cut && !cut_removes(cut, x->logged);
}

static int replay_proposed(backup_task *t, void *arg, const mutation *m)
{
    replaying *x = arg;
    return is_wanted(x, &m->table) ? x->fn(t, x->arg, m) : 0;
}

static bool is_decided(replaying *x, uint64_t offset)
{
    const replay_segment *s = x->segment;
    while (x->next_decided < s->n_decided && s->decided[x->next_decided] < offset)
        x->next_decided++;
    return x->next_decided < s->n_decided && s->decided[x->next_decided] == offset;
}

static int replay_mutation(backup_task *t, void *arg, const logged_mutation *logged)
{
    replaying *x = arg;
    logged_state paxos;
    mutation m;
    x->logged = logged;
    arena_reset(&x->scratch);
    int r = is_decided(x, logged->record->offset)
                ? logged_state_read(t, logged, &x->scratch, &paxos)
                : 0;
    if (r > 0)
        return proposal_each_mutation(t, &paxos.state.accepted, &x->scratch, replay_proposed, x);
    if (r < 0 || logged->time_ms < x->segment->from_ms || logged->time_ms > x->segment->until_ms ||
        !is_wanted(x, &logged->table))
        return r;
    r = mutation_decode(logged->encoded, &x->scratch, &m, &t->err);
    return r < 0 ? r : x->fn(t, x->arg, &m);
}

int replay_segment_read(backup_task *t, const restore_order *o, const replay_segment *s,
                        replayed_fn *fn, void *arg)
{
    arena tables;
    replaying x = {s, {.arena = &tables}, .fn = fn, .arg = arg};
    arena_init_shared(&tables, 4096);
    arena_init_shared(&x.scratch, 16 << 10);
    for (const restore_target *target = o->targets; target < o->targets + o->n; target++) {
        log_cut *cut = arena_new(&tables, log_cut);
        *cut = find_cut(&o->replay, &target->source, &s->host);
        map_put(&x.cuts, uuid_bytes(&target->source), cut);
    }
    int r = log_object_read(t, log_object_name(&s->host, &s->object, &tables), replay_mutation, &x);
    arena_done(&x.scratch);
    arena_done(&tables);
    return r;
}

/* ---- the plan on the wire ---- */

static void put_segment(const replay_segment *s, buf *out)
{
    buf_bytes(out, uuid_bytes(&s->host));
    buf_vint(out, s->object.number);
    buf_svint(out, s->object.complete_ms);
    buf_svint(out, s->object.uploaded_ms);
    buf_svint(out, s->from_ms);
    buf_svint(out, s->until_ms);
    buf_vint(out, s->n_decided);
    for (unsigned i = 0; i < s->n_decided; i++)
        buf_vint(out, s->decided[i] - (i ? s->decided[i - 1] : 0));
}

static void read_segment(reader *in, arena *a, replay_segment *s)
{
    s->host = rd_uuid(in);
    s->object.number = rd_vint(in);
    s->object.complete_ms = rd_svint(in);
    s->object.uploaded_ms = rd_svint(in);
    s->from_ms = rd_svint(in);
    s->until_ms = rd_svint(in);
    s->n_decided = rd_count(in, 1);
    s->decided = arena_array(a, uint64_t, s->n_decided + 1);
    for (unsigned i = 0; i < s->n_decided; i++)
        s->decided[i] = rd_vint(in) + (i ? s->decided[i - 1] : 0);
}

void replay_plan_encode(const replay_plan *p, buf *out)
{
    buf_vint(out, (uint64_t)p->at_ms);
    buf_vint(out, p->n_segments);
    for (unsigned i = 0; i < p->n_segments; i++)
        put_segment(&p->segments[i], out);
    buf_vint(out, p->n_events);
    for (const table_event *e = p->events; e < p->events + p->n_events; e++) {
        buf_bytes(out, uuid_bytes(&e->table));
        buf_bytes(out, uuid_bytes(&e->host));
        buf_svint(out, e->time_us);
        buf_nullable(out, e->edit);
        buf_u8(out, e->precedes_backup);
    }
}

replay_plan replay_plan_decode(reader *in, arena *a)
{
    replay_plan p = {rd_time_ms(in)};
    p.n_segments = rd_count(in, sizeof(uuid));
    p.segments = arena_array(a, replay_segment, p.n_segments + 1);
    for (unsigned i = 0; i < p.n_segments; i++)
        read_segment(in, a, &p.segments[i]);
    p.n_events = rd_count(in, 2 * sizeof(uuid));
    p.events = arena_array(a, table_event, p.n_events + 1);
    for (table_event *e = p.events; e < p.events + p.n_events; e++) {
        e->table = rd_uuid(in);
        e->host = rd_uuid(in);
        e->time_us = rd_svint(in);
        in->bad |= e->time_us < 0 || e->time_us > TIME_MAX_MS * 1000;
        e->edit = rd_nullable(in);
        e->precedes_backup = rd_u8(in);
    }
    return p;
}
