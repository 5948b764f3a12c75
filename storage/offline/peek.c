/* peek.c: see peek.h. */
#include "storage/offline/peek.h"

#include <inttypes.h>
#include <stdio.h>

#include "storage/format/segment.h"
#include "storage/open.h"
#include "storage/table/table.h"

static bool peeks_at(const peek_options *o, const uuid *table)
{
    for (unsigned i = 0; i < o->n_tables; i++)
        if (uuid_eq(o->tables[i], *table))
            return true;
    return false;
}

static int open_files(storage *s, const peek_options *o, err_info *err)
{
    int r = 0;
    for (unsigned i = 0; i < o->n_tables && r == 0; i++) {
        manifest_table *mt = manifest_find(manifest_now(s->manifest), &o->tables[i]);
        if (mt && (mt->directory || mt->files.n == 0))
            r = open_sstables(s, mt, err);
    }
    return r;
}

/* ---- the log ---- */

typedef struct logged {
    storage *storage;
    const peek_options *options;
    memtable_scratch scratch;
    int result;
    err_info *err;
} logged;

static int peek_put(logged *l, const record *rec, uuid table, bytes encoded)
{
    storage *s = l->storage;
    mutation m;
    manifest_table *mt = manifest_find(manifest_now(s->manifest), &table);
    bool covered = mt && manifest_covers(mt, rec->stream, rec->segment, rec->end);
    if (covered || !peeks_at(l->options, &table))
        return 0;
    arena_reset(&l->scratch.arena);
    int r = mutation_decode(encoded, &l->scratch.arena, &m, l->err);
    memtable *into = table_get(s, &table)->version->memtables[0];
    return r < 0 ? r : memtable_apply(into, s->o.partitioner, &m, &l->scratch, l->err);
}

static int peek_put_record(logged *l, const record *rec)
{
    size_t at = 0;
    uuid table;
    bytes m;
    int r;
    while ((r = record_next(rec, &at, &table, &m, l->err)) > 0)
        if ((r = peek_put(l, rec, table, m)) < 0)
            return r;
    return r;
}

static int peek_take_records(logged *l, uint64_t id, bytes content)
{
    segment_reader reader;
    record rec;
    int r = segment_open(&reader, content, id, l->err);
    while (r >= 0 && (r = segment_next(&reader, &rec, l->err)) > 0)
        r = peek_put_record(l, &rec);
    return r;
}

/* A segment that is gone meanwhile was flushed. */
static void peek_take_segment(void *arg, const char *name)
{
    logged *l = arg;
    uint64_t id;
    int end = 0;
    arena a;
    bytes content;
    if (l->result < 0 || sscanf(name, "CommitLog-%" SCNu64 ".log%n", &id, &end) != 1 || !end ||
        name[end])
        return;
    autofree char *path = xprintf("%s/%s", l->options->commitlog_dir, name);
    arena_init(&a, 4096);
    int r = env_read_file(l->storage->env, path, SEGMENT_FILE_MAX, &a, &content, l->err);
    if (r == 0)
        r = peek_take_records(l, id, content);
    bool gone =
        r == ERR_CORRUPT && !env_exists(l->storage->env, path); /* used again under our eyes */
    l->result = r == ERR_NOT_FOUND || gone ? 0 : r;
    arena_done(&a);
}

static int take_log(storage *s, const peek_options *o, err_info *err)
{
    err_info ignored;
    logged l = {.storage = s, .options = o, .err = err ? err : &ignored};
    memtable_scratch_init(&l.scratch, 0);
    int r = env_list(s->env, o->commitlog_dir, peek_take_segment, &l, err);
    memtable_scratch_done(&l.scratch);
    return r < 0 ? r : l.result;
}

/* ---- life ---- */

int peek_open(env *e, const peek_options *o, storage **ret, err_info *err)
{
    manifest *m;
    int r = manifest_peek(e, o->data_dir, &m, err);
    if (r < 0)
        return r;
    storage *s = open_at_rest(e, o->data_dir, m);
    r = open_files(s, o, err);
    if (r == 0 && o->commitlog_dir)
        r = take_log(s, o, err);
    if (r < 0)
        open_free(s);
    else
        *ret = s;
    return r;
}

storage *peek_close(storage *s)
{
    if (s)
        open_free(s);
    return NULL;
}

partitioner peek_partitioner(const storage *s)
{
    return s->o.partitioner;
}

int peek_level(const storage *s, const char *path)
{
    const manifest_table *t;
    for (size_t i = 0; (t = manifest_next(manifest_now(s->manifest), &i));) {
        for (size_t k = 0; k < t->files.n && t->directory; k++) {
            autofree char *own =
                sstable_path_of(s->o.data_dir, t->directory, t->files.p[k].generation);
            if (strcmp(own, path) == 0)
                return (int)t->files.p[k].level;
        }
    }
    return -1;
}
