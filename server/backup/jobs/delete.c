/* delete.c: deletes a backup, and undoes that.
 *
 * A deletion only moves the manifest aside. The purge then finds the other objects unused.
 */
#include "server/backup/jobs/damage.h"
#include "server/backup/jobs/internal.h"
#include "server/backup/jobs/sweep.h"

static int remove_manifest(backup_task *t, const char *name)
{
    const char *object = manifest_object(name, &t->arena);
    int r = object_remove(t->destination, object, &t->err);
    if (r == 0 && catalog_get(t, object, &(bytes){0}) == 0)
        return err_set(&t->err, ERR_IO, "the destination still returns the deleted %s", object);
    return r;
}

int delete_reversibly(backup_task *t, const backup_manifest *m)
{
    buf encoded = {0};
    backup_manifest_encode(m, &encoded);
    int r = catalog_put_checked(t, record_object(&m->id, RECORD_DELETION, &t->arena), &encoded);
    return r < 0 ? r : remove_manifest(t, m->id.name);
}

/* The object with the manifest of the newest deleted backup of that name. */
static int find_deleted(backup_task *t, const char *name, const char **ret)
{
    object_listing all;
    int r = catalog_list_backup(t, name, &all);
    *ret = NULL;
    for (unsigned i = 0; r == 0 && i < all.n; i++)
        if (record_name_parse(all.p[i].name, &t->arena).kind == RECORD_DELETION)
            *ret = all.p[i].name;
    return r;
}

/* ---- deleting ---- */

/* A full destination has no room for the manifest's copy, or for the lists of unused objects. */
static int delete_manifest(backup_task *t, void *arg)
{
    job_order *o = arg;
    backup_manifest m;
    object_listing rest; /* of a deleted or failed backup */
    int r = catalog_read_manifest(t, o->name, &m);
    if (r == ERR_NOT_FOUND && o->skips_grace && catalog_list_backup(t, o->name, &rest) == 0)
        return rest.n ? 0 : r;
    if (r == 0 && !o->skips_grace) {
        if ((r = delete_reversibly(t, &m)) != ERR_NO_SPACE)
            return r;
        o->forced_ms = m.id.started_ms;
    }
    bool is_unreadable = r == ERR_CORRUPT || r == ERR_CONFIG;
    if (is_unreadable && !o->skips_grace)
        return err_set(&t->err, r,
                       "%s. Without its manifest the deletion cannot be undone, so it needs --now",
                       arena_strdup(&t->arena, t->err.text));
    if (r < 0 && !is_unreadable && !o->forced_ms)
        return r;
    o->skips_grace = true;
    return remove_manifest(t, o->name);
}

static int co_fn delete_backup(job *j)
{
    int r = task_run(&j->task, delete_manifest, &j->order);
    if (r < 0)
        return r;
    job_say(j, "Deleted backup %s", j->name);
    if (purge(j, j->name) < 0)
        job_say(j, "Its SSTables remain until a later purge: %s", j->task.err.text);
    if (j->order.forced_ms)
        job_say(j, "The deletion cannot be undone, because the destination is full. Backups that "
                   "were deleted earlier keep their space until you delete one again with --now");
    else if (!j->order.skips_grace && j->task.node->config->backup_purge_grace_ms)
        job_list(j, "Its objects stay for at least backup_purge_grace. Repeat the command with "
                    "--now to free their space, or with --undo to get the backup back");
    return 0;
}

/* ---- undoing ---- */

/* A task_fn; arg is the backup's name. The leader's list of unused objects goes first, so that a
 * later deletion has a whole grace period even if no purge succeeds until then. */
static int restore_manifest(backup_task *t, void *arg)
{
    const char *name = arg, *deleted;
    backup_manifest m;
    bytes content;
    int r = catalog_read_manifest(t, name, &m);
    if (r != ERR_NOT_FOUND)
        return r < 0 ? r : err_set(&t->err, ERR_EXISTS, "a backup of this name exists");
    if ((r = find_deleted(t, name, &deleted)) == 0 && !deleted)
        return err_set(&t->err, ERR_NOT_FOUND,
                       "the destination has no deleted backup of this name. One is kept only for "
                       "backup_purge_grace");
    if (r < 0 || (r = catalog_get(t, deleted, &content)) < 0)
        return r;
    if (!backup_manifest_decode(content, &t->arena, &m) || strcmp(m.id.name, name) != 0)
        return catalog_malformed(t, deleted);
    r = catalog_get(t, record_object(&m.id, RECORD_SCHEMA, &t->arena), &(bytes){0});
    if (r < 0 || (r = object_remove(t->destination, SWEEP_LIST_OF_CLUSTER, &t->err)) < 0)
        return r;
    buf copy = {0};
    buf_bytes(&copy, content);
    if ((r = catalog_put_checked(t, manifest_object(name, &t->arena), &copy)) == 0)
        damage_mark_sstables(t, m.hosts, m.n_hosts, &(map){0});
    return r;
}

static int co_fn undo_deletion(job *j)
{
    int r = task_run(&j->task, restore_manifest, (void *)j->name);
    if (r < 0)
        return r;
    job_say(j, "Backup %s is listed again", j->name);
    if (purge(j, NULL) < 0)
        job_say(j, "The purge of other backups failed: %s", j->task.err.text);
    return 0;
}

int co_fn lead_delete(job *j)
{
    int r = job_claim(j);
    if (r < 0 || (r = job_check_writer(j)) < 0)
        return r;
    return j->order.undoes ? undo_deletion(j) : delete_backup(j);
}
