/* The workloads of vector search: a ring with replication 3. Clients write rows, change their
 * vector or their group, delete cells, rows, ranges and partitions, and search with and without
 * restrictions, all at QUORUM. Nodes flush and compact meanwhile. A model knows every version of
 * every cell, and compares each result with an exact search: it has no stale cell, it is in order,
 * and it lacks no nearer row whose last changes were acknowledged before the search began.
 *
 * In `vector-search-ring-changes` nodes also join, leave and move (reshape.h). */
#include <stdio.h>

#include "base/must.h"
#include "base/vec.h"
#include "tests/sim/client.h"
#include "tests/sim/reshape.h"

enum {
    NODES = 5,
    PARTITIONS = 24,
    ROWS = 4, /* of each */
    GROUPS = 6,
    DIMENSION = 4,
    LIMIT_MAX = 8,
    CLIENTS = 4,
    RUN_US = 10000000,
    REQUEST_US = 20000000,
    SETTLE_US = 90000000,
    POLL_US = 200000
};
enum { VECTOR, GROUP, CELLS, ANY = -1 };

/* The number is the timestamp, and determines the value. */
typedef struct version {
    int64_t number;
    bool deletes;
    int64_t end_us; /* INT64_MAX: not acknowledged */
} version;

typedef vec(version) versions;

typedef struct nearest {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    reshape *ring; /* NULL: the ring stays as it is */
    int64_t until_us, last;
    unsigned running;
    versions cells[PARTITIONS * ROWS][CELLS];
} nearest;

static int64_t now(const nearest *w)
{
    return env_mono_us(sim_env(w->s));
}

static int draw(const nearest *w, int n)
{
    return (int)sim_choose(w->s, (uint64_t)n);
}

static sim_member *any_member(const nearest *w)
{
    return w->ring ? reshape_any(w->ring) : &w->c->members[draw(w, NODES)];
}

/* ---- values ---- small integers, so that distances are exact */

static int element(int64_t number, unsigned i)
{
    return (int)((uint64_t)number * 0x9e3779b97f4a7c15 >> (59 - 5 * i) & 31);
}

static int group_of(int64_t number)
{
    return element(number, DIMENSION) % GROUPS;
}

static int distance(int64_t a, int64_t b)
{
    int sum = 0;
    for (unsigned i = 0; i < DIMENSION; i++)
        sum += (element(a, i) - element(b, i)) * (element(a, i) - element(b, i));
    return sum;
}

static void put_vector(buf *text, int64_t number)
{
    for (unsigned i = 0; i < DIMENSION; i++)
        buf_printf(text, "%s%d", i ? ", " : "[", element(number, i));
    buf_str(text, "]");
}

/* ---- requests ---- */

/* Frees the text. The caller closes the client if c->s is set. */
static int co_fn ask(nearest *w, buf *text, client *c, native_response *r)
{
    const sim_member *m = any_member(w);
    buf_u8(text, 0);
    *c = (client){0};
    int code =
        client_run(c, sim_env(w->s), m->address, (const char *)text->p, CL_QUORUM, REQUEST_US, r);
    if (code == ERR_SERVER || code == ERR_PROTOCOL || code == ERR_SYNTAX)
        report_failure(w->report, "%s answered %s with %s", sim_node_name(m->host), text->p,
                       err_name(code));
    w->report->operations++;
    w->report->acknowledged += code == 0;
    buf_done(text);
    return code;
}

static int co_fn execute(nearest *w, buf *text)
{
    client c;
    native_response r;
    int code = ask(w, text, &c, &r);
    if (c.s)
        client_close(&c);
    return code;
}

static void co_fn make_table(nearest *w)
{
    static const char *const texts[] = {
        ("CREATE KEYSPACE sim WITH replication = {'class': 'SimpleStrategy', "
         "'replication_factor': 3}"),
        ("CREATE TABLE sim.rows (k int, c int, g int, v vector<float, 4>, PRIMARY KEY (k, c)) "
         "WITH memtable_flush_period_in_ms = 1000"),
        "CREATE INDEX ON sim.rows (g) USING 'sai'",
        ("CREATE INDEX ON sim.rows (v) USING 'sai' "
         "WITH OPTIONS = {'similarity_function': 'euclidean'}"),
    };
    for (unsigned i = 0; i < ARRAY_LEN(texts); i++) {
        buf text = {0};
        buf_str(&text, texts[i]);
        if (execute(w, &text) < 0)
            report_failure(w->report, "failed: %s", texts[i]);
    }
}

/* ---- writing ---- */

typedef struct change {
    version version;
    int k, from, to; /* rows */
    bool cells[CELLS];
} change;

static change draw_change(nearest *w)
{
    change x = {{++w->last, draw(w, 6) == 0, INT64_MAX}, draw(w, PARTITIONS), draw(w, ROWS)};
    int which = draw(w, 2 * CELLS); /* one cell, or both */
    x.cells[VECTOR] = which != GROUP;
    x.cells[GROUP] = which != VECTOR;
    x.to = x.version.deletes && which > CELLS ? ROWS : x.from + 1;
    return x;
}

static void put_change(buf *text, const change *x)
{
    long long number = x->version.number;
    if (x->version.deletes) {
        const char *cell = !x->cells[GROUP] ? "v" : !x->cells[VECTOR] ? "g" : "";
        buf_printf(text, "DELETE %s FROM sim.rows USING TIMESTAMP %lld", cell, number);
    } else {
        buf_printf(text, "UPDATE sim.rows USING TIMESTAMP %lld SET ", number);
        if (x->cells[GROUP])
            buf_printf(text, "g = %d%s", group_of(number), x->cells[VECTOR] ? ", " : "");
        if (x->cells[VECTOR]) {
            buf_str(text, "v = ");
            put_vector(text, number);
        }
    }
    buf_printf(text, " WHERE k = %d", x->k);
    if (x->to - x->from < ROWS)
        buf_printf(text, " AND c %s %d", x->to - x->from > 1 ? ">=" : "=", x->from);
}

static void record(nearest *w, const change *x)
{
    for (int c = x->from; c < x->to; c++)
        for (unsigned cell = 0; cell < CELLS; cell++)
            if (x->cells[cell])
                vec_push(&w->cells[x->k * ROWS + c][cell], x->version);
}

/* An acknowledged change is recorded a second time, with its end. */
static void co_fn write_one(nearest *w)
{
    buf text = {0};
    change x = draw_change(w);
    put_change(&text, &x);
    record(w, &x);
    if (execute(w, &text) == 0) {
        x.version.end_us = now(w);
        record(w, &x);
    }
}

/* ---- searching ---- */

typedef struct search {
    int64_t target; /* the number whose vector is searched for */
    int k, group;   /* or ANY */
    unsigned limit;
    int64_t begun_us;
    bool shown[PARTITIONS * ROWS];
    unsigned n;
    int farthest;
} search;

/* The newest version that was acknowledged before then; 0: none. */
static int64_t acknowledged(const versions *all, int64_t before_us)
{
    int64_t newest = 0;
    for (size_t i = 0; i < all->n; i++)
        if (all->p[i].end_us < before_us && all->p[i].number > newest)
            newest = all->p[i].number;
    return newest;
}

/* The version that the cell had during the whole search; 0: it is deleted, or in doubt. */
static int64_t certain(const versions *all, const search *q)
{
    int64_t number = acknowledged(all, q->begun_us);
    for (size_t i = 0; i < all->n; i++)
        if (all->p[i].number > number || (all->p[i].number == number && all->p[i].deletes))
            return 0;
    return number;
}

static int64_t number_of(bytes writetime)
{
    return writetime.n ? (int64_t)get_be64(writetime.p) : 0;
}

static void check_shown(nearest *w, search *q, const bytes *values)
{
    uint32_t k = get_be32(values[0].p), at = k * ROWS + get_be32(values[1].p);
    int64_t vector = number_of(values[2]), group = number_of(values[3]);
    must(at < PARTITIONS * ROWS);
    if (!vector || vector < acknowledged(&w->cells[at][VECTOR], q->begun_us) ||
        (group && group < acknowledged(&w->cells[at][GROUP], q->begun_us)))
        report_failure(w->report, "stale: row %u in versions %lld and %lld", at, (long long)vector,
                       (long long)group);
    if ((q->k != ANY && (int)k != q->k) ||
        (q->group != ANY && (!group || group_of(group) != q->group)))
        report_failure(w->report, "row %u does not match the restrictions", at);
    if (q->shown[at] || ++q->n > q->limit || distance(vector, q->target) < q->farthest)
        report_failure(w->report, "row %u is repeated, beyond the limit or out of order", at);
    q->shown[at] = true;
    q->farthest = distance(vector, q->target);
}

static void check_absent(nearest *w, const search *q, int at)
{
    int64_t vector = certain(&w->cells[at][VECTOR], q), group = certain(&w->cells[at][GROUP], q);
    bool matches = (q->k == ANY || at / ROWS == q->k) &&
                   (q->group == ANY || (group && group_of(group) == q->group));
    if (vector && matches && (q->n < q->limit || distance(vector, q->target) < q->farthest))
        report_failure(w->report, "missing: row %d in version %lld; %u of %u rows were found", at,
                       (long long)vector, q->n, q->limit);
}

static void put_search(buf *text, const search *q)
{
    buf_str(text, "SELECT k, c, writetime(v), writetime(g) FROM sim.rows");
    if (q->k != ANY)
        buf_printf(text, " WHERE k = %d", q->k);
    if (q->group != ANY)
        buf_printf(text, " %s g = %d", q->k != ANY ? "AND" : "WHERE", q->group);
    buf_str(text, " ORDER BY v ANN OF ");
    put_vector(text, q->target);
    buf_printf(text, " LIMIT %u", q->limit);
}

/* False: no result. */
static bool co_fn search_one(nearest *w)
{
    client c;
    native_response r;
    buf text = {0};
    search q = {.target = draw(w, 1 << 20), .begun_us = now(w)};
    q.k = draw(w, 6) ? ANY : draw(w, PARTITIONS);
    q.group = draw(w, 2) ? ANY : draw(w, GROUPS);
    q.limit = 1 + (unsigned)draw(w, LIMIT_MAX);
    put_search(&text, &q);
    int code = ask(w, &text, &c, &r);
    for (size_t i = 0; code == 0 && i < r.rows.n_rows; i++)
        check_shown(w, &q, &r.rows.values[4 * i]);
    for (int at = 0; code == 0 && at < PARTITIONS * ROWS; at++)
        if (!q.shown[at])
            check_absent(w, &q, at);
    if (c.s)
        client_close(&c);
    return code == 0;
}

/* ---- the run ---- */

static void co_fn client_main(void *arg)
{
    nearest *w = arg;
    while (now(w) < w->until_us && !w->report->failure[0]) {
        if (draw(w, 3))
            write_one(w);
        else
            search_one(w);
        env_sleep_us(sim_env(w->s), draw(w, w->ring ? 400000 : 50000));
    }
    w->running--;
}

/* Without faults, searches must succeed again. */
static void co_fn search_all(nearest *w)
{
    int64_t deadline = now(w) + SETTLE_US;
    for (unsigned done = 0; done < 4 * NODES && !w->report->failure[0];) {
        if (now(w) > deadline)
            report_failure(w->report, "searches keep failing");
        if (search_one(w))
            done++;
        else
            env_sleep_us(sim_env(w->s), POLL_US);
    }
}

static void co_fn go(void *arg, nemesis *n)
{
    nearest *w = arg;
    w->c = n->c;
    if (w->ring)
        reshape_begin(w->ring, n);
    make_table(w);
    for (unsigned i = 0; i < PARTITIONS * ROWS; i++)
        write_one(w);
    w->until_us = w->ring ? INT64_MAX : now(w) + RUN_US;
    for (w->running = 0; w->running < CLIENTS; w->running++)
        env_spawn(sim_env(w->s), client_main, w);
    if (w->ring) {
        reshape_ring(w->ring);
        w->until_us = now(w);
    }
    nemesis_haunt(n, w->until_us, &w->running, w->report);
    search_all(w);
}

static void co_fn run_plan(nearest *w, uint64_t seed, ring_plan p)
{
    p.go = go;
    p.arg = w;
    p.config = draw(w, 3) ? "hinted_handoff_enabled: false\n" : NULL; /* so replicas diverge */
    ring_run(w->s, seed, &p, w->report);
    for (unsigned i = 0; i < PARTITIONS * ROWS * CELLS; i++)
        vec_done(&w->cells[i / CELLS][i % CELLS]);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    nearest w = {.s = s, .report = report};
    run_plan(&w, seed, (ring_plan){.nodes = NODES, RING_USUAL_FAULTS});
}

static void co_fn run_changing(sim *s, uint64_t seed, sim_report *report)
{
    reshape ring = {.s = s, .report = report, .changes = 2, .no_losses = true};
    nearest w = {.s = s, .report = report, .ring = &ring};
    run_plan(&w, seed, (ring_plan){RESHAPE_NODES, RING_USUAL_FAULTS});
    reshape_done(&ring);
}

const workload workload_vector_search = {"vector-search", "ANN queries agree with an exact search",
                                         run};
const workload workload_vector_search_ring_changes = {
    "vector-search-ring-changes",
    "ANN queries agree with an exact search while nodes join, leave and move", run_changing};
