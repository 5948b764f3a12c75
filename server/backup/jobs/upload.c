/* upload.c: a node's steps of a backup. It first holds the SSTables of all tables, so that the
 * nodes choose theirs at nearly the same time, and then uploads those that the destination lacks.
 */
#include "coordinator/proposals/uncommitted.h"
#include "server/backup/jobs/internal.h"
#include "server/backup/jobs/placement.h"
#include "storage/snapshot/snapshot.h"
#include "storage/table/table.h"

enum { TAIL_BYTES = 4096 };

typedef struct held_files {
    arena arena;
    backup_part part;
    table_version **versions; /* of the part's tables */
} held_files;

/* ---- holding ---- */

void co_fn held_files_release(node *n)
{
    held_files *h = n->backups->held;
    if (!h)
        return;
    n->backups->held = NULL;
    for (unsigned i = 0; i < h->part.n_tables; i++)
        table_version_release(n->storage, h->versions[i]);
    arena_done(&h->arena);
    free(h);
}

static int co_fn hold_table(backup_task *t, held_files *h, const table *source)
{
    node *n = t->node;
    table_version *v = NULL;
    int r = task_check_stop(t);
    if (r == 0)
        r = uncommitted_resolve_recent(n->coordinator, TASK_REQUEST(t), &source->id);
    if (r == 0)
        r = snapshot_hold(n->storage, &source->id, &v, &t->err);
    if (r < 0 && !storage_was_dropped(n->storage, &source->id))
        return err_set(&t->err, r, "%s.%s: %s", source->keyspace, source->name,
                       arena_strdup(&t->arena, t->err.text));
    if (!v)
        return 0;
    h->versions[h->part.n_tables] = v;
    h->part.tables[h->part.n_tables++] =
        (part_table){source->id, h->part.n_lists - 1, env_now_us(n->home), v->n_sstables,
                     arena_array(&h->arena, part_file, v->n_sstables + 1)};
    return 0;
}

static int co_fn hold_keyspace(backup_task *t, held_files *h, const schema *s, const keyspace *ks)
{
    const replication *rep;
    table_list tables = keyspace_tables(s, ks);
    int r = ring_find_replication(t->node->ring, ks, &rep, &t->err);
    if (r == 0)
        h->part.lists[h->part.n_lists++] = ring_local_ranges(t->node->ring, rep, &h->arena);
    for (unsigned i = 0; i < tables.n && r == 0; i++)
        r = table_is_backed_up(tables.p[i]) ? hold_table(t, h, tables.p[i]) : 0;
    return r;
}

int co_fn step_hold(backup_task *t, reader *args, buf *answer)
{
    node *n = t->node;
    uint64_t version = rd_be64(args);
    (void)answer;
    int r = step_check_args(t, args);
    if (r < 0 || (r = ring_check_version(t, version)) < 0)
        return r;
    held_files_release(n);
    held_files *h = n->backups->held = xzalloc(sizeof *h);
    schema *s = coordinator_schema(n->coordinator, n->home);
    arena_init_shared(&h->arena, 16 << 10);
    h->part.host = n->host_id;
    h->part.lists = arena_array(&h->arena, key_ranges, s->n_keyspaces);
    h->part.tables = arena_array(&h->arena, part_table, s->n_tables);
    h->versions = arena_array(&h->arena, table_version *, s->n_tables);
    for (unsigned i = 0; i < s->n_keyspaces && r == 0; i++)
        r = keyspace_is_backed_up(s->keyspaces[i]) ? hold_keyspace(t, h, s, s->keyspaces[i]) : 0;
    schema_unref(s);
    return r < 0 ? r : ring_check_version(t, version);
}

/* ---- uploading ---- */

typedef struct new_file {
    const char *name;
    sstable *file;
} new_file;

typedef struct upload {
    held_files *held;
    backup_id id;
    vec(new_file) missing;
    uint64_t files, bytes, new_bytes;
} upload;

/* Generations can repeat after a node was restored from directories. The end of a file has a
 * checksum of its statistics, which tells such files apart. */
static int describe_file(backup_task *t, sstable *x, part_file *ret)
{
    uint8_t tail[TAIL_BYTES + sizeof(uint64_t)];
    uint64_t size = sstable_size(x);
    size_t n = size < TAIL_BYTES ? size : TAIL_BYTES;
    const sstable_stats *st = sstable_get_stats(x);
    int r = sstable_read_bytes(x, size - n, tail, n, &t->err);
    if (r < 0)
        return r;
    put_be64(tail + n, size);
    *ret = (part_file){sstable_generation(x), size,
                       destination_fingerprint(t->destination, bytes_of(tail, n + sizeof size)),
                       key_head(st->min_key, 0), key_head(st->max_key, 0)};
    return 0;
}

static int write_part(backup_task *t, upload *u)
{
    backup_part *part = &u->held->part;
    buf encoded = {0};
    int r = 0;
    for (unsigned i = 0; i < part->n_tables; i++)
        for (unsigned k = 0; k < part->tables[i].n_files && r == 0; k++)
            r = describe_file(t, u->held->versions[i]->sstables[k], &part->tables[i].files[k]);
    if (r < 0)
        return r;
    backup_part_encode(part, &encoded);
    return catalog_put(t, part_object(&u->id, &part->host, &t->arena), &encoded);
}

/* The part is written first, so a purge keeps the objects that are found here. */
static int find_missing(backup_task *t, void *arg)
{
    upload *u = arg;
    const backup_part *part = &u->held->part;
    object_listing stored;
    int r = write_part(t, u);
    if (r == 0)
        r = object_list(t->destination, data_prefix(&part->host, &t->arena), &t->arena, &stored,
                        &t->err);
    for (unsigned i = 0; i < part->n_tables && r == 0; i++)
        for (unsigned k = 0; k < part->tables[i].n_files; k++) {
            const part_file *f = &part->tables[i].files[k];
            const char *name = data_object(&part->host, &part->tables[i].id, f, &t->arena);
            const object_info *found = object_find(&stored, name);
            u->files++;
            u->bytes += f->size;
            if (found && found->stored_bytes == object_stored_bytes(f->size))
                continue;
            u->new_bytes += f->size;
            vec_push(&u->missing, (new_file){name, u->held->versions[i]->sstables[k]});
        }
    return r;
}

typedef struct file_source {
    backup_task *lane;
    sstable *file;
} file_source;

static int read_file(void *arg, uint64_t offset, void *p, size_t n, err_info *err)
{
    file_source *s = arg;
    task_count(s->lane, n);
    return sstable_read_bytes(s->file, offset, p, n, err);
}

static int upload_file(backup_task *lane, void *arg, size_t i)
{
    const new_file *f = &((upload *)arg)->missing.p[i];
    object_source from = {sstable_size(f->file), read_file, &(file_source){lane, f->file}};
    return object_put(lane->destination, f->name, &from, &lane->err);
}

static int largest_first(const void *a, const void *b)
{
    uint64_t x = sstable_size(((const new_file *)a)->file);
    uint64_t y = sstable_size(((const new_file *)b)->file);
    return (x < y) - (x > y);
}

int co_fn step_upload(backup_task *t, reader *args, buf *answer)
{
    upload u = {t->node->backups->held, backup_id_decode(args, &t->arena)};
    args->bad |= !u.held;
    int r = step_check_args(t, args);
    if (r == 0)
        r = task_run(t, find_missing, &u);
    t->effort->total = u.new_bytes;
    if (u.missing.n)
        qsort(u.missing.p, u.missing.n, sizeof *u.missing.p, largest_first);
    if (r == 0)
        r = task_each(t, u.missing.n, upload_file, &u);
    buf_vint(answer, u.files);
    buf_vint(answer, u.bytes);
    buf_vint(answer, u.new_bytes);
    vec_done(&u.missing);
    held_files_release(t->node);
    return r;
}
