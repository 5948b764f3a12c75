#include "coordinator/schema/budget.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "coordinator/admit/patterns.h"
#include "coordinator/schema/schema_internal.h"
#include "model/schema/constraints.h"
#include "model/schema/schema_size.h"

enum {
    PATTERN_MIN_BYTES = 512,
    COMPILE_MAX_S = 5,
    DROPPED_COLUMN_BYTES = 16 << 10,
    ROWS_PER_YIELD = 64,
};

struct schema_budget {
    size_t max_bytes;
    arena arena;
    map sizes; /* the MD5 of a pattern -> its compiled size, so that each is compiled once */
};

schema_budget *schema_budget_new(size_t max_bytes)
{
    schema_budget *b = xzalloc(sizeof *b);
    b->max_bytes = max_bytes ? max_bytes : SIZE_MAX / 4;
    arena_init_shared(&b->arena, 4 << 10);
    b->sizes.arena = &b->arena;
    return b;
}

schema_budget *schema_budget_free(schema_budget *b)
{
    if (b)
        arena_done(&b->arena);
    free(b);
    return NULL;
}

static int refuse(const schema_budget *b, err_info *err)
{
    return err_set(err, ERR_TOO_LARGE,
                   "The schema would need more than %.4g MiB of memory (max_schema_memory): drop "
                   "definitions that are not in use, use fewer or simpler REGEXP constraints, or "
                   "raise that setting on every node",
                   (double)b->max_bytes / (1 << 20));
}

/* ---- patterns ---- */

bool co_fn schema_budget_add_pattern(coordinator *c, bytes text, pattern_total *total)
{
    schema_budget *b = c->schema_budget;
    uint8_t md5[16];
    hash_md5(text, md5);
    size_t *size = map_get(&b->sizes, bytes_of(md5, sizeof md5));
    if (!size) {
        pattern_cost cost = pattern_measure(c->home, text);
        total->compile_ns += cost.compile_ns;
        if (b->sizes.n > b->max_bytes / PATTERN_MIN_BYTES) { /* more than a schema can have */
            arena_done(&b->arena);
            b->sizes = (map){.arena = &b->arena};
        }
        size = arena_new(&b->arena, size_t);
        *size = cost.bytes;
        map_put(&b->sizes, arena_copy(&b->arena, bytes_of(md5, sizeof md5)), size);
    }
    total->bytes += *size > PATTERN_MIN_BYTES ? *size : PATTERN_MIN_BYTES;
    return *size > 0;
}

int schema_budget_check_patterns(coordinator *c, const pattern_total *total, err_info *err)
{
    if (total->compile_ns / 1000000000 >= COMPILE_MAX_S)
        return err_set(err, ERR_TOO_LARGE,
                       "The regular expressions of this statement take more than %d s to compile: "
                       "use fewer, or avoid (?i) with wide ranges of characters",
                       COMPILE_MAX_S);
    return total->bytes > c->schema_budget->max_bytes ? refuse(c->schema_budget, err) : 0;
}

/* ---- sizes ---- */

/* Counting stops beyond `enough`, so the work is bounded however many patterns there are. */
typedef struct measure {
    coordinator *c;
    request *rq;
    size_t enough;
    pattern_total total; /* bytes: also of the rows */
    size_t columns;
} measure;

static bool is_enough(const measure *m)
{
    return m->total.bytes > m->enough;
}

static void co_fn add_constraints(measure *m, const constraint *k)
{
    for (; k && !is_enough(m); k = k->next) {
        if (k->kind != CHECK_REGEXP)
            continue;
        schema_budget_add_pattern(m->c, k->operand, &m->total);
        env_yield_if_due(m->rq->env);
    }
}

static void co_fn add_patterns_of_table(measure *m, const table *t)
{
    for (unsigned i = 0; t->n_checked && i < t->n_columns; i++)
        add_constraints(m, t->columns[i].constraints);
}

/* A row of system_schema.tables has the constraints among its extensions. */
static void co_fn add_patterns_of_row(measure *m, const table *source, const row *r)
{
    const column *c = table_column(source, BYTES_LIT("extensions"));
    const cell *x = c ? row_find(r, c->id) : NULL;
    size_t prefix = strlen(SCHEMA_COLUMN_CHECKS);
    elements it;
    bytes name, value;
    arena a;
    if (!x || !cell_is_live(x, 0) || elements_open(c->type, x->value, &it, NULL) < 0)
        return;
    arena_init(&a, 4 << 10);
    while (!is_enough(m) && elements_next(&it, &name) && elements_next(&it, &value)) {
        if (name.n > prefix && !memcmp(name.p, SCHEMA_COLUMN_CHECKS, prefix))
            add_constraints(m, constraints_decode(arena_str(&a, value), &a));
        arena_reset(&a);
    }
    arena_done(&a);
}

typedef int co_fn row_fn(measure *m, const schema *old, const mutation *of, const table *source,
                         const row *r);

static int co_fn measure_rows(measure *m, const schema *old, const mutations *ms, row_fn *add)
{
    int r = 0;
    unsigned n = 0;
    for (const mutation *of = ms->p; of < ms->p + ms->n && r == 0; of++) {
        const table *source = schema_table_by_id(old, &of->table);
        for (uint32_t i = 0; i < of->n_rows && r == 0 && !is_enough(m); i++) {
            r = add(m, old, of, source, &of->rows[i]);
            if (r == 0 && ++n % ROWS_PER_YIELD == 0)
                r = request_yield(m->rq);
        }
    }
    return r;
}

static bool is_named(const table *source, const char *name)
{
    return !strcmp(source->name, name);
}

static int co_fn add_written(measure *m, const schema *old, const mutation *of, const table *source,
                             const row *r)
{
    (void)old, (void)of;
    size_t size = schema_row_bytes(source, r);
    m->total.bytes += size;
    m->columns += size && is_named(source, "columns");
    add_patterns_of_row(m, source, r);
    return 0;
}

/* The definition of a keyspace, type, function or aggregate is one row. */
static int co_fn add_stored_row(measure *m, const mutation *of, const table *source, const row *r)
{
    read_result *found;
    clustering_slice slice = slice_of_row(r->clustering, m->rq->arena);
    read_command cmd = schema_read_command(m->c, m->rq, source);
    cmd.key = of->key;
    cmd.slices = &slice;
    cmd.n_slices = 1;
    int err = storage_read(m->c->storage, m->rq, &cmd, &found);
    if (err == 0 && found->n_partitions && found->partitions[0].n_rows)
        m->total.bytes += schema_row_bytes(source, found->partitions[0].rows[0]);
    return err;
}

/* A table is always written whole, so its main row stands for all of its old definition. */
static int co_fn add_replaced(measure *m, const schema *old, const mutation *of,
                              const table *source, const row *r)
{
    arena *a = m->rq->arena;
    bytes name;
    for (unsigned i = SCHEMA_TABLE_SOURCES; i < SCHEMA_SOURCES; i++)
        if (is_named(source, schema_sources[i]))
            return add_stored_row(m, of, source, r);
    if ((!is_named(source, "tables") && !is_named(source, "views")) ||
        clustering_decode(&source->clustering, r->clustering, a, &name) != 1)
        return 0;
    const table *t = schema_table(old, arena_str(a, of->key), arena_str(a, name));
    if (t) {
        m->total.bytes += t->rows.bytes;
        m->columns += t->n_columns;
        add_patterns_of_table(m, t);
    }
    return 0;
}

/* How much the schema may grow until it has `max_bytes`. */
static size_t co_fn free_bytes(coordinator *c, request *rq, const schema *s, size_t max_bytes)
{
    measure m = {c, rq, max_bytes, {schema_bytes(s)}};
    for (unsigned i = 0; i < s->n_tables && !is_enough(&m); i++)
        add_patterns_of_table(&m, s->tables[i]);
    return is_enough(&m) ? 0 : m.enough - m.total.bytes;
}

static bool only_deletes(const mutations *ms)
{
    for (const mutation *of = ms->p; of < ms->p + ms->n; of++)
        for (uint32_t i = 0; i < of->n_rows; i++)
            if (row_is_live(&of->rows[i], 0))
                return false;
    return true;
}

int co_fn schema_budget_check(coordinator *c, request *rq, const schema *old, const mutations *ms)
{
    size_t max_bytes = c->schema_budget->max_bytes;
    if (!rq->client || only_deletes(ms))
        return 0;
    measure replaced = {c, rq, SIZE_MAX};
    int r = measure_rows(&replaced, old, ms, add_replaced);
    measure written = {
        c, rq, replaced.total.bytes + 2 * max_bytes + DROPPED_COLUMN_BYTES * replaced.columns};
    if (r == 0)
        r = measure_rows(&written, old, ms, add_written);
    /* A dropped column stays in the schema with its user types written out in full, so DROP can
     * enlarge the schema. It has an allowance, and as much again as the budget. */
    size_t dropped = replaced.columns > written.columns ? replaced.columns - written.columns : 0;
    size_t allowed = replaced.total.bytes + DROPPED_COLUMN_BYTES * dropped;
    if (r == 0 && written.total.bytes > allowed)
        allowed += free_bytes(c, rq, old, dropped ? 2 * max_bytes : max_bytes);
    return r < 0 || written.total.bytes <= allowed ? r : refuse(c->schema_budget, rq->err);
}
