/* The workload of change data capture. Clients write to a table with CDC, with their own timestamps
 * or the node's, in batches and with conditions, while nodes fail, clocks jump and the table is
 * altered. In one run of three the table is transactional, so that every write is a transaction.
 * Every update adds its own number to a set.
 *
 * - A reader that stays behind by the stated delay sees every acknowledged update.
 * - In the end, replaying the log gives the table, whatever became of the writes that failed. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "model/cdc/log_row.h"
#include "model/cdc/streams.h"
#include "tests/sim/client.h"
#include "tests/sim/ring.h"

enum {
    CLIENTS = 12,
    PARTITIONS = 60,
    CONTENDED = 2, /* the first partitions get the conditional updates */
    ROWS = 4,
    UPDATES = 4000,
    RUN_US = 12000000,
    REQUEST_US = 40000000,
    READER_REQUEST_US = 400000, /* the reader soon tries another node, and so keeps up */
    SETTLE_US = 150000000,
    POLL_US = 1000000,
    SKEW_US = 10000000 /* of faults.c */
};
#define LOG "sim.t_scylla_cdc_log"
#define HOUR_US INT64_C(3600000000)

/* A table's content: the update that each row's v is of, and which numbers are in a set. */
typedef struct content {
    int v[PARTITIONS][ROWS];
    bool has[UPDATES];
} content;

typedef struct capture {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    unsigned nodes, copies, running;
    int64_t until_us, delay_us, read_ms;
    int updates;
    bool acknowledged[UPDATES], seen[UPDATES];
} capture;

static int64_t now(const capture *w)
{
    return env_mono_us(sim_env(w->s));
}

static int choose(const capture *w, int n)
{
    return (int)sim_choose(w->s, (uint64_t)n);
}

typedef void rows_fn(void *arg, const native_rows *rows);

static int co_fn ask(capture *w, const char *text, consistency cl, rows_fn *fn, void *arg)
{
    const sim_member *m = &w->c->members[choose(w, (int)w->nodes)];
    client c = {0};
    native_response r;
    int64_t timeout_us = fn && cl == CL_QUORUM ? READER_REQUEST_US : REQUEST_US;
    int code = client_run(&c, sim_env(w->s), m->address, text, cl, timeout_us, &r);
    if (code == 0 && fn)
        fn(arg, &r.rows);
    if (c.s)
        client_close(&c);
    if (code == ERR_SERVER || code == ERR_PROTOCOL || code == ERR_SYNTAX)
        report_failure(w->report, "%s was answered with %s", text, err_name(code));
    return code;
}

static int int_of(bytes value)
{
    return value.p ? (int)get_be32(value.p) : 0;
}

/* ---- clients ---- */

static const char *using_timestamp(const capture *w, arena *a)
{
    int64_t now_us = env_now_us(sim_env(w->s));
    const int64_t timestamps[] = {now_us, now_us - 400000, now_us - HOUR_US, now_us + HOUR_US, 1};
    int which = choose(w, 2 * ARRAY_LEN(timestamps));
    return which < (int)ARRAY_LEN(timestamps)
               ? arena_printf(a, "USING TIMESTAMP %" PRId64, timestamps[which])
               : "";
}

static const char *update(capture *w, const char *using, int k, arena *a)
{
    int n = ++w->updates;
    return arena_printf(a, "UPDATE sim.t %s SET v = %d, s = s + {%d} WHERE k = %d AND c = %d",
                        using, n, n, k, choose(w, ROWS));
}

static int plain_partition(const capture *w)
{
    return CONTENDED + choose(w, PARTITIONS - CONTENDED);
}

static const char *draw_statement(capture *w, arena *a)
{
    static const char *const scopes[] = {"", "AND c = 1", "AND c > 1", "AND c >= 1 AND c < 3"};
    int kind = choose(w, 40), k = plain_partition(w);
    if (kind == 0)
        return arena_printf(a, "DELETE FROM sim.t WHERE k = %d %s", k, scopes[choose(w, 4)]);
    if (kind < 12)
        return arena_printf(a, "%s IF unwritten = null", update(w, "", choose(w, CONTENDED), a));
    const char *first = update(w, using_timestamp(w, a), k, a);
    if (kind >= 20)
        return first;
    const char *second = update(w, using_timestamp(w, a), CONTENDED + (k + 1) % 50, a);
    return arena_printf(a, "BEGIN %s BATCH %s; %s; APPLY BATCH", kind % 2 ? "UNLOGGED" : "", first,
                        second);
}

static void co_fn writer_main(void *arg)
{
    capture *w = arg;
    arena a;
    arena_init(&a, 1024);
    while (now(w) < w->until_us && w->updates + 2 < UPDATES) {
        int first = w->updates + 1;
        const char *text = draw_statement(w, &a);
        int last = w->updates;
        bool done = ask(w, text, CL_QUORUM, NULL, NULL) == 0;
        w->report->operations++;
        w->report->acknowledged += done;
        for (int n = first; n <= last; n++)
            w->acknowledged[n] = done;
        sim_say(w->s, "%s: %s", done ? "acknowledged" : "failed", text);
        arena_reset(&a);
        env_sleep_us(sim_env(w->s), choose(w, 4) ? 0 : choose(w, 800000));
    }
    arena_done(&a);
    w->running--;
}

static void co_fn alterer_main(void *arg)
{
    static const char *const changes[] = {
        "ADD a int",
        "ADD b list<text>",
        "DROP a",
        "DROP b",
        "WITH cdc = {'enabled': true, 'preimage': 'full', 'postimage': true}",
        "WITH cdc = {'enabled': true}"};
    capture *w = arg;
    while (now(w) < w->until_us) {
        char text[128];
        snprintf(text, sizeof text, "ALTER TABLE sim.t %s", changes[choose(w, ARRAY_LEN(changes))]);
        ask(w, text, CL_ONE, NULL, NULL);
        env_sleep_us(sim_env(w->s), choose(w, 3000000));
    }
    w->running--;
}

/* The writes of a coordinator that is cut off succeed late, while the reader goes on. */
static void co_fn isolator_main(void *arg)
{
    capture *w = arg;
    const sim_member *m = &w->c->members[choose(w, (int)w->nodes)];
    for (int cut = 1; cut >= 0; cut--) {
        env_sleep_us(sim_env(w->s), cut ? choose(w, RUN_US / 2) : CDC_LATE_US + choose(w, 3000000));
        for (const sim_member *other = w->c->members; other < w->c->members + w->nodes; other++)
            if (other != m)
                sim_cut(m->host, other->host, cut);
    }
    w->running--;
}

/* ---- a reader that follows the log ---- */

static void note_seen(void *arg, const native_rows *rows)
{
    capture *w = arg;
    for (const bytes *r = rows->values; r < rows->values + 2 * rows->n_rows; r += 2)
        if (r[0].p[0] == CDC_UPDATE)
            w->seen[int_of(r[1])] = true;
}

/* The streams of the table's partitions are enough, and cost the simulation less. */
static void co_fn read_window(capture *w)
{
    int64_t end_ms = (env_now_us(sim_env(w->s)) - w->delay_us) / 1000;
    buf text = {0};
    buf_str(&text, "SELECT \"cdc$operation\", v FROM " LOG " WHERE \"cdc$stream_id\" IN (");
    for (uint32_t k = 0; k < PARTITIONS; k++) {
        uint8_t key[4];
        put_be32(key, k);
        type_print(&text, type_native(TYPE_BLOB), cdc_stream_of(bytes_of(key, 4)), false);
        buf_u8(&text, k + 1 < PARTITIONS ? ',' : ')');
    }
    buf_printf(&text,
               " AND \"cdc$time\" >= minTimeuuid(%" PRId64
               ") AND \"cdc$time\" < minTimeuuid(%" PRId64 ")%c",
               w->read_ms, end_ms, 0);
    if (ask(w, (const char *)text.p, CL_QUORUM, note_seen, w) == 0)
        w->read_ms = end_ms;
    buf_done(&text);
}

static void co_fn reader_main(void *arg)
{
    capture *w = arg;
    while (now(w) < w->until_us) {
        read_window(w);
        env_sleep_us(sim_env(w->s), choose(w, POLL_US / 2));
    }
    w->running--;
}

/* A clock that is ahead has put changes into the future. */
static void co_fn check_reader(capture *w)
{
    int64_t last_ms = (env_now_us(sim_env(w->s)) + w->delay_us) / 1000, end = now(w) + SETTLE_US;
    env_sleep_us(sim_env(w->s), 2 * w->delay_us);
    for (; w->read_ms < last_ms && now(w) < end; env_sleep_us(sim_env(w->s), POLL_US))
        read_window(w);
    for (int n = 1; n <= w->updates; n++)
        if (w->acknowledged[n] && !w->seen[n])
            report_failure(w->report, "the reader has missed the acknowledged update %d", n);
}

/* ---- the table and the replayed log ---- */

static void take_table(void *arg, const native_rows *rows)
{
    content *t = arg;
    for (const bytes *r = rows->values; r < rows->values + 4 * rows->n_rows; r += 4) {
        elements it;
        bytes item;
        t->v[int_of(r[0])][int_of(r[1])] = int_of(r[2]);
        must(elements_open(rows->columns[3].type, r[3], &it, NULL) == 0);
        while (elements_next(&it, &item))
            t->has[int_of(item)] = true;
    }
}

enum { OPERATION, TIMESTAMP, K, C, V, LOG_COLUMNS };

/* r is the first log row of a deletion; the end of a range follows it. */
static bool deletes(const bytes *r, int c)
{
    const bytes *end = r + LOG_COLUMNS;
    int operation = r[OPERATION].p[0];
    if (operation == CDC_START_INCLUSIVE || operation == CDC_START_EXCLUSIVE)
        return (!r[C].p || c >= int_of(r[C]) + (operation == CDC_START_EXCLUSIVE)) &&
               (!end[C].p || c < int_of(end[C]) + (end[OPERATION].p[0] == CDC_END_INCLUSIVE));
    return operation == CDC_PARTITION_DELETE || (operation == CDC_ROW_DELETE && c == int_of(r[C]));
}

static void replay_log(void *arg, const native_rows *rows)
{
    content *t = arg;
    int64_t deleted[PARTITIONS][ROWS] = {0}, written[PARTITIONS][ROWS] = {0};
    const bytes *end = rows->values + LOG_COLUMNS * rows->n_rows;
    for (const bytes *r = rows->values; r < end; r += LOG_COLUMNS)
        for (int c = 0; c < ROWS; c++)
            if (deletes(r, c) && deleted[int_of(r[K])][c] < (int64_t)get_be64(r[TIMESTAMP].p))
                deleted[int_of(r[K])][c] = (int64_t)get_be64(r[TIMESTAMP].p);
    for (const bytes *r = rows->values; r < end; r += LOG_COLUMNS) {
        int k = int_of(r[K]), c = int_of(r[C]), n = int_of(r[V]);
        int64_t timestamp = (int64_t)get_be64(r[TIMESTAMP].p);
        if (r[OPERATION].p[0] != CDC_UPDATE || timestamp <= deleted[k][c])
            continue;
        t->has[n] = true;
        if (timestamp > written[k][c] || (timestamp == written[k][c] && n > t->v[k][c])) {
            written[k][c] = timestamp;
            t->v[k][c] = n;
        }
    }
}

static void count_columns(void *arg, const native_rows *rows)
{
    int *n = arg;
    for (unsigned i = 0; i < rows->n_columns; i++)
        *n += strncmp(rows->columns[i].name, "cdc$", 4) != 0;
}

static bool co_fn log_gives_table(capture *w, char *why, size_t room)
{
    content in_table = {0}, in_log = {0};
    int columns = 0, log_columns = 0;
    snprintf(why, room, "no answer");
    if (ask(w, "SELECT k, c, v, s FROM sim.t", CL_ALL, take_table, &in_table) < 0 ||
        ask(w, "SELECT \"cdc$operation\", \"cdc$timestamp\", k, c, v FROM " LOG, CL_ALL, replay_log,
            &in_log) < 0 ||
        ask(w, "SELECT * FROM sim.t LIMIT 1", CL_ONE, count_columns, &columns) < 0 ||
        ask(w, "SELECT * FROM " LOG " LIMIT 1", CL_ONE, count_columns, &log_columns) < 0)
        return false;
    for (int n = 1; n <= w->updates; n++)
        if (in_table.has[n] != in_log.has[n]) {
            snprintf(why, room, "update %d is only in the %s", n, in_log.has[n] ? "log" : "table");
            return false;
        }
    snprintf(why, room, "the log has other %s than the table",
             columns == log_columns ? "values" : "columns");
    return columns == log_columns && !memcmp(in_table.v, in_log.v, sizeof in_log.v);
}

static void co_fn settle(capture *w)
{
    char why[128];
    for (int64_t end = now(w) + SETTLE_US; !log_gives_table(w, why, sizeof why);) {
        if (now(w) > end) {
            report_failure(w->report, "%s, %d s after the last write", why, SETTLE_US / 1000000);
            return;
        }
        env_sleep_us(sim_env(w->s), 5 * POLL_US);
    }
}

/* ---- the run ---- */

static void co_fn make_table(capture *w)
{
    char text[160], table[200];
    snprintf(
        table, sizeof table,
        "CREATE TABLE sim.t (k int, c int, v int, s set<int>, unwritten int, PRIMARY KEY (k, c)) "
        "WITH cdc = {'enabled': true} AND transactional_mode = '%s'",
        choose(w, 3) ? "off" : "mixed_reads");
    snprintf(text, sizeof text,
             "CREATE KEYSPACE sim WITH replication = {'class': 'SimpleStrategy', "
             "'replication_factor': %u}",
             w->copies);
    if (ask(w, text, CL_ONE, NULL, NULL) < 0 || ask(w, table, CL_ONE, NULL, NULL) < 0)
        report_failure(w->report, "making the table failed");
}

static void spawn(capture *w, void (*fn)(void *))
{
    w->running++;
    env_spawn(sim_env(w->s), fn, w);
}

static void co_fn go(void *arg, nemesis *n)
{
    capture *w = arg;
    w->c = n->c;
    make_table(w);
    w->until_us = now(w) + RUN_US;
    for (int i = 0; i < CLIENTS; i++)
        spawn(w, writer_main);
    spawn(w, alterer_main);
    spawn(w, reader_main);
    spawn(w, isolator_main);
    if (!nemesis_haunt(n, w->until_us, &w->running, w->report))
        return;
    check_reader(w);
    settle(w);
}

/* Without skew the reader stays exactly as far behind as a write may be late. A long timeout lets
 * late writes succeed. */
static void co_fn run_plan(capture *w, uint64_t seed, ring_plan *p)
{
    static const char *const configs[] = {
        NULL, "write_request_timeout: 10s\n", "hinted_handoff_enabled: false\n",
        "write_request_timeout: 10s\nhinted_handoff_enabled: false\n"};
    bool skewed = choose(w, 2);
    w->delay_us = CDC_LATE_US + (skewed ? SKEW_US : 0);
    p->kinds &= skewed ? FAULTS_ALL : ~(1u << FAULT_SKEW);
    p->length_us *= 2; /* longer than a write may be late */
    p->config = configs[choose(w, ARRAY_LEN(configs))];
    p->go = go;
    p->arg = w;
    ring_run(w->s, seed, p, w->report);
    free(w);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    capture *w = xzalloc(sizeof *w);
    w->s = s;
    w->report = report;
    w->nodes = 3 + (unsigned)choose(w, 3);
    w->copies = choose(w, 3) ? 3 : 1 + (unsigned)choose(w, 2);
    run_plan(w, seed, &(ring_plan){w->nodes, RING_USUAL_FAULTS});
}

const workload workload_cdc = {"cdc", "change data capture: replaying the log gives the table",
                               run};
