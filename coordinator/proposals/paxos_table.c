#include "coordinator/proposals/paxos_table.h"

#include <stdlib.h>

#include "base/alloc.h"

enum {
    CONTENT_VERSION = 1,
    STATE_TTL_MIN_S = 3 * 3600,
    TRANSACTIONAL_TTL_MIN_S = 10 * 24 * 3600,
    PAGE_ROWS = 1000,
    PAGE_BYTES = 1 << 20
};

/* The row of a table's last truncation has the table's id as its key, and this clustering. */
static const uuid NO_TABLE;

/* The columns that hold one proposal. */
typedef struct proposal_columns {
    const column *content, *ballot, *version;
} proposal_columns;

typedef struct paxos_table {
    schema *schema; /* a reference, for the following */
    const table *table;
    const column *promised;
    proposal_columns accepted, committed;
} paxos_table;

static const column *column_of(const paxos_table *all, const char *name)
{
    return table_column(all->table, bytes_str(name));
}

paxos_table *paxos_table_new(schema *s)
{
    paxos_table *all = xzalloc(sizeof *all);
    all->schema = schema_ref(s);
    all->table = schema_table(s, "system", "paxos");
    all->promised = column_of(all, "in_progress_ballot");
    all->accepted =
        (proposal_columns){column_of(all, "proposal"), column_of(all, "proposal_ballot"),
                           column_of(all, "proposal_version")};
    all->committed = (proposal_columns){column_of(all, "most_recent_commit"),
                                        column_of(all, "most_recent_commit_at"),
                                        column_of(all, "most_recent_commit_version")};
    return all;
}

paxos_table *paxos_table_free(paxos_table *all)
{
    schema_unref(all->schema);
    free(all);
    return NULL;
}

const uuid *paxos_table_id(const coordinator *c)
{
    return &c->paxos_table->table->id;
}

uint64_t paxos_activity(const coordinator *c)
{
    storage_table_stats stats;
    storage_stats(c->storage, paxos_table_id(c), &stats);
    return stats.writes + stats.live_bytes + stats.memtable_rows;
}

/* ---- reading ---- */

static uuid ballot_in(const row *r, const column *col)
{
    uuid u = {0};
    const cell *c = row_find(r, col->id);
    if (c && c->value.n == sizeof u.b)
        memcpy(u.b, c->value.p, sizeof u.b);
    return u;
}

static void read_proposal(const row *r, const column *col, proposal *ret)
{
    const cell *c = row_find(r, col->id);
    if (!c || !c->value.n)
        return;
    reader content = reader_of(c->value);
    proposal_decode(&content, ret);
}

paxos_state paxos_state_of(const coordinator *c, const row *r)
{
    const paxos_table *all = c->paxos_table;
    paxos_state state = {.promised = ballot_in(r, all->promised)};
    read_proposal(r, all->accepted.content, &state.accepted);
    read_proposal(r, all->committed.content, &state.committed);
    return state;
}

uuid paxos_commit_of(const coordinator *c, const row *r, bytes *ret_proposal)
{
    const cell *content = row_find(r, c->paxos_table->committed.content->id);
    *ret_proposal = content ? content->value : BYTES_NULL;
    return ballot_in(r, c->paxos_table->committed.ballot);
}

bool paxos_table_of(const coordinator *c, arena *a, const row *r, uuid *ret)
{
    bytes id;
    const table *t = c->paxos_table->table;
    if (clustering_decode(&t->clustering, r->clustering, a, &id) != 1 || id.n != sizeof ret->b)
        return false;
    memcpy(ret->b, id.p, id.n);
    return true;
}

read_command paxos_state_command(coordinator *c, request *rq, const table *t, bytes key)
{
    buf clustering = {0};
    bytes id = uuid_bytes(key.p ? &t->id : &NO_TABLE);
    clustering_slice *one = arena_new(rq->arena, clustering_slice);
    clustering_encode(&c->paxos_table->table->clustering, &id, 1, &clustering);
    *one = slice_of_row(buf_view(&clustering), rq->arena);
    buf_done(&clustering);
    read_command cmd = read_command_for(c, rq, paxos_table_id(c), key.p ? key : uuid_bytes(&t->id));
    cmd.slices = one;
    cmd.n_slices = cmd.limit = cmd.partition_limit = 1;
    return cmd;
}

/* ---- mutations ---- */

/* The state is kept at least as long as the table's tombstones. A decision that expired
 * during an outage would leave its transaction half applied. */
static int32_t state_ttl_s(const table *t)
{
    int32_t least_s = table_is_transactional(t) ? TRANSACTIONAL_TTL_MIN_S : STATE_TTL_MIN_S;
    return t->options.gc_grace_s > least_s ? t->options.gc_grace_s : least_s;
}

/* Starts the row of system.paxos for a partition of t. Its cells have the ballot's time. */
static row_builder begin_row(const paxos_table *all, request *rq, const table *t, bytes key,
                             uuid ballot)
{
    row_builder b;
    bytes id = uuid_bytes(key.p ? &t->id : &NO_TABLE);
    key = key.p ? key : uuid_bytes(&t->id);
    row_builder_init(&b, all->table, rq->arena, arena_new(rq->arena, mutation), &key,
                     uuid_unix_us(ballot));
    b.now_s = (int32_t)(env_now_us(rq->env) / 1000000);
    int32_t most_s = LATE_TIME_S - 2 - b.now_s; /* see paxos_prune_row */
    b.ttl_s = most_s > 0 && most_s < state_ttl_s(t) ? most_s : state_ttl_s(t);
    row_builder_row(&b, &id);
    return b;
}

static void set_proposal(row_builder *b, const proposal_columns *to, const proposal *p)
{
    static const uint8_t version[4] = {[3] = CONTENT_VERSION};
    buf content = {0};
    proposal_encode(p, &content);
    row_builder_set_column(b, to->content, arena_copy(b->arena, buf_view(&content)));
    buf_done(&content);
    row_builder_set_column(b, to->ballot, arena_copy(b->arena, uuid_bytes(&p->ballot)));
    row_builder_set_column(b, to->version, bytes_of(version, sizeof version));
}

/* Deletes the proposals that were accepted up to its ballot, which halves the row. */
const mutation *paxos_commit_row(coordinator *c, request *rq, const table *t, bytes key,
                                 const proposal *p)
{
    row_builder b = begin_row(c->paxos_table, rq, t, key, p->ballot);
    set_proposal(&b, &c->paxos_table->committed, p);
    row_builder_set_column(&b, c->paxos_table->accepted.content, BYTES_NULL);
    return b.m;
}

const mutation *paxos_state_row(coordinator *c, request *rq, const table *t, bytes key,
                                const paxos_state *s)
{
    const paxos_table *all = c->paxos_table;
    row_builder b = begin_row(all, rq, t, key, s->promised);
    row_builder_set_column(&b, all->promised, arena_copy(rq->arena, uuid_bytes(&s->promised)));
    if (!ballot_is_none(s->accepted.ballot))
        set_proposal(&b, &all->accepted, &s->accepted);
    return b.m;
}

const mutation *paxos_sync_marker(const coordinator *c, arena *a, bytes key)
{
    mutation *m = arena_new(a, mutation);
    *m = (mutation){.table = c->paxos_table->table->id, .key = key, .deletion = DELETION_NONE};
    return m;
}

/* A mutation with an empty row in the place of r. */
static mutation *mutation_at(const paxos_table *all, arena *a, bytes key, const row *r)
{
    mutation *m = arena_new(a, mutation);
    *m = (mutation){all->table->id, key, DELETION_NONE, .n_rows = 1, .rows = arena_new(a, row)};
    *m->rows = (row){r->clustering, LIVENESS_NONE, DELETION_NONE};
    return m;
}

/* The pruned cell keeps its timestamp, so that it loses to the next commit, which may be one
 * microsecond later. It replaces the full cell because it expires one second after it. */
const mutation *paxos_prune_row(const coordinator *c, arena *a, bytes key, const row *r)
{
    const column *content = c->paxos_table->committed.content;
    const cell *full = row_find(r, content->id);
    proposal p = {0};
    read_proposal(r, content, &p);
    if (!proposal_has_mutations(&p) || full->local_s >= LATE_TIME_S - 1)
        return NULL;
    buf encoded = {0};
    p.mutations = BYTES_LIT("\0");
    proposal_encode(&p, &encoded);
    mutation *m = mutation_at(c->paxos_table, a, key, r);
    cell *pruned = m->rows->cells = arena_new(a, cell);
    m->rows->n_cells = 1;
    *pruned = *full;
    pruned->local_s++;
    pruned->value = arena_copy(a, buf_view(&encoded));
    buf_done(&encoded);
    return m;
}

const mutation *paxos_delete_row(const coordinator *c, const request *rq, bytes key, const row *r)
{
    timestamp_span span = {INT64_MAX, INT64_MIN};
    mutation *m = mutation_at(c->paxos_table, rq->arena, key, r);
    timestamp_span_add_row(&span, r);
    m->rows->deletion = (deletion){span.max, (uint32_t)(env_now_us(rq->env) / 1000000)};
    return m;
}

/* ---- scanning ---- */

static void add_stored(const coordinator *c, arena *a, const partition *p, stored_states *page)
{
    for (uint32_t i = 0; i < p->n_rows; i++) {
        stored_state s = {.key = p->key, .row = p->rows[i]};
        if (!paxos_table_of(c, a, s.row, &s.table))
            continue;
        if (uuid_eq(s.table, NO_TABLE) && s.key.n == sizeof s.table.b)
            memcpy(s.table.b, s.key.p, s.key.n);
        s.state = paxos_state_of(c, s.row);
        page->p = arena_grow(a, page->p, page->n, sizeof s);
        page->p[page->n++] = s;
    }
}

int co_fn paxos_scan_next(coordinator *c, request *rq, paxos_scan *scan, stored_states *ret)
{
    read_result *page;
    read_command cmd = read_command_for(c, rq, paxos_table_id(c), BYTES_NULL);
    cmd.limit = PAGE_ROWS;
    cmd.max_bytes = PAGE_BYTES;
    page_position_resume(&scan->at, &cmd);
    cmd.written_since_us = scan->since_us;
    int r = storage_read(c->storage, rq, &cmd, &page);
    if (r < 0)
        return r;
    *ret = (stored_states){0};
    for (uint32_t i = 0; i < page->n_partitions; i++)
        add_stored(c, rq->arena, &page->partitions[i], ret);
    return page_position_advance(&scan->at, page, rq->err);
}
