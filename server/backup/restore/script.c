#include "server/backup/restore/script.h"

#include "coordinator/restore.h"
#include "cql/auth/access.h"
#include "cql/parse/passwords.h"
#include "server/backup/catalog/saved_schema.h"
#include "server/observe/audit/request.h"

const char *script_name(const restore_script *s, const char *name)
{
    return ast_ident_text(bytes_str(name), &s->job->task.arena);
}

/* A caller that the management port lets pass without a login has every permission. */
request script_request(job *j, arena *a, err_info *err)
{
    request rq = *REQUEST(j->task.node->home, a, err);
    rq.user = j->order.user;
    rq.client = rq.user || !access_is_checked(j->task.node->cql) ? j->order.client : NULL;
    return rq;
}

void script_add(restore_script *s, script_step_kind kind, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    *array_add(&s->job->task.arena, s->steps, s->n) =
        (script_step){kind, {arena_vprintf(&s->job->task.arena, format, ap)}};
    va_end(ap);
}

/* ---- showing ---- */

/* On one line, and without a password hash. */
static const char *shown_text(const script_step *step, arena *a)
{
    const char *text = step->statement.text;
    buf line = {0};
    if (step->kind == SCRIPT_ROLE_CHANGE)
        text = without_passwords(text, a);
    for (const char *end; (end = strchr(text, '\n')); text = end + strspn(end, "\n ")) {
        buf_put(&line, text, (size_t)(end - text));
        buf_u8(&line, ' ');
    }
    buf_str(&line, text);
    return buf_finish_str(&line, a);
}

void script_print(const restore_script *s)
{
    for (unsigned i = 0; i < s->n; i++)
        job_list(s->job, shown_text(&s->steps[i], &s->job->task.arena));
}

static int refuse(job *j, const script_step *step, int code, const err_info *why)
{
    const char *text = shown_text(step, &j->task.arena);
    return err_set(&j->task.err, code, "%.600s (in %.200s%s)", why->text, text,
                   strlen(text) > 200 ? "..." : "");
}

/* ---- rehearsing ---- */

/* The node has set the same definitions aside, and has logged them. */
static void ignore_invalid(void *arg, const char *why)
{
    (void)arg, (void)why;
}

static int rebuild(restore_script *s, err_info *err)
{
    arena scratch;
    arena_init(&scratch, 64 << 10);
    schema_rows rows =
        saved_schema_rows(s->job->task.node->fixed, &s->rows, SCHEMA_SOURCES, &scratch);
    rows.aside = ignore_invalid;
    int r = schema_build(PARTITIONER_MURMUR3, &rows, NULL, 0, &s->rehearsal.schema, err);
    arena_done(&scratch);
    return r;
}

int co_fn script_begin_rehearsal(restore_script *s)
{
    backup_task *t = &s->job->task;
    buf dump = {0}, encoded = {0};
    saved_schema copy;
    arena_init_shared(&s->arena, 64 << 10);
    s->rehearsal =
        (rehearsal){.timestamp_us = INT64_MAX / 2, .created.arena = &s->arena, .arena = &s->arena};
    s->warnings.arena = &s->arena;
    int r = coordinator_dump_schema(t->node->coordinator, TASK_REQUEST(t), &dump);
    saved_schema_encode(buf_view(&dump), BYTES_EMPTY, &encoded);
    buf_done(&dump);
    bool is_read = saved_schema_decode(buf_finish(&encoded, &s->arena), &s->arena, &copy);
    if (r < 0 || !is_read)
        return r < 0 ? r : err_set(&t->err, ERR_CORRUPT, "this node's schema cannot be read");
    s->rows = copy.rows;
    return rebuild(s, &t->err);
}

void script_end_rehearsal(restore_script *s)
{
    s->rehearsal.schema = schema_unref(s->rehearsal.schema);
    arena_done(&s->arena);
}

/* A change of one table writes its whole definition, so no other rows are needed to build it. */
static int apply_change(restore_script *s, const mutations *change, request *rq)
{
    schema *old = s->rehearsal.schema;
    schema_part part;
    int r;
    for (unsigned i = 0; i < change->n; i++)
        *mutations_add(&s->rows, &s->arena) = change->p[i];
    if (schema_part_of(old, mutations_list(change, rq->arena), change->n, rq->arena, &part)) {
        schema_rows rows =
            saved_schema_rows(s->job->task.node->fixed, change, SCHEMA_TABLE_SOURCES, rq->arena);
        r = schema_build_part(old, &part, &rows, &s->rehearsal.schema, rq->err);
    } else {
        r = rebuild(s, rq->err);
    }
    if (r == 0)
        schema_unref(old);
    return r;
}

static void warn_once(restore_script *s, const char *warning)
{
    if (!map_put(&s->warnings, arena_copy(&s->arena, bytes_str(warning)), s))
        script_add(s, SCRIPT_NOTE, "Warning: %s", warning);
}

void co_fn script_change_schema(restore_script *s, planned_statement p)
{
    backup_task *t = &s->job->task;
    const script_step step = {SCRIPT_SCHEMA_CHANGE, p};
    err_info why = {0};
    cql_result done;
    arena scratch;
    if (s->result < 0 || (s->result = task_check_stop(t)) < 0)
        return;
    arena_init(&scratch, 16 << 10);
    request rq = script_request(s->job, &scratch, &why);
    int r = cql_rehearse(t->node->cql, &rq, &p, &s->rehearsal, &done);
    if (r == 0 && s->rehearsal.change.n)
        r = apply_change(s, &s->rehearsal.change, &rq);
    s->result = r < 0 ? refuse(s->job, &step, r, &why) : 0;
    if (r > 0)
        script_add(s, SCRIPT_NOTE, "Left out: %s %s", shown_text(&step, &scratch), why.text);
    else
        *array_add(&t->arena, s->steps, s->n) = step;
    for (unsigned i = 0; r == 0 && i < done.n_warnings; i++)
        warn_once(s, done.warnings[i]);
    arena_done(&scratch);
    env_yield_if_due(t->node->home);
}

/* ---- running ---- */

static int co_fn run_audited(const restore_script *s, const planned_statement *p, arena *a,
                             err_info *err)
{
    node *n = s->job->task.node;
    request own = *REQUEST(n->home, a, err), checked = script_request(s->job, a, err);
    request asking = checked;
    asking.client = s->job->order.client;
    audit_request *audit = audit_request_begin(n, &asking, "http", "");
    audit_request_add(audit, (audit_action){AUDIT_CQL3, bytes_str(p->text)});
    int r = cql_run_planned(n->cql, s->as_node ? &own : &checked, p, &(cql_result){0});
    audit_request_end(audit, r);
    return r;
}

static int co_fn run_statement(const restore_script *s, const script_step *step)
{
    job *j = s->job;
    err_info why = {0};
    arena scratch;
    arena_init(&scratch, 16 << 10);
    int r = run_audited(s, &step->statement, &scratch, &why);
    arena_done(&scratch);
    if (step->kind != SCRIPT_GRANT ||
        (r != ERR_UNAUTHORIZED && r != ERR_INVALID && r != ERR_SYNTAX))
        return r < 0 ? refuse(j, step, r, &why) : 0;
    job_say(j, "Left out: %s %s", shown_text(step, &j->task.arena), why.text);
    return 0;
}

int co_fn script_execute(const restore_script *s)
{
    int r = 0;
    for (const script_step *step = s->steps; step < s->steps + s->n && r == 0; step++)
        if (step->kind == SCRIPT_NOTE)
            job_say(s->job, "%s", step->statement.text);
        else if ((r = task_check_stop(&s->job->task)) == 0)
            r = run_statement(s, step);
    return r;
}
