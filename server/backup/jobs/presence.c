/* presence.c: checks that the destination still has a backup of this cluster.
 *
 * Each node looks for the newest backup's records, and for the SSTables of its own part. The nodes
 * check less often the more there are, so that the destination sees about one check a minute.
 * The same listing shows the marks of damaged objects (damage.h).
 */
#include "base/unicode.h"
#include "server/backup/jobs/internal.h"

enum { CHECK_US = 60000000, CHECK_MISSING_US = 20000000 };

static int check_backup(backup_task *t, const catalog *c, const backup_manifest *m)
{
    int r = 0;
    for (const backup_host *h = m->hosts; h < m->hosts + m->n_hosts && r == 0; h++) {
        const char *name = part_object(&m->id, &h->id, &t->arena);
        if (h->present && !object_find(&c->objects, name))
            return err_set(&t->err, ERR_NOT_FOUND, "Object %s is missing from the destination",
                           name);
        if (h->present && uuid_eq(h->id, t->node->host_id))
            r = catalog_check_host(t, &m->id, &h->id);
    }
    return r;
}

/* The names of the parts say whose backup an unreadable manifest is of. */
static const char *find_damage(const catalog *c, const ring *r, arena *a)
{
    for (const object_info *x = c->objects.p; x < c->objects.p + c->objects.n; x++) {
        record_name name = record_name_parse(x->name, a);
        const catalog_entry *e = name.id.name ? catalog_find(c, name.id.name) : NULL;
        if (e && e->unreadable && !e->lacks_key && name.kind == RECORD_PART &&
            ring_host(r, &name.host))
            return arena_printf(a, "Backup %s cannot be read: %s", name.id.name, e->unreadable);
        if (e && name.damaged && e->is_own)
            return arena_printf(a, "Object %s of backup %s is damaged or missing", name.damaged,
                                name.id.name);
    }
    return "";
}

/* A task_fn. arg gets the damage, or "" if there is none, once the destination was listed. */
static int check_newest(backup_task *t, void *arg)
{
    catalog c;
    int r = catalog_read(t, &c);
    if (r < 0)
        return r;
    const catalog_entry *newest = catalog_newest_own(&c);
    *(const char **)arg = find_damage(&c, t->ring, &t->arena);
    if (newest)
        return check_backup(t, &c, &newest->manifest);
    const char *why = c.n ? c.entries[0].unreadable : NULL;
    return err_set(&t->err, ERR_NOT_FOUND,
                   "The destination has no readable backup of this cluster%s%s", why ? ": " : "",
                   why ? why : "");
}

/* A backup or a deletion may remove objects while they are checked. */
static bool is_changing(const backups *b)
{
    return leases_check(b->node->coordinator, b->node->home, OPERATION_DELETE, 0, NULL) != 0;
}

static void co_fn check(void *arg)
{
    backups *b = arg;
    presence *p = &b->presence;
    int64_t stored_ms = b->outcome.stored_ms;
    bool was_changing = is_changing(b);
    const char *damage = NULL;
    backup_task t;
    task_init(&t, b->node, &b->listing);
    co_lock(b->node->home, &b->listing_lock);
    int result = task_run(&t, check_newest, &damage);
    co_unlock(b->node->home, &b->listing_lock);
    if (result != ERR_CANCELLED && !was_changing && !is_changing(b)) {
        p->stored_ms = stored_ms;
        unicode_fit_string(p->problem, sizeof p->problem, result < 0 ? t.err.text : "");
    }
    if (damage)
        unicode_fit_string(p->damage, sizeof p->damage, damage);
    task_done(&t);
    p->checked_us = env_mono_us(b->node->home);
    p->is_running = false;
    env_signal_change(b->node->home);
}

static void start_check(backups *b)
{
    presence *p = &b->presence;
    if (!b->outcome.stored_ms || p->is_running || !operations_may_work(b->node->operations))
        return;
    p->is_running = true;
    p->is_damage_stale = false;
    background_spawn(&b->tasks, check, b);
}

void backups_check_presence(backups *b, int64_t max_age_us)
{
    if (env_mono_us(b->node->home) - b->presence.checked_us >= max_age_us && !is_changing(b))
        start_check(b);
}

void presence_note_marks(backups *b)
{
    b->presence.is_damage_stale = true;
    start_check(b);
}

void presence_tick(backups *b)
{
    presence *p = &b->presence;
    if (!b->outcome.stored_ms || !p->checked_us)
        p->checked_us = env_mono_us(b->node->home);
    if (p->is_damage_stale)
        start_check(b);
    backups_check_presence(b, *p->problem || *p->damage
                                  ? CHECK_MISSING_US
                                  : (int64_t)CHECK_US * b->node->ring->n_endpoints);
}
