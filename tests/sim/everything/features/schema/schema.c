/* schema.c: a client creates, alters, truncates and drops user types, tables, columns and indexes,
 * while others write and read rows. In the end, every node must describe what the client made. */
#include "tests/sim/everything/features/features.h"
#include "tests/sim/everything/features/schema/model.h"

enum { REPETITIONS_MAX = 5 };

static model made;
static random_state client_dice;

/* ---- what the nodes know ---- */

/* A statement may be on one node only until all agree, and is lost if that node is. */
static void note_agreement(world *w)
{
    static int64_t looked_us;
    bool agrees = !w->ring_changes.running && world_schema_agrees(w);
    EACH_OBJECT (&made, o) {
        if (o->agreed_us == NEVER && w->lost_us > looked_us)
            o->is_abandoned = o->is_sealed = true;
        if (o->agreed_us == NEVER && agrees)
            o->agreed_us = world_now(w);
        o->has_new_key_name &= !agrees;
    }
    made.has_new_drop &= !agrees;
    looked_us = world_now(w);
}

/* A node that has missed a change and its reversal describes the same. That matters only if its
 * clock is behind. */
static uint32_t find_current(world *w, sim_query *description, const char *keyspace)
{
    uint32_t current = 0;
    bool is_skewed = report_has_circumstance(w->report, "skew");
    EACH_OBJECT (&made, o)
        if (!o->is_open && !o->is_abandoned && (o->agreed_us != NEVER || !is_skewed) &&
            !description_lacks(description, keyspace, o, &o->now))
            current |= object_bit(&made, o);
    return current;
}

static bool co_fn describe(world *w, sim_query *q, const char *keyspace)
{
    if (!query_run(w, q, "DESCRIBE KEYSPACE %s", keyspace))
        return false;
    description_check_names(w, &made, q);
    return true;
}

/* ---- statements ---- */

/* A coordinator that has every change has only one reason to refuse. */
static query_outcome co_fn send(world *w, const schema_statement *s, host *via, bool is_first)
{
    QUERY(q, CL_ONE, via, .may_be_invalid = true);
    buf text = {0};
    for (size_t i = 0; i < s->text.n; i++)
        if (s->text.p[i] != '\n' && (s->text.p[i] != ' ' || text.p[text.n - 1] != ' '))
            buf_u8(&text, s->text.p[i]);
    bool is_done = query_run(w, &q, "%.*s", (int)text.n, (const char *)text.p);
    sim_say(w->sim, "from %.3f s through %s, %.*s: %s", (double)q.begin_us / SECOND, via->name,
            (int)text.n, (const char *)text.p, is_done ? "done" : q.error.text);
    buf_done(&text);
    int code = q.error.code;
    if (is_first && s->current & object_bit(&made, s->object) &&
        (code == ERR_INVALID || code == ERR_CONFIG || code == ERR_EXISTS) &&
        !strstr(q.error.text, "Retry when more nodes are up"))
        world_fail(w, "wrong-schema", "%s refuses a change of %s: %s", via->name, s->object->name,
                   q.error.text);
    return q.outcome;
}

/* Whether some node has the change, or takes it now. */
static bool co_fn settle(world *w, const schema_statement *s)
{
    const object *o = s->object;
    for (unsigned n = 0; n < REPETITIONS_MAX && w->clients_run; n++, world_sleep(w, SECOND)) {
        QUERY(q, CL_ONE);
        if (!describe(w, &q, s->keyspace) || s->needs & ~find_current(w, &q, s->keyspace))
            continue;
        if (!description_lacks(&q, s->keyspace, o, &o->before) &&
            send(w, s, q.via, false) == QUERY_DONE)
            return true;
    }
    return false;
}

static void co_fn run_truncate(world *w, const schema_statement *s, host *via)
{
    object *o = s->object;
    int64_t begin_us = world_now(w), kept_us = o->kept_us;
    o->kept_us = NEVER;
    query_outcome outcome = send(w, s, via, true);
    o->has_open_truncate |= outcome == QUERY_UNKNOWN;
    if (outcome == QUERY_DONE) {
        o->clearing_us = begin_us;
        o->cleared_us = kept_us = world_now(w);
    }
    o->kept_us = o->has_open_truncate ? NEVER : kept_us;
}

/* The options are those of the later definition, even if its statement did not name them. */
static void begin_change(const schema_statement *s)
{
    object *o = s->object;
    o->before = o->now;
    o->now = s->after;
    o->is_open = true;
    o->agreed_us = NEVER;
    o->has_new_key_name |= s->renames_key;
    made.has_new_drop |= s->drops;
    if (!o->now.exists)
        o->kept_us = NEVER;
    for (unsigned i = 0; !(s->current & object_bit(&made, o)) && i < OPTIONS; i++)
        o->now.options[i] = o->before.options[i] = NULL;
}

static void co_fn run_change(world *w, const schema_statement *s, host *via)
{
    object *o = s->object;
    const object old = *o;
    int64_t begin_us = world_now(w);
    begin_change(s);
    query_outcome outcome = send(w, s, via, true);
    if (outcome == QUERY_NOT_APPLIED) {
        o->now = old.now;
        o->kept_us = old.kept_us;
    }
    o->is_sealed = outcome == QUERY_UNKNOWN;
    o->is_open = o->is_sealed && (s->is_unrepeatable || world_choose(w, 4) == 0 || !settle(w, s));
    if (!old.now.exists && o->now.exists && !o->is_open) {
        o->clearing_us = begin_us;
        o->cleared_us = o->kept_us = world_now(w);
    }
}

static void co_fn change_schema(world *w, const space *k, bool creates)
{
    QUERY(q, CL_ONE);
    if (!describe(w, &q, k->name))
        return;
    note_agreement(w);
    schema_statement s = {&made, &client_dice, k->name, find_current(w, &q, k->name)};
    if (!statement_draw(&s, creates))
        return;
    if (s.truncates)
        run_truncate(w, &s, q.via);
    else
        run_change(w, &s, q.via);
    buf_done(&s.text);
}

/* ---- clients ---- */

static void co_fn create(world *w, space *k, random_state *dice)
{
    arena_init(&made.arena, 4096);
    client_dice = *dice;
    for (uint64_t n = 3 + dice_below(dice, 4); n; n--)
        change_schema(w, k, true);
}

static void co_fn read_rows(world *w, const space *k, const object *table)
{
    QUERY(q, CL_QUORUM, .may_be_invalid = true);
    if (query_run(w, &q, "SELECT * FROM %s.%s", k->name, table->name) &&
        space_promises(k, q.begin_us) && !table->is_abandoned)
        contents_check(w, table, &q, NULL);
}

/* Changes take much time to simulate, so fewer come while nothing else happens. */
static void co_fn send_request(world *w, space *k)
{
    static bool is_changing;
    unsigned choice = world_choose(w, 16);
    object *o = &made.objects[world_choose(w, made.n_objects)];
    bool is_eventful = w->faults.running || w->ring_changes.running;
    if (choice <= is_eventful && !is_changing) {
        is_changing = true;
        change_schema(w, k, false);
        is_changing = false;
    } else if (o->is_table && o->now.exists && space_promises(k, world_now(w))) {
        if (choice < 13)
            contents_write(w, k, o);
        else
            read_rows(w, k, o);
    }
}

/* ---- the end ---- */

/* Returns the definition that the node has. */
static const definition *co_fn check_definition(world *w, sim_query *q, const inspection *i,
                                                const object *o)
{
    const char *lack = description_lacks(q, i->keyspace, o, &o->now);
    if (!lack)
        return &o->now;
    if (!o->is_open || description_lacks(q, i->keyspace, o, &o->before))
        world_fail(w, i->to_us ? "wrong-restore" : "wrong-schema",
                   "the description of %s.%s by %s lacks %s", i->keyspace, o->name, q->via->name,
                   lack);
    return &o->before;
}

static void co_fn check_contents(world *w, const inspection *i, const object *table)
{
    QUERY(q, i->cl, i->via);
    query_insist(w, &q, "SELECT * FROM %s.%s", i->keyspace, table->name);
    query_date_copy(&q, i);
    contents_check(w, table, &q, i);
}

/* Of a copy, only the tables are known that have not changed since before its backup. */
static void co_fn inspect(world *w, const space *k, const inspection *i)
{
    (void)k;
    QUERY(q, CL_ONE, i->via);
    query_insist(w, &q, "DESCRIBE KEYSPACE %s", i->keyspace);
    description_check_names(w, &made, &q);
    if (!i->to_us)
        note_agreement(w);
    EACH_OBJECT (&made, o) {
        if (o->is_abandoned ||
            (i->to_us && (!o->is_table || o->is_sealed || o->agreed_us >= i->from_us)))
            continue;
        if (check_definition(w, &q, i, o)->exists && o->is_table)
            check_contents(w, i, o);
    }
}

static bool have_same_rows(const sim_query *a, const sim_query *b)
{
    bool same = a->rows.n_rows == b->rows.n_rows;
    for (size_t i = 0; same && i < a->rows.n_rows * a->rows.n_columns; i++)
        same = bytes_eq(a->rows.values[i], b->rows.values[i]);
    return same;
}

/* All nodes must also agree on what the model leaves open. */
static void co_fn finish(world *w, space *k)
{
    QUERY(first, CL_ONE);
    query_insist(w, &first, "DESCRIBE KEYSPACE %s WITH INTERNALS", k->name);
    EACH_HOST (w, h) {
        if (h->role != HOST_MEMBER)
            continue;
        QUERY(q, CL_ONE, h);
        query_insist(w, &q, "DESCRIBE KEYSPACE %s WITH INTERNALS", k->name);
        if (!have_same_rows(&first, &q))
            world_fail(w, "wrong-schema", "%s and %s describe %s differently", first.via->name,
                       h->name, k->name);
    }
}

const feature feature_schema = {"schema",
                                30,
                                .create = create,
                                .request = send_request,
                                .gap_us = SECOND / 2,
                                .changes_tables = true,
                                .inspect = inspect,
                                .finish = finish};
