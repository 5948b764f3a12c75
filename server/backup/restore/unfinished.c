#include "server/backup/restore/unfinished.h"

#include "coordinator/cluster/leases.h"
#include "server/backup/jobs/internal.h"
#include "server/backup/restore/order.h"

typedef struct unfinished {
    buf record; /* the command, and the ids of the closed tables; empty: there is none */
    co_mutex removal;
} unfinished;

unfinished *unfinished_new(void)
{
    unfinished *u = xzalloc(sizeof *u);
    co_mutex_init(&u->removal);
    return u;
}

void unfinished_free(unfinished *u)
{
    buf_done(&u->record);
    free(u);
}

/* ---- the record ---- */

static void cache_record(node *n, bytes record)
{
    buf *kept = &n->backups->unfinished->record;
    kept->n = 0;
    buf_bytes(kept, record);
}

static int read_record(backup_task *t, void *ret)
{
    return env_read_file(t->node->home, staging_path(t, "unfinished"), RECORD_MAX_BYTES, &t->arena,
                         ret, &t->err);
}

static int write_record(backup_task *t, void *record)
{
    return env_write_file(t->node->home, staging_path(t, "unfinished"), *(bytes *)record, &t->err);
}

void co_fn unfinished_load(node *n)
{
    backup_task t;
    bytes record;
    task_init(&t, n, NULL);
    const int r = task_run_locally(&t, read_record, &record);
    if (r == 0)
        cache_record(n, record);
    else if (r != ERR_NOT_FOUND)
        log_error(n->home->log, "Cannot read the record of an interrupted restore: %s", t.err.text);
    task_done(&t);
}

static int co_fn store(backup_task *t, const restore_order *o, bytes closed)
{
    buf out = {0};
    buf_vbytes(&out, bytes_str(o->command));
    buf_bytes(&out, closed);
    bytes record = buf_finish(&out, &t->arena);
    const int r = task_run_locally(t, write_record, &record);
    if (r == 0)
        cache_record(t->node, record);
    return r;
}

/* Records that a restore has begun. The record lists no tables yet, so the drops of a resumed
 * --replace do not count as abandoning the restore. */
int co_fn unfinished_note_begin(backup_task *t, const restore_order *o)
{
    return store(t, o, BYTES_EMPTY);
}

int co_fn unfinished_note_tables(backup_task *t, const restore_order *o)
{
    buf closed = {0};
    schema *s = coordinator_schema(t->node->coordinator, t->node->home);
    for (unsigned i = 0; i < o->n; i++) {
        const table *x = schema_table_by_id(s, &o->targets[i].id);
        if (x && x->restore.command)
            buf_bytes(&closed, uuid_bytes(&x->id));
    }
    schema_unref(s);
    return store(t, o, buf_finish(&closed, &t->arena));
}

/* ---- what has become of the tables ---- */

static bool is_restore(const lease *l, void *unused)
{
    (void)unused;
    return l->kind == OPERATION_RESTORE;
}

bool restore_is_running(const node *n)
{
    return leases_find(n->coordinator, n->home, is_restore, NULL, NULL);
}

static bool is_interrupted(const node *n)
{
    return n->backups->unfinished->record.n && !restore_is_running(n);
}

typedef struct table_counts {
    unsigned recorded, dropped, open;
} table_counts;

static table_counts count_tables(node *n)
{
    table_counts counts = {0};
    reader in = reader_of(buf_view(&n->backups->unfinished->record));
    schema *s = coordinator_schema(n->coordinator, n->home);
    rd_vbytes(&in);
    while (!in.bad && rd_left(&in)) {
        const uuid id = rd_uuid(&in);
        const table *x = schema_table_by_id(s, &id);
        counts.recorded++;
        counts.dropped += !x && storage_was_dropped(n->storage, &id);
        counts.open += x && !x->restore.command;
    }
    schema_unref(s);
    return counts;
}

static bool is_given_up(table_counts counts)
{
    return counts.recorded && counts.dropped == counts.recorded;
}

interruption unfinished_find_interruption(node *n, arena *a)
{
    if (!is_interrupted(n))
        return (interruption){0};
    const table_counts counts = count_tables(n);
    reader in = reader_of(buf_view(&n->backups->unfinished->record));
    return (interruption){is_given_up(counts) ? NULL : arena_str(a, rd_vbytes(&in)),
                          counts.open > 0}; /* all tables open at once */
}

/* ---- removal ---- */

/* Deletes a restore's staged files, the mark that it has begun, and the record of its tables. The
 * record goes last, so that whatever a crash leaves is still known. */
static int remove_files(backup_task *t, void *unused)
{
    env *e = t->node->home;
    const char *folder = staging_path(t, "");
    (void)unused;
    int r = env_remove_tree(e, staging_path(t, "files"), &t->err);
    if (r == 0)
        r = env_remove_tree(e, staging_path(t, "begun"), &t->err);
    if (r == 0)
        r = env_unlink(e, staging_path(t, "unfinished"), &t->err);
    if (r == 0 || r == ERR_NOT_FOUND)
        r = env_sync_dir(e, folder, &t->err);
    env_rmdir(e, folder, NULL);
    return r == ERR_NOT_FOUND ? 0 : r;
}

int co_fn unfinished_remove(backup_task *t)
{
    unfinished *u = t->node->backups->unfinished;
    co_lock(t->node->home, &u->removal);
    const int r = task_run_locally(t, remove_files, NULL);
    if (r == 0)
        u->record.n = 0;
    co_unlock(t->node->home, &u->removal);
    return r;
}

void co_fn unfinished_tick(node *n)
{
    if (!is_interrupted(n) || !is_given_up(count_tables(n)))
        return;
    backup_task t;
    task_init(&t, n, NULL);
    if (unfinished_remove(&t) == 0)
        log_info(n->home->log,
                 "Deleted the files of an interrupted restore, because its tables were dropped");
    task_done(&t);
}

void co_fn unfinished_await_removal(node *n)
{
    co_lock(n->home, &n->backups->unfinished->removal);
    co_unlock(n->home, &n->backups->unfinished->removal);
}
