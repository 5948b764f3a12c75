/* take.c: the leader's side of a backup. */
#include <sys/param.h>
#include <time.h>

#include "coordinator/replicas/pause.h"
#include "coordinator/restore.h"
#include "runtime/rare_path.h"
#include "server/backup/catalog/saved_schema.h"
#include "server/backup/jobs/coverage.h"
#include "server/backup/jobs/internal.h"
#include "server/backup/jobs/placement.h"
#include "server/backup/jobs/roles.h"

enum { ATTEMPTS = 30, BRIEF_ATTEMPTS = 10, RETRY_US = 500000, WRITER_PAUSE_US = 1000000 };
enum { SKIPPED = 1, PAUSE_FAILED };

typedef struct taking {
    job *job;
    backup_manifest manifest;
    shortfall shortfall;
    buf schema;                 /* its object */
    const char *needs_complete; /* why the backup must be complete to be stored, or NULL */
} taking;

/* ---- before the upload ---- */

static const char *default_name(backup_task *t, const catalog *c)
{
    struct tm tm;
    char stem[32];
    strftime(stem, sizeof stem, "%Y%m%d-%H%M%S", gmtime_r(&(time_t){task_now_ms(t) / 1000}, &tm));
    const char *name = arena_strdup(&t->arena, stem);
    for (unsigned i = 2; catalog_find(c, name); i++)
        name = arena_printf(&t->arena, "%s-%u", stem, i);
    return name;
}

int co_fn job_check_writer(job *j)
{
    backup_task *t = &j->task;
    writer_intent intent = j->order.kind == OPERATION_DELETE ? INTENT_DELETE : INTENT_CLAIM;
    intent = j->order.takes_over ? INTENT_TAKE_OVER : intent;
    int r = writer_check(t, intent, NULL);
    if (r == ERR_TIMEOUT)
        job_say(j, "Waiting, because %s", t->err.text);
    for (; r == ERR_TIMEOUT; r = writer_check(t, intent, NULL))
        env_sleep_us(t->node->home, WRITER_PAUSE_US);
    return r;
}

/* Chooses the backup's name, and checks it against the catalog. Returns SKIPPED if another node has
 * taken the scheduled backup. The name of an incomplete backup may be used again, so that the
 * command can be repeated. The repeated attempt is stored only if it is complete. */
static int co_fn choose_name(taking *x)
{
    job *j = x->job;
    backup_task *t = &j->task;
    catalog c;
    int r = task_run(t, catalog_read, &c);
    if (r < 0)
        return r;
    const catalog_entry *namesake = j->order.name ? catalog_find(&c, j->order.name) : NULL;
    outcome_note_catalog(t->node->backups, &c);
    if (j->order.scheduled && !schedule_is_due(t->node->backups))
        return SKIPPED;
    if (namesake && !(namesake->is_own && namesake->manifest.n_incomplete))
        return err_set(&t->err, ERR_EXISTS,
                       "a backup of this name already exists. Choose another name");
    if (namesake) /* two incomplete backups may lack different ranges, even of one keyspace */
        x->needs_complete = "only a complete backup can replace the incomplete one of this name, "
                            "which stays. Choose another name";
    else if (j->order.scheduled && schedule_is_repeating(t->node->backups))
        x->needs_complete = "it is incomplete again, so it is not stored";
    job_set_name(j, j->order.name ? j->order.name : default_name(t, &c));
    return 0;
}

static int check_repetition(taking *x)
{
    if (!x->needs_complete || !x->manifest.n_incomplete)
        return 0;
    return err_set(&x->job->task.err, ERR_UNAVAILABLE, "%s. Keyspace %s is incomplete%s%s",
                   x->needs_complete, x->manifest.incomplete[0], x->shortfall.text ? ": " : "",
                   x->shortfall.text ? x->shortfall.text : "");
}

static int find_shortfall(taking *x)
{
    int r = job_find_shortfall(x->job, &x->shortfall);
    x->manifest.n_incomplete = x->shortfall.n;
    x->manifest.incomplete = x->shortfall.keyspaces;
    return r < 0 ? r : check_repetition(x);
}

static int change_nothing(void *arg, request *rq, const schema_moment *now, mutations *ret)
{
    (void)arg, (void)rq, (void)now, (void)ret;
    return 0;
}

/* Every schema change first brings all live nodes to one schema. */
static int co_fn align_schemas(backup_task *t)
{
    return coordinate_schema_change(t->node->coordinator, TASK_REQUEST(t),
                                    &(schema_change){change_nothing});
}

/* The manifest gets a host for each of the job's nodes. */
static int co_fn run_hold_step(taking *x, uuid cluster)
{
    job *j = x->job;
    backup_manifest *m = &x->manifest;
    buf args = {0};
    buf_be64(&args, ring_version(j->op.ring));
    buf_bytes(&args, uuid_bytes(&cluster));
    int r = job_run_step(j, STEP_HOLD, &args);
    m->hosts = arena_array(&j->task.arena, backup_host, j->op.n + 1);
    m->n_hosts = 0;
    for (const participant *p = j->op.nodes; r == 0 && p < j->op.nodes + j->op.n; p++) {
        backup_host *h = &m->hosts[m->n_hosts++];
        reader answer = reader_of(p->lost ? BYTES_EMPTY : p->answer);
        *h = (backup_host){p->endpoint->host_id, p->endpoint->address};
        h->log_ms = rd_time_ms(&answer);
        h->log_number = rd_vint(&answer);
        int64_t frozen_ms = rd_time_ms(&answer);
        m->frozen_ms = MAX(m->frozen_ms, frozen_ms);
    }
    return r;
}

/* Pauses transactions and selects the rows of the transactional tables again, so that the backup
 * has each transaction whole or not at all. A brief pause ends before the waiting transactions time
 * out, and may be repeated. */
static int co_fn hold_between_transactions(taking *x, bool is_brief)
{
    backup_task *t = &x->job->task;
    REACHED("a backup pauses transactions");
    transaction_pause pause = {.is_brief = is_brief};
    int r = transactions_pause(t->node->coordinator, TASK_REQUEST(t), false, &pause);
    if (r < 0)
        return is_brief ? PAUSE_FAILED : r;
    r = run_hold_step(x, (uuid){0});
    if (transactions_resume(t->node->coordinator, TASK_REQUEST(t), &pause) || r < 0)
        return r;
    if (is_brief)
        return PAUSE_FAILED;
    return err_set(&t->err, ERR_TIMEOUT,
                   "the nodes did not flush their tables within the %d seconds for which "
                   "transactions can be paused. Try again",
                   PAUSE_LEASE_US / 1000000);
}

/* A name that is taken is the caller's mistake, and no failure of the cluster's backups. */
static int co_fn check_destination(taking *x)
{
    job *j = x->job;
    backup_task *t = &j->task;
    int r = job_check_writer(j);
    if (r != ERR_UNAUTHORIZED)
        return r < 0 ? r : choose_name(x);
    err_info why = t->err;
    if (!j->order.name || choose_name(x) != ERR_EXISTS)
        return err_set(&t->err, r, "%s", why.text);
    return err_set(&t->err, ERR_EXISTS, "a backup of this name already exists, and %s", why.text);
}

static int co_fn hold_files(taking *x, int attempt)
{
    job *j = x->job;
    backup_task *t = &j->task;
    int r = job_claim(j);
    if (r != 0 || (r = check_destination(x)) != 0)
        return r;
    x->manifest.id = (backup_id){j->name, task_now_ms(t), t->node->host_id};
    x->manifest.cluster = t->node->cluster_id;
    if ((r = align_schemas(t)) < 0 || (r = find_shortfall(x)) < 0)
        return r;
    r = run_hold_step(x, x->manifest.cluster);
    if (r < 0 || !transactions_are_used(t->node->coordinator))
        return r;
    return hold_between_transactions(x, attempt < BRIEF_ATTEMPTS);
}

/* The schema is read after the files were chosen, so it describes all that they hold. */
static int co_fn read_definitions(taking *x)
{
    backup_task *t = &x->job->task;
    buf dump = {0}, roles = {0};
    int r = align_schemas(t);
    if (r == 0)
        r = coordinator_dump_schema(t->node->coordinator, TASK_REQUEST(t), &dump);
    if (r == 0 && manifest_lacks_keyspace(&x->manifest, "system_auth")) {
        job_say(x->job, "The backup has no roles: too few replicas of system_auth are available");
    } else if (r == 0 && (r = roles_save(t, &roles)) < 0 && !node_requires_login(t->node)) {
        job_say(x->job, "The backup has no roles: %s", t->err.text);
        roles.n = 0;
        r = 0;
    }
    saved_schema_encode(buf_view(&dump), buf_view(&roles), &x->schema);
    x->manifest.frozen_ms = MAX(x->manifest.frozen_ms, task_now_ms(t));
    buf_done(&dump);
    buf_done(&roles);
    return r;
}

static int write_definitions(backup_task *t, void *arg)
{
    taking *x = arg;
    return catalog_put_checked(t, record_object(&x->manifest.id, RECORD_SCHEMA, &t->arena),
                               &x->schema);
}

/* ---- after the upload ---- */

static void describe(taking *x)
{
    job *j = x->job;
    backup_manifest *m = &x->manifest;
    m->cluster_name = j->task.node->config->cluster_name;
    m->partitioner = j->op.ring->partitioner;
    m->is_scheduled = j->order.scheduled;
    schema *s = coordinator_schema(j->task.node->coordinator, j->task.node->home);
    m->tolerance = schema_tolerance(s);
    schema_unref(s);
    for (const participant *p = j->op.nodes; p < j->op.nodes + j->op.n; p++) {
        reader totals = reader_of(p->lost ? BYTES_EMPTY : p->answer);
        backup_host *h = &m->hosts[p - j->op.nodes];
        *h = p->lost ? (backup_host){h->id, h->address} : *h;
        h->present = !p->lost;
        m->files += rd_vint(&totals);
        m->bytes += rd_vint(&totals);
        m->uploaded_bytes += rd_vint(&totals);
        if (p->lost && !m->n_incomplete)
            job_say(j, "Other replicas cover the ranges of a missing node: %s", p->lost);
    }
}

static int check_host(backup_task *lane, void *arg, size_t i)
{
    const backup_manifest *m = arg;
    const backup_host *h = &m->hosts[i];
    int r = h->present ? catalog_check_host(lane, &m->id, &h->id) : 0;
    if (r != ERR_NOT_FOUND && r != ERR_CONFIG)
        return r;
    return err_set(&lane->err, r,
                   "this node cannot read what node %s has uploaded. All nodes need the same "
                   "backup_key_file and backup_destination, and a directory must be shared: %s",
                   h->address, arena_strdup(&lane->arena, lane->err.text));
}

/* The parts say where the nodes that took part had corrupt SSTables, or lacked rows. A keyspace is
 * incomplete if any of its ranges may lack a write at QUORUM. */
static int co_fn check_completeness(taking *x)
{
    backup_task *t = &x->job->task;
    backup_manifest *m = &x->manifest;
    backup_contents contents = {m};
    int r = task_run(t, contents_read, &contents);
    if (r < 0 || (r = task_run(t, contents_assess, &contents)) < 0)
        return r;
    for (unsigned i = 0; i < contents.n_gaps; i++)
        if (!manifest_lacks_keyspace(m, contents.gaps[i].keyspace))
            *array_add(&t->arena, m->incomplete, m->n_incomplete) = contents.gaps[i].keyspace;
    if (x->shortfall.n)
        return 0;
    x->shortfall.text = coverage_summary(&contents, false, &t->arena);
    coverage_report(x->job, &contents);
    return 0;
}

/* A former backup of this name may have left marks. */
static int write_manifest(backup_task *t, void *arg)
{
    backup_manifest *m = arg;
    buf encoded = {0};
    int r = damage_mark(t, &(damage_report){m, .is_all = true});
    if (r < 0)
        return r;
    m->finished_ms = task_now_ms(t);
    backup_manifest_encode(m, &encoded);
    return catalog_put_checked(t, manifest_object(m->id.name, &t->arena), &encoded);
}

static int co_fn upload_files(taking *x)
{
    job *j = x->job;
    backup_task *t = &j->task;
    buf args = {0};
    job_say(j, "Backing up the cluster as %s", j->name);
    if (j->order.scheduled)
        job_audit(j, "backup_schedule: backup", j->name);
    int r = read_definitions(x);
    if (r < 0 || (r = task_run(t, write_definitions, x)) < 0)
        return r;
    backup_id_encode(&x->manifest.id, &args);
    if ((r = job_run_step(j, STEP_UPLOAD, &args)) < 0 || (r = find_shortfall(x)) < 0)
        return r;
    describe(x);
    r = task_each(t, x->manifest.n_hosts, check_host, &x->manifest);
    if (r == 0 && (r = check_completeness(x)) == 0)
        r = check_repetition(x);
    if (r == 0) /* the upload may have taken hours */
        r = writer_check(t, INTENT_CLAIM, NULL);
    return r < 0 ? r : task_run(t, write_manifest, &x->manifest);
}

int co_fn lead_backup(job *j)
{
    backup_task *t = &j->task;
    taking x = {j};
    int r = hold_files(&x, 0);
    for (int i = 1; (r == ERR_SCHEMA_DISAGREEMENT || r == PAUSE_FAILED) && i < ATTEMPTS; i++) {
        REACHED("a backup starts again because the nodes disagree or are slow");
        env_sleep_us(t->node->home, RETRY_US);
        r = hold_files(&x, i);
    }
    if (r == 0 && (r = upload_files(&x)) == ERR_NO_SPACE) {
        const err_info why = t->err;
        purge(j, NULL); /* what has waited for its grace period makes room for the next attempt */
        t->err = why;
    }
    buf_done(&x.schema);
    if (r != 0)
        return r == SKIPPED ? 0 : r;
    outcome_note_backup(t->node->backups, &x.manifest);
    job_say(j, "Backup %s is %s: %llu SSTable%s with %s, of which %s were new", j->name,
            x.manifest.n_incomplete ? "incomplete" : "complete",
            (unsigned long long)x.manifest.files, x.manifest.files == 1 ? "" : "s",
            task_size_text(t, x.manifest.bytes), task_size_text(t, x.manifest.uploaded_bytes));
    if (purge(j, NULL) < 0) {
        log_warn(t->node->home->log, "The purge after backup %s failed: %s", j->name, t->err.text);
        job_list(j, arena_printf(&t->arena, "The purge of older backups failed: %s", t->err.text));
    }
    if (!x.manifest.n_incomplete)
        return 0;
    j->aftermath = "The rest is backed up under this name, and can be restored";
    return err_set(&t->err, ERR_UNAVAILABLE, "%s", x.shortfall.text);
}
