/* choice.c: the backup from which a restore starts. */
#include "base/hash.h"
#include "server/backup/catalog/log_coverage.h"
#include "server/backup/jobs/health.h"
#include "server/backup/jobs/placement.h"
#include "server/backup/restore/plan.h"
#include "server/core/state.h"

enum { PIN_MS = 7 * 24 * 3600 * 1000 };

typedef struct choice {
    restore_plan *plan;
    /* Of this cluster. */
    bool has_tables, has_failed_backup;
    bytes restored_leader; /* see RESTORED_KEY */
} choice;

/* The same whenever the command is repeated. */
static uint64_t identify(const job_order *o, const backup_id *id)
{
    const char *names[] = {o->keyspace, o->table, o->as_keyspace, o->as_table};
    uint8_t hash[16];
    buf key = {0};
    backup_id_encode(id, &key);
    buf_vint(&key, (uint64_t)o->at_ms);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        buf_nullable(&key, names[i] ? bytes_str(names[i]) : BYTES_NULL);
    hash_xxh128(buf_view(&key), hash);
    buf_done(&key);
    return get_be64(hash);
}

/* ---- by the point in time ---- */

/* The newest one before the time, and a complete one if there is any. A damaged one yields to an
 * exact one whose logs reach it, unless an interrupted restore has pinned it. */
static const catalog_entry *find_before(const catalog *c, const job_order *o, bool only_own)
{
    const catalog_entry *found = NULL;
    for (const catalog_entry *e = c->entries; e < c->entries + c->n; e++)
        if (!e->unreadable && !e->has_expired_logs && e->manifest.frozen_ms <= o->at_ms &&
            (e->is_own || !only_own) &&
            (!found || e->is_intact || e->pinned_until_ms ||
             found->log_end_ms < e->manifest.frozen_ms) &&
            (!found || !manifest_lacks_keyspace(&e->manifest, o->keyspace) ||
             manifest_lacks_keyspace(&found->manifest, o->keyspace)))
            found = e;
    return found;
}

static bool was_restored_before(const choice *x, const catalog *c)
{
    for (unsigned i = 0; i < c->n; i++)
        if (bytes_eq(uuid_bytes(&c->entries[i].manifest.id.leader), x->restored_leader))
            return true;
    return false;
}

/* A cluster that is new, or is a restore of the only other one, can mean only that one's backups.
 * If it has tried to take backups, the operator may expect those. */
static int check_on_purpose(backup_task *t, const choice *x, const catalog *c,
                            const catalog_entry *e)
{
    const backup_manifest *m = &e->manifest;
    for (unsigned i = 0; i < c->n; i++)
        if (!c->entries[i].unreadable && c->entries[i].cluster != e->cluster)
            return err_set(
                &t->err, ERR_INVALID,
                "the destination has backups of several clusters. Name the one to start from");
    if (!x->has_failed_backup && (!x->has_tables || was_restored_before(x, c)))
        return 0;
    return err_set(&t->err, ERR_INVALID,
                   "the destination has only the backups of another cluster, '%.100s'. To restore "
                   "that cluster's data into this one, name the backup to start from: %s",
                   m->cluster_name, m->id.name);
}

static int find_by_time(backup_task *t, const choice *x, const catalog *c,
                        const catalog_entry **ret)
{
    const job_order *o = &x->plan->job->order;
    bool has_own = catalog_newest_own(c), has_unreadable = c->n && c->entries->unreadable;
    *ret = find_before(c, o, has_own);
    if (*ret)
        return has_own ? 0 : check_on_purpose(t, x, c, *ret);
    return err_set(&t->err, ERR_NOT_FOUND, "the destination has no backup from before %s%s%s%s",
                   time_text(o->at_ms, &t->arena),
                   has_own ? " of this cluster and with its commit logs" : "",
                   has_unreadable ? ". " : "", has_unreadable ? c->entries->unreadable : "");
}

/* ---- the choice ---- */

static int choose(backup_task *t, void *arg)
{
    choice *x = arg;
    const job_order *o = &x->plan->job->order;
    backup_manifest *m = &x->plan->manifest;
    const catalog_entry *e = NULL;
    catalog c;
    int r = catalog_read(t, &c);
    if (r == 0 && !o->name && (r = catalog_find_windows(t, &c)) == 0)
        r = find_by_time(t, x, &c, &e);
    if (r < 0 || (r = catalog_read_manifest(t, e ? e->manifest.id.name : o->name, m)) < 0)
        return r;
    e = catalog_find(&c, m->id.name);
    x->plan->is_own = e && e->is_own;
    x->plan->keeps_pin = e && e->pinned_until_ms;
    if (o->at_ms && o->at_ms < m->frozen_ms)
        return err_set(&t->err, ERR_INVALID,
                       "the backup has writes up to %s, which is after the point in time. Name an "
                       "earlier backup, or none. For this backup's later state, leave out --at",
                       time_text(m->frozen_ms, &t->arena));
    if (o->at_ms && e && e->has_expired_logs)
        return err_set(&t->err, ERR_INVALID,
                       "backup_retention has deleted the commit logs that continued this backup. "
                       "Name a later backup, or none");
    return 0;
}

static int co_fn describe_cluster(backup_task *t, choice *x)
{
    node *n = t->node;
    schema *s = coordinator_schema(n->coordinator, n->home);
    for (unsigned i = 0; i < s->n_tables; i++)
        x->has_tables |= table_is_backed_up(s->tables[i]);
    schema_unref(s);
    x->has_failed_backup = backups_get_health(n->backups).failure;
    return state_get(n, RESTORED_KEY, &t->arena, &x->restored_leader, &t->err);
}

/* The ring tells clusters apart that run the same command. */
static const char *pin_of(const restore_plan *p, int64_t until_ms, arena *a)
{
    return pin_object(p->manifest.id.name, until_ms, p->order.id ^ ring_version(p->job->op.ring),
                      a);
}

static int put_pin(backup_task *t, void *arg)
{
    return catalog_put(t, pin_of(arg, task_now_ms(t) + PIN_MS, &t->arena), &(buf){0});
}

/* Also those of interrupted runs. */
static int remove_pins(backup_task *t, void *arg)
{
    const restore_plan *p = arg;
    object_listing all;
    int r = catalog_list_backup(t, p->manifest.id.name, &all);
    for (unsigned i = 0; r == 0 && i < all.n; i++) {
        record_name x = record_name_parse(all.p[i].name, &t->arena);
        if (strcmp(all.p[i].name, pin_of(p, x.pinned_until_ms, &t->arena)) == 0)
            r = object_remove(t->destination, all.p[i].name, &t->err);
    }
    return r;
}

int co_fn restore_choose_backup(restore_plan *p)
{
    job *j = p->job;
    backup_task *t = &j->task;
    choice x = {p};
    int r = describe_cluster(t, &x);
    if (r < 0 || (r = task_run(t, choose, &x)) < 0)
        return r;
    job_set_name(j, p->manifest.id.name);
    p->order.id = identify(&j->order, &p->manifest.id);
    if (!p->is_own)
        job_say(j, "Backup %s is of another cluster, '%.100s'", j->name, p->manifest.cluster_name);
    if (!j->order.is_dry_run && task_run(t, put_pin, p) < 0)
        job_say(j, "%s backup_retention may delete it during the download: %s",
                p->is_own ? "This cluster's" : "That cluster's", t->err.text);
    return 0;
}

void co_fn restore_unpin(restore_plan *p)
{
    backup_task *t = &p->job->task;
    err_info failure = t->err;
    if (p->order.id && !p->job->order.is_dry_run)
        task_run(t, remove_pins, p);
    t->err = failure;
}
