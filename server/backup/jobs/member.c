#include "server/backup/jobs/member.h"

#include <stdio.h>

#include "server/backup/jobs/internal.h"

enum { LEASE_US = 30000000, CHECK_US = 1000000, ANSWER_WAIT_US = 500000 };

static step_fn *const steps[STEP_KINDS] = {
    [STEP_HOLD] = step_hold,         [STEP_UPLOAD] = step_upload,   [STEP_PURGE] = step_purge,
    [STEP_SHIP_LOG] = step_ship_log, [STEP_INSPECT] = step_inspect, [STEP_FETCH] = step_fetch,
    [STEP_BEGIN] = step_begin,       [STEP_LOAD] = step_load,       [STEP_BUILD] = step_build,
    [STEP_CLEAN] = step_clean,
};

struct backup_member {
    node *node;
    co_event changed;
    /* The claim. */
    uint64_t claim; /* 0: none */
    char leader[48], description[256];
    int32_t leader_generation;
    int64_t renewed_us;
    effort effort; /* its stop ends the claim */
    /* The last step. */
    uint64_t number;
    step_kind kind;
    bool running;
    buf args, answer; /* the answer of a failure is its message */
    int result;
};

backup_member *member_new(node *n)
{
    backup_member *m = xzalloc(sizeof *m);
    m->node = n;
    co_event_init(&m->changed);
    return m;
}

backup_member *member_free(backup_member *m)
{
    free(m);
    return NULL;
}

bool member_is_claimed(const backup_member *m)
{
    return m->claim;
}

int step_check_args(backup_task *t, const reader *args)
{
    return args->bad ? err_set(&t->err, ERR_PROTOCOL, "a malformed body: backup step") : 0;
}

/* ---- the claim ---- */

static const endpoint *find_leader(const backup_member *m)
{
    const ring *r = m->node->ring;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local && strcmp(r->endpoints[i].address, m->leader) == 0)
            return &r->endpoints[i];
    return NULL;
}

/* A leader that was down when it claimed, by this node's gossip, has only its lease. */
static bool has_lapsed(const backup_member *m)
{
    const node *n = m->node;
    const endpoint *leader = find_leader(m);
    if (!backups_may_work(n->backups))
        return true;
    if (!*m->leader) /* this node */
        return false;
    if (leader && m->leader_generation &&
        (!leader->alive || leader->generation != m->leader_generation))
        return true;
    return env_mono_us(n->home) - m->renewed_us > LEASE_US;
}

static void co_fn serve_claim(void *arg)
{
    backup_member *m = arg;
    env *e = m->node->home;
    while (!m->effort.stop && !has_lapsed(m))
        co_wait(e, &m->node->backups->changed, env_mono_us(e) + CHECK_US);
    m->effort.stop = true;
    while (m->running)
        co_wait(e, &m->changed, NO_DEADLINE);
    held_files_release(m->node->backups);
    buf_done(&m->args);
    buf_done(&m->answer);
    m->claim = 0;
    co_signal(e, &m->changed);
}

/* The reply is empty, or says which job holds the claim. */
static int co_fn answer_claim(backup_member *m, const char *leader, uint64_t claim,
                              bytes description, buf *reply, err_info *err)
{
    node *n = m->node;
    if (!n->config->backup)
        return err_set(err, ERR_CONFIG, "backup_destination is not set in its cassandra.yaml");
    if (m->claim && m->claim != claim)
        co_wait(n->home, &m->changed, env_mono_us(n->home) + ANSWER_WAIT_US);
    if (!backups_may_work(n->backups))
        return err_set(err, ERR_CANCELLED, "it is starting, draining or stopping");
    if (m->claim && m->claim != claim)
        buf_str(reply, m->description);
    if (m->claim)
        return 0;
    m->claim = claim;
    m->number = 0;
    m->effort.stop = false;
    m->renewed_us = env_mono_us(n->home);
    snprintf(m->leader, sizeof m->leader, "%s", leader ? leader : "");
    snprintf(m->description, sizeof m->description, "%.*s on node %s", (int)description.n,
             (const char *)description.p, leader ? leader : n->config->broadcast_address);
    const endpoint *e = find_leader(m);
    m->leader_generation = e && e->alive ? e->generation : 0;
    backups_spawn(n->backups, serve_claim, m);
    return 0;
}

/* ---- steps ---- */

static void co_fn run_step(void *arg)
{
    backup_member *m = arg;
    reader args = reader_of(buf_view(&m->args));
    backup_task t;
    task_init(&t, m->node, &m->effort);
    m->result = steps[m->kind](&t, &args, &m->answer);
    if (m->result < 0) {
        m->answer.n = 0;
        buf_str(&m->answer, t.err.text);
    }
    task_done(&t);
    m->running = false;
    co_signal(m->node->home, &m->changed);
}

/* The leader repeats the call until the step has ended. */
static int co_fn answer_run(backup_member *m, uint64_t claim, reader *in, buf *reply, err_info *err)
{
    env *e = m->node->home;
    uint64_t number = rd_vint(in);
    unsigned kind = rd_u8(in);
    bytes args = rd_vbytes(in);
    if (in->bad || kind >= STEP_KINDS || !number || number < m->number ||
        (number > m->number && m->running))
        return err_set(err, ERR_PROTOCOL, "a malformed body: backup step");
    if (number > m->number) {
        m->number = number;
        m->kind = kind;
        m->running = true;
        m->args.n = m->answer.n = 0;
        m->effort.done_bytes = m->effort.total_bytes = 0;
        buf_bytes(&m->args, args);
        backups_spawn(m->node->backups, run_step, m);
    }
    if (m->running)
        co_wait(e, &m->changed, env_mono_us(e) + ANSWER_WAIT_US);
    if (m->claim != claim || m->effort.stop)
        return err_set(err, ERR_CANCELLED, "it is draining or stopping");
    buf_u8(reply, m->running);
    buf_vint(reply, m->effort.done_bytes);
    buf_vint(reply, m->effort.total_bytes);
    buf_svint(reply, m->result);
    buf_vbytes(reply, m->running ? BYTES_EMPTY : buf_view(&m->answer));
    return 0;
}

int co_fn member_answer(backup_member *m, const char *leader, bytes call, buf *reply, err_info *err)
{
    reader in = reader_of(call);
    unsigned kind = rd_u8(&in);
    uint64_t claim = rd_be64(&in);
    if (in.bad || kind > CALL_RELEASE || !claim)
        return err_set(err, ERR_PROTOCOL, "a malformed body: backup");
    if (kind == CALL_CLAIM)
        return answer_claim(m, leader, claim, rd_take(&in, rd_left(&in)), reply, err);
    if (claim != m->claim || m->effort.stop)
        return err_set(err, ERR_CANCELLED, "it has restarted or lost contact");
    m->renewed_us = env_mono_us(m->node->home);
    if (kind == CALL_RUN)
        return answer_run(m, claim, &in, reply, err);
    if (kind == CALL_RELEASE) {
        outcome_merge(m->node->backups, &in);
        m->effort.stop = true;
        co_signal(m->node->home, &m->node->backups->changed);
    }
    return 0;
}
