/* new_file.c: see new_file.h. */
#include "storage/files/new_file.h"

#include <stdlib.h>
#include <sys/param.h>

#include "storage/files/files.h"
#include "storage/files/folder.h"
#include "storage/sstable/sstable_filter.h"

enum { HELD_BYTES_MIN = 1 << 20 };

static void new_file_forget(new_file *f)
{
    f->writer = sstable_writer_free(f->writer);
    free(f->path);
    free(f->unnamed);
    f->path = f->unnamed = NULL;
}

char *new_file_path(storage *s, const char *directory, uint64_t *ret_generation)
{
    char *path = NULL;
    do { /* somebody may have put a file there */
        free(path);
        *ret_generation = files_next_generation(s);
        path = sstable_path_of(s->o.data_dir, directory, *ret_generation);
    } while (env_exists(s->env, path));
    return path;
}

static bytes columns_of(const storage *s, const char *directory, arena *a)
{
    uuid id;
    bool known = s->o.columns_of && folder_table_id(directory, &id);
    return known ? s->o.columns_of(s->o.name_arg, &id, a) : BYTES_NULL;
}

int new_file_begin(new_file *f, storage *s, const char *directory, file_method method,
                   err_info *err)
{
    must(directory);
    const storage_table_options *o = method.options;
    autofree char *dir = xprintf("%s/%s", s->o.data_dir, directory);
    *f = (new_file){.storage = s};
    int r = s->restore ? folder_mark(s->env, dir, err) : env_mkdirs(s->env, dir, err);
    if (r < 0)
        return r;
    f->path = new_file_path(s, directory, &f->generation);
    f->unnamed = xprintf("%s" SSTABLE_UNNAMED, f->path);
    arena a;
    arena_init(&a, 1024);
    const unsigned format = o->sstable_format ? o->sstable_format : files_format(s);
    partition_watch watch = s->o.watch ? s->o.watch(s->o.watch_arg) : (partition_watch){0};
    sstable_write_options wo = {o->bloom_fp_chance,           o->compression, watch, f->path,
                                columns_of(s, directory, &a), (uint8_t)format};
    wo.density = method.density;
    wo.large_value_bytes = s->o.large_value_bytes;
    /* A flush and a compaction together must fit beside the budgets of a small node. */
    wo.held_bytes = MAX(HELD_BYTES_MIN, s->o.memtable_bytes / 8);
    r = sstable_writer_open(s->env, f->unnamed, &wo, &f->writer, err);
    arena_done(&a);
    if (r < 0)
        new_file_forget(f);
    return r;
}

int new_file_sync_upwards(storage *s, const char *directory, err_info *err)
{
    autofree char *dir = xstrdup(directory);
    size_t top = strlen(s->o.data_dir);
    for (;;) {
        int r = env_sync_dir(s->env, dir, err);
        if (r < 0 || strlen(dir) <= top)
            return r;
        *strrchr(dir, '/') = 0;
    }
}

static int sync_directories(const new_file *f, err_info *err)
{
    autofree char *dir = xstrdup(f->path);
    *strrchr(dir, '/') = 0;
    return new_file_sync_upwards(f->storage, dir, err);
}

int new_file_finish(new_file *f, unsigned level, sstable **ret, err_info *err)
{
    must(f->writer);
    storage *s = f->storage;
    uint64_t size;
    int r = sstable_writer_finish(f->writer, &size, err);
    if (r < 0) {
        new_file_abandon(f);
        return r;
    }
    top_partitions top = {0};
    sstable_writer_take_top(f->writer, &top);
    f->writer = sstable_writer_free(f->writer); /* before the reader takes its memory */
    r = sync_directories(f, err);
    if (r == 0)
        r = files_open(s, f->path, f->generation, ret, err);
    if (r == 0) {
        sstable_load_filter(*ret); /* while the kernel still has the pages */
        sstable_set_level(*ret, level);
        /* The writer has not seen the partitions in copied blocks; a survey will find them. */
        if (!sstable_get_stats(*ret)->streamed)
            sstable_set_top(*ret, &top);
    } else {
        sstable_unlink(s->env, f->path);
    }
    top_partitions_done(&top);
    new_file_forget(f);
    return r;
}

void new_file_abandon(new_file *f)
{
    if (!f->writer)
        return;
    sstable_unlink(f->storage->env, f->path);
    new_file_forget(f);
}
