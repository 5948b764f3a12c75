/* cdc.c: the table of the feature `cdc`, and the checks that it has every acknowledged write and
 * that replaying its log by timestamp gives it. delivery.c judges what the consumer got. */
#include "tests/sim/everything/features/cdc/cdc.h"

#include "base/must.h"
#include "model/cdc/streams.h"

#define SKEW_US (10 * SECOND)    /* of the fault `skew` */
#define SETTLE_US (150 * SECOND) /* the batch log may wait a minute between attempts */

static cdc_model model;

/* ---- the table ---- */

static bool has_step(const world *w, const char *name)
{
    for (const step *s = w->steps; s < w->steps + w->n_steps; s++)
        if (strcmp(s->action->name, name) == 0)
            return true;
    return false;
}

static char *draw_cdc_option(random_state *dice)
{
    static const char *const pre_images[] = {"false", "false", "true", "'full'"};
    return xprintf("cdc = {'enabled': true, 'preimage': %s, 'postimage': %s}",
                   pre_images[dice_below(dice, ARRAY_LEN(pre_images))],
                   model.has_post_images ? "true" : "false");
}

static void co_fn create(world *w, space *k, random_state *dice)
{
    static const char *const modes[] = {"off", "off", "off", "mixed_reads", "full"};
    const char *mode = modes[dice_below(dice, ARRAY_LEN(modes))];
    char options[TABLE_OPTIONS_TEXT];
    cdc_model *m = &model;
    *m = (cdc_model){w, k, (int)dice_below(dice, 1000) * 100, strcmp(mode, "off") != 0};
    m->has_post_images = dice_one_in(dice, 2);
    m->has_client_timestamps = !m->is_transactional && dice_one_in(dice, 2);
    m->takes_snapshot = dice_one_in(dice, 5);
    m->clock_error_us = has_step(w, "skew") ? 2 * SKEW_US : 0;
    m->epoch_us = env_now_us(w->env) - world_now(w);
    m->position_us = m->wanted_us = -m->clock_error_us;
    char *cdc autofree = draw_cdc_option(dice);
    sim_say(w->sim, "the table cdc has %s, the transactional mode %s, and %s timestamps", cdc, mode,
            m->has_client_timestamps ? "the clients'" : "the nodes'");
    QUERY(q, CL_ONE);
    query_insist(w, &q,
                 "CREATE TABLE IF NOT EXISTS %s.cdc (k int, c int, a int, b int, PRIMARY KEY (k, "
                 "c)) %s AND %s AND transactional_mode = '%s'",
                 k->name, draw_table_options(dice, options, sizeof options), cdc, mode);
    world_note(w, "paxos");
    env_spawn(w->env, cdc_run_consumer, m);
}

/* The log follows the table's columns. */
static void co_fn alter(step *s)
{
    char *cdc autofree = draw_cdc_option(&s->dice);
    const bool adds = dice_one_in(&s->dice, 2), of_option = dice_one_in(&s->dice, 2);
    const char *column = adds ? "ADD extra list<text>" : "DROP extra";
    model.has_dropped_column |= !adds && !of_option;
    QUERY(q, CL_ONE, .may_be_invalid = true);
    step_say(s, "ALTER TABLE cdc %s%s", of_option ? "WITH " : "", of_option ? cdc : column);
    query_run(s->world, &q, "ALTER TABLE %s.cdc %s%s", model.space->name, of_option ? "WITH " : "",
              of_option ? cdc : column);
}

static void co_fn send_request(world *w, space *k)
{
    (void)w;
    (void)k;
    cdc_run_client(&model);
}

/* A row with a value counts as inserted: a reader cannot tell the difference. */
static void co_fn read_table(sim_query *q, const char *keyspace, table_state *ret)
{
    query_insist(model.world, q, "SELECT k, c, a, b FROM %s.cdc", keyspace);
    *ret = (table_state){0};
    for (size_t r = 0; r < q->rows.n_rows; r++) {
        uint64_t p = (uint64_t)(query_number(q, r, 0) - model.first_key),
                 c = (uint64_t)query_number(q, r, 1);
        if (p >= PARTITIONS || c >= ROWS)
            world_fail(model.world, "invented-value", "cdc has a key that no client wrote");
        ret->rows[p][c] =
            (row_state){true, {(int)query_number(q, r, 2), (int)query_number(q, r, 3)}};
    }
}

/* ---- it has every acknowledged write ---- */

typedef struct cell_history {
    const client_write *bound; /* the last write that the read must reflect */
    bool is_explained;
} cell_history;

static bool supersedes(const client_write *later, const client_write *x)
{
    bool is_by_clock = !x->timestamp && !cdc_uses_paxos(&model, x->edits[0].partition);
    return later && (!x->has_failed || x->timestamp) &&
           later->begin_us - (is_by_clock ? model.clock_error_us : 0) >= x->end_us;
}

/* The writes are visited from the last to the first. */
static void weigh_write(const sim_query *read, const client_write *x, unsigned column,
                        const table_state *seen, cell_history cells[PARTITIONS][ROWS])
{
    bool may_apply = x->is_acknowledged || x->has_failed || x->end_us == NEVER;
    if (!may_apply || x->begin_us > read->end_us)
        return;
    for (const edit *e = x->edits; e < x->edits + x->n_edits; e++)
        EACH_ROW (c, e->columns >> column & 1 ? e->rows : 0) {
            cell_history *h = &cells[e->partition][c];
            h->is_explained |= seen->rows[e->partition][c].values[column] == e->values[column] &&
                               !supersedes(h->bound, x);
            if (!h->bound && x->is_acknowledged && x->end_us < read->begin_us)
                h->bound = x;
        }
}

static void co_fn check_column(const sim_query *read, const inspection *i, const table_state *seen,
                               unsigned column)
{
    cell_history cells[PARTITIONS][ROWS] = {0};
    for (size_t n = model.writes.n; n--;)
        weigh_write(read, model.writes.p[n], column, seen, cells);
    for (unsigned p = 0; p < PARTITIONS; p++)
        for (unsigned c = 0; c < ROWS; c++) {
            const client_write *bound = cells[p][c].bound;
            int value = seen->rows[p][c].values[column];
            if (cells[p][c].is_explained || (!bound && !value))
                continue;
            world_fail(model.world, bound || i->to_us ? symptom_of_missing(i) : "invented-value",
                       "column %c of row (%d, %u) of cdc is %d at %s, but its last acknowledged "
                       "write is %d, at %.3f s",
                       'a' + column, model.first_key + (int)p, c, value, consistency_name(read->cl),
                       bound ? bound->id : 0, bound ? (double)bound->end_us / SECOND : 0);
        }
}

static void co_fn inspect(world *w, const space *k, const inspection *i)
{
    (void)w;
    (void)k;
    table_state *seen autofree = xmalloc(sizeof *seen);
    QUERY(q, i->cl, i->via);
    read_table(&q, i->keyspace, seen);
    query_date_copy(&q, i);
    for (unsigned column = 0; column < COLUMNS; column++)
        check_column(&q, i, seen, column);
}

/* ---- replaying its log gives it ---- */

static row_state replay_row(const changes *log, unsigned p, unsigned c)
{
    int64_t deleted = 0, inserted = 0, written[COLUMNS] = {0};
    row_state r = {0};
    for (const change *x = log->p; x < log->p + log->n; x++) {
        const edit *e = &x->edit;
        if (!edit_touches(e, p, c))
            continue;
        if (e->operation == CDC_ROW_DELETE && x->timestamp > deleted)
            deleted = x->timestamp;
        if (e->operation == CDC_INSERT && x->timestamp > inserted)
            inserted = x->timestamp;
        for (unsigned i = 0; i < COLUMNS; i++) {
            bool wins_tie = r.values[i] && (!e->values[i] || e->values[i] > r.values[i]);
            if (e->columns >> i & 1 && x->timestamp + wins_tie > written[i]) {
                written[i] = x->timestamp;
                r.values[i] = e->values[i];
            }
        }
    }
    r.is_inserted = inserted > deleted;
    return r;
}

/* One half of a failed write may have been only on a replica that lost its data. */
static bool may_be_half_lost(unsigned p, unsigned c)
{
    for (size_t n = 0; n < model.writes.n; n++) {
        const client_write *x = model.writes.p[n];
        for (const edit *e = x->edits; e < x->edits + x->n_edits; e++)
            if (x->has_failed && x->begin_us <= model.world->lost_us && edit_touches(e, p, c))
                return true;
    }
    return false;
}

static bool co_fn log_gives_table(const changes *log, const table_state *t, bool must_hold)
{
    for (unsigned p = 0; p < PARTITIONS; p++)
        for (unsigned c = 0; c < ROWS; c++) {
            row_state replayed = replay_row(log, p, c);
            if (row_states_equal(&replayed, &t->rows[p][c]) || may_be_half_lost(p, c))
                continue;
            if (must_hold)
                world_fail(model.world, "lost-write",
                           "row (%d, %u) of cdc is %s, but replaying the log gives %s",
                           model.first_key + (int)p, c, row_state_text(&t->rows[p][c]).text,
                           row_state_text(&replayed).text);
            return false;
        }
    return true;
}

/* A serial read completes the proposals of failed transactions. */
static void co_fn complete_proposals(world *w, const space *k)
{
    QUERY(q, CL_SERIAL);
    for (unsigned p = 0; p < PARTITIONS; p++)
        if (cdc_uses_paxos(&model, p))
            query_insist(w, &q, "SELECT a FROM %s.cdc WHERE k = %d AND c = 0", k->name,
                         model.first_key + (int)p);
}

static void co_fn finish(world *w, space *k)
{
    static table_state t;
    static changes log;
    QUERY(q, CL_ALL);
    complete_proposals(w, k);
    for (int64_t until_us = world_now(w) + SETTLE_US;; world_sleep(w, 10 * SECOND)) {
        model.wanted_us = world_now(w) + model.clock_error_us + CDC_CLOSE_US;
        AWAIT(w, model.position_us >= model.wanted_us);
        read_table(&q, k->name, &t);
        cdc_read_log(&model, &log);
        bool is_last = world_now(w) > until_us;
        if (log_gives_table(&log, &t, is_last) && cdc_copy_equals(&model, &t, is_last))
            break;
    }
    cdc_check_delivery(&model, &log);
}

const feature feature_cdc = {"cdc",
                             35,
                             .create = create,
                             .request = send_request,
                             .gap_us = SECOND / 3,
                             .inspect = inspect,
                             .finish = finish,
                             .actions = (const action[]){{"alter-cdc", 1, alter}, {0}}};
