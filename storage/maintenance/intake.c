/* intake.c: see intake.h. */
#include "storage/maintenance/intake.h"

#include "storage/compaction/compaction.h"
#include "storage/core/failure.h"
#include "storage/files/new_file.h"
#include "storage/files/publish.h"
#include "storage/flush/flush.h"
#include "storage/flush/pressure.h"

struct intake {
    storage *storage;
    storage_table *table;
    storage_table_options options;
    new_file file;
    bytes page; /* of the job under way */
    buf key;    /* the last one that came */
    bool hurried;
    sstable *fresh;
    int result;
    err_info err;
};

intake *intake_new(storage *s, const uuid *table)
{
    must_be_home(s);
    intake *x = xzalloc(sizeof *x);
    x->storage = s;
    x->table = table_get(s, table);
    return x;
}

void intake_hurry(intake *x, bool hurried)
{
    x->hurried = hurried;
}

uint64_t intake_bytes(const intake *x)
{
    return x->file.writer ? sstable_writer_size(x->file.writer) : 0;
}

static int intake_run(intake *x, void (*job)(void *arg), err_info *err)
{
    env_offload(x->storage->env, POOL_LONG, job, x);
    return failure_report(x->storage, x->result, &x->err, err);
}

/* ---- entries ---- */

static int garbled(intake *x)
{
    return err_set(&x->err, ERR_CORRUPT, "received a malformed page of rows");
}

/* False: they do not ascend. */
static bool next_key(intake *x, uint64_t shared, bytes rest)
{
    bytes last = buf_view(&x->key);
    if (shared > last.n || bytes_cmp(bytes_of(last.p + shared, last.n - shared), rest) >= 0)
        return false;
    x->key.n = shared;
    buf_bytes(&x->key, rest);
    return true;
}

static int begin_file(intake *x)
{
    return x->file.writer
               ? 0
               : new_file_begin(&x->file, x->storage, x->table->directory, &x->options, &x->err);
}

static void do_put(void *arg)
{
    intake *x = arg;
    reader in = reader_of(x->page);
    x->result = begin_file(x);
    if (x->result == 0)
        sstable_writer_hurry(x->file.writer, x->hurried);
    while (x->result == 0 && rd_left(&in)) {
        uint64_t shared = rd_vint(&in);
        bytes rest = rd_vbytes(&in), value = rd_vbytes(&in);
        sstable_entry e = {.value = value};
        if (in.bad || !next_key(x, shared, rest)) {
            x->result = garbled(x);
            return;
        }
        e.key = buf_view(&x->key);
        e.partition_size = key_partition_length(x->storage->o.partitioner, e.key);
        x->result = sstable_writer_add(x->file.writer, &e, &x->err);
    }
}

static void do_abandon(void *arg)
{
    intake *x = arg;
    new_file_abandon(&x->file);
}

static void co_fn intake_drop(intake *x)
{
    if (x->file.writer)
        env_offload(x->storage->env, POOL_LONG, do_abandon, x);
    x->key.n = 0;
}

int intake_put(intake *x, bytes page, err_info *err)
{
    storage *s = x->storage;
    must_be_home(s);
    if (x->table->dropped)
        return err_set(err, ERR_INVALID, "the table was dropped");
    if (!page.n)
        return 0;
    publish_name_directory(s, x->table);
    x->options = x->table->options;
    x->page = page;
    int r = intake_run(x, do_put, err);
    if (r < 0)
        intake_drop(x);
    return r;
}

/* ---- files ---- */

static void do_finish(void *arg)
{
    intake *x = arg;
    x->result = new_file_finish(&x->file, 0, &x->fresh, &x->err);
}

static int publish_fresh(intake *x, err_info *err)
{
    storage *s = x->storage;
    storage_table *t = x->table;
    file_change c = {.fresh = &x->fresh, .n_fresh = 1};
    flush_lock(s, t);
    publish_name_directory(s, t); /* a flush that failed meanwhile may have forgotten it */
    if (t->dropped)
        sstable_mark_obsolete(x->fresh);
    int r = t->dropped ? err_set(err, ERR_INVALID, "the table was dropped")
                       : publish_files(s, t, &c, err);
    flush_unlock(s, t);
    flusher_wake(s); /* it may have passed the table over meanwhile */
    return r;
}

int intake_publish(intake *x, err_info *err)
{
    must_be_home(x->storage);
    if (!x->file.writer)
        return 0;
    int r = intake_run(x, do_finish, err);
    x->key.n = 0;
    if (r < 0)
        return r;
    r = publish_fresh(x, err);
    x->fresh = sstable_unref(x->fresh);
    if (r == 0)
        compactor_kick(x->storage, x->table);
    return r;
}

intake *intake_free(intake *x)
{
    if (!x)
        return NULL;
    intake_drop(x);
    buf_done(&x->key);
    free(x);
    return NULL;
}
