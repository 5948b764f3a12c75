/* fetch.c: a node downloads and checks all that it will load, before the restore changes anything.
 *
 * It takes the SSTables of every replica that overlap its ranges. Of each it keeps the keys that
 * both nodes replicate: what a node holds beyond its ranges may have been deleted since. The rows
 * from the commit logs become SSTables too, so that each table is loaded in one step.
 */
#include <inttypes.h>

#include "base/vec.h"
#include "server/backup/restore/order.h"
#include "storage/maintenance/staging.h"

enum { FREE_SPACE_KEPT = 64 << 20, ROWS_IN_MEMORY = 16 << 20 };
#define FIRST_LOG_FILE (1ULL << 32)

typedef struct fetched_table {
    const restore_target *target;
    staging staging;
    uint64_t n_files, n_log_files;
    staged_rows *rows; /* from the logs, not written yet */
} fetched_table;

typedef struct download {
    const fetched_table *table;
    const char *object;
    uint64_t number, size;
    key_ranges wanted;
} download;

typedef struct fetching {
    restore_order order;
    fetched_table *tables;
    map by_source;
    vec(download) downloads;
    /* While a segment is read. */
    size_t row_bytes;
    arena scratch;
} fetching;

static const char *file_path_of(backup_task *t, const fetched_table *x, uint64_t number,
                                const char *ending)
{
    return arena_printf(&t->arena, "%s/%" PRIu64 "%s", x->target->directory, number, ending);
}

/* ---- which files ---- */

static key_ranges intersect(key_ranges a, key_ranges b, arena *room)
{
    key_range all = KEY_RANGE_ALL;
    return key_ranges_subtract(a, key_ranges_subtract((key_ranges){&all, 1}, b, room), room);
}

static bool may_overlap(key_ranges r, const part_file *f)
{
    for (unsigned i = 0; i < r.n; i++)
        if (key_head(r.p[i].from, 0) <= f->last &&
            (!r.p[i].to.p || key_head(r.p[i].to, 0) >= f->first))
            return true;
    return false;
}

static void add_downloads(backup_task *t, fetching *f, const backup_part *part,
                          const part_table *from)
{
    fetched_table *x = map_get(&f->by_source, uuid_bytes(&from->id));
    if (!x || from->frozen_us < replay_truncated_us(&f->order.replay, &from->id))
        return;
    key_ranges wanted = intersect(x->target->ranges, part->lists[from->ranges], &t->arena);
    for (const part_file *file = from->files; file < from->files + from->n_files; file++) {
        if (!may_overlap(wanted, file))
            continue;
        vec_push(&f->downloads, (download){x, data_object(&part->host, &from->id, file, &t->arena),
                                           ++x->n_files, file->size, wanted});
        t->effort->total += file->size;
    }
}

typedef struct folder_sweep {
    backup_task *task;
    const fetching *fetching;
} folder_sweep;

static void remove_if_unused(void *arg, const char *name)
{
    folder_sweep *s = arg;
    const restore_order *o = &s->fetching->order;
    const char *path = arena_printf(&s->task->arena, "%s/%s", staging_path(s->task, "files"), name);
    for (unsigned i = 0; i < o->n; i++)
        if (strcmp(o->targets[i].directory, path) == 0)
            return;
    env_remove_tree(s->task->node->home, path, NULL);
}

static int find_downloads(backup_task *t, void *arg)
{
    fetching *f = arg;
    const restore_order *o = &f->order;
    backup_manifest m;
    env_list(t->node->home, staging_path(t, "files"), remove_if_unused, &(folder_sweep){t, f},
             NULL);
    int r = catalog_read_manifest(t, o->backup.name, &m);
    for (unsigned i = 0; r == 0 && i < o->n; i++)
        r = env_mkdirs(t->node->home, o->targets[i].directory, &t->err);
    for (unsigned i = 0; r == 0 && i < m.n_hosts; i++) {
        backup_part part = {0};
        r = m.hosts[i].present ? catalog_read_part(t, &o->backup, &m.hosts[i].id, &part) : 0;
        for (unsigned k = 0; r == 0 && k < part.n_tables; k++)
            add_downloads(t, f, &part, &part.tables[k]);
    }
    return r;
}

/* ---- one file ---- */

typedef struct file_sink {
    backup_task *lane;
    file *file;
    uint64_t size;
} file_sink;

static int append_piece(void *arg, bytes piece, err_info *err)
{
    file_sink *s = arg;
    s->size += piece.n;
    task_count(s->lane, piece.n);
    return file_append(s->file, piece.p, piece.n, err);
}

/* The node's own writes must not find the disk full. */
static int check_space(backup_task *t, const char *directory, uint64_t bytes)
{
    uint64_t free_bytes;
    int r = env_free_space(t->node->home, directory, &free_bytes, &t->err);
    if (r == 0 && (free_bytes < FREE_SPACE_KEPT || (free_bytes - FREE_SPACE_KEPT) / 2 < bytes))
        return err_set(&t->err, ERR_NO_SPACE, "the data directory has only %s free",
                       task_size_text(t, free_bytes));
    return r;
}

static int download_to(backup_task *t, const download *d, const char *path)
{
    file_sink sink = {t};
    int r = env_open(t->node->home, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &sink.file,
                     &t->err);
    if (r < 0)
        return r;
    r = object_get(t->destination, d->object, &(object_sink){append_piece, &sink}, &t->err);
    file_close(sink.file);
    if (r == 0 && sink.size != d->size)
        r = err_set(&t->err, ERR_CORRUPT, "Object %s has the wrong size", d->object);
    return r;
}

/* Gives a finished file the name that storage_import takes, or marks that it had nothing. */
static int publish(backup_task *t, const fetched_table *x, uint64_t number, const char *finished)
{
    uint64_t size = 0;
    file *f;
    int r = env_open(t->node->home, finished, FILE_READ, &f, &t->err);
    if (r < 0)
        return r;
    r = file_size(f, &size, &t->err);
    if (r == 0)
        r = file_sync(f, &t->err);
    file_close(f);
    return r < 0 ? r
                 : env_rename(t->node->home, finished,
                              file_path_of(t, x, number, size ? "-Data.ldb" : ".empty"), &t->err);
}

static int fetch_file(backup_task *t, void *arg, size_t i)
{
    const download *d = &((fetching *)arg)->downloads.p[i];
    const fetched_table *x = d->table;
    env *e = t->node->home;
    const char *whole = file_path_of(t, x, d->number, ".download");
    const char *trimmed = file_path_of(t, x, d->number, ".trimmed");
    if (env_exists(e, file_path_of(t, x, d->number, "-Data.ldb")) ||
        env_exists(e, file_path_of(t, x, d->number, ".empty"))) {
        t->effort->done += d->size;
        return 0;
    }
    staging s = x->staging;
    s.ranges = d->wanted.p;
    s.n_ranges = d->wanted.n;
    env_unlink(e, trimmed, NULL);
    int r = check_space(t, x->target->directory, d->size);
    if (r == 0)
        r = download_to(t, d, whole);
    if (r == 0 && (r = staging_trim(&s, whole, trimmed, &t->err)) == ERR_CORRUPT)
        err_set(&t->err, r, "Object %s holds a damaged SSTable: %s", d->object,
                arena_strdup(&t->arena, t->err.text));
    if (r == 0)
        return publish(t, x, d->number, trimmed);
    env_unlink(e, whole, NULL);
    return err_set(&t->err, r, "%s (table %s.%s)", arena_strdup(&t->arena, t->err.text),
                   x->target->keyspace, x->target->name);
}

/* ---- the commit logs ---- */

static int write_rows(backup_task *t, fetching *f)
{
    int r = 0;
    for (fetched_table *x = f->tables; x < f->tables + f->order.n && r == 0; x++) {
        if (!x->rows)
            continue;
        uint64_t number = FIRST_LOG_FILE + x->n_log_files++;
        const char *path = file_path_of(t, x, number, ".trimmed");
        env_unlink(t->node->home, path, NULL);
        r = check_space(t, x->target->directory, ROWS_IN_MEMORY);
        if (r == 0)
            r = staged_rows_write(x->rows, &x->staging, path, &t->err);
        if (r == 0)
            r = publish(t, x, number, path);
        x->rows = staged_rows_free(x->rows);
    }
    f->row_bytes = 0;
    return r;
}

/* Keeps a mutation if this node restores its partition. */
static int stage_mutation(backup_task *t, void *arg, const mutation *m)
{
    fetching *f = arg;
    fetched_table *x = map_get(&f->by_source, uuid_bytes(&m->table));
    arena_reset(&f->scratch);
    if (!staging_wants(&x->staging,
                       key_partition_prefix(x->staging.partitioner, m->key, &f->scratch)))
        return 0;
    size_t before = x->rows ? staged_rows_bytes(x->rows) : 0;
    x->rows = x->rows ? x->rows : staged_rows_new();
    int r = staged_rows_add(x->rows, &x->staging, m, &t->err);
    f->row_bytes += staged_rows_bytes(x->rows) - before;
    return r == 0 && f->row_bytes > ROWS_IN_MEMORY ? write_rows(t, f) : r;
}

static int fetch_logs(backup_task *t, void *arg)
{
    fetching *f = arg;
    const replay_plan *p = &f->order.replay;
    int r = 0;
    arena_init_shared(&f->scratch, 16 << 10);
    for (const replay_segment *s = p->segments; s < p->segments + p->n_segments && r == 0; s++)
        r = replay_segment_read(t, &f->order, s, stage_mutation, f);
    if (r == 0)
        r = write_rows(t, f);
    for (unsigned i = 0; i < f->order.n; i++)
        f->tables[i].rows = staged_rows_free(f->tables[i].rows);
    arena_done(&f->scratch);
    return r;
}

/* ---- the step ---- */

static void prepare_tables(backup_task *t, fetching *f)
{
    f->tables = arena_array(&t->arena, fetched_table, f->order.n + 1);
    for (unsigned i = 0; i < f->order.n; i++) {
        const restore_target *target = &f->order.targets[i];
        storage_table_options o = storage_table_defaults();
        compression_params_parse(target->compression, &o.compression, NULL);
        f->tables[i] =
            (fetched_table){target,
                            {t->node->home,
                             t->node->info.partitioner,
                             {o.bloom_fp_chance, o.compression, .name = target->directory},
                             target->ranges.p,
                             target->ranges.n,
                             &t->effort->stop}};
        map_put(&f->by_source, uuid_bytes(&target->source), &f->tables[i]);
    }
}

static int remove_files(backup_task *t, void *arg)
{
    (void)arg;
    env_remove_tree(t->node->home, staging_path(t, "files"), NULL);
    return 0;
}

int co_fn step_fetch(backup_task *t, reader *args, buf *answer)
{
    fetching f = {.by_source.arena = &t->arena};
    (void)answer;
    int r = restore_order_read(t, args, &f.order);
    if (r < 0)
        return r;
    prepare_tables(t, &f);
    r = task_run(t, find_downloads, &f);
    if (r == 0)
        r = task_each(t, f.downloads.n, fetch_file, &f);
    if (r == 0)
        r = task_run(t, fetch_logs, &f);
    if (r == ERR_NO_SPACE)
        task_run(t, remove_files, NULL);
    vec_done(&f.downloads);
    return r;
}
