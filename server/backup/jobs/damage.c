#include "server/backup/jobs/damage.h"

#include <inttypes.h>
#include <sys/param.h>

#include "runtime/secret.h"
#include "server/backup/jobs/internal.h"
#include "storage/flush/space.h"
#include "storage/sstable/checked_file.h"

enum { MARKS_MAX = 1000 };

void lost_objects_add(lost_objects *l, lost_object x, arena *a)
{
    *array_add(a, l->p, l->n) = (lost_object){arena_strdup(a, x.name), arena_strdup(a, x.why)};
}

/* ---- checking ---- */

static const char *data_directory(const backup_task *t)
{
    return t->node->config->data_file_directories.p[0];
}

int task_check_space(backup_task *t, uint64_t bytes)
{
    uint64_t free_bytes;
    int r = env_free_space(t->node->home, data_directory(t), &free_bytes, &t->err);
    const uint64_t needed =
        2 * MIN(bytes, UINT64_MAX / 4) + space_reserve_at(t->node->storage, data_directory(t));
    if (r == 0 && free_bytes < needed)
        return err_set(&t->err, ERR_NO_SPACE, "the data directory has only %s free, and needs %s",
                       task_size_text(t, free_bytes), task_size_text(t, needed));
    return r;
}

typedef struct file_sink {
    backup_task *task;
    file *file; /* NULL: the content is discarded */
    uint64_t size;
} file_sink;

static int append_piece(void *arg, bytes piece, err_info *err)
{
    file_sink *s = arg;
    s->size += piece.n;
    task_count(s->task, piece.n);
    return s->file ? file_append(s->file, piece.p, piece.n, err) : 0;
}

static int download(backup_task *t, const char *name, uint64_t size, file *to)
{
    file_sink sink = {t, to};
    int r = object_get(t->destination, name, &(object_sink){append_piece, &sink}, &t->err);
    return r == 0 && sink.size != size
               ? err_set(&t->err, ERR_CORRUPT, "Object %s has the wrong size", name)
               : r;
}

/* The object is blamed for a bad block only the second time, because this node's disk may be. */
int co_fn sstable_object_download(backup_task *t, const char *name, uint64_t size, file *to)
{
    err_info why = {0};
    for (int attempt = 0; attempt < 2; attempt++) {
        int r = attempt ? file_truncate(to, 0, &t->err) : 0;
        if (r < 0 || (r = download(t, name, size, to)) < 0)
            return r;
        r = sstable_check_file(t->node->home, to, &t->effort->stop, &why);
        if (r != ERR_CORRUPT)
            return r < 0 ? err_set(&t->err, r, "%s", why.text) : 0;
    }
    return err_set(&t->err, ERR_CORRUPT, "Object %s is damaged: it holds a corrupt SSTable: %s",
                   name, why.text);
}

/* The file loses its name at once, so a crash leaves nothing behind. */
static int open_temporary(backup_task *t, file **ret)
{
    uint8_t random[8];
    env_secret(t->node->home, random, sizeof random);
    const char *path =
        arena_printf(&t->arena, "%s/.verify-%016" PRIx64, data_directory(t), get_be64(random));
    int r = env_open(t->node->home, path,
                     FILE_READ | FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE | FILE_PRIVATE, ret,
                     &t->err);
    if (r == 0)
        env_unlink(t->node->home, path, NULL);
    return r;
}

int co_fn sstable_object_check(backup_task *t, const char *name, uint64_t size,
                               bool *ret_is_shallow)
{
    file *f;
    int r = ERR_NO_SPACE;
    if (task_check_space(t, size) == 0 && open_temporary(t, &f) == 0) {
        r = sstable_object_download(t, name, size, f);
        file_close(f);
    }
    *ret_is_shallow = r == ERR_NO_SPACE;
    return *ret_is_shallow ? download(t, name, size, NULL) : r;
}

/* ---- marks ---- */

/* A listing can be incomplete, so an SSTable that it lacks is also requested. */
static int mark_part(backup_task *t, const catalog *c, const backup_id *id, const uuid *host,
                     const object_listing *stored, const map *lost)
{
    arena *a = &t->arena;
    backup_part p = {0};
    unsigned n = 0;
    int r = catalog_read_part(t, id, host, &p);
    if (r == ERR_CORRUPT)
        return catalog_put(t, damage_object(id->name, part_object(id, host, a), a), &(buf){0});
    for (const part_table *x = p.tables; r == 0 && x < p.tables + p.n_tables; x++)
        for (const part_file *f = x->files; r == 0 && f < x->files + x->n_files; f++) {
            const char *name = data_object(host, &x->id, f, a),
                       *mark = damage_object(id->name, name, a);
            const bool is_lost = map_get(lost, bytes_str(name));
            if ((is_lost || catalog_check_file(t, stored, name, f->size) < 0) && n++ < MARKS_MAX &&
                !object_find(&c->objects, mark) &&
                (is_lost || is_object_fault(r = download(t, name, f->size, NULL))))
                r = catalog_put(t, mark, &(buf){0});
        }
    return is_object_fault(r) ? 0 : r;
}

void damage_mark_sstables(backup_task *t, const backup_host *hosts, unsigned n, const map *lost)
{
    catalog c;
    object_listing stored;
    int r = catalog_read(t, &c);
    for (const backup_host *h = hosts; r == 0 && h < hosts + n; h++) {
        r = object_list(t->destination, data_prefix(&h->id, &t->arena), &t->arena, &stored,
                        &t->err);
        for (const catalog_entry *e = c.entries; r == 0 && e < c.entries + c.n; e++) {
            const backup_host *own = manifest_host(&e->manifest, &h->id);
            backup_task scratch = *t;
            arena_init_shared(&scratch.arena, 64 << 10);
            if (own && own->present)
                r = mark_part(&scratch, &c, &e->manifest.id, &h->id, &stored, lost);
            t->err = scratch.err;
            arena_done(&scratch.arena);
        }
    }
    if (r < 0)
        log_warn(t->node->home->log, "Cannot check the SSTables of all backups: %s", t->err.text);
}

int damage_mark(backup_task *t, void *arg)
{
    const damage_report *d = arg;
    const backup_manifest *m = d->manifest;
    arena *a = &t->arena;
    object_listing stored;
    map lost = {.arena = a};
    const char *object;
    bool is_new = false;
    int r = catalog_list_backup(t, m->id.name, &stored);
    for (unsigned i = 0; r == 0 && i < d->lost.n; i++) {
        const char *mark = damage_object(m->id.name, d->lost.p[i].name, a);
        map_put(&lost, bytes_str(d->lost.p[i].name), &lost);
        if (i >= MARKS_MAX || object_find(&stored, mark))
            continue;
        r = catalog_put(t, mark, &(buf){0});
        is_new = true;
    }
    for (unsigned i = 0; r == 0 && d->is_all && i < stored.n; i++)
        if ((object = record_name_parse(stored.p[i].name, a).damaged) &&
            !map_get(&lost, bytes_str(object)))
            r = object_remove(t->destination, stored.p[i].name, &t->err);
    if (r == 0 && is_new)
        damage_mark_sstables(t, m->hosts, m->n_hosts, &lost);
    return r;
}

void co_fn damage_remember(backup_task *t, damage_report d)
{
    const err_info outcome = t->err;
    for (unsigned i = 0; i < d.lost.n; i++)
        log_warn(t->node->home->log, "Backup %s: %s", d.manifest->id.name, d.lost.p[i].why);
    if ((d.lost.n || d.is_all) && t->node->backups->writer.is_accepted &&
        task_run(t, damage_mark, &d) < 0)
        log_warn(t->node->home->log, "Cannot record the damage of a backup: %s", t->err.text);
    if (d.lost.n)
        presence_note_marks(t->node->backups);
    t->err = outcome;
}
