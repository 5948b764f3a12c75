/* delete.c: deletes a backup, and undoes that.
 *
 * A deletion only moves the manifest aside. The purge then finds the other objects unused.
 */
#include "server/backup/jobs/internal.h"

int delete_reversibly(backup_task *t, const backup_manifest *m)
{
    buf encoded = {0};
    backup_manifest_encode(m, &encoded);
    int r = catalog_put(t, deletion_object(&m->id, &t->arena), &encoded);
    return r < 0 ? r
                 : object_remove(t->destination, manifest_object(m->id.name, &t->arena), &t->err);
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

typedef struct deleting {
    job *job;
    bool is_reversible;
} deleting;

/* A full destination has no room for the manifest's copy, or for the lists of unused objects. */
static int delete_manifest(backup_task *t, void *arg)
{
    deleting *x = arg;
    job_order *o = &x->job->order;
    backup_manifest m;
    const char *deleted;
    int r = catalog_read_manifest(t, o->name, &m);
    if (r == ERR_NOT_FOUND && o->skips_grace && find_deleted(t, o->name, &deleted) == 0)
        return deleted ? 0 : r;
    if (r == 0 && !o->skips_grace && (r = delete_reversibly(t, &m)) != ERR_NO_SPACE) {
        x->is_reversible = t->node->config->backup_purge_grace_ms;
        return r;
    }
    if (r < 0 && r != ERR_CORRUPT && r != ERR_CONFIG && r != ERR_NO_SPACE)
        return r;
    o->skips_grace |= r == ERR_NO_SPACE;
    return object_remove(t->destination, manifest_object(o->name, &t->arena), &t->err);
}

static int co_fn delete_backup(job *j)
{
    deleting x = {j};
    int r = task_run(&j->task, delete_manifest, &x);
    if (r < 0)
        return r;
    job_say(j, "Deleted backup %s", j->name);
    if (purge(j, j->name) < 0)
        job_say(j, "Its SSTables remain until a later purge: %s", j->task.err.text);
    if (x.is_reversible)
        job_list(j, "Its objects stay for at least backup_purge_grace. Repeat the command with "
                    "--now to free their space, or with --undo to get the backup back");
    return 0;
}

/* ---- undoing ---- */

static int check_objects(backup_task *t, const backup_manifest *m)
{
    bytes schema;
    int r = catalog_get(t, schema_object(&m->id, &t->arena), &schema);
    for (const backup_host *h = m->hosts; r == 0 && h < m->hosts + m->n_hosts; h++) {
        backup_part part;
        if (h->present && (r = catalog_read_part(t, &m->id, &h->id, &part)) == 0)
            r = catalog_check_part(t, &part);
    }
    return r;
}

/* A task_fn; arg is the backup's name. */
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
    r = check_objects(t, &m);
    return r < 0 ? r
                 : object_put_bytes(t->destination, manifest_object(name, &t->arena), content,
                                    &t->err);
}

/* The purge takes the backup's objects off the lists of unused ones. */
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
