/* Pays this node's debts (replicas/owed.h). A pass pulls each owed range from the other replicas,
 * if those suffice (stream/sources.h), and releases it. Passes repeat until nothing is owed.
 *
 * The Paxos state of a range comes before its rows. A source sends rows only after its open
 * proposals have ended, and those may need this node's vote. */
#include "base/log_history.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/proposals/checkpoint.h"
#include "coordinator/proposals/paxos_table.h"
#include "coordinator/proposals/uncommitted.h"
#include "coordinator/repair/heal.h"
#include "coordinator/repair/repair_internal.h"
#include "coordinator/stream/debts.h"
#include "coordinator/stream/sources.h"
#include "runtime/rare_path.h"

enum {
    RETRY_US = 500000,       /* between two passes */
    RETRY_MAX_US = 16000000, /* the pause grows to this while pulls fail */
    SAVE_EVERY_US = 5000000,
    LOG_EVERY_US = 30000000,
};

typedef struct payer {
    coordinator *c;
    bool unsaved; /* ranges were released since the last save */
    int64_t saved_us, next_log_us;
    repair_sums sums;
    /* The current pass. */
    ring *ring;
    schema *schema;
    const source_state *states;
    uint64_t additions; /* of debts, when it began */
    bool failed;
    err_info obstacle;
    const keyspace *keyspace; /* of the current debt */
} payer;

/* ---- progress ---- */

static void log_progress(payer *x)
{
    env *e = x->c->home;
    arena a;
    arena_init(&a, 1024);
    const char *text = env_mono_us(e) >= x->next_log_us ? debts_describe(x->c, &a) : NULL;
    if (text) {
        log_task(e->log, "repair", x->c->debts->obstacle.code ? LOG_WARN : LOG_INFO,
                 "%s (%llu rows fetched so far)", text, (unsigned long long)x->sums.rows);
        x->next_log_us = env_mono_us(e) + LOG_EVERY_US;
    }
    arena_done(&a);
}

static void co_fn save_progress(payer *x)
{
    err_info why = {0};
    if (!x->unsaved)
        return;
    x->saved_us = env_mono_us(x->c->home);
    x->unsaved = debts_save(x->c, &why) < 0;
    x->failed |= x->unsaved;
    if (x->unsaved && !background_is_stopping(&x->c->tasks))
        log_warn(x->c->home->log, "Failed to save which ranges this node owes: %s", why.text);
}

/* Whether what this pass fetches may still be released. */
static bool is_current(const payer *x)
{
    const coordinator *c = x->c;
    return !background_is_stopping(&c->tasks) && c->debts->additions == x->additions &&
           !sources_have_changed(x->ring, current_ring(c, c->home));
}

static void co_fn release(payer *x, const debt *d, key_range k)
{
    if (!is_current(x))
        return;
    debts_release(x->c, d->kind, &d->id, k);
    x->unsaved = true;
    if (env_mono_us(x->c->home) - x->saved_us < SAVE_EVERY_US)
        return;
    save_progress(x);
    log_progress(x);
}

/* ---- the Paxos state ---- */

/* Reads wait for an open proposal from now on, and a start finds it (proposals/checkpoint.h). */
static int co_fn note_proposal(coordinator *c, request *rq, const open_proposal *p)
{
    uncommitted_add(c, rq, p);
    const mutation *m = paxos_checkpoint_void(c, rq, p->ballot);
    return m ? storage_apply(c->storage, rq, &m, 1, WRITE_LOGGED) : 0;
}

/* Keeps only the state of the current keyspace. A commit of another one would make this node claim
 * rows that it does not fetch. */
static int co_fn filter_paxos_rows(void *arg, request *rq, mutation *m)
{
    const payer *x = arg;
    uint32_t kept = 0;
    int r = 0;
    for (uint32_t i = 0; i < m->n_rows && r == 0; i++) {
        uuid id;
        bool has_id = paxos_table_of(x->c, rq->arena, &m->rows[i], &id);
        const table *t = has_id ? schema_table_by_id(x->schema, &id) : NULL;
        if (!t || strcmp(t->keyspace, x->keyspace->name) != 0)
            continue;
        paxos_state state = paxos_state_of(x->c, &m->rows[i]);
        if (paxos_is_open(&state))
            r = note_proposal(x->c, rq, &(open_proposal){id, m->key, state.accepted.ballot});
        m->rows[kept++] = m->rows[i];
    }
    m->n_rows = kept;
    return r;
}

/* ---- one debt ---- */

static int co_fn pull(payer *x, const table *t, const ring_piece *p, err_info *err)
{
    coordinator *c = x->c;
    uint16_t others[RING_NODES_MAX];
    bool is_paxos = uuid_eq(t->id, *paxos_table_id(c));
    repair_part part = {.table = t,
                        .ring = x->ring,
                        .others = others,
                        .n_others = sources_list(x->ring, p, x->states, others),
                        .from = p->range.from,
                        .to = p->range.to,
                        .pull = true,
                        .stop = &c->tasks.stopping,
                        .filter = is_paxos ? filter_paxos_rows : NULL,
                        .filter_arg = x};
    uint64_t before = x->sums.rows;
    int r = part.n_others ? repair_compare(c, &part, &x->sums, err) : 0;
    bool is_volatile = x->sums.rows != before && !x->keyspace->durable_writes;
    return r == 0 && is_volatile ? storage_flush(c->storage, &t->id, err) : r;
}

static void note_failure(payer *x, const table *t, const err_info *why)
{
    x->failed = true;
    err_set(&x->obstacle, why->code, "the repair of %s.%s failed and will be retried: %s",
            t->keyspace, t->name, why->text);
}

/* As in a ring change, a system keyspace does not wait for its few replicas, unless rows were
 * discarded here. */
static bool may_pull(payer *x, const debt *d, const ring_piece *p)
{
    bool waits = !keyspace_is_system(x->keyspace->name) || (d->causes & CAUSE_CORRUPTION);
    const endpoint *missing = waits ? sources_find_missing(x->ring, p, x->states) : NULL;
    if (missing && !x->obstacle.code)
        err_set(&x->obstacle, ERR_UNAVAILABLE,
                "it waits for /%s, which is down. Start that node, or replace or remove it",
                missing->address);
    return !missing && (d->kind == DEBT_PAXOS || !owed_has_paxos(x->c, x->keyspace, p->range));
}

/* Other ranges than its own are released too: the node streams them if it ever gains them. */
static void co_fn pay_ranges(payer *x, const debt *d, const table *t, arena *a)
{
    ring_pieces all = sources_cut(x->ring, x->keyspace, debt_ranges(d), a);
    for (const ring_piece *p = all.p; p < all.p + all.n && is_current(x); p++) {
        err_info why = {0};
        bool is_own = p->is_replica[x->ring->local] || p->is_pending;
        if (is_own && !may_pull(x, d, p))
            continue;
        if (is_own && pull(x, t, p, &why) < 0)
            note_failure(x, t, &why);
        else
            release(x, d, p->range);
    }
}

static void co_fn rebuild_indexes(payer *x, const debt *d, const table *t, arena *a)
{
    err_info why = {0};
    if (coordinator_rebuild_index(x->c, REQUEST(x->c->home, a, &why), &t->id, NULL) < 0)
        note_failure(x, t, &why);
    else
        release(x, d, KEY_RANGE_ALL);
}

/* Sets x->keyspace, and returns the table to repair. NULL: it was dropped, or is not replicated. */
static const table *find_table(payer *x, const debt *d)
{
    const schema *s = x->schema;
    const table *t = schema_table_by_id(s, d->kind == DEBT_PAXOS ? paxos_table_id(x->c) : &d->id);
    x->keyspace = t && d->kind != DEBT_PAXOS ? t->in : NULL;
    for (unsigned i = 0; i < s->n_keyspaces && d->kind == DEBT_PAXOS; i++)
        if (uuid_eq(owed_keyspace_id(s->keyspaces[i]), d->id))
            x->keyspace = s->keyspaces[i];
    return x->keyspace && keyspace_is_replicated(x->keyspace) ? t : NULL;
}

static void co_fn pay_debt(payer *x, const debt *d)
{
    arena a;
    const table *t = find_table(x, d);
    arena_init(&a, 16 << 10);
    if (!t)
        release(x, d, KEY_RANGE_ALL);
    else if (d->kind == DEBT_INDEXES)
        rebuild_indexes(x, d, t, &a);
    else
        pay_ranges(x, d, t, &a);
    arena_done(&a);
    env_yield(x->c->home);
}

/* ---- a pass ---- */

/* Whether this node knows the tables that were created while it was away: most nodes are up, and
 * those have its schema. */
static bool knows_all_tables(const payer *x)
{
    const ring *r = x->ring;
    int up = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        if (i != r->local && e->placed && e->alive &&
            !uuid_eq(e->schema_version, x->schema->version))
            return false;
        if (e->placed)
            up += x->states[i] == SOURCE_MISSING ? -1 : 1;
    }
    return up > 0;
}

/* Replaces the debt of everything by one for each table, which can be released by itself. */
static void itemize(payer *x, const debt *d)
{
    if (!knows_all_tables(x)) {
        err_set(&x->obstacle, ERR_UNAVAILABLE,
                "it waits for a majority of the nodes to be up and to agree on the schema");
        return;
    }
    for (unsigned i = 0; i < x->schema->n_keyspaces; i++)
        if (keyspace_is_replicated(x->schema->keyspaces[i]))
            debts_add_keyspace(x->c, x->schema->keyspaces[i], debt_ranges(d), d->causes);
    debts_release(x->c, d->kind, &d->id, KEY_RANGE_ALL);
}

/* Copies the debts of a kind, because they change while they are paid. */
static unsigned list_debts(const coordinator *c, debt_kind kind, arena *a, debt **ret)
{
    unsigned n = 0;
    const debt *d;
    *ret = NULL;
    for (size_t i = 0; (d = owed_at(c, i)); i++) {
        if (d->kind != kind || heal_holds_debt(c, d))
            continue;
        *ret = arena_grow(a, *ret, n, sizeof *d);
        (*ret)[n++] = owed_copy(d, a);
    }
    return n;
}

static void co_fn run_pass(payer *x)
{
    coordinator *c = x->c;
    arena a;
    debt *list;
    arena_init(&a, 4096);
    x->ring = coordinator_ring(c, c->home);
    x->schema = coordinator_schema(c, c->home);
    x->states = sources_of(x->ring, &a);
    x->obstacle = (err_info){0};
    x->failed = false;
    if (list_debts(c, DEBT_EVERYTHING, &a, &list))
        itemize(x, list);
    x->additions = c->debts->additions;
    for (debt_kind kind = DEBT_PAXOS; kind < DEBT_KINDS; kind++)
        for (unsigned i = 0, n = list_debts(c, kind, &a, &list); i < n && is_current(x); i++)
            pay_debt(x, &list[i]);
    save_progress(x);
    if (x->obstacle.code && !c->debts->obstacle.code)
        x->next_log_us = 0;
    c->debts->obstacle = x->obstacle;
    schema_unref(x->schema);
    ring_unref(x->ring);
    arena_done(&a);
}

/* Returns when nothing is owed, or the node stops. */
static void co_fn pay_all(coordinator *c)
{
    payer x = {.c = c, .saved_us = env_mono_us(c->home)};
    int64_t pause_us = RETRY_US;
    do {
        log_progress(&x);
        if (current_ring_is_known(c, c->home))
            run_pass(&x);
        if (!owed_at(c, 0) && !x.unsaved) {
            REACHED("a node has repaired the ranges that it owed");
            log_task(c->home->log, "repair", LOG_INFO,
                     "This node has repaired the ranges that it owed (%llu rows fetched), and "
                     "serves all reads again",
                     (unsigned long long)x.sums.rows);
            return;
        }
        pause_us = !x.failed ? RETRY_US : pause_us < RETRY_MAX_US ? 2 * pause_us : pause_us;
    } while (background_wait_for(&c->tasks, &c->debts->added, env_mono_us(c->home) + pause_us));
}

void co_fn repair_owed_loop(void *arg)
{
    coordinator *c = arg;
    while (!background_is_stopping(&c->tasks)) {
        if (owed_at(c, 0))
            pay_all(c);
        else
            background_wait_for(&c->tasks, &c->debts->added, NO_DEADLINE);
    }
}
