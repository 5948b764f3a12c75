/* verify.c: reads every object of a backup, and names those that are damaged or missing. It claims
 * no node, and needs nothing but the destination. */
#include "server/backup/catalog/saved_schema.h"
#include "server/backup/catalog/shipped_log.h"
#include "server/backup/jobs/internal.h"

enum { FAULTS_LISTED = 1000 };

typedef struct checked_object {
    const char *name;  /* NULL: it was read while the objects were listed */
    const char *table; /* of an SSTable */
    char *fault;       /* malloc */
} checked_object;

typedef struct verifying {
    const char *name;
    backup_manifest manifest;
    int64_t next_backup_ms; /* its commit logs are needed up to here */
    schema *schema;
    vec(checked_object) objects;
    unsigned n_segments;
} verifying;

static bool is_fault(int code)
{
    return code == ERR_CORRUPT || code == ERR_NOT_FOUND || code == ERR_CONFIG;
}

/* Returns the errors that end the verification. */
static int note(backup_task *t, verifying *v, int result)
{
    if (is_fault(result))
        vec_push(&v->objects, (checked_object){.fault = xstrdup(t->err.text)});
    return is_fault(result) ? 0 : result;
}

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
    v->next_backup_ms = INT64_MAX;
    for (unsigned i = c.n; r == 0 && i-- > 0;)
        if (c.entries[i].manifest.id.started_ms > v->manifest.id.started_ms)
            v->next_backup_ms = c.entries[i].manifest.frozen_ms;
    return r;
}

static int read_schema(backup_task *t, verifying *v)
{
    saved_schema saved;
    int r = saved_schema_read(t, &v->manifest.id, &saved);
    return r < 0 ? r
                 : saved_schema_build(t->node->fixed, &saved.rows, &t->arena, &v->schema, &t->err);
}

static int add_part(backup_task *t, verifying *v, const uuid *host)
{
    backup_part part;
    int r = catalog_read_part(t, &v->manifest.id, host, &part);
    for (unsigned i = 0; r == 0 && i < part.n_tables; i++) {
        const part_table *x = &part.tables[i];
        const table *known = v->schema ? schema_table_by_id(v->schema, &x->id) : NULL;
        const char *name =
            known ? arena_printf(&t->arena, " (table %s.%s)", known->keyspace, known->name) : "";
        for (const part_file *f = x->files; f < x->files + x->n_files; f++) {
            vec_push(&v->objects, (checked_object){data_object(host, &x->id, f, &t->arena), name});
            t->effort->total += f->size;
        }
    }
    return r;
}

/* A log that was restarted after the backup does not belong to it. */
static int add_log(backup_task *t, verifying *v, const host_log *l)
{
    unsigned first = 0, end = 0;
    if (!l->status.next || l->status.since_ms > v->manifest.id.started_ms)
        return 0;
    int r = host_log_select(t, l, &v->manifest.id, v->next_backup_ms, &first, &end);
    v->n_segments += end - first;
    for (unsigned i = first; i < end; i++)
        vec_push(&v->objects,
                 (checked_object){log_object_name(&l->host, &l->objects[i], &t->arena), ""});
    return r;
}

static int list_objects(backup_task *t, void *arg)
{
    verifying *v = arg;
    cluster_log log = {0};
    int r = read_manifest(t, v);
    if (r == 0)
        r = note(t, v, read_schema(t, v));
    for (unsigned i = 0; r == 0 && i < v->manifest.n_hosts; i++)
        if (v->manifest.hosts[i].present)
            r = note(t, v, add_part(t, v, &v->manifest.hosts[i].id));
    if (r == 0)
        r = cluster_log_read(t, &v->manifest, &log);
    for (unsigned i = 0; r == 0 && i < log.n; i++)
        r = note(t, v, add_log(t, v, &log.hosts[i]));
    return r;
}

/* ---- reading them ---- */

static int discard(void *arg, bytes piece, err_info *err)
{
    (void)err;
    task_count(arg, piece.n);
    return 0;
}

static int check_object(backup_task *lane, void *arg, size_t i)
{
    checked_object *o = &((verifying *)arg)->objects.p[i];
    int r = o->name
                ? object_get(lane->destination, o->name, &(object_sink){discard, lane}, &lane->err)
                : 0;
    if (is_fault(r))
        o->fault = xprintf("%s%s", lane->err.text, o->table);
    return is_fault(r) ? 0 : r;
}

static int report(job *j, const verifying *v)
{
    const char *first = NULL;
    size_t faults = 0;
    for (const checked_object *o = v->objects.p; o < v->objects.p + v->objects.n; o++) {
        first = first ? first : o->fault;
        if (o->fault && ++faults <= FAULTS_LISTED)
            job_list(j, o->fault);
    }
    if (faults == 1)
        return err_set(&j->task.err, ERR_CORRUPT, "%s", first);
    if (faults)
        return err_set(&j->task.err, ERR_CORRUPT, "%zu objects cannot be used. The first: %s",
                       faults, first);
    job_say(j, "Backup %s is intact: %llu SSTable%s with %s, and %u commit log segment%s", j->name,
            (unsigned long long)v->manifest.files, v->manifest.files == 1 ? "" : "s",
            task_size_text(&j->task, v->manifest.bytes), v->n_segments,
            v->n_segments == 1 ? "" : "s");
    return 0;
}

int co_fn lead_verify(job *j)
{
    verifying v = {j->name};
    int r = task_run(&j->task, list_objects, &v);
    job_set_name(j, v.name);
    if (r == 0)
        r = task_each(&j->task, v.objects.n, check_object, &v);
    if (r == 0)
        r = report(j, &v);
    for (size_t i = 0; i < v.objects.n; i++)
        free(v.objects.p[i].fault);
    vec_done(&v.objects);
    schema_unref(v.schema);
    return r;
}
