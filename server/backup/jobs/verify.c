/* verify.c: reads every object of a backup and every block of its SSTables, and names what is
 * damaged or missing. It claims no node, and needs nothing but the destination. A scheduled
 * verification reads all backups of the cluster, and each object once. */
#include "config/backup.h"
#include "server/backup/catalog/log_coverage.h"
#include "server/backup/catalog/saved_schema.h"
#include "server/backup/jobs/coverage.h"
#include "server/backup/jobs/internal.h"
#include "server/core/state.h"

enum { BACKUPS_BETWEEN = 7, WEEK_MS = 7 * 86400000, RETRY_MS = 300000, REST_FACTOR = 10 };
#define VERIFIED_KEY "backup verified"

typedef struct checked_object {
    const char *name;
    part_table *table; /* of an SSTable; else NULL */
    const part_file *file;
    bool is_shallow;
    char *fault; /* malloc */
} checked_object;

typedef struct verifying {
    const char *name;
    map *intact; /* names of objects that need not be read again, to their bool is_shallow */
    backup_manifest manifest;
    backup_contents contents;
    int64_t next_backup_ms; /* its commit logs are needed up to here */
    schema *schema;
    vec(checked_object) objects;
    unsigned n_segments, n_too_large;
    bool has_logs;
} verifying;

/* ---- which objects ---- */

static int read_manifest(backup_task *t, verifying *v)
{
    catalog c;
    int r = catalog_read(t, &c);
    if (r == 0 && !v->name && !c.n)
        r = err_set(&t->err, ERR_NOT_FOUND, "the destination has no backup");
    if (r < 0)
        return r;
    v->name = v->name ? v->name : c.entries[c.n - 1].manifest.id.name;
    r = catalog_read_manifest(t, v->name, &v->manifest);
    const catalog_entry *listed = catalog_find(&c, v->name);
    v->has_logs = listed && !listed->has_expired_logs;
    v->next_backup_ms = INT64_MAX;
    for (unsigned i = c.n; r == 0 && i-- > 0;)
        if (listed && c.entries[i].cluster == listed->cluster && &c.entries[i] > listed)
            v->next_backup_ms = c.entries[i].manifest.frozen_ms;
    return r;
}

/* Reads the backup's schema. A damaged or missing schema is recorded as a lost object, and is not
 * an error. */
static int read_schema(backup_task *t, verifying *v)
{
    saved_schema saved;
    int r = saved_schema_read(t, &v->manifest.id, &saved);
    if (r == 0)
        r = saved_schema_build(t->node->fixed, &saved.rows, &t->arena, &v->schema, &t->err);
    if (!is_object_fault(r))
        return r;
    const lost_object lost = {record_object(&v->manifest.id, RECORD_SCHEMA, &t->arena),
                              t->err.text};
    lost_objects_add(&v->contents.lost, lost, &t->arena);
    return 0;
}

static void add_part(backup_task *t, verifying *v, const backup_part *p)
{
    for (part_table *x = p->tables; x < p->tables + p->n_tables; x++)
        for (const part_file *f = x->files; f < x->files + x->n_files; f++) {
            const char *name = data_object(&p->host, &x->id, f, &t->arena);
            vec_push(&v->objects, (checked_object){name, x, f});
            t->effort->total += map_get(v->intact, bytes_str(name)) ? 0 : f->size;
        }
}

/* A log that was restarted after the backup does not belong to it. */
static void add_log(backup_task *t, verifying *v, log_holes *holes, const host_log *l)
{
    log_start start = host_log_start(l, &v->manifest);
    if (l->status.since_ms > start.at_ms)
        return;
    unsigned end = log_holes_select(holes, l, v->next_backup_ms);
    v->n_segments += end - start.first;
    for (unsigned i = start.first; i < end; i++)
        vec_push(&v->objects,
                 (checked_object){log_object_name(&l->host, &l->objects[i], &t->arena)});
}

static int add_logs(backup_task *t, verifying *v)
{
    cluster_log all;
    int r = cluster_log_read_all(t, &all);
    if (r < 0)
        return r;
    cluster_log logs = cluster_log_of(&all, &v->manifest, &t->arena);
    log_holes holes = log_holes_find(&logs, &v->manifest, 0, &t->arena);
    for (unsigned i = 0; i < logs.n; i++)
        add_log(t, v, &holes, &logs.hosts[i]);
    for (const log_hole *h = holes.p; h < holes.p + holes.n; h++)
        if (h->object)
            lost_objects_add(&v->contents.lost, (lost_object){h->object, h->why}, &t->arena);
    return 0;
}

static int list_objects(backup_task *t, void *arg)
{
    verifying *v = arg;
    int r = read_manifest(t, v);
    v->contents.manifest = &v->manifest;
    if (r == 0)
        r = read_schema(t, v);
    if (r == 0)
        r = contents_read(t, &v->contents);
    for (unsigned i = 0; r == 0 && i < v->contents.n_parts; i++)
        add_part(t, v, &v->contents.parts[i]);
    return r == 0 && v->has_logs ? add_logs(t, v) : r;
}

/* ---- reading them ---- */

static int co_fn check_object(backup_task *lane, void *arg, size_t i)
{
    verifying *v = arg;
    checked_object *o = &v->objects.p[i];
    const bool *was_shallow = map_get(v->intact, bytes_str(o->name));
    o->is_shallow = was_shallow && *was_shallow;
    if (was_shallow)
        return 0;
    int r = o->file ? sstable_object_check(lane, o->name, o->file->size, &o->is_shallow)
                    : log_object_read(lane, o->name, NULL, NULL);
    o->fault = is_object_fault(r) ? xstrdup(lane->err.text) : NULL;
    return o->fault ? 0 : r;
}

static void note_result(verifying *v, const checked_object *o, arena *a)
{
    const table *known =
        o->table && v->schema ? schema_table_by_id(v->schema, &o->table->id) : NULL;
    static bool flags[] = {false, true};
    lost_object lost = {o->name, o->fault};
    v->n_too_large += o->is_shallow && !o->fault;
    if (o->fault && known)
        lost.why = arena_printf(a, "%s (table %s.%s)", o->fault, known->keyspace, known->name);
    if (o->fault && o->table)
        contents_lose_file(&v->contents, o->table, o->file, lost, a);
    else if (o->fault)
        lost_objects_add(&v->contents.lost, lost, a);
    else if (!map_get(v->intact, bytes_str(o->name)))
        map_put(v->intact, bytes_str(arena_strdup(v->intact->arena, o->name)),
                &flags[o->is_shallow]);
}

/* ERR_NOT_FOUND: the objects are missing because the backup was deleted meanwhile. */
static int conclude(backup_task *t, void *arg)
{
    verifying *v = arg;
    backup_manifest again;
    for (size_t i = 0; i < v->objects.n; i++)
        note_result(v, &v->objects.p[i], &t->arena);
    int r = v->contents.lost.n ? catalog_read_manifest(t, v->name, &again) : 0;
    return r == 0 && v->schema ? contents_assess(t, &v->contents) : r;
}

/* An incomplete backup fails too, except on schedule: the verdict has already reported it. */
static int report(job *j, backup_task *t, const verifying *v)
{
    const lost_objects *lost = &v->contents.lost;
    coverage_report(j, &v->contents);
    if (lost->n == 1)
        return err_set(&t->err, ERR_CORRUPT, "%s", lost->p->why);
    if (lost->n)
        return err_set(&t->err, ERR_CORRUPT, "%u objects cannot be used. The first: %s", lost->n,
                       lost->p->why);
    if (v->n_too_large)
        job_say(j, "The data directory lacks the space to check the blocks of %u of the SSTables",
                v->n_too_large);
    const char *gaps = coverage_summary(&v->contents, false, &t->arena);
    if (!gaps && manifest_lacks_keyspace(&v->manifest, NULL))
        gaps = arena_printf(&t->arena, "keyspace %s is incomplete", v->manifest.incomplete[0]);
    job_say(j, "Backup %s is %s: %llu SSTable%s with %s, and %u commit log segment%s", v->name,
            gaps ? "incomplete, but undamaged" : "intact", (unsigned long long)v->manifest.files,
            v->manifest.files == 1 ? "" : "s", task_size_text(t, v->manifest.bytes), v->n_segments,
            v->n_segments == 1 ? "" : "s");
    return gaps && !j->order.scheduled ? err_set(&t->err, ERR_UNAVAILABLE, "%s", gaps) : 0;
}

/* Has a task of its own, so that the memory of one backup is freed before the next. */
static int co_fn verify_backup(job *j, const char *name, map *intact)
{
    backup_task t;
    verifying v = {name, intact};
    task_init(&t, j->task.node, j->task.effort);
    int r = task_run(&t, list_objects, &v);
    job_set_name(j, v.name);
    if (r == 0)
        r = task_each(&t, v.objects.n, check_object, &v);
    if (r == 0 && (r = task_run(&t, conclude, &v)) == 0) {
        /* A shallow check removes no mark, because it cannot find a corrupt block. */
        damage_remember(&t, (damage_report){&v.manifest, v.contents.lost, !v.n_too_large});
        r = report(j, &t, &v);
    }
    if (r < 0)
        j->task.err = t.err;
    for (size_t i = 0; i < v.objects.n; i++)
        free(v.objects.p[i].fault);
    vec_done(&v.objects);
    schema_unref(v.schema);
    task_done(&t);
    return r;
}

/* ---- the schedule ---- */

/* Goes on after a damaged backup, and returns the error of the oldest. */
static int co_fn verify_all(job *j, map *intact)
{
    catalog c = {0};
    const char *damaged = NULL;
    err_info damage = {0};
    int r = task_run(&j->task, catalog_read, &c);
    for (unsigned i = c.n; r == 0 && i-- > 0;) {
        const backup_manifest *m = &c.entries[i].manifest;
        r = c.entries[i].is_own ? verify_backup(j, m->id.name, intact) : 0;
        if (r == ERR_CORRUPT) {
            damaged = m->id.name;
            damage = j->task.err;
        }
        r = is_object_fault(r) ? 0 : r;
    }
    if (r < 0 || !damaged)
        return r;
    job_set_name(j, damaged);
    return err_set(&j->task.err, ERR_CORRUPT, "%s", damage.text);
}

static void co_fn save_times(node *n, const verifications *v)
{
    buf encoded = {0};
    buf_vint(&encoded, (uint64_t)v->ended_ms);
    buf_vint(&encoded, (uint64_t)v->took_ms);
    state_put(n, VERIFIED_KEY, buf_view(&encoded), &(err_info){0}); /* at worst it runs again */
    buf_done(&encoded);
}

static void co_fn load_times(node *n, verifications *v)
{
    arena a;
    bytes saved;
    arena_init(&a, 256);
    v->ended_ms = n->first_start_us / 1000;
    if (state_get(n, VERIFIED_KEY, &a, &saved, &(err_info){0}) == 0 && saved.p) {
        reader in = reader_of(saved);
        v->ended_ms = rd_time_ms(&in);
        v->took_ms = rd_time_ms(&in);
    }
    v->is_loaded = true;
    arena_done(&a);
}

/* One that the operator has cancelled counts as done. */
static int co_fn verify_on_schedule(job *j, map *intact)
{
    verifications *v = &j->task.node->backups->verifications;
    int64_t began_ms = task_now_ms(&j->task);
    v->is_running = true;
    int r = verify_all(j, intact);
    v->tried_ms = task_now_ms(&j->task);
    if (r == 0 || r == ERR_CORRUPT || j->op.cancelled) {
        v->ended_ms = v->tried_ms;
        v->took_ms = v->ended_ms > began_ms ? v->ended_ms - began_ms : 0;
        save_times(j->task.node, v);
    }
    v->is_running = false;
    return r;
}

/* By default, verifications also take at most about a tenth of the time. */
static int64_t interval_ms(const backup_settings *s, const verifications *v)
{
    if (s->verify_ms || !s->schedule)
        return s->verify_ms ? s->verify_ms : INT64_MAX;
    int64_t next_ms = backup_schedule_next(s->schedule, v->ended_ms);
    int64_t period_ms = backup_schedule_next(s->schedule, next_ms) - next_ms;
    int64_t ms = period_ms < WEEK_MS / BACKUPS_BETWEEN ? period_ms * BACKUPS_BETWEEN : WEEK_MS;
    return ms > v->took_ms * REST_FACTOR ? ms : v->took_ms * REST_FACTOR;
}

/* The live node with the highest address verifies, since that with the lowest leads the backups. */
static bool is_verifier(const ring *r)
{
    const endpoint *self = &r->endpoints[r->local];
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        if (e->alive && e->placed && strcmp(e->address, self->address) > 0)
            return false;
    return self->placed;
}

bool co_fn verification_is_due(backups *b)
{
    node *n = b->node;
    verifications *v = &b->verifications;
    if (!v->is_loaded)
        load_times(n, v);
    int64_t now_ms = node_now_ms(n);
    if (v->is_running || !b->outcome.stored_ms || node_get_state(n) != NODE_NORMAL ||
        !is_verifier(n->ring))
        return false;
    int64_t every_ms = interval_ms(n->config->backup, v);
    return now_ms - time_if_past(n, v->ended_ms) >= every_ms &&
           now_ms - time_if_past(n, v->tried_ms) >= (every_ms < RETRY_MS ? every_ms : RETRY_MS);
}

int co_fn lead_verify(job *j)
{
    arena names;
    map intact = {.arena = &names};
    arena_init_shared(&names, 16 << 10);
    int r =
        j->order.scheduled ? verify_on_schedule(j, &intact) : verify_backup(j, j->name, &intact);
    arena_done(&names);
    if (r == ERR_CORRUPT || *j->task.node->backups->presence.damage)
        presence_note_marks(j->task.node->backups);
    return r;
}
