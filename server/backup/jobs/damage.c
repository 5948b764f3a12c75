#include "server/backup/jobs/damage.h"

#include <inttypes.h>
#include <sys/param.h>

#include "runtime/secret.h"
#include "storage/flush/space.h"
#include "storage/sstable/checked_file.h"

enum { MARKS_MAX = 1000 };

void lost_objects_add(lost_objects *l, lost_object x, arena *a)
{
    l->p = arena_grow(a, l->p, l->n, sizeof x);
    l->p[l->n++] = (lost_object){arena_strdup(a, x.name), arena_strdup(a, x.why)};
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
int sstable_object_download(backup_task *t, const char *name, uint64_t size, file *to)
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

int sstable_object_check(backup_task *t, const char *name, uint64_t size, bool *ret_is_shallow)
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

static char *replace(char *text, char from, char to)
{
    for (char *p = text; (p = strchr(p, from));)
        *p = to;
    return text;
}

const char *damage_marked_object(const char *name, const char **ret_backup, arena *a)
{
    record_name x = record_name_parse(name, a);
    *ret_backup = x.id.name;
    return x.kind == RECORD_DAMAGE
               ? replace(arena_strdup(a, strrchr(name, '/') + 1 + strlen(DAMAGE_MARK)), '=', '/')
               : NULL;
}

int damage_mark(backup_task *t, const char *backup, const lost_objects *lost, bool is_all)
{
    arena *a = &t->arena;
    object_listing stored;
    map marks = {.arena = a};
    const char *owner;
    int r = catalog_list_backup(t, backup, &stored);
    for (unsigned i = 0; r == 0 && i < lost->n && i < MARKS_MAX; i++) {
        const char *mark = arena_printf(a, "backups/%s/" DAMAGE_MARK "%s", backup,
                                        replace(arena_strdup(a, lost->p[i].name), '/', '='));
        map_put(&marks, bytes_str(mark), &marks);
        if (!object_find(&stored, mark))
            r = object_put_bytes(t->destination, mark, BYTES_EMPTY, &t->err);
    }
    for (unsigned i = 0; r == 0 && is_all && i < stored.n; i++)
        if (damage_marked_object(stored.p[i].name, &owner, a) &&
            !map_get(&marks, bytes_str(stored.p[i].name)))
            r = object_remove(t->destination, stored.p[i].name, &t->err);
    return r;
}
