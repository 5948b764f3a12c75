/* derived.c: a table with secondary indexes and a materialized view, which the operator creates,
 * drops and rebuilds at any moment.
 *
 * Clients write at QUORUM, each time with a timestamp of its own, and query the indexes. A cell may
 * have the value of its newest acknowledged write, or of any newer one that has begun. */
#include <inttypes.h>

#include "base/must.h"
#include "base/vec.h"
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/features/features.h"
#include "tests/sim/everything/nodetool.h"

enum { PARTITIONS = 16, ROWS = 4, FIRST_WRITES = 40, COLUMNS = 4, VALUES = 4 };
#define SELECTION "SELECT k, c, number, word, tags, pairs"
/* For hints, the batch log and builds, which may outlast a repair. */
#define CATCH_UP_US (150 * SECOND)

/* In these texts, # stands for a value from 1 to VALUES. A cell ends with that value. */
static const struct indexed_column {
    const char *name, *target, *literal, *equality;
    const char *wider; /* a condition that needs SAI or SASI, and all greater values meet */
    size_t cell_bytes;
} columns[COLUMNS] = {{"number", "number", "#", "number = #", "number >= #", 4},
                      {"word", "word", "'w#'", "word = 'w#'", "word >= 'w#'", 2},
                      {"tags", "tags", "{#}", "tags CONTAINS #", NULL, 12},
                      {"pairs", "entries(pairs)", "{#: #}", "pairs[#] = #", NULL, 20}};

typedef struct change {
    int64_t version;
    unsigned partition, rows, columns; /* a bit for each of the latter two */
    unsigned values[COLUMNS];          /* 0: null */
    int64_t begin_us;                  /* NEVER: it was refused */
    int64_t acknowledged_us;
    bool has_met_alter; /* so it may have gone to pending replicas */
} change;

typedef struct picture {
    struct picture_row {
        bool exists;
        uint8_t values[COLUMNS];
    } rows[PARTITIONS][ROWS];
} picture;

typedef struct condition {
    unsigned column;
    unsigned values; /* a bit for each that meets it */
    unsigned partitions;
    char text[80];
    unsigned doubtful_rows[PARTITIONS]; /* a bit for each that find_difference ignores */
} condition;

static vec(change) changes;
static const space *home_space;
static bool view_is_by_number; /* otherwise it has the table's key columns, swapped */

static void put_with_value(const char *text, unsigned value, buf *out)
{
    for (; *text; text++)
        buf_u8(out, (uint8_t)(*text == '#' ? '0' + (int)value : *text));
}

static condition condition_of(unsigned column, unsigned value, bool is_wider)
{
    condition c = {column, is_wider ? ~0u << value : 1u << value, (1u << PARTITIONS) - 1};
    buf text = {0};
    put_with_value(is_wider ? columns[column].wider : columns[column].equality, value, &text);
    must(text.n < sizeof c.text);
    memcpy(c.text, text.p, text.n);
    buf_done(&text);
    return c;
}

/* ---- the operator ---- */

static char *index_statement(unsigned column, random_state *dice)
{
    static const char *const kinds[] = {"legacy_local_table", "sai",
                                        "org.apache.cassandra.index.sasi.SASIIndex"};
    return xprintf("CREATE INDEX IF NOT EXISTS derived_%s ON %s.derived (%s) USING '%s'",
                   columns[column].name, home_space->name, columns[column].target,
                   kinds[dice_below(dice, ARRAY_LEN(kinds))]);
}

static char *view_statement(void)
{
    return xprintf("CREATE MATERIALIZED VIEW IF NOT EXISTS %s.derived_view AS SELECT * FROM "
                   "%s.derived WHERE k IS NOT NULL AND c IS NOT NULL %s",
                   home_space->name, home_space->name,
                   view_is_by_number ? "AND number IS NOT NULL PRIMARY KEY (number, k, c)"
                                     : "PRIMARY KEY (c, k)");
}

/* Frees the statement. */
static void co_fn run_statement(step *s, char *statement)
{
    QUERY(q, CL_ONE);
    step_say(s, "%s", statement);
    for (; !query_run(s->world, &q, "%s", statement); q.via = NULL)
        world_sleep(s->world, SECOND);
    free(statement);
}

static void co_fn remake_index(step *s)
{
    unsigned column = (unsigned)dice_below(&s->dice, COLUMNS);
    run_statement(
        s, xprintf("DROP INDEX IF EXISTS %s.derived_%s", home_space->name, columns[column].name));
    step_await_moment(s);
    run_statement(s, index_statement(column, &s->dice));
}

static void co_fn remake_view(step *s)
{
    run_statement(s, xprintf("DROP MATERIALIZED VIEW IF EXISTS %s.derived_view", home_space->name));
    step_await_moment(s);
    run_statement(s, view_statement());
}

static void co_fn rebuild_indexes(step *s)
{
    host *h = step_pick_host(s, host_has_port);
    if (!h)
        return;
    step_say(s, "rebuild_index on %s", h->name);
    nodetool_run(h, "rebuild_index?keyspace=%s&table=derived", home_space->name);
}

/* ---- answers ---- */

static uint8_t value_of(bytes cell)
{
    return cell.n ? cell.p[cell.n - 1] & 0xf : 0;
}

static void co_fn take_picture(world *w, const sim_query *q, const char *symptom, picture *ret)
{
    *ret = (picture){0};
    for (size_t r = 0; r < q->rows.n_rows; r++) {
        uint64_t p = (uint64_t)query_number(q, r, 0), c = (uint64_t)query_number(q, r, 1);
        if (p >= PARTITIONS || c >= ROWS || ret->rows[p][c].exists)
            world_fail(w, symptom, "row (%d, %d) of derived is invented, or comes twice", (int)p,
                       (int)c);
        ret->rows[p][c].exists = true;
        for (unsigned column = 0; column < COLUMNS; column++) {
            bytes cell = query_cell(q, r, 2 + column);
            if (cell.p && cell.n != columns[column].cell_bytes)
                world_fail(w, symptom, "row (%d, %d) of derived has a %s that was never written",
                           (int)p, (int)c, columns[column].name);
            ret->rows[p][c].values[column] = value_of(cell);
        }
    }
}

static bool touches(const change *x, unsigned p, unsigned c, unsigned column)
{
    return x->partition == p && x->rows >> c & 1 && x->columns >> column & 1;
}

/* A bit for each value that the read may see. */
static unsigned possible_values(const sim_query *read, unsigned p, unsigned c, unsigned column)
{
    unsigned values = 0;
    for (size_t i = changes.n; i--;) {
        const change *x = &changes.p[i];
        if (!touches(x, p, c, column) || x->begin_us > read->end_us)
            continue;
        values |= 1u << x->values[column];
        if (x->acknowledged_us < read->begin_us)
            return values;
    }
    return values | 1;
}

static void co_fn check_answer(world *w, const sim_query *read, const inspection *i,
                               const condition *wanted)
{
    picture seen;
    take_picture(w, read, "wrong-index", &seen);
    for (unsigned p = 0; p < PARTITIONS; p++)
        for (unsigned c = 0; c < ROWS; c++) {
            const struct picture_row *row = &seen.rows[p][c];
            unsigned meeting = wanted->partitions >> p & 1 ? wanted->values : 0;
            unsigned value = row->values[wanted->column];
            if (row->exists && !(meeting >> value & 1))
                world_fail(w, "wrong-index", "%s returns row (%u, %u) with %u for %s",
                           read->via->name, p, c, value, wanted->text);
            unsigned possible = possible_values(read, p, c, wanted->column);
            if (!(possible & (row->exists ? 1u << value : ~meeting)))
                world_fail(w, symptom_of_missing(i),
                           "%s %s row (%u, %u) of derived at %s through %s from %.3f to %.3f s",
                           wanted->text, row->exists ? "finds an old value in" : "misses", p, c,
                           consistency_name(read->cl), read->via->name,
                           (double)read->begin_us / SECOND, (double)read->end_us / SECOND);
        }
}

/* ---- clients ---- */

/* It is refused while the coordinator has no such index. */
static void co_fn query_index(world *w, const space *k)
{
    unsigned column = world_choose(w, COLUMNS), p = world_choose(w, PARTITIONS);
    bool wider = columns[column].wider && world_choose(w, 3) == 0;
    condition c = condition_of(column, 1 + world_choose(w, VALUES), wider);
    QUERY(q, CL_QUORUM, .page_size = world_choose(w, 3) ? 0 : 1 + (int)world_choose(w, 8),
          .may_be_invalid = true);
    if (world_choose(w, 3) == 0) {
        c.partitions = 1u << p;
        query_run(w, &q, SELECTION " FROM %s.derived WHERE k = %u AND %s", k->name, p, c.text);
    } else {
        query_run(w, &q, SELECTION " FROM %s.derived WHERE %s", k->name, c.text);
    }
    if (q.outcome == QUERY_DONE && world_checks(w, space_promises(k, q.begin_us)))
        check_answer(w, &q, NULL, &c);
}

/* Of a row, of all rows from it on, or of the partition. */
static void draw_deletion(world *w, const space *k, change *x, unsigned c, buf *out)
{
    unsigned shape = world_choose(w, 4);
    x->columns = (1u << COLUMNS) - 1;
    x->rows = shape == 0 ? ~0u : shape == 1 ? ~0u << c : 1u << c;
    buf_printf(out, "DELETE FROM %s.derived USING TIMESTAMP %" PRId64 " WHERE k = %u", k->name,
               x->version, x->partition);
    if (shape)
        buf_printf(out, " AND c %s %u", shape == 1 ? ">=" : "=", c);
}

static void draw_values(world *w, change *x, bool with_names, buf *out)
{
    const char *comma = "";
    for (unsigned column = 0; column < COLUMNS; column++) {
        if (!(x->columns >> column & 1))
            continue;
        x->values[column] = world_choose(w, VALUES + 1);
        buf_str(out, comma);
        if (with_names)
            buf_printf(out, "%s = ", columns[column].name);
        put_with_value(x->values[column] ? columns[column].literal : "null", x->values[column],
                       out);
        comma = ", ";
    }
}

static void draw_change(world *w, const space *k, change *x, buf *out)
{
    unsigned c = world_choose(w, ROWS), kind = world_choose(w, 6);
    x->rows = 1u << c;
    if (kind == 0) {
        draw_deletion(w, k, x, c, out);
    } else if (kind < 3) {
        x->columns = (1u << COLUMNS) - 1;
        buf_printf(out, "INSERT INTO %s.derived (k, c, number, word, tags, pairs) VALUES (%u, %u, ",
                   k->name, x->partition, c);
        draw_values(w, x, false, out);
        buf_printf(out, ") USING TIMESTAMP %" PRId64, x->version);
    } else {
        x->columns = 1 + world_choose(w, (1u << COLUMNS) - 1);
        buf_printf(out, "UPDATE %s.derived USING TIMESTAMP %" PRId64 " SET ", k->name, x->version);
        draw_values(w, x, true, out);
        buf_printf(out, " WHERE k = %u AND c = %u", x->partition, c);
    }
}

/* A new collection deletes the old one at the timestamp before its own. */
static void co_fn write_row(world *w, const space *k, unsigned partition)
{
    size_t at = changes.n;
    int64_t now_us = env_now_us(w->env), least_us = at ? changes.p[at - 1].version + 2 : 0;
    change x = {now_us > least_us ? now_us : least_us, partition, .begin_us = world_now(w),
                .acknowledged_us = NEVER, .has_met_alter = k->is_being_altered};
    buf text = {0};
    draw_change(w, k, &x, &text);
    vec_push(&changes, x);
    QUERY(q, CL_QUORUM);
    if (query_run(w, &q, "%.*s", (int)text.n, (const char *)text.p))
        changes.p[at].acknowledged_us = q.end_us;
    else if (q.outcome == QUERY_NOT_APPLIED)
        changes.p[at].begin_us = NEVER;
    changes.p[at].has_met_alter |= k->is_being_altered;
    buf_done(&text);
}

/* Some partitions are seldom written, so that later writes do not cover every difference. */
static void co_fn send_request(world *w, space *k)
{
    if (world_choose(w, 2))
        write_row(w, k, world_choose(w, PARTITIONS >> world_choose(w, 4)));
    else
        query_index(w, k);
}

static void co_fn create_now(world *w, char *statement)
{
    QUERY(q, CL_ONE);
    sim_say(w->sim, "%s", statement);
    query_insist(w, &q, "%s", statement);
    free(statement);
}

static void co_fn create(world *w, space *k, random_state *dice)
{
    char options[TABLE_OPTIONS_TEXT];
    QUERY(q, CL_ONE);
    home_space = k;
    view_is_by_number = !dice_one_in(dice, 3);
    query_insist(w, &q,
                 "CREATE TABLE IF NOT EXISTS %s.derived (k int, c int, number int, word text, tags "
                 "set<int>, pairs map<int, int>, PRIMARY KEY (k, c)) %s",
                 k->name, draw_table_options(dice, options, sizeof options));
    for (unsigned column = 0; column < COLUMNS; column++)
        if (!dice_one_in(dice, 3))
            create_now(w, index_statement(column, dice));
    if (!dice_one_in(dice, 4))
        create_now(w, view_statement());
    AWAIT(w, world_schema_agrees(w));
    while (changes.n < FIRST_WRITES)
        write_row(w, k, world_choose(w, PARTITIONS));
}

/* ---- the end ---- */

static bool is_described(const sim_query *description, const char *name)
{
    char *full_name autofree = xprintf("derived_%s", name);
    for (size_t r = 0; r < description->rows.n_rows; r++)
        if (bytes_eq_str(query_cell(description, r, 2), full_name))
            return true;
    return false;
}

static void co_fn read_table(world *w, const inspection *i, picture *ret)
{
    QUERY(q, i->cl, i->via);
    query_insist(w, &q, SELECTION " FROM %s.derived", i->keyspace);
    take_picture(w, &q, "bad-answer", ret);
}

/* NULL: the answer has exactly the table's rows that meet the condition. */
static char *find_difference(const picture *table, const sim_query *q, const condition *wanted)
{
    size_t n = 0, found = 0;
    for (unsigned p = 0; p < PARTITIONS; p++)
        for (unsigned c = 0; c < ROWS; c++) {
            const struct picture_row *row = &table->rows[p][c];
            n += row->exists && wanted->values >> row->values[wanted->column] & 1 &&
                 !(wanted->doubtful_rows[p] >> c & 1);
        }
    for (size_t r = 0; r < q->rows.n_rows; r++) {
        uint64_t p = (uint64_t)query_number(q, r, 0), c = (uint64_t)query_number(q, r, 1);
        if (wanted->doubtful_rows[p % PARTITIONS] >> c % ROWS & 1)
            continue;
        found++;
        const struct picture_row *row = &table->rows[p % PARTITIONS][c % ROWS];
        bool same = row->exists && wanted->values >> row->values[wanted->column] & 1;
        for (unsigned column = 0; column < COLUMNS; column++)
            same &= value_of(query_cell(q, r, 2 + column)) == row->values[column];
        if (!same)
            return xprintf("a row (%d, %d) that the table does not have", (int)p, (int)c);
    }
    return n == found ? NULL : xprintf("%zu rows in place of %zu", found, n);
}

/* Waits until `source`, which is what follows FROM, gives the same rows as the table. */
static void co_fn await_equality(world *w, const inspection *i, const char *source,
                                 const condition *wanted, const char *symptom)
{
    for (int64_t until_us = world_now(w) + CATCH_UP_US;; world_sleep(w, 5 * SECOND)) {
        picture table;
        read_table(w, i, &table);
        QUERY(q, i->cl, i->via);
        query_insist(w, &q, SELECTION " FROM %s.%s", i->keyspace, source);
        char *difference autofree = find_difference(&table, &q, wanted);
        if (!difference)
            return;
        if (world_now(w) > until_us)
            world_fail(w, symptom, "%s has %s at %s through %s%s", source, difference,
                       consistency_name(q.cl), q.via->name,
                       i->is_repaired ? ", after a repair" : "");
    }
}

/* `table` is NULL if the replicas may differ. */
static void co_fn inspect_index(world *w, const inspection *i, const picture *table,
                                unsigned column)
{
    for (unsigned value = 1; value <= VALUES; value++) {
        condition c = condition_of(column, value, false);
        char *source autofree = xprintf("derived WHERE %s", c.text);
        QUERY(q, i->cl, i->via);
        query_insist(w, &q, SELECTION " FROM %s.%s", i->keyspace, source);
        query_date_copy(&q, i);
        char *difference autofree = table ? find_difference(table, &q, &c) : NULL;
        if (difference)
            await_equality(w, i, source, &c, "wrong-index");
        check_answer(w, &q, i, &c);
    }
}

/* A failed write that has reached only the pending replicas of a cancelled change of replication
 * stays in the view until a repair. */
static void find_doubtful_rows(const world *w, condition *ret)
{
    if (!report_has_circumstance(w->report, "cancelled-change"))
        return;
    for (const change *x = changes.p; x < changes.p + changes.n; x++)
        if (x->has_met_alter && x->begin_us != NEVER && x->acknowledged_us == NEVER)
            ret->doubtful_rows[x->partition] |= x->rows;
}

/* Without a repair, a view only has to catch up if all replicas have kept their ranges and their
 * data. A read at ALL makes the table's replicas equal. */
static void co_fn inspect_view(world *w, const space *k, const inspection *i)
{
    const inspection whole = {i->keyspace, CL_ALL};
    condition all = {.values = view_is_by_number ? ~1u : ~0u};
    picture table;
    if (i->is_repaired) {
        await_equality(w, i, "derived_view", &all, "wrong-view");
        return;
    }
    if (w->ring_changes.ended_us || w->rebuilds.ended_us || k->disturbed_us)
        return;
    find_doubtful_rows(w, &all);
    read_table(w, &whole, &table);
    /* A node that has gained base ranges while it was down may have missed the deletion of a view
     * row. It fetches only the base row's tombstone, from which it cannot derive that. */
    const bool may_differ = w->lost_us || report_has_circumstance(w->report, "missed-ranges");
    EACH_HOST (w, h) /* before a read at ALL repairs the view */
        if (h->role == HOST_MEMBER && !may_differ)
            await_equality(w, &(inspection){i->keyspace, CL_ONE, h}, "derived_view", &all,
                           "wrong-view");
    await_equality(w, &whole, "derived_view", &all, "wrong-view");
}

/* The view of a copy may differ from its table until a repair. */
static void co_fn inspect(world *w, const space *k, const inspection *i)
{
    picture table;
    bool compares = i->is_repaired && !i->to_us;
    QUERY(description, CL_ONE, i->via);
    query_insist(w, &description, "DESCRIBE KEYSPACE %s", i->keyspace);
    if (compares)
        read_table(w, i, &table);
    for (unsigned column = 0; column < COLUMNS; column++)
        if (is_described(&description, columns[column].name))
            inspect_index(w, i, compares ? &table : NULL, column);
    if (!i->to_us && is_described(&description, "view"))
        inspect_view(w, k, i);
}

static const action actions[] = {{"remake-index", 4, remake_index},
                                 {"remake-view", 2, remake_view},
                                 {"rebuild-index", 1, rebuild_indexes},
                                 {0}};

const feature feature_derived = {"derived",
                                 30,
                                 .create = create,
                                 .request = send_request,
                                 .gap_us = SECOND / 2,
                                 .hazards = HAZARD_RENAMES,
                                 .inspect = inspect,
                                 .actions = actions};
