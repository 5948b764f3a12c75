#include "coordinator/replicas/replica.h"

#include "base/must.h"
#include "coordinator/index/indexes.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/replicas/promises.h"
#include "coordinator/replicas/samples.h"
#include "coordinator/replicas/truncations.h"
#include "coordinator/replicas/uncommitted.h"
#include "coordinator/view/views.h"
#include "runtime/trace.h"

enum { LOOK_US = 1000 };

/* ---- writing ---- */

static const keyspace *keyspace_of(const schema *s, const mutation *m)
{
    const table *t = schema_table_by_id(s, &m->table);
    return t ? t->in : NULL; /* not known here yet: as if it were durable */
}

static int check_refused(coordinator *c, const schema *s, const mutation *m, err_info *err)
{
    const keyspace *ks = keyspace_of(s, m);
    return c->fail_writes_keyspace && ks && !strcmp(ks->name, c->fail_writes_keyspace)
               ? err_set(err, ERR_WRITE_FAILURE, "Testing write failures")
               : 0;
}

/* Some keyspace does without the commit log, or refuses writes. The logged ones go first: their
 * failure leaves nothing behind. */
static int co_fn apply_parted(coordinator *c, request *rq, const mutation *const *ms, size_t n)
{
    const schema *s = c->workers[rq->env->worker].schema;
    const mutation **logged = arena_array(rq->arena, const mutation *, 2 * n);
    const mutation **others = logged + n;
    const keyspace *ks = NULL;
    size_t n_logged = 0, n_others = 0;
    int r = 0;
    for (size_t i = 0; i < n && r == 0; i++) {
        const keyspace *own = keyspace_of(s, ms[i]);
        if (own || !ms[i]->joined) /* an index's entry goes with the mutation before it */
            ks = own;
        if (!ks || ks->durable_writes)
            logged[n_logged++] = ms[i];
        else
            others[n_others++] = ms[i];
        r = check_refused(c, s, ms[i], rq->err);
    }
    if (r == 0 && n_logged)
        r = storage_apply(c->storage, rq, logged, n_logged, WRITE_LOGGED);
    if (r == 0 && n_others)
        r = storage_apply(c->storage, rq, others, n_others, WRITE_VOLATILE);
    return r;
}

/* An index that is new since the write began may have been built without it: so, once more. */
int co_fn replica_write(coordinator *c, request *rq, const mutation *const *ms, size_t n)
{
    const coordinator_worker *w = &c->workers[rq->env->worker];
    unsigned schemas = w->n_schemas;
    if (coordinator_is_sampled(c))
        samples_add_writes(c, ms, n);
    const mutation *const *all = ms;
    size_t n_all = n;
    if (w->indexed)
        indexes_join(c, rq, &all, &n_all);
    int r = w->all_logged ? storage_apply(c->storage, rq, all, n_all, WRITE_LOGGED)
                          : apply_parted(c, rq, all, n_all);
    if (r == 0 && uncommitted_exist(c))
        paxos_note(c, rq, ms, n);
    return r == 0 && w->indexed && w->n_schemas != schemas ? replica_write(c, rq, ms, n) : r;
}

int co_fn replica_apply(coordinator *c, request *rq, const mutation *const *ms, size_t n)
{
    must_be(c, COORDINATOR_MAGIC);
    coordinator_worker *w = &c->workers[rq->env->worker];
    unsigned turn = w->turn;
    w->writes[turn]++;
    int r = w->viewed ? views_write(c, rq, ms, n) : replica_write(c, rq, ms, n);
    w->writes[turn]--;
    return r;
}

static void co_fn wait_for_writes(void *arg)
{
    coordinator_worker *w = arg;
    unsigned turn = w->turn;
    w->turn = !turn;
    while (w->writes[turn])
        env_sleep_us(env_here(), LOOK_US);
}

void co_fn replica_wait_for_writes(coordinator *c)
{
    for (unsigned i = 0; i < c->home->workers; i++)
        env_call(c->home, c->home->peers[i], wait_for_writes, &c->workers[i]);
}

/* ---- reading ---- */

static void tell_failure(coordinator *c, const request *rq, const read_command *cmd, int r)
{
    const table *t = schema_table_by_id(c->workers[rq->env->worker].schema, &cmd->table);
    log_at(rq->env->log, r == ERR_READ_FAILURE ? LOG_ERROR : LOG_WARN,
           "A local read of %s.%s%s%s failed: %s", t ? t->keyspace : "?", t ? t->name : "?",
           rq->client ? " for /" : "", rq->client ? rq->client : "", rq->err->text);
}

static const char *table_name(coordinator *c, const request *rq, const uuid *id)
{
    const table *t = schema_table_by_id(c->workers[rq->env->worker].schema, id);
    return t ? t->name : "?";
}

static int co_fn read_by_index(coordinator *c, request *rq, const read_command *cmd,
                               read_result **ret)
{
    int64_t start_ns = env_tick_ns(rq->env);
    int r = indexes_read(c, rq, cmd, ret);
    if (r == 0)
        (*ret)->took_ns = env_tick_ns(rq->env) - start_ns;
    return r;
}

int co_fn replica_read(coordinator *c, request *rq, const read_command *cmd, read_result **ret)
{
    int64_t begun_ns = coordinator_is_sampled(c) ? env_tick_ns(rq->env) : 0;
    TRACE(rq, "Executing %s on %s", cmd->key.p ? "single-partition query" : "seq scan",
          table_name(c, rq, &cmd->table));
    int r = cmd->index.value.p ? read_by_index(c, rq, cmd, ret)
                               : storage_read(c->storage, rq, cmd, ret);
    if (r < 0)
        tell_failure(c, rq, cmd, r);
    if (begun_ns)
        samples_add_read(c, cmd, (env_tick_ns(rq->env) - begun_ns) / 1000);
    return r;
}

int co_fn replica_read_decided(coordinator *c, request *rq, const read_command *cmd, consistency cl,
                               read_result **ret)
{
    int r = uncommitted_settle(c, rq, &cmd->table, cmd->key, cl);
    return r < 0 ? r : replica_read(c, rq, cmd, ret);
}

/* ---- what coordinators ask ---- */

static int co_fn take_mutations(coordinator *c, request *rq, const message *q)
{
    const mutation *const *list;
    size_t n;
    int r = mutations_decode(q->body, rq->arena, &list, &n, rq->err);
    if (r < 0 || n == 0)
        return r;
    r = truncations_check_rows(c, rq, q, &list[0]->table);
    return r > 0 ? replica_apply(c, rq, list, n) : r;
}

static int co_fn read_asked(coordinator *c, request *rq, const message *q, read_command *ret_cmd,
                            read_result **ret)
{
    int r = read_command_decode(q->body, rq->arena, ret_cmd, rq->err);
    if (r == 0 && ret_cmd->partitioner != c->info->partitioner)
        r = err_set(rq->err, ERR_PROTOCOL, "a read with another partitioner");
    if (r < 0)
        return r;
    ret_cmd->max_tombstones = c->tombstones_max;
    return replica_read_decided(c, rq, ret_cmd, q->cl, ret);
}

int co_fn replica_answer(coordinator *c, request *rq, const message *q, read_result **ret,
                         buf *reply)
{
    read_command cmd;
    switch (q->verb) {
    case VERB_MUTATION:
    case VERB_READ_REPAIR:
        return take_mutations(c, rq, q);
    case VERB_PAXOS_PREPARE:
    case VERB_PAXOS_PROPOSE:
        return paxos_take(c, rq, q, reply);
    default:
        return read_asked(c, rq, q, &cmd, ret);
    }
}

/* ---- verbs ---- */

int co_fn replica_take_mutations(void *arg, request *rq, const message *q, buf *reply)
{
    (void)reply;
    return take_mutations(arg, rq, q);
}

int co_fn replica_take_read(void *arg, request *rq, const message *q, buf *reply)
{
    read_command cmd;
    read_result *result;
    int r = read_asked(arg, rq, q, &cmd, &result);
    if (r == 0)
        read_result_encode(result, reply);
    return r;
}

int co_fn replica_take_digest(void *arg, request *rq, const message *q, buf *reply)
{
    read_command cmd;
    read_result *result;
    uint8_t digest[16];
    int r = read_asked(arg, rq, q, &cmd, &result);
    if (r == 0) {
        read_result_digest(&cmd, result, replica_digest_kind(q->verb), digest);
        digest_body_encode(digest, reply);
    }
    return r;
}
