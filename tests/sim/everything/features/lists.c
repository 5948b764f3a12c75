/* lists.c: transactions, batches and single statements read and append to a few lists. The history
 * must be strictly serializable (serial.h). */
#include "base/vec.h"
#include "tests/sim/everything/features/features.h"
#include "tests/sim/serial.h"

static vec(serial_op) history;
static int32_t last_value;

static void co_fn create(world *w, space *k, random_state *dice)
{
    char options[TABLE_OPTIONS_TEXT];
    const char *mode = dice_one_in(dice, 2) ? "full" : "mixed_reads";
    QUERY(q, CL_ONE);
    query_insist(w, &q,
                 "CREATE TABLE IF NOT EXISTS %s.lists (k int PRIMARY KEY, l list<int>) %s AND "
                 "transactional_mode = '%s'",
                 k->name, draw_table_options(dice, options, sizeof options), mode);
}

/* An append is a single statement, a batch or a transaction. A read is a transaction. */
static char *statement_of(const serial_op *o, const char *keyspace, bool as_batch)
{
    buf lets = {0}, select = {0}, appends = {0};
    unsigned n_appends = 0;
    for (unsigned key = 0; key < SERIAL_KEYS; key++) {
        if (o->keys[key].read) {
            buf_printf(&lets, " LET r%u = (SELECT l FROM %s.lists WHERE k = %u);", key, keyspace,
                       key);
            buf_printf(&select, "%s r%u.l", select.n ? "," : " SELECT", key);
        }
        if (o->keys[key].appended) {
            buf_printf(&appends, " UPDATE %s.lists SET l += [%d] WHERE k = %u;", keyspace,
                       o->keys[key].appended, key);
            n_appends++;
        }
    }
    bool is_transaction = lets.n || !as_batch, is_single = !is_transaction && n_appends == 1;
    buf text = {0};
    buf_str(&text, is_transaction ? "BEGIN TRANSACTION" : is_single ? "" : "BEGIN BATCH");
    buf_put(&text, lets.p, lets.n);
    buf_put(&text, select.p, select.n);
    buf_str(&text, select.n ? ";" : "");
    buf_put(&text, appends.p, appends.n);
    buf_str(&text, is_transaction ? " COMMIT TRANSACTION" : is_single ? "" : " APPLY BATCH");
    buf_u8(&text, 0);
    buf_done(&lets);
    buf_done(&select);
    buf_done(&appends);
    return (char *)text.p;
}

/* A list is its length, and then the length and the bytes of each element. */
static void take_list(bytes list, serial_access *ret)
{
    ret->n = list.p ? get_be32(list.p) : 0;
    int32_t *seen = xmalloc((ret->n + 1) * sizeof *seen);
    for (size_t i = 0; i < ret->n; i++)
        seen[i] = (int32_t)get_be32(list.p + 8 + 8 * i);
    ret->seen = seen;
}

static void take_answer(const sim_query *q, serial_op *o)
{
    o->outcome = q->outcome == QUERY_DONE          ? SERIAL_DONE
                 : q->outcome == QUERY_NOT_APPLIED ? SERIAL_FAILED
                                                   : SERIAL_UNKNOWN;
    o->begin_us = q->begin_us;
    o->end_us = q->end_us;
    for (unsigned key = 0, column = 0; key < SERIAL_KEYS; key++) {
        o->keys[key].read &= o->outcome == SERIAL_DONE;
        if (o->keys[key].read)
            take_list(query_cell(q, 0, column++), &o->keys[key]);
    }
}

static void co_fn send_request(world *w, space *k)
{
    serial_op o = {.begin_us = world_now(w), .end_us = world_now(w), .outcome = SERIAL_UNKNOWN};
    for (unsigned n = 1 + world_choose(w, 3); n; n--) {
        serial_access *a = &o.keys[world_choose(w, SERIAL_KEYS)];
        if (world_choose(w, 2))
            a->appended = ++last_value;
        else
            a->read = true;
    }
    char *text autofree = statement_of(&o, k->name, world_choose(w, 2));
    QUERY(q, world_choose(w, 2) ? CL_ONE : CL_QUORUM);
    size_t at = history.n;
    vec_push(&history, o); /* a copy may have it before the answer comes */
    for (unsigned key = 0; key < SERIAL_KEYS; key++)
        history.p[at].keys[key].read = false;
    query_run(w, &q, "%s", text);
    take_answer(&q, &o);
    sim_say_detail(w->sim, "that was transaction %zu", at);
    history.p[at] = o;
}

/* The reading of a copy counts as a transaction at the time of its backup. */
static void co_fn inspect(world *w, const space *k, const inspection *i)
{
    (void)k;
    char why[1000];
    serial_op o = {0};
    for (unsigned key = 0; key < SERIAL_KEYS; key++)
        o.keys[key].read = true;
    char *text autofree = statement_of(&o, i->keyspace, false);
    QUERY(q, CL_QUORUM, i->via);
    query_insist(w, &q, "%s", text);
    query_date_copy(&q, i);
    take_answer(&q, &o);
    vec_push(&history, o);
    if (!serial_check(history.p, history.n, why, sizeof why)) {
        bool is_copy_wrong = i->to_us && serial_check(history.p, history.n - 1, (char[1]){0}, 1);
        world_fail(w, is_copy_wrong ? "half-restored-transaction" : "not-serializable", "lists: %s",
                   why);
    }
    history.n -= i->to_us != 0;
}

const feature feature_lists = {"lists",
                               35,
                               .create = create,
                               .request = send_request,
                               .gap_us = SECOND / 3,
                               .uses_paxos = true,
                               .inspect = inspect};
