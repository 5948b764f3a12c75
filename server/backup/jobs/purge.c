/* purge.c: deletes backups, and the objects that no backup needs.
 *
 * A manifest goes first, then its parts, then the SSTables that no remaining part names. Each node
 * deletes its own SSTables, under the claim that also guards its uploads. The leader stands in only
 * for nodes that have left the ring. A part without a manifest stays while its backup may be
 * running, and a manifest that cannot be read keeps all that has its name.
 */
#include <limits.h>
#include <sys/param.h>

#include "base/must.h"
#include "config/backup.h"
#include "runtime/rare_path.h"
#include "server/backup/catalog/log_coverage.h"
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
    map deleted; /* names of backups */
} purging;

/* ---- retention ---- */

/* The newest backup is always kept. */
static bool has_expired(const backup_task *t, const backup_manifest *m, int64_t newer)
{
    const backup_settings *s = t->node->config->backup;
    return newer && ((s->keep_count && newer >= s->keep_count) ||
                     (s->keep_ms && task_now_ms(t) - m->id.started_ms > s->keep_ms));
}

/* A backup that was taken by hand stays, but does not hold back the commit logs for ever. */
static int expire(backup_task *t, purging *p, catalog_entry *e, bool counts)
{
    const backup_id *id = &e->manifest.id;
    if (!counts && (e->has_expired_logs || !t->node->config->backup_continuous))
        return 0;
    REACHED("a backup expires");
    int r = counts ? object_remove(t->destination, manifest_object(id->name, &t->arena), &t->err)
                   : object_put_bytes(t->destination, expiry_object(id, &t->arena), BYTES_EMPTY,
                                      &t->err);
    e->has_expired_logs = r == 0;
    if (r == 0 && counts)
        map_put(&p->deleted, bytes_str(id->name), p);
    return r;
}

/* An incomplete backup takes the place only of other incomplete ones. */
static int apply_retention(backup_task *t, purging *p)
{
    int r = 0;
    int64_t newer = 0, newer_complete = 0;
    for (unsigned i = p->catalog.n; r == 0 && i-- > 0;) {
        catalog_entry *e = &p->catalog.entries[i];
        const backup_manifest *m = &e->manifest;
        bool counts = m->is_scheduled || t->node->config->backup_retention_includes_manual;
        if (!e->is_own)
            continue;
        if (has_expired(t, m, m->n_incomplete ? newer : newer_complete) &&
            e->pinned_until_ms < task_now_ms(t) && strcmp(m->id.name, p->job->name) != 0)
            r = expire(t, p, e, counts);
        newer += counts;
        newer_complete += counts && !m->n_incomplete;
    }
    return r;
}

/* ---- records ---- */

static bool is_in_manifest(const record_name *x, const backup_manifest *m)
{
    bool found = x->kind != RECORD_PART;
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
    if (x->kind == RECORD_PIN)
        return x->pinned_until_ms < task_now_ms(t);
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
        must(x->kind != RECORD_MANIFEST && (x->kind == RECORD_PIN || !is_listed(p, x)));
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

/* ---- commit logs ---- */

/* A node that has just begun to join may be missing from the task's ring, and has no status yet. */
static bool may_be_member(const backup_task *t, const host_log *l)
{
    bool is_recent = l->n && task_now_ms(t) - l->objects[l->n - 1].uploaded_ms < ABANDONED_MS;
    return ring_host(t->ring, &l->host) || (!l->status.next && !l->unreadable && is_recent);
}

/* No status names a node while it joins, but its log will belong to this cluster's backups. */
static void add_needs(const backup_task *t, const catalog_entry *e, const cluster_log *all,
                      unsigned *first)
{
    arena scratch;
    arena_init_shared(&scratch, 4096);
    cluster_log related = cluster_log_of(all, &e->manifest, &scratch);
    for (unsigned i = 0; i < all->n; i++) {
        const host_log *l = &all->hosts[i];
        if (cluster_log_find(&related, &l->host) || (e->is_own && may_be_member(t, l)))
            first[i] = MIN(first[i], host_log_start(l, &e->manifest).first);
    }
    arena_done(&scratch);
}

/* For each log, the first object that a backup needs; NEEDED_BY_NONE if no backup is related. */
#define NEEDED_BY_NONE UINT_MAX
static unsigned *find_needed(backup_task *t, const purging *p, const cluster_log *all)
{
    unsigned *first = arena_array(&t->arena, unsigned, all->n + 1);
    for (unsigned i = 0; i < all->n; i++)
        first[i] = NEEDED_BY_NONE;
    for (const catalog_entry *e = p->catalog.entries; e < p->catalog.entries + p->catalog.n; e++)
        if (!e->has_expired_logs)
            add_needs(t, e, all, first);
    return first;
}

/* The last segment before the needed ones stays, and shows that no needed one is missing. */
static int delete_log(backup_task *t, const host_log *l, unsigned first)
{
    bool is_kept = first != NEEDED_BY_NONE || may_be_member(t, l);
    unsigned end = !is_kept ? l->n : MAX(MIN(first, l->n), 1) - 1;
    int r = 0;
    for (unsigned i = 0; i < end && r == 0; i++)
        r = object_remove(t->destination, log_object_name(&l->host, &l->objects[i], &t->arena),
                          &t->err);
    return r < 0 || is_kept
               ? r
               : object_remove(t->destination, log_status_name(&l->host, &t->arena), &t->err);
}

static int delete_logs(backup_task *t, const purging *p)
{
    cluster_log all;
    for (unsigned i = 0; i < p->catalog.n; i++)
        if (p->catalog.entries[i].unreadable)
            return 0;
    int r = cluster_log_read_all(t, &all);
    const unsigned *first = r == 0 ? find_needed(t, p, &all) : NULL;
    for (unsigned i = 0; r == 0 && i < all.n; i++)
        r = delete_log(t, &all.hosts[i], first[i]);
    return r;
}

/* ---- the job ---- */

static int purge_as_leader(backup_task *t, void *arg)
{
    purging *p = arg;
    int r = catalog_read(t, &p->catalog);
    if (r == 0)
        r = apply_retention(t, p);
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
    if (r < 0 || (r = job_check_writer(j)) < 0 ||
        (r = task_run(&j->task, delete_manifest, (void *)j->name)) < 0)
        return r;
    job_say(j, "Deleted backup %s", j->name);
    if (purge(j, j->name) < 0)
        job_say(j, "Its SSTables remain until a later purge: %s", j->task.err.text);
    return 0;
}
