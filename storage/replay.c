/* replay.c: what the commit log holds becomes memtables again.
 *
 * Several segments are replayed at a time, on pool threads, which put into memtables as workers do.
 * Flushes run beside them as ever, so that a log larger than the budget for memtables is replayed
 * within it. Merging rows is commutative: the order does not matter. Nothing is marked as flushed
 * meanwhile and no segment deleted: a start that is cut short replays all of it again.
 */
#include <inttypes.h>

#include "storage/replay.h"

#include <stdlib.h>

#include "runtime/rare_path.h"
#include "storage/files/manifest.h"
#include "storage/flush/pressure.h"
#include "storage/log/archive.h"
#include "storage/restore/restore.h"
#include "storage/table/table.h"

enum { LANES_MAX = 8 };

typedef struct log_replay {
    storage *storage;
    atomic_uint_fast64_t replayed, left_out;
    restore_bound bound;
    map saved; /* manifest_table by id, as the start found them: flushes change the manifest */
    memtable_scratch lanes[LANES_MAX];
} log_replay;

static int put_replayed(log_replay *p, unsigned lane, const record *rec, const mutation *m,
                        err_info *err)
{
    storage *s = p->storage;
    storage_table *t = table_get(s, &m->table);
    memtable *into = table_begin_write(t, lane);
    if (!into)
        return 0;                                                /* dropped */
    memtable_note_replayed(into, s->env->workers, rec->segment); /* the stream of earlier runs */
    int r = memtable_apply(into, s->o.partitioner, m, &p->lanes[lane], err);
    table_end_write(t, lane, into);
    return r;
}

typedef struct logged {
    uuid table;
    bytes mutation;
} logged;

static int replay_mutation(log_replay *p, unsigned lane, const record *rec, const logged *l,
                           err_info *err)
{
    storage *s = p->storage;
    arena *room = &p->lanes[lane].arena;
    mutation m;
    const manifest_table *saved = map_get(&p->saved, uuid_bytes(&l->table));
    if (uuid_eq(l->table, restore_truncations) ||
        (saved && manifest_covers(saved, rec->stream, rec->segment, rec->end))) {
        REACHED("replay skips a mutation that was flushed");
        return 0;
    }
    arena_reset(room);
    int r = mutation_decode(l->mutation, room, &m, err);
    if (r < 0)
        return r;
    if (!uuid_eq(m.table, l->table))
        return err_set(err, ERR_CORRUPT, "the record and its mutation name different tables");
    if (rec->segment < p->bound.below && mutation_timestamps(&m).max > p->bound.until) {
        atomic_fetch_add_explicit(&p->left_out, 1, memory_order_relaxed);
        return 0;
    }
    atomic_fetch_add_explicit(&p->replayed, 1, memory_order_relaxed);
    r = put_replayed(p, lane, rec, &m, err);
    flusher_check(s, s->env);
    return r;
}

static int replay_record(void *arg, unsigned lane, const record *rec, err_info *err)
{
    log_replay *p = arg;
    size_t at = 0;
    logged l;
    int r;
    while ((r = record_next(rec, &at, &l.table, &l.mutation, err)) > 0)
        if ((r = replay_mutation(p, lane, rec, &l, err)) < 0)
            return r;
    return r;
}

static bool is_full(void *arg)
{
    return pressure_is_full(((log_replay *)arg)->storage);
}

static int wait_for_flush(void *arg, err_info *err)
{
    return gate_wait(((log_replay *)arg)->storage, err);
}

static void tell_left_out(const log_replay *p)
{
    if (p->storage->o.archiving.restore_until != INT64_MAX || p->left_out)
        log_warn(p->storage->env->log,
                 "restore_point_in_time is or was set: %" PRIu64 " later mutations were skipped",
                 (uint64_t)p->left_out);
}

int replay_log(storage *s, commitlog_replay_result *ret, err_info *err)
{
    must_be_home(s);
    must(!s->log && s->manifest);
    log_replay *p = xzalloc(sizeof *p);
    p->storage = s;
    unsigned lanes = s->env->workers < LANES_MAX ? s->env->workers : LANES_MAX;
    for (unsigned i = 0; i < lanes; i++)
        memtable_scratch_init(&p->lanes[i], i); /* the workers do not write yet */
    const manifest_table *t;
    for (size_t i = 0; (t = manifest_next(manifest_now(s->manifest), &i));)
        map_put(&p->saved, uuid_bytes(&t->id), (void *)t);
    replayer to = {.arg = p,
                   .lanes = lanes,
                   .apply = replay_record,
                   .is_full = is_full,
                   .wait = wait_for_flush};
    int r = archive_read_bound(s, &p->bound, err);
    if (r == 0)
        r = commitlog_replay(s->env, s->o.commitlog_dir, &to, ret, err);
    if (r == 0)
        tell_left_out(p);
    s->replayed = p->replayed;
    for (unsigned i = 0; i < lanes; i++)
        memtable_scratch_done(&p->lanes[i]);
    map_done(&p->saved);
    free(p);
    return r;
}
