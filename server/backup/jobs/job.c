#include "server/backup/jobs/job.h"

#include "base/unicode.h"
#include "runtime/rare_path.h"
#include "server/backup/jobs/internal.h"
#include "server/backup/jobs/placement.h"
#include "server/observe/audit/audit.h"

enum { CALL_TIMEOUT_US = 15000000, RETRY_US = 200000, REFUSED_US = 3000000, RELEASE_US = 2000000 };

static const char *const kind_names[] = {"backup", "restore", "verification", "deletion"};

static env *home_of(const job *j)
{
    return j->task.node->home;
}

/* ---- life cycle ---- */

void job_list(job *j, const char *line)
{
    vec_push(&j->lines, unicode_valid_copy(&j->texts, bytes_str(line)));
}

void job_say(job *j, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    const char *line = arena_vprintf(&j->task.arena, format, ap);
    va_end(ap);
    job_list(j, line);
    log_info(home_of(j)->log, "%s", line);
}

void job_audit(job *j, const char *action, const char *backup)
{
    audit_log *log = j->task.node->audit;
    audit_entry e = {AUDIT_MANAGEMENT, env_now_us(home_of(j)),
                     .operation = arena_printf(&j->task.arena, "%s name=%s", action, backup)};
    if (audit_is_enabled(log) && audit_accepts(log, &e))
        audit_append_now(log, home_of(j), &e);
}

void job_set_name(job *j, const char *name)
{
    j->name = name ? arena_strdup(&j->texts, name) : NULL;
}

static const char *title_of(job *j)
{
    return arena_printf(&j->task.arena, "%s%s%s", kind_names[j->order.kind],
                        j->name ? j->order.kind == JOB_BACKUP ? " " : " of backup " : "",
                        j->name ? j->name : "");
}

static void co_fn run_job(void *arg)
{
    job *j = arg;
    backups *b = j->task.node->backups;
    int r = j->fn(j);
    if (r < 0) {
        const char *why = j->effort.stop ? "this node is draining or stopping" : j->task.err.text;
        j->error = arena_printf(&j->texts, "The %s failed: %s", title_of(j), why);
        log_error(home_of(j)->log, "%s", j->error);
    }
    if (r < 0 && r != ERR_EXISTS && j->order.kind == JOB_BACKUP)
        outcome_note_failure(b, j->error);
    job_release(j);
    task_done(&j->task);
    j->running = false;
    co_signal(home_of(j), &j->ended);
    job_unref(j);
}

job *job_start(node *n, uint64_t number, const job_order *order, job_fn *fn)
{
    job *j = xzalloc(sizeof *j);
    *j = (job){.refs = 2, .number = number, .order = *order, .fn = fn, .running = true};
    const char **texts[] = {&j->order.name, &j->order.keyspace, &j->order.table,
                            &j->order.as_keyspace, &j->order.as_table};
    arena_init_shared(&j->texts, 1024);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        *texts[i] = *texts[i] ? arena_strdup(&j->texts, *texts[i]) : NULL;
    j->name = j->order.name;
    co_event_init(&j->ended);
    task_init(&j->task, n, &j->effort);
    j->started_ms = task_now_ms(&j->task);
    backups_spawn(n->backups, run_job, j);
    return j;
}

job *job_unref(job *j)
{
    if (--j->refs == 0) {
        vec_done(&j->lines);
        arena_done(&j->texts);
        free(j);
    }
    return NULL;
}

void co_fn job_wait(job *j)
{
    while (j->running)
        co_wait(home_of(j), &j->ended, NO_DEADLINE);
}

job_view job_get_view(const job *j)
{
    job_view v = {j->number,
                  &j->order,
                  j->name,
                  j->running,
                  j->error,
                  j->started_ms,
                  j->effort.done_bytes,
                  j->effort.total_bytes,
                  (const char *const *)j->lines.p,
                  j->lines.n};
    for (unsigned i = 0; i < j->n; i++) {
        v.done_bytes += j->nodes[i].done_bytes;
        v.total_bytes += j->nodes[i].total_bytes;
    }
    v.done_bytes = v.done_bytes < v.total_bytes ? v.done_bytes : v.total_bytes; /* retries count */
    return v;
}

/* ---- calls ---- */

static buf begin_call(const job *j, member_call kind)
{
    buf call = {0};
    buf_u8(&call, kind);
    buf_be64(&call, j->claim);
    return call;
}

static int co_fn call_once(job *j, const participant *p, bytes call, request *rq, bytes *ret)
{
    node *n = j->task.node;
    buf reply = {0};
    if (p != j->self)
        return messaging_ask(n->messaging, rq, &(message){p->endpoint->address, VERB_BACKUP, call},
                             ret);
    int r = member_answer(n->backups->member, NULL, call, &reply, rq->err);
    *ret = arena_copy(rq->arena, buf_view(&reply));
    buf_done(&reply);
    return r;
}

static bool is_up(const job *j, const participant *p)
{
    const endpoint *now = ring_host(j->task.node->ring, &p->endpoint->host_id);
    return p == j->self || (now && now->alive);
}

static void lose(job *j, participant *p, const char *why)
{
    REACHED("a backup job loses a node");
    p->lost =
        arena_printf(&j->task.arena, "node %s is unavailable (%s)", p->endpoint->address, why);
    p->done_bytes = p->total_bytes = 0;
}

/* Calls are idempotent. A node that cannot be reached is lost, which is no error. */
static int co_fn call(job *j, participant *p, bytes body, arena *a, bytes *ret, err_info *err)
{
    int64_t began_us = env_mono_us(home_of(j));
    while (!p->lost) {
        request rq = *REQUEST(home_of(j), a, err);
        rq.deadline = began_us + CALL_TIMEOUT_US;
        if (!is_up(j, p)) {
            lose(j, p, "it is down");
            break;
        }
        int r = call_once(j, p, body, &rq, ret);
        if (r == 0 && SURPRISE("a call of a backup job is sent twice"))
            continue;
        bool passing = r == ERR_REFUSED || r == ERR_CLOSED || r == ERR_OVERLOADED;
        if (j->effort.stop || (r == ERR_CANCELLED && p == j->self))
            return err_set(err, ERR_CANCELLED, "it is starting, draining or stopping");
        if (!passing && r != ERR_TIMEOUT && r != ERR_CANCELLED)
            return r;
        if (passing && env_mono_us(rq.env) - began_us < REFUSED_US)
            env_sleep_us(rq.env, RETRY_US);
        else
            lose(j, p, err->text);
    }
    return 0;
}

static int fail_at(job *j, const participant *p, int code, const char *why)
{
    if (code == ERR_NOT_SUPPORTED)
        why = "it runs an earlier release. Upgrade all nodes first";
    return err_set(&j->task.err, code, "node %s: %s", p->endpoint->address, why);
}

const participant *job_find_lost(const job *j)
{
    for (unsigned i = 0; i < j->n; i++)
        if (j->nodes[i].lost)
            return &j->nodes[i];
    return NULL;
}

/* ---- claims ---- */

static int by_address(const void *a, const void *b)
{
    return strcmp(((const participant *)a)->endpoint->address,
                  ((const participant *)b)->endpoint->address);
}

static void choose_nodes(job *j)
{
    const ring *r = j->ring = ring_ref(j->task.node->ring);
    const endpoint *self = &r->endpoints[r->local];
    j->nodes = arena_array(&j->task.arena, participant, r->n_endpoints + 1);
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        if (e->placed)
            j->nodes[j->n++].endpoint = e;
    qsort(j->nodes, j->n, sizeof *j->nodes, by_address);
    for (j->self = j->nodes; j->self->endpoint && j->self->endpoint != self;)
        j->self++;
    j->self->endpoint = self;
}

static unsigned count_with_self(const job *j)
{
    return j->n + (j->self == j->nodes + j->n);
}

static int co_fn claim_node(job *j, participant *p)
{
    buf body = begin_call(j, CALL_CLAIM);
    err_info why = {0};
    bytes busy = BYTES_EMPTY;
    arena a;
    int r = 0;
    arena_init_shared(&a, 1024);
    buf_printf(&body, "the %s", title_of(j));
    for (bool told = false; r == 0 && !p->lost && !p->claimed; told = true) {
        arena_reset(&a);
        r = call(j, p, buf_view(&body), &a, &busy, &why);
        p->claimed = r == 0 && !p->lost && !busy.n;
        if (r == 0 && !p->lost && busy.n && !told) {
            REACHED("a backup job waits for another");
            job_say(j, "Waiting for %.*s", (int)busy.n, (const char *)busy.p);
        }
    }
    arena_done(&a);
    buf_done(&body);
    return r < 0 ? fail_at(j, p, r, why.text) : 0;
}

/* All leaders claim in the order of the addresses, so they cannot wait for each other. */
int co_fn job_claim(job *j)
{
    for (;;) {
        int r = 0;
        job_release(j);
        j->claim = env_random(home_of(j)) | 1;
        choose_nodes(j);
        for (unsigned i = 0; i < count_with_self(j) && r == 0; i++)
            r = claim_node(j, &j->nodes[i]);
        if (r < 0 || ring_version(j->ring) == ring_version(j->task.node->ring))
            return r;
    }
}

void job_renew(job *j)
{
    buf body = begin_call(j, CALL_RENEW);
    err_info ignored;
    for (const participant *p = j->nodes; j->ring && p < j->nodes + j->n; p++)
        if (p->claimed && !p->lost && p != j->self)
            messaging_send(j->task.node->messaging, REQUEST(home_of(j), NULL, &ignored),
                           &(message){p->endpoint->address, VERB_BACKUP, buf_view(&body)});
    buf_done(&body);
}

static void co_fn release_node(void *arg, unsigned i)
{
    job *j = arg;
    buf body = begin_call(j, CALL_RELEASE);
    err_info why;
    bytes ignored;
    request rq = *REQUEST(home_of(j), &j->task.arena, &why);
    rq.deadline = env_mono_us(rq.env) + RELEASE_US;
    outcome_encode(j->task.node->backups, &body);
    if (j->nodes[i].claimed)
        call_once(j, &j->nodes[i], buf_view(&body), &rq, &ignored);
    buf_done(&body);
}

void co_fn job_release(job *j)
{
    if (!j->ring)
        return;
    env_each(home_of(j), count_with_self(j), count_with_self(j), release_node, j);
    j->ring = ring_unref(j->ring);
    j->n = 0;
}

/* ---- steps ---- */

typedef struct step_run {
    job *job;
    buf call;
    int result;
} step_run;

/* 1: the step is still running. */
static int co_fn poll_step(step_run *s, participant *p, arena *a, err_info *why)
{
    bytes reply = BYTES_EMPTY;
    int r = call(s->job, p, buf_view(&s->call), a, &reply, why);
    if (r < 0 || p->lost)
        return r;
    reader in = reader_of(reply);
    bool running = rd_u8(&in);
    p->done_bytes = rd_vint(&in);
    p->total_bytes = rd_vint(&in);
    int64_t result = rd_svint(&in);
    bytes answer = rd_vbytes(&in);
    if (in.bad || result > 0 || result < INT16_MIN)
        return err_set(why, ERR_PROTOCOL, "a malformed body: backup step");
    if (running)
        return 1;
    p->answer = arena_copy(&s->job->task.arena, answer);
    return result < 0 ? err_set(why, (int)result, "%.*s", (int)answer.n, (const char *)answer.p)
                      : 0;
}

static void co_fn run_step_at(void *arg, unsigned i)
{
    step_run *s = arg;
    participant *p = &s->job->nodes[i];
    err_info why = {0};
    arena a;
    int r = 1;
    arena_init_shared(&a, 1024);
    p->done_bytes = p->total_bytes = 0;
    while (r > 0 && s->result == 0) {
        arena_reset(&a);
        r = poll_step(s, p, &a, &why);
    }
    arena_done(&a);
    if (r < 0 && s->result == 0)
        s->result = fail_at(s->job, p, r, why.text);
}

int co_fn job_run_step(job *j, step_kind kind, buf *args)
{
    SURPRISE_DELAY("a backup or a restore is slow to take its next step", home_of(j), 2000000);
    step_run s = {j, begin_call(j, CALL_RUN)};
    buf_vint(&s.call, ++j->step);
    buf_u8(&s.call, kind);
    buf_vbytes(&s.call, buf_view(args));
    buf_done(args);
    env_each(home_of(j), j->n, j->n, run_step_at, &s);
    buf_done(&s.call);
    return s.result;
}
