/* purge.c: deletes backups, and the objects that no backup needs.
 *
 * A manifest goes first, then its parts, then the SSTables that no remaining part names. Each node
 * deletes its own SSTables, under the claim that also guards its uploads. The leader stands in only
 * for nodes that have left the ring. A part without a manifest stays while its backup may be
 * running, and a manifest that cannot be read keeps all that has its name.
 */
#include "base/must.h"
#include "config/backup.h"
#include "runtime/rare_path.h"
#include "server/backup/catalog/shipped_log.h"
#include "server/backup/jobs/internal.h"

/* An unfinished backup counts as abandoned at this age, even if its leader cannot be asked. */
#define ABANDONED_MS (7 * 86400000LL)

/* ---- the SSTables of one node ---- */

static void add_objects(const backup_part *p, arena *a, map *needed)
{
    for (const part_table *x = p->tables; x < p->tables + p->n_tables; x++)
        for (unsigned i = 0; i < x->n_files; i++) {
            const char *name = data_object(&p->host, &x->id, &x->files[i], a);
            if (!map_get(needed, bytes_str(name)))
                map_put(needed, bytes_str(arena_strdup(needed->arena, name)), needed);
        }
}

static int read_needed(backup_task *t, const record_name *x, map *needed)
{
    backup_part part;
    backup_task scratch = *t;
    arena_init_shared(&scratch.arena, 64 << 10);
    int r = catalog_read_part(&scratch, &x->id, &x->host, &part);
    if (r == 0)
        add_objects(&part, &scratch.arena, needed);
    arena_done(&scratch.arena);
    if (r == 0 || r == ERR_NOT_FOUND)
        return 0;
    return err_set(&t->err, r, "no SSTables are deleted while backup %s cannot be read. %s",
                   x->id.name, scratch.err.text);
}

/* The SSTables are listed before the parts, because a node writes them in the opposite order.
 * dead: names of parts that do not count. */
static int collect(backup_task *t, const uuid *host, const map *dead)
{
    object_listing files, records;
    map needed = {.arena = &t->arena};
    const char *prefix = data_prefix(host, &t->arena);
    int r = object_list(t->destination, prefix, &t->arena, &files, &t->err);
    if (r == 0)
        r = object_list(t->destination, "backups/", &t->arena, &records, &t->err);
    for (unsigned i = 0; r == 0 && i < records.n; i++) {
        record_name x = record_name_parse(records.p[i].name, &t->arena);
        if (x.kind == RECORD_PART && uuid_eq(x.host, *host) &&
            !map_get(dead, bytes_str(records.p[i].name)))
            r = read_needed(t, &x, &needed);
    }
    for (unsigned i = 0; r == 0 && i < files.n; i++)
        if (!map_get(&needed, bytes_str(files.p[i].name)))
            r = object_remove(t->destination, files.p[i].name, &t->err);
    return r;
}

static int collect_own(backup_task *t, void *arg)
{
    (void)arg;
    object_abort_uploads(t->destination, data_prefix(&t->node->host_id, &t->arena));
    return collect(t, &t->node->host_id, &(map){0});
}

int co_fn step_purge(backup_task *t, reader *args, buf *answer)
{
    (void)args, (void)answer;
    return task_run(t, collect_own, NULL);
}

/* ---- the leader ---- */

typedef struct purging {
    const job *job;
    catalog catalog;
    map deleted;                   /* names of backups */
    const backup_manifest *oldest; /* of this cluster's that are kept */
    bool has_unreadable;
} purging;

/* The newest backup is always kept. */
static bool has_expired(const backup_task *t, const backup_manifest *m, int64_t newer)
{
    const backup_settings *s = t->node->config->backup;
    return newer && ((s->keep_count && newer >= s->keep_count) ||
                     (s->keep_ms && task_now_ms(t) - m->id.started_ms > s->keep_ms));
}

static int delete_expired(backup_task *t, purging *p)
{
    int r = 0;
    int64_t newer = 0;
    for (unsigned i = p->catalog.n; r == 0 && i-- > 0;) {
        const backup_manifest *m = &p->catalog.entries[i].manifest;
        p->has_unreadable |= p->catalog.entries[i].unreadable != NULL;
        if (!backup_is_own(m, p->job->op.ring))
            continue;
        if (!has_expired(t, m, newer++)) {
            p->oldest = m;
            continue;
        }
        must(p->oldest); /* a newer backup is kept */
        REACHED("a backup expires");
        r = object_remove(t->destination, manifest_object(m->id.name, &t->arena), &t->err);
        if (r == 0)
            map_put(&p->deleted, bytes_str(m->id.name), p);
    }
    return r;
}

static bool is_in_manifest(const record_name *x, const backup_manifest *m)
{
    bool found = x->kind == RECORD_SCHEMA;
    for (unsigned i = 0; i < m->n_hosts; i++)
        found |= m->hosts[i].present && uuid_eq(m->hosts[i].id, x->host);
    return found && m->id.started_ms == x->id.started_ms && uuid_eq(m->id.leader, x->id.leader);
}

/* A node that this job has claimed leads no other. */
static bool may_be_running(const backup_task *t, const job *j, const backup_id *id)
{
    for (unsigned i = 0; i < j->op.n; i++)
        if (!j->op.nodes[i].lost && uuid_eq(j->op.nodes[i].endpoint->host_id, id->leader))
            return false;
    return !uuid_eq(id->leader, t->node->host_id) && task_now_ms(t) - id->started_ms < ABANDONED_MS;
}

static bool is_dead(const backup_task *t, const purging *p, const record_name *x)
{
    if (!x->id.name || x->kind == RECORD_MANIFEST)
        return false;
    if (map_get(&p->deleted, bytes_str(x->id.name)))
        return true;
    const catalog_entry *e = catalog_find(&p->catalog, x->id.name);
    if (!x->id.started_ms || (e && (e->unreadable || is_in_manifest(x, &e->manifest))))
        return false;
    return !may_be_running(t, p->job, &x->id);
}

/* Whether the record belongs to a backup that is still listed. */
static bool is_listed(const purging *p, const record_name *x)
{
    const catalog_entry *e = catalog_find(&p->catalog, x->id.name);
    return e && !map_get(&p->deleted, bytes_str(x->id.name)) &&
           (e->unreadable || is_in_manifest(x, &e->manifest));
}

/* A departed node's parts go last, so that an interrupted purge finds the node again. */
static int delete_records(backup_task *t, const purging *p)
{
    const object_listing *all = &p->catalog.objects;
    map dead = {.arena = &t->arena}, departed = {.arena = &t->arena};
    int r = 0;
    for (unsigned i = 0; i < all->n; i++) {
        record_name *x = arena_new(&t->arena, record_name);
        *x = record_name_parse(all->p[i].name, &t->arena);
        if (!is_dead(t, p, x))
            continue;
        must(x->kind != RECORD_MANIFEST && !is_listed(p, x));
        if (!map_get(&p->deleted, bytes_str(x->id.name)))
            REACHED("a purge deletes a record of an unfinished backup");
        map_put(&dead, bytes_str(all->p[i].name), x);
    }
    for (unsigned i = 0; r == 0 && i < all->n; i++) {
        record_name *x = map_get(&dead, bytes_str(all->p[i].name));
        if (!x || x->kind != RECORD_PART || ring_host(p->job->op.ring, &x->host) ||
            map_put(&departed, uuid_bytes(&x->host), x))
            continue;
        REACHED("a purge deletes the SSTables of a departed node");
        r = collect(t, &x->host, &dead);
    }
    for (unsigned i = 0; r == 0 && i < all->n; i++)
        if (map_get(&dead, bytes_str(all->p[i].name)))
            r = object_remove(t->destination, all->p[i].name, &t->err);
    return r;
}

static int delete_logs(backup_task *t, const purging *p)
{
    cluster_log log;
    if (!p->oldest || p->has_unreadable)
        return 0;
    int r = cluster_log_read(t, p->oldest, &log);
    for (unsigned i = 0; r == 0 && i < log.n; i++)
        r = host_log_purge(t, &log.hosts[i], &p->oldest->id);
    return r;
}

static int purge_as_leader(backup_task *t, void *arg)
{
    purging *p = arg;
    int r = catalog_read(t, &p->catalog);
    if (r == 0)
        r = delete_expired(t, p);
    if (r == 0)
        r = delete_records(t, p);
    return r < 0 ? r : delete_logs(t, p);
}

int co_fn purge(job *j, const char *deleted)
{
    must(j->op.ring);
    for (unsigned i = 0; i < j->op.n; i++)
        must(j->op.nodes[i].claimed || j->op.nodes[i].lost); /* may_be_running relies on it */
    purging p = {j, .deleted.arena = &j->task.arena};
    if (deleted)
        map_put(&p.deleted, bytes_str(deleted), &p);
    int r = task_run(&j->task, purge_as_leader, &p);
    for (unsigned i = 0; i < p.catalog.n; i++) {
        const char *name = p.catalog.entries[i].manifest.id.name;
        if (!map_get(&p.deleted, bytes_str(name)))
            continue;
        job_say(j, "Deleted backup %s, which is beyond backup_retention", name);
        job_audit(j, "backup_retention: delete", name);
    }
    return r < 0 ? r : job_run_step(j, STEP_PURGE, &(buf){0});
}

static int delete_manifest(backup_task *t, void *arg)
{
    backup_manifest m;
    int r = catalog_read_manifest(t, arg, &m);
    if (r < 0 && r != ERR_CORRUPT && r != ERR_CONFIG)
        return r;
    return object_remove(t->destination, manifest_object(arg, &t->arena), &t->err);
}

int co_fn lead_delete(job *j)
{
    int r = job_claim(j);
    if (r < 0 || (r = task_run(&j->task, delete_manifest, (void *)j->name)) < 0)
        return r;
    job_say(j, "Deleted backup %s", j->name);
    if (purge(j, j->name) < 0)
        job_say(j, "Its SSTables remain until a later purge: %s", j->task.err.text);
    return 0;
}
