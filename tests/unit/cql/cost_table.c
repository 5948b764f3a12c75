/* cost_table.c: see cost_table.h. */
#include "tests/unit/cql/cost_table.h"

#include <sys/param.h>

#include "base/hash.h"
#include "coordinator/cluster/versions.h"
#include "storage/maintenance/maintenance.h"

enum {
    FEW_ROWS = 20,      /* of each of many partitions */
    FEW_PARTITIONS = 5, /* that are wide */
    UNFINISHED_ROWS = 10,
    DELETED_RUN = 5, /* the rows of a range deletion */
    TTL_S = 1
};

/* The subjects of cost_random. Step i of a history has SUBJECT_STEP + i. */
enum { SUBJECT_CASE, SUBJECT_ORDER, SUBJECT_PAYLOAD, SUBJECT_LOAD, SUBJECT_STEP };

const char *const cost_column_names[COST_COLUMNS] = {"number", "name", "color",
                                                     "shape",  "done", "plain"};

unsigned cost_random(uint64_t seed, unsigned subject, unsigned item, unsigned below)
{
    uint8_t input[16];
    uint64_t hash[2];
    put_be64(input, seed);
    put_be32(input + 8, subject);
    put_be32(input + 12, item);
    hash_murmur3(bytes_of(input, sizeof input), hash);
    return (unsigned)(hash[0] % below);
}

char *cost_name(unsigned value, arena *a)
{
    return arena_printf(a, "%c%05u", 'a' + value / COST_NAMES_PER_LETTER,
                        value % COST_NAMES_PER_LETTER);
}

/* ---- statements ---- */

__attribute__((format(printf, 2, 3))) static void co_fn execute(cost_table *t, const char *fmt, ...)
{
    arena a;
    cql_result ignored;
    va_list ap;
    arena_init(&a, 4096);
    va_start(ap, fmt);
    const char *text = arena_vprintf(&a, fmt, ap);
    va_end(ap);
    node_ok(t->node, &a, text, &ignored);
    arena_done(&a);
}

static bytes int_value(unsigned value, arena *a)
{
    uint8_t *p = arena_alloc(a, 4);
    put_be32(p, value);
    return bytes_of(p, 4);
}

/* The value of the bind marker with this name, for row i. */
static bytes value_of(const cost_table *t, unsigned i, const char *name, arena *a)
{
    const unsigned *values = t->rows[i].values;
    if (strcmp(name, "payload") == 0) {
        size_t n = t->of->payload_bytes;
        return bytes_of(memset(arena_alloc(a, n), (uint8_t)i, n), n);
    }
    if (strcmp(name, "name") == 0)
        return bytes_str(cost_name(values[COST_NAME], a));
    for (unsigned k = 0; k < COST_COLUMNS; k++)
        if (strcmp(name, cost_column_names[k]) == 0)
            return int_value(values[k], a);
    return int_value(strcmp(name, "p") == 0 ? i / t->width : i, a);
}

/* Prepares a statement that changes one row. */
__attribute__((format(printf, 2, 3))) static statement *prepare(cost_table *t, const char *fmt, ...)
{
    test_node *n = t->node;
    arena a;
    err_info err = {0};
    statement *s;
    va_list ap;
    arena_init(&a, 4096);
    va_start(ap, fmt);
    const char *text = arena_vprintf(&a, fmt, ap);
    va_end(ap);
    if (cql_prepare(n->q, REQUEST(n->e, &a, &err), &n->client, bytes_str(text), &s) < 0)
        fail_msg("%s: %s", text, err.text);
    arena_done(&a);
    return s;
}

/* Executes the statement with the values that the model has for row i. */
static void co_fn write_row(cost_table *t, statement *s, unsigned i)
{
    const statement_info *info = statement_get_info(s);
    test_node *n = t->node;
    arena a;
    err_info err = {0};
    cql_result ignored;
    query o = node_query(NULL);
    arena_init(&a, 4096);
    bytes *values = arena_array(&a, bytes, info->n_markers);
    for (unsigned k = 0; k < info->n_markers; k++)
        values[k] = value_of(t, i, info->markers[k].name, &a);
    o.statement = s;
    o.n_values = info->n_markers;
    o.values = values;
    if (cql_execute(n->q, REQUEST(n->e, &a, &err), &n->client, &o, &ignored) < 0)
        fail_msg("%s: %s", info->text, err.text);
    arena_done(&a);
}

static bool has_clustering(const cost_table *t)
{
    return t->of->layout != COST_SINGLE_ROWS;
}

static const char *where_row(const cost_table *t)
{
    return has_clustering(t) ? "WHERE p = ? AND c = ?" : "WHERE p = ?";
}

static statement *prepare_insert(cost_table *t, unsigned ttl_s)
{
    return prepare(t,
                   "INSERT INTO ks.%s (p, c, id, number, name, color, shape, done, plain, "
                   "payload%s) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?%s) USING TTL %u",
                   t->name, t->has_extra ? ", extra" : "", t->has_extra ? ", ?" : "", ttl_s);
}

/* Lets rows expire, tombstones become purgeable, and background work end. */
static void co_fn pass_time(cost_table *t)
{
    env_sleep_us(t->node->e, (TTL_S + 1) * INT64_C(1000000));
}

/* ---- the steps of a history ---- */

/* Gives row i new values in the model, except for `done`. */
static void draw_values(cost_table *t, unsigned subject, unsigned i)
{
    const unsigned below[COST_COLUMNS] = {[COST_NUMBER] = t->n_rows,
                                          [COST_NAME] = 3,
                                          [COST_COLOR] = 3,
                                          [COST_SHAPE] = 2,
                                          [COST_PLAIN] = 3};
    unsigned *values = t->rows[i].values;
    for (unsigned k = 0; k < COST_COLUMNS; k++)
        if (below[k])
            values[k] = cost_random(t->of->seed, subject, i * COST_COLUMNS + k, below[k]);
    values[COST_NAME] = values[COST_NAME] * COST_NAMES_PER_LETTER + values[COST_NUMBER];
}

static bool is_chosen(const cost_table *t, unsigned subject, unsigned i, unsigned one_in)
{
    return t->rows[i].is_live && cost_random(~t->of->seed, subject, i, one_in) == 0;
}

/* Writes the live rows of the model. */
static void co_fn load(cost_table *t, unsigned subject)
{
    statement *s = prepare_insert(t, 0);
    (void)subject;
    for (unsigned i = 0; i < t->n_rows; i++)
        if (t->rows[i].is_live)
            write_row(t, s, i);
    statement_unref(s);
}

static void co_fn create_indexes(cost_table *t, unsigned subject)
{
    static const char *const classes[COST_INDEXES] = {"legacy_local_table", "sai",
                                                      "org.apache.cassandra.index.sasi.SASIIndex"};
    cost_index kind = t->of->index;
    (void)subject;
    for (unsigned k = 0; k < COST_PLAIN; k++)
        if (k != COST_NAME || kind != COST_LEGACY)
            execute(t, "CREATE %s INDEX ON ks.%s (%s) USING '%s'",
                    kind == COST_SASI ? "CUSTOM" : "", t->name, cost_column_names[k],
                    classes[kind]);
}

static void co_fn finish_rows(cost_table *t, unsigned subject)
{
    statement *s = prepare(t, "UPDATE ks.%s SET done = ? %s", t->name, where_row(t));
    (void)subject;
    for (unsigned i = UNFINISHED_ROWS; i < t->n_rows; i++) {
        t->rows[i].values[COST_DONE] = 1;
        if (t->rows[i].is_live)
            write_row(t, s, i);
    }
    statement_unref(s);
}

static void co_fn overwrite_rows(cost_table *t, unsigned subject)
{
    statement *s =
        prepare(t, "UPDATE ks.%s SET number = ?, name = ?, color = ?, shape = ?, plain = ? %s",
                t->name, where_row(t));
    for (unsigned i = 0; i < t->n_rows; i++) {
        if (is_chosen(t, subject, i, 2)) {
            draw_values(t, subject, i);
            write_row(t, s, i);
        }
    }
    statement_unref(s);
}

/* The statement removes a row. */
static void co_fn remove_rows(cost_table *t, unsigned subject, statement *s)
{
    for (unsigned i = 0; i < t->n_rows; i++) {
        if (is_chosen(t, subject, i, 8)) {
            t->rows[i].is_live = false;
            write_row(t, s, i);
        }
    }
    statement_unref(s);
}

static void co_fn delete_rows(cost_table *t, unsigned subject)
{
    remove_rows(t, subject, prepare(t, "DELETE FROM ks.%s %s", t->name, where_row(t)));
}

static void co_fn expire_rows(cost_table *t, unsigned subject)
{
    remove_rows(t, subject, prepare_insert(t, TTL_S));
}

/* Deletes ranges of wide partitions, or else whole partitions. Until a compaction, a read passes
 * over the rows that a tombstone covers, so their number does not grow with the table. */
static void co_fn delete_runs(cost_table *t, unsigned subject)
{
    bool is_wide = t->of->layout == COST_WIDE_PARTITIONS;
    unsigned run = is_wide ? DELETED_RUN : t->width;
    for (unsigned i = 0; i < t->n_rows; i += run) {
        if (!is_chosen(t, subject, i, 10))
            continue;
        if (is_wide)
            execute(t, "DELETE FROM ks.%s WHERE p = %u AND c >= %u AND c < %u", t->name,
                    i / t->width, i, i + run);
        else
            execute(t, "DELETE FROM ks.%s WHERE p = %u", t->name, i / t->width);
        for (unsigned k = i; k < i + run; k++)
            t->rows[k].is_live = false;
    }
}

static void co_fn drop_column(cost_table *t, unsigned subject)
{
    (void)subject;
    execute(t, "ALTER TABLE ks.%s DROP extra", t->name);
    t->has_extra = false;
}

static void co_fn flush(cost_table *t, unsigned subject)
{
    err_info err = {0};
    (void)subject;
    if (storage_flush(t->node->storage, &t->id, &err) < 0)
        fail_msg("%s", err.text);
}

static void co_fn compact(cost_table *t, unsigned subject)
{
    (void)subject;
    cost_table_compact(t);
}

enum { STEP_LOAD, STEP_INDEXES };

/* A history has each of these at most once. */
static const struct step {
    const char *name;
    void co_fn (*apply)(cost_table *t, unsigned subject);
    unsigned percent; /* of the histories */
} steps[] = {
    [STEP_LOAD] = {"load", load, 100},
    [STEP_INDEXES] = {"create indexes", create_indexes, 100},
    {"finish", finish_rows, 100},
    {"overwrite", overwrite_rows, 70},
    {"overwrite", overwrite_rows, 30},
    {"delete rows", delete_rows, 50},
    {"delete runs", delete_runs, 50},
    {"expire", expire_rows, 50},
    {"drop a column", drop_column, 60},
    {"flush", flush, 60},
    {"flush", flush, 40},
    {"compact", compact, 25},
};
enum { STEPS = sizeof steps / sizeof *steps };
_Static_assert((int)STEPS <= (int)COST_STEPS_MAX, "a history can have all steps");

/* ---- cases ---- */

static void describe(cost_case *c)
{
    static const char *const indexes[COST_INDEXES] = {"legacy", "SAI", "SASI"};
    static const char *const layouts[COST_LAYOUTS] = {"single rows", "many partitions",
                                                      "wide partitions"};
    buf b = {0};
    buf_printf(&b, "ILION_COST_SEED=%llu (%s, %s, %u bytes a row", (unsigned long long)c->seed,
               indexes[c->index], layouts[c->layout], c->payload_bytes);
    for (unsigned i = 0; i < c->n_steps; i++)
        buf_printf(&b, "%s %s", i ? "," : ";", steps[c->steps[i]].name);
    snprintf(c->text, sizeof c->text, "%.*s)", (int)b.n, (const char *)b.p);
    buf_done(&b);
}

cost_case cost_case_of(uint64_t seed)
{
    cost_case c = {seed, seed % COST_INDEXES, seed / COST_INDEXES % COST_LAYOUTS};
    unsigned least_bytes = seed % 4 == 0 ? 1500 : 10;
    c.payload_bytes = least_bytes + cost_random(seed, SUBJECT_PAYLOAD, 0, MAX(least_bytes, 100));
    /* Half of the histories create the indexes before the load. The other steps are shuffled. */
    if (cost_random(seed, SUBJECT_CASE, STEP_LOAD, 2))
        c.steps[c.n_steps++] = STEP_INDEXES;
    c.steps[c.n_steps++] = STEP_LOAD;
    unsigned fixed = c.n_steps;
    for (unsigned i = fixed; i < STEPS; i++) {
        if (cost_random(seed, SUBJECT_CASE, i, 100) >= steps[i].percent)
            continue;
        unsigned at = fixed + cost_random(seed, SUBJECT_ORDER, i, c.n_steps - fixed + 1);
        c.steps[c.n_steps++] = c.steps[at];
        c.steps[at] = (uint8_t)i;
    }
    describe(&c);
    return c;
}

/* ---- tables ---- */

/* The table has no rows and no indexes. */
static cost_table *co_fn create_table(test_node *n, const cost_case *of, const char *name,
                                      unsigned n_rows)
{
    const unsigned widths[COST_LAYOUTS] = {1, FEW_ROWS, n_rows / FEW_PARTITIONS};
    assert_true(n_rows % FEW_ROWS == 0 && n_rows % (FEW_PARTITIONS * DELETED_RUN) == 0);
    cost_table *t = xmalloc(sizeof *t);
    *t =
        (cost_table){n, of, name, .n_rows = n_rows, .width = widths[of->layout], .has_extra = true};
    t->rows = xzalloc(n_rows * sizeof *t->rows);
    execute(t, "CREATE KEYSPACE IF NOT EXISTS ks WITH replication = {'class': 'SimpleStrategy', "
               "'replication_factor': 1} AND durable_writes = false");
    execute(t,
            "CREATE TABLE ks.%s (p int, c int, id int, number int, name text, color int, shape "
            "int, done int, plain int, extra int, payload blob, PRIMARY KEY (%s)) WITH "
            "gc_grace_seconds = 0",
            name, has_clustering(t) ? "p, c" : "p");
    schema *s = coordinator_schema(n->c, n->e);
    t->id = schema_table(s, "ks", name)->id;
    schema_unref(s);
    return t;
}

cost_table *co_fn cost_table_new(test_node *n, const cost_case *of, const char *name,
                                 unsigned n_rows)
{
    cost_table *t = create_table(n, of, name, n_rows);
    for (unsigned i = 0; i < n_rows; i++) {
        t->rows[i].is_live = true;
        draw_values(t, SUBJECT_LOAD, i);
    }
    for (unsigned i = 0; i < of->n_steps; i++)
        steps[of->steps[i]].apply(t, SUBJECT_STEP + i);
    pass_time(t);
    return t;
}

cost_table *co_fn cost_table_copy(const cost_table *from, const char *name)
{
    cost_table *t = create_table(from->node, from->of, name, from->n_rows);
    memcpy(t->rows, from->rows, t->n_rows * sizeof *t->rows);
    create_indexes(t, 0);
    load(t, 0);
    return t;
}

void cost_table_free(cost_table *t)
{
    free(t->rows);
    free(t);
}

void co_fn cost_table_compact(cost_table *t)
{
    err_info err = {0};
    pass_time(t);
    if (storage_compact(t->node->storage, &t->id, &err) < 0)
        fail_msg("%s", err.text);
    pass_time(t);
}

void co_fn cost_table_delete_all(cost_table *t)
{
    statement *s = prepare(t, "DELETE FROM ks.%s WHERE p = ?", t->name);
    for (unsigned i = 0; i < t->n_rows; i++) {
        t->rows[i].is_live = false;
        if (i % t->width == 0)
            write_row(t, s, i);
    }
    statement_unref(s);
}

unsigned cost_table_live_rows(const cost_table *t)
{
    unsigned n = 0;
    for (unsigned i = 0; i < t->n_rows; i++)
        n += t->rows[i].is_live;
    return n;
}

storage_table_stats cost_table_stats(const cost_table *t)
{
    storage_table_stats stats;
    storage_stats(t->node->storage, &t->id, &stats);
    return stats;
}
