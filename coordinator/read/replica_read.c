/* Replicated reads: data from the closest replica, digests from as many others as the consistency
 * level asks for. When they differ, everybody's data is read and merged, what each lacks is
 * written back, and only then the client is answered (blocking read repair).
 *
 * The answers may lack large values that the client has not selected. If a repair needs one of
 * these, they are read again with all values.
 *
 * A page of a scan differs if any of its rows does, which is common while the table is written. So
 * after a mismatch, the table's next scans ask all replicas for data, and need no second round.
 *
 * A replica that fails or cannot be reached is made up for at once by asking the next one, one that
 * is slower than reads of that table mostly are, after a moment (speculation.h). So a node that has
 * just died costs a delay, not a request.
 *
 * Quorum reads are monotonic: merged data is returned only when as many replicas have it as the
 * consistency level asks for. What a slow replica lacks is also written to those that were not
 * read. If a replica refuses the repair, as on a full disk, the read starts again without it. */
#include <sys/param.h>

#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/read/pending.h"
#include "coordinator/read/read.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/request/speculation.h"
#include "coordinator/request/stats.h"
#include "model/read/read_limits.h"
#include "model/read/repair.h"
#include "runtime/rare_path.h"
#include "runtime/trace.h"

enum {
    READ_PATIENCE = 20,   /* a read is slow after at most 1 / READ_PATIENCE of the timeout */
    QUEUED_PATIENCE = 4,  /* plus 1 / QUEUED_PATIENCE of the time that the request has queued */
    REPAIR_PATIENCE = 100 /* a read repair is slow after 1 / REPAIR_PATIENCE of the time left */
};
/* After a mismatch, this many scans must agree before scans use digests again. */
enum { SCANS_WITHOUT_DIGESTS = 16 };

typedef struct read_answer {
    uint16_t endpoint;
    uint8_t digest[16];
    read_result *data; /* NULL: only a digest */
    mutations lacking; /* what read repair writes to this replica */
} read_answer;

typedef struct reading {
    coordinator *c;
    request *rq;
    const replicated_read *q;
    bytes question; /* the command, in the gather's memory */
    gather *replies;
    arena large;            /* holds large answers; freed if the read must be repeated */
    uint16_t *order;        /* whom to ask, best first */
    unsigned n_order, next; /* next: the first not asked yet */
    read_answer *answers;
    unsigned n_answers;
    int64_t patience_us;    /* the wait before one more replica is asked; 0: no wait */
    int64_t slowest_us;     /* of these */
    unsigned failures;      /* replicas that said that they cannot, or answered with garbage */
    bool *unable;           /* by endpoint: it has failed after a mismatch. NULL: none has */
    bool *unrepaired;       /* by endpoint: its read repair is not done. NULL: none was needed */
    bool again;             /* this attempt has failed for that reason */
    bool last;              /* this attempt asks those that are unable */
    bool tombstones_failed; /* a replica has met tombstone_failure_threshold */
} reading;

/* ---- asking ---- */

/* Replaces the read and its command by copies, and returns the new command. The originals belong
 * to the caller, which may use them again. */
static read_command *copy_command(reading *x)
{
    replicated_read *own = arena_alloc(x->rq->arena, sizeof *own);
    read_command *command = arena_alloc(x->rq->arena, sizeof *command);
    *command = *x->q->command;
    *own = *x->q;
    own->command = command;
    x->q = own;
    return command;
}

/* Changes the read so that the replicas return all values, including unselected ones. */
static void ask_for_all_values(reading *x)
{
    if (x->q->command->valued)
        copy_command(x)->valued = NULL;
}

/* Changes the read so that the replicas return all cells of their rows, and forgets the answers
 * that may lack some. Only such rows can be merged or stored. */
static void ask_for_all_cells(reading *x)
{
    if (!x->q->command->columns)
        return;
    copy_command(x)->columns = NULL;
    for (unsigned i = 0; i < x->n_answers; i++)
        x->answers[i].data = NULL;
}

static atomic_uint *scans_without_digests(const reading *x)
{
    return request_stats_scans_without_digests(x->c, x->rq->env, &x->q->command->table);
}

/* Whether a scan asks its other replicas only for digests. At EACH_QUORUM no spare replica could
 * replace the one that has the data. */
static bool scan_takes_digests(const reading *x)
{
    return x->q->plan.cl != CL_EACH_QUORUM && !*scans_without_digests(x);
}

static void reading_ask(reading *x, unsigned i, bool data)
{
    verb v = data ? VERB_READ : VERB_READ_HASH;
    if (!x->q->command->key.p && (data || !scan_takes_digests(x)))
        v = VERB_RANGE_READ;
    gather_ask(x->replies, x->order[i], v, x->question);
}

/* The closest, which gives the data, comes last: if it is this node, the others work meanwhile. */
static void ask_first(reading *x, unsigned n)
{
    x->next = n < x->n_order ? n : x->n_order;
    for (unsigned i = x->next; i-- > 0;)
        reading_ask(x, i, i == 0);
}

static bool ask_next(reading *x)
{
    if (x->next == x->n_order)
        return false;
    reading_ask(x, x->next++, true);
    return true;
}

/* Asks one more replica, and tells the dynamic snitch which ones are slow. */
static void speculate(reading *x)
{
    const gather *g = x->replies;
    for (unsigned i = 0; i < g->n; i++) {
        const gather_reply *r = g->replies[i];
        if (r->state != REPLY_PENDING)
            continue;
        gather_time(r);
        if (r->endpoint != g->ring->local)
            proximity_note_overdue(current_proximity(g->c, g->env), g->ring, r->endpoint,
                                   r->asked_us);
    }
    if (!ask_next(x))
        return;
    request_stats_count_speculation(x->c, x->rq->env, &x->q->command->table);
    TRACE(x->rq, "speculating read retry on /%s",
          g->ring->endpoints[x->order[x->next - 1]].address);
}

static gather *open_gather(reading *x, int64_t deadline)
{
    gather *g = gather_new(x->c, x->rq, x->q->plan.ring, deadline);
    buf body = {0};
    read_command_encode_narrow(x->q->command, &body);
    x->question = gather_keep(g, &body);
    g->retry = true;
    g->cl = x->q->plan.cl;
    g->timed = x->q->command->key.p; /* ranges take what they take */
    return g;
}

/* ---- answers ---- */

/* What lives in the gather is gone with it; what this node read itself is taken over as it is. */
static int take_data(reading *x, gather_reply *r, read_result **ret)
{
    if (r->data) {
        arena_adopt(&x->large, &r->of->here);
        *ret = r->data;
        return 0;
    }
    err_info err = {0};
    arena *a = r->body.n > ACCOUNT_ALLOWANCE ? &x->large : x->rq->arena;
    read_result *data = arena_new(a, read_result);
    int code = read_result_decode(arena_copy(a, r->body), a, data, &err);
    if (code == 0 && data->lacks_values && !x->q->command->valued)
        code = err_set(&err, ERR_CORRUPT, "it lacks values that were asked for");
    if (code < 0)
        log_warn(x->rq->env->log, "/%s sent a malformed read response: %s",
                 r->of->ring->endpoints[r->endpoint].address, err.text);
    *ret = data;
    return code;
}

static int take_answer(reading *x, gather_reply *r, read_answer *ret)
{
    *ret = (read_answer){.endpoint = r->endpoint};
    if (r->verb == VERB_READ_HASH && !r->data)
        return digest_body_decode(r->body, ret->digest, x->rq->err);
    return take_data(x, r, &ret->data);
}

static void note_time(reading *x, const gather_reply *r)
{
    int64_t took = env_mono_us(x->rq->env) - r->asked_us;
    x->slowest_us = took > x->slowest_us ? took : x->slowest_us;
}

/* Takes what has come; makes up, once, for each that is lost or failed. */
static void take_replies(reading *x, reply_state *seen)
{
    for (unsigned i = 0; i < x->replies->n; i++) {
        gather_reply *r = x->replies->replies[i];
        reply_state before = seen[i];
        if (r->state == before || r->state == REPLY_PENDING)
            continue;
        seen[i] = r->state;
        bool garbage =
            r->state == REPLY_ANSWERED && take_answer(x, r, &x->answers[x->n_answers]) < 0;
        if (r->state == REPLY_ANSWERED && !garbage) {
            x->n_answers++;
            note_time(x, r);
        }
        x->failures += r->state == REPLY_FAILED || garbage;
        x->tombstones_failed |= r->code == ERR_READ_FAILURE;
        if (garbage || (r->state != REPLY_ANSWERED && before == REPLY_PENDING))
            ask_next(x);
    }
}

static unsigned reading_counted(const reading *x, bool *ret_enough)
{
    uint16_t who[RING_NODES_MAX];
    unsigned n;
    for (unsigned i = 0; i < x->n_answers; i++)
        who[i] = x->answers[i].endpoint;
    *ret_enough = plan_enough(&x->q->plan, who, x->n_answers, &n);
    return n;
}

static read_result *first_data(const reading *x)
{
    for (unsigned i = 0; i < x->n_answers; i++)
        if (x->answers[i].data)
            return x->answers[i].data;
    return NULL;
}

/* Some replicas have failed, so that nothing more is to be hoped for; or there was no time. */
static int read_too_few(reading *x, bool hopeless, unsigned received)
{
    answer_count n = {x->q->plan.cl, received, x->q->plan.need, x->failures};
    x->rq->err->data_present = first_data(x) != NULL;
    gather_report_failed(x->replies, x->rq);
    return hopeless ? coordinator_failure(x->rq->err, ERR_READ_FAILURE, &n)
                    : coordinator_timeout(x->rq->err, ERR_READ_TIMEOUT, &n);
}

/* Waits until the level is satisfied and somebody's data is there; one more is asked at `hurry`. */
static int co_fn reading_collect(reading *x, int64_t hurry)
{
    int64_t deadline = x->replies->deadline;
    /* Every replica is asked at most once, so there are never more replies than replicas. */
    reply_state *seen = arena_array(x->rq->arena, reply_state, x->n_order + 1);
    bool has_speculated = false;
    for (;;) {
        bool enough;
        take_replies(x, seen);
        unsigned received = reading_counted(x, &enough);
        if (enough && first_data(x))
            return 0;
        if (x->replies->needs_admission)
            return err_set(x->rq->err, ERR_NEEDS_MEMORY, "%s", err_text(ERR_NEEDS_MEMORY));
        if (env_mono_us(x->rq->env) >= deadline)
            return read_too_few(x, false, received);
        if (x->q->omits_spares && !x->tombstones_failed &&
            (x->replies->lost || x->failures || has_speculated))
            return ERR_CANCELLED;
        int r = gather_wait(x->replies, hurry < deadline ? hurry : deadline);
        if (r == ERR_CLOSED && !ask_next(x))
            return read_too_few(x, true, received);
        if (r == ERR_TIMEOUT && hurry < deadline) {
            speculate(x);
            hurry = deadline;
            has_speculated = true;
        }
    }
}

/* ---- repair ---- */

static bool all_agree(const reading *x)
{
    for (read_answer *a = x->answers; a < x->answers + x->n_answers; a++)
        if (a->data)
            read_result_digest(x->q->command, a->data, a->digest);
    for (unsigned i = 1; i < x->n_answers; i++)
        if (memcmp(x->answers[i].digest, x->answers[0].digest, 16))
            return false;
    return true;
}

static void note_unable(reading *x, uint16_t endpoint)
{
    if (!x->unable)
        x->unable = arena_array(x->rq->arena, bool, x->q->plan.ring->n_endpoints);
    x->unable[endpoint] = true;
    x->again = true;
}

static bool has_answered(const reading *x, uint16_t endpoint)
{
    for (unsigned i = 0; i < x->n_answers; i++)
        if (x->answers[i].endpoint == endpoint)
            return true;
    return false;
}

/* Leaves the replicas that have answered at the front of the order, and the others as not asked. */
static void put_answered_first(reading *x)
{
    uint16_t others[RING_NODES_MAX];
    unsigned n = 0;
    for (unsigned i = 0; i < x->n_order; i++)
        if (!has_answered(x, x->order[i]))
            others[n++] = x->order[i];
    for (x->next = 0; x->next < x->n_answers; x->next++)
        x->order[x->next] = x->answers[x->next].endpoint;
    memcpy(x->order + x->next, others, n * sizeof *others);
}

/* Asks again for the data of the replicas that sent only a digest, or omitted values that are
 * needed now. Other replicas replace slow ones as in the first round. */
static int co_fn fetch_data(reading *x)
{
    gather *first = x->replies;
    const unsigned n = x->n_answers;
    put_answered_first(x);
    x->replies = open_gather(x, first->deadline);
    gather_leave(first);
    x->n_answers = x->failures = 0;
    for (unsigned i = 0; i < n; i++)
        if (x->answers[i].data && (x->q->command->valued || !x->answers[i].data->lacks_values))
            x->answers[x->n_answers++] = x->answers[i];
        else
            reading_ask(x, i, true);
    return reading_collect(x, env_mono_us(x->rq->env) + x->patience_us);
}

static bytes encode_repair(const reading *x, gather *g, const mutations *ms)
{
    buf body = {0};
    mutations_encode(mutations_list(ms, x->rq->arena), ms->n, &body);
    return gather_keep(g, &body);
}

static void repair_one(reading *x, gather *g, const read_answer *a)
{
    if (!a->lacking.n)
        return;
    REACHED("a read repairs a replica");
    gather_ask(g, a->endpoint, VERB_READ_REPAIR, encode_repair(x, g, &a->lacking));
}

/* The state of the repair that was sent to a replica, or `otherwise` if there is none. */
static reply_state repair_state(const gather *g, uint16_t endpoint, reply_state otherwise)
{
    for (unsigned i = 0; i < g->n; i++)
        if (g->replies[i]->endpoint == endpoint)
            return g->replies[i]->state;
    return otherwise;
}

/* Whether the replica has answered the read, and still lacks some of the result. */
static bool is_unrepaired(const reading *x, const gather *g, uint16_t endpoint)
{
    return has_answered(x, endpoint) && repair_state(g, endpoint, REPLY_ANSWERED) != REPLY_ANSWERED;
}

/* Whether enough replicas have the result. A replica that was not read counts once it has stored
 * what the unrepaired replicas lack, because every other row is on all replicas that were read. */
static bool repaired_enough(const reading *x, const gather *g)
{
    uint16_t who[RING_NODES_MAX];
    unsigned n = 0, counted;
    for (const uint16_t *e = x->order; e < x->order + x->n_order; e++)
        if (repair_state(g, *e, has_answered(x, *e) ? REPLY_ANSWERED : REPLY_MISSED) ==
            REPLY_ANSWERED)
            who[n++] = *e;
    return plan_enough(&x->q->plan, who, n, &counted);
}

/* Whether the read could start again without the unrepaired replicas. */
static bool has_other_replicas(const reading *x, const gather *g)
{
    uint16_t who[RING_NODES_MAX];
    unsigned n = 0, counted;
    for (unsigned i = 0; i < x->n_order; i++)
        if (!is_unrepaired(x, g, x->order[i]))
            who[n++] = x->order[i];
    return plan_enough(&x->q->plan, who, n, &counted);
}

/* Sends what the unrepaired replicas lack to the replicas that were not read. */
static void repair_unread_replicas(const reading *x, gather *g)
{
    mutations all = {0};
    for (const read_answer *of = x->answers; of < x->answers + x->n_answers; of++)
        for (unsigned i = 0; i < of->lacking.n && is_unrepaired(x, g, of->endpoint); i++)
            *mutations_add(&all, x->rq->arena) = of->lacking.p[i];
    REACHED("another replica takes the read repair of a slow one");
    const bytes repair = encode_repair(x, g, &all);
    for (unsigned i = 0; i < x->n_order; i++)
        if (!has_answered(x, x->order[i]))
            gather_ask(g, x->order[i], VERB_READ_REPAIR, repair);
}

/* Waits for the read repairs until `until`. Returns true if too few have succeeded by then and some
 * are still pending. */
static bool co_fn await_repairs_until(const reading *x, gather *g, int64_t until)
{
    while (!repaired_enough(x, g))
        if (gather_wait(g, until) < 0)
            return g->pending > 0;
    return false;
}

/* Waits for the read repairs. If a replica is slow, other replicas soon get its repair. If that is
 * not enough, the slow replica gets half of the remaining time, or all of it if the read cannot
 * start again without that replica. */
static void co_fn await_repairs(const reading *x, gather *g)
{
    const int64_t left_us = g->deadline - g->begun_us;
    if (!await_repairs_until(x, g, g->begun_us + left_us / REPAIR_PATIENCE) || x->q->omits_spares)
        return;
    if (x->n_answers < x->n_order)
        repair_unread_replicas(x, g);
    if (await_repairs_until(x, g, g->begun_us + left_us / 2) && !has_other_replicas(x, g))
        await_repairs_until(x, g, g->deadline);
}

static int repair_failed(reading *x, const gather *g)
{
    for (unsigned i = 0; i < x->n_answers; i++)
        if (is_unrepaired(x, g, x->answers[i].endpoint))
            note_unable(x, x->answers[i].endpoint);
    x->failures = g->failed;
    /* The number of answers is what Cassandra counts here. */
    read_too_few(x, !g->pending, x->q->plan.need - 1);
    return gather_explain(g, x->rq->err);
}

static int co_fn reading_repair(reading *x)
{
    gather *g = gather_new(x->c, x->rq, x->replies->ring, x->replies->deadline);
    g->retry = true;
    for (unsigned i = 0; i < x->n_answers; i++)
        repair_one(x, g, &x->answers[i]);
    await_repairs(x, g);
    x->unrepaired = arena_array(x->rq->arena, bool, g->ring->n_endpoints);
    for (unsigned i = 0; i < g->n; i++)
        x->unrepaired[g->replies[i]->endpoint] = g->replies[i]->state != REPLY_ANSWERED;
    int r = repaired_enough(x, g) ? 0 : x->q->omits_spares ? ERR_CANCELLED : repair_failed(x, g);
    gather_leave(g);
    return r;
}

/* read_repair = 'NONE': writes of one statement stay whole, for nothing is written back. */
static bool repairs(const reading *x)
{
    if (x->q->command->index.value.p) /* rows that differ are read anew by their keys */
        return false;
    const schema *s = current_schema(x->c, x->rq->env);
    const table *t = schema_table_by_id(s, &x->q->command->table);
    return !t || strcasecmp(t->options.read_repair, "NONE");
}

static int co_fn fetch_and_merge(reading *x, read_result **ret)
{
    int r = fetch_data(x);
    if (r < 0)
        return r;
    const read_result **all = arena_array(x->rq->arena, const read_result *, x->n_answers);
    for (unsigned i = 0; i < x->n_answers; i++)
        all[i] = x->answers[i].data;
    *ret = read_result_merge(x->q->command, all, x->n_answers, x->rq->arena);
    (*ret)->differed = true;
    return 0;
}

/* Computes what each replica lacks of the merged result. Returns false if a repair needs a value
 * that the answers have omitted. */
static bool find_lacking(reading *x, const read_result *merged)
{
    bool is_complete = true;
    for (read_answer *a = x->answers; a < x->answers + x->n_answers; a++) {
        a->lacking = (mutations){0};
        is_complete &= read_result_diff(x->q->command, merged, a->data, x->rq->arena, &a->lacking);
    }
    return is_complete;
}

static int co_fn reading_reconcile(reading *x, read_result **ret)
{
    request_stats_count_read_repair(x->c);
    TRACE(x->rq, "Digest mismatch: initiating read repair");
    ask_for_all_cells(x);
    int r = fetch_and_merge(x, ret);
    if (r < 0 || !repairs(x))
        return r;
    while (r == 0 && !find_lacking(x, *ret)) {
        ask_for_all_values(x);
        r = fetch_and_merge(x, ret);
    }
    return r < 0 ? r : reading_repair(x);
}

/* ---- the whole ---- */

static int64_t read_timeout_us(coordinator *c, const read_command *cmd)
{
    return cmd->key.p ? c->timeouts.read_us : c->timeouts.range_us;
}

/* Returns how long the read waits before it asks one more replica. A read that has queued waits
 * longer: the replicas are then overloaded and all slow, and a further read would only add load. */
static int64_t patience_us(const reading *x, int64_t left_us)
{
    const read_command *cmd = x->q->command;
    const int64_t queued_us = x->rq->work ? x->rq->work->limit.waited_us : 0;
    int64_t us = MIN(left_us, read_timeout_us(x->c, cmd)) / READ_PATIENCE;
    if (cmd->key.p)
        us = speculation_wait_us(x->c, x->rq->env, &cmd->table, us);
    return us ? MIN(us + queued_us / QUEUED_PATIENCE, left_us / 2) : 0;
}

/* Asks as many replicas as are needed, and waits for them. */
static int co_fn read_from_replicas(reading *x)
{
    const replica_plan *p = &x->q->plan;
    const read_command *c = x->q->command;
    env *e = x->rq->env;
    unsigned first = p->cl == CL_EACH_QUORUM ? x->n_order : p->need;
    int64_t now = env_mono_us(e), deadline = x->replies->deadline;
    int64_t wait = patience_us(x, deadline - now);
    if (SURPRISE("a read speculates at once"))
        wait = 1;
    x->patience_us = wait;
    x->answers = arena_array(x->rq->arena, read_answer, x->n_order + 1);
    ask_first(x, wait ? first : first + 1);
    int r = reading_collect(x, wait ? now + wait : deadline);
    if (r == 0 && c->key.p)
        speculation_record(x->c, e, &c->table, x->slowest_us);
    return r;
}

/* See pending.h. */
static int co_fn store_on_pending(reading *x, const read_result *result)
{
    if (!read_has_pending(&x->q->plan) || !repairs(x))
        return 0;
    uint16_t *who = arena_array(x->rq->arena, uint16_t, x->n_answers);
    unsigned n = 0;
    for (unsigned i = 0; i < x->n_answers; i++)
        if (!x->unrepaired || !x->unrepaired[x->answers[i].endpoint])
            who[n++] = x->answers[i].endpoint;
    return pending_store_result(x->c, x->rq,
                                &(answered_read){x->q, result, who, n, x->replies->deadline});
}

/* Updates how many of the table's next scans ask all replicas for data instead of digests. A
 * mismatch restarts that count, and agreement lowers it. Workers may overwrite each other's counts,
 * which only changes what a few scans ask for. */
static void note_scan_compared(const reading *x, bool agree)
{
    atomic_uint *counter = scans_without_digests(x);
    const unsigned left = *counter;
    if (left || !agree)
        *counter = agree ? left - 1 : SCANS_WITHOUT_DIGESTS;
}

/* Keeps only the last answer that has data. A command with several index clauses needs only one
 * replica (index_choice.c). If speculation has brought two answers, they may come from different
 * indexes, so they cannot be merged. */
static void keep_one_answer(reading *x)
{
    while (!x->answers[x->n_answers - 1].data)
        x->n_answers--;
    x->answers[0] = x->answers[x->n_answers - 1];
    x->n_answers = 1;
}

static int co_fn read_and_compare(reading *x, read_result **ret)
{
    int r = read_from_replicas(x);
    if (r < 0)
        return r;
    if (x->q->command->index.next)
        keep_one_answer(x);
    const bool agree = x->n_answers == 1 || all_agree(x);
    if (x->n_answers > 1 && !x->q->command->key.p)
        note_scan_compared(x, agree);
    if (x->n_answers > 1 && (!agree || SURPRISE("equal responses are reconciled"))) {
        r = reading_reconcile(x, ret);
        return r < 0 ? r : store_on_pending(x, *ret);
    }
    *ret = first_data(x);
    r = store_on_pending(x, *ret);
    if (x->n_answers > 1)
        read_result_agreed(x->q->command, *ret);
    return r;
}

/* Leaves the order with the replicas that are unable, or with the others, if those are enough. */
static bool choose_order(reading *x, bool unable)
{
    const replica_plan *p = &x->q->plan;
    uint16_t all[RING_NODES_MAX];
    unsigned n = plan_read_order(p, all), counted;
    x->n_order = 0;
    for (unsigned i = 0; i < n; i++)
        if (x->unable[all[i]] == unable)
            x->order[x->n_order++] = all[i];
    return plan_enough(p, x->order, x->n_order, &counted);
}

/* Replicas that cannot write can still answer together if they agree: they are the last resort. */
static bool prepare_again(reading *x, int64_t deadline)
{
    if (!x->again || x->last || env_mono_us(x->rq->env) >= deadline)
        return false;
    x->last = !choose_order(x, false);
    if (x->last && !choose_order(x, true))
        return false;
    TRACE(x->rq, "Read repair failed: retrying with other replicas");
    REACHED("a read starts again without a replica that it cannot repair");
    x->again = false;
    x->n_answers = x->failures = 0;
    *x->rq->err = (err_info){0};
    return true;
}

int co_fn read_replicated(coordinator *c, request *rq, const replicated_read *q, read_result **ret)
{
    reading *x = arena_alloc(rq->arena, sizeof *x);
    *x = (reading){.c = c, .rq = rq, .q = q};
    /* A replica that stops for the size of its answer must not agree with one that has no more. */
    if (q->command->max_bytes)
        copy_command(x)->max_bytes |= READ_END_TOLD;
    arena_init(&x->large, ACCOUNT_ALLOWANCE);
    if (q->command->valued && read_has_pending(&q->plan)) /* the result may be written to them */
        ask_for_all_values(x);
    if (q->command->columns &&
        (read_has_pending(&q->plan) || ring_find_earlier(q->plan.ring, RELEASE_0_9)))
        ask_for_all_cells(x);
    x->order = arena_array(rq->arena, uint16_t, q->plan.n);
    x->n_order = plan_read_order(&q->plan, x->order);
    int64_t deadline = coordinator_client_deadline(rq, read_timeout_us(c, q->command));
    int code;
    do {
        gather *before = x->replies;
        proximity_sort(current_proximity(c, rq->env), q->plan.ring, env_mono_us(rq->env), x->order,
                       x->n_order);
        if (q->command->index.value.p)
            read_prefer_indexed(c, rq->env, q, x->order, x->n_order);
        if (read_has_pending(&q->plan))
            pending_prefer_staying(rq, q, x->order, x->n_order);
        x->replies = open_gather(x, deadline);
        gather_leave(before); /* only now: it may hold the last reference to the plan's ring */
        code = read_and_compare(x, ret);
    } while (code < 0 && prepare_again(x, deadline));
    gather_leave(x->replies);
    if (code != ERR_NEEDS_MEMORY)
        arena_adopt(rq->arena, &x->large);
    arena_done(&x->large);
    if (code == 0)
        work_add_read(rq, *ret);
    else if (rq->work && x->tombstones_failed)
        rq->work->tombstones += q->command->max_tombstones;
    return code;
}
