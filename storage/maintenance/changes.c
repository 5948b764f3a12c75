#include "storage/maintenance/changes.h"

#include "base/hash.h"
#include "storage/compaction/compaction.h"
#include "storage/files/files.h"
#include "storage/files/unopened.h"
#include "storage/flush/flush.h"
#include "storage/log/commitlog.h"

enum {
    LARGE_BYTES = 16 << 20,
    PAGE_KEY_BYTES = 1 << 20,
    PAGE_READ_BYTES = 32 << 20,
    GIVE_WAY_ENTRIES = 64,
};

/* ---- rounds ---- */

static uint64_t co_fn read_epoch(storage *s, const storage_table *t)
{
    files_lock(s);
    const manifest_table *mt = manifest_find(manifest_now(s->manifest), &t->id);
    uint64_t epoch = mt ? mt->epoch : 0;
    files_unlock(s);
    return epoch;
}

/* A loss between reading the epoch and writing it again must not be undone, so an epoch is written
 * only when it is new. */
static int co_fn begin_round(storage *s, storage_table *t, uint64_t round, uint64_t *ret_epoch,
                             err_info *err)
{
    bool advances = round > t->round;
    int r = advances ? flush_table(s, t, err) : 0;
    if (r < 0)
        return r;
    buf edits = {0};
    if (advances)
        manifest_edit_note(&edits, NOTE_ROUND, &t->id, 0, round);
    *ret_epoch = read_epoch(s, t);
    if (!*ret_epoch) {
        *ret_epoch = env_random(s->env) | 1;
        manifest_edit_note(&edits, NOTE_EPOCH, &t->id, 0, *ret_epoch);
    }
    r = edits.n ? publish_edits(s, &edits, err) : 0;
    buf_done(&edits);
    if (r == 0 && advances)
        t->round = round;
    return r;
}

int co_fn storage_begin_round(storage *s, const uuid *table, uint64_t round, uint64_t *ret_epoch,
                              err_info *err)
{
    must_be_home(s);
    storage_table *t = table_get(s, table);
    TABLE_HOLD(t, s->env);
    co_lock(s->env, &t->round_lock);
    int r = begin_round(s, t, round, ret_epoch, err);
    co_unlock(s->env, &t->round_lock);
    return r;
}

int co_fn storage_sync_table(storage *s, const uuid *table, bool is_logged, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_get(s, table);
    TABLE_HOLD(t, s->env);
    if (t->version->n_memtables == 1 && memtable_is_empty(t->version->memtables[0]))
        return 0;
    return is_logged ? commitlog_sync_all(s->log, s->env, err) : flush_table(s, t, err);
}

void storage_set_compared(storage *s, const uuid *table, uint64_t at_ms)
{
    storage_table *t = table_get(s, table);
    bool joins_pools = t->compared_ms < t->round && at_ms >= t->round;
    t->compared_ms = at_ms;
    if (joins_pools)
        compactor_kick(s, t);
}

/* ---- sizes ---- */

/* Whether the SSTable may have rows that the query asks for. A file is created after its rows have
 * arrived; format 1 does not record when. */
static bool may_have_changes(const sstable *x, const change_query *q)
{
    const int64_t created_s = sstable_get_stats(x)->created_s;
    return sstable_get_origin(x).round >= q->round && (!created_s || created_s >= q->since_s);
}

static uint64_t changed_bytes(const table_version *v, const change_query *q)
{
    uint64_t changed = 0;
    for (unsigned i = 0; i < v->n_sstables; i++)
        if (may_have_changes(v->sstables[i], q))
            changed += sstable_size(v->sstables[i]);
    return changed;
}

bool storage_has_mostly_changed(storage *s, const uuid *table, uint64_t round)
{
    const table_version *v = table_get(s, table)->version;
    uint64_t changed = changed_bytes(v, &(change_query){.round = round});
    return changed > LARGE_BYTES && changed > v->bytes / 2;
}

uint64_t co_fn storage_range_bytes(storage *s, const uuid *table, bytes from, bytes to)
{
    table_version *v = table_files_ref(table_get(s, table));
    uint64_t sum = sstables_range_bytes(v->sstables, v->n_sstables, from, to);
    table_version_leave(s, v);
    return sum;
}

/* ---- the list ---- */

typedef struct listing {
    const change_query *query;
    request *rq;
    scan scan;
    change_page page;
    uint64_t key_bytes, read_bytes;
    buf entry;
} listing;

static bool is_full(const listing *x)
{
    return x->page.n && (x->page.n >= x->query->limit || x->key_bytes > PAGE_KEY_BYTES ||
                         x->read_bytes > PAGE_READ_BYTES);
}

/* Adds the scan's partition to the page, or ends the page before it. */
static int begin_partition(listing *x, err_info *err)
{
    bytes prefix, rest;
    arena *a = x->rq->arena;
    if (!entry_part(x->scan.partitioner, x->scan.key, &prefix, &rest))
        return err_set(err, ERR_CORRUPT, "a stored key is malformed");
    if (is_full(x)) {
        x->page.next = arena_copy(a, prefix);
        return 0;
    }
    x->page.p = arena_grow(a, x->page.p, x->page.n, sizeof *x->page.p);
    x->page.p[x->page.n++] = (changed_partition){arena_copy(a, prefix)};
    x->key_bytes += prefix.n;
    return 0;
}

/* Entries count as they are stored, purgeable tombstones too: those may delete older rows. */
static void add_entry(listing *x)
{
    uint64_t hash[2];
    x->entry.n = 0;
    buf_vbytes(&x->entry, x->scan.key);
    buf_bytes(&x->entry, x->scan.value);
    hash_murmur3(buf_view(&x->entry), hash);
    x->page.p[x->page.n - 1].digest += hash[0];
    x->read_bytes += x->entry.n;
}

static int co_fn list_changes(void *arg, err_info *err)
{
    listing *x = arg;
    bytes to = x->query->to;
    int r = scan_seek(&x->scan, x->query->from, false, err);
    for (unsigned i = 1; r == 0 && x->scan.valid && (!to.p || bytes_cmp(x->scan.key, to) < 0);
         i++) {
        if (!x->page.n || !entry_part_in(x->page.p[x->page.n - 1].prefix, x->scan.key))
            r = begin_partition(x, err);
        if (r < 0 || x->page.next.p)
            break;
        add_entry(x);
        if (i % GIVE_WAY_ENTRIES == 0)
            env_give_way(x->rq->env, false);
        r = scan_next(&x->scan, err);
    }
    return r;
}

int co_fn storage_list_changes(storage *s, request *rq, const change_query *q, change_page *ret)
{
    storage_table *t = table_get(s, &q->table);
    TABLE_HOLD(t, rq->env);
    int r = unopened_check(s, t, rq->err);
    if (r < 0)
        return r;
    listing x = {q, rq};
    table_version *v = table_version_ref(t);
    /* Hundreds of small token ranges would each read the same few blocks again. */
    scan_init_background(&x.scan, s->o.partitioner, rq->arena,
                         changed_bytes(v, q) <= LARGE_BYTES ? SCAN_SMALL_RANGES : SCAN_RANGES);
    for (unsigned i = 0; i < v->n_memtables; i++)
        scan_add_memtable(&x.scan, v->memtables[i]);
    for (unsigned i = 0; i < v->n_sstables; i++)
        if (may_have_changes(v->sstables[i], q) &&
            (!q->to.p || bytes_cmp(sstable_get_stats(v->sstables[i])->min_key, q->to) < 0))
            scan_add_sstable(&x.scan, v->sstables[i]);
    r = env_offload_job(rq->env, POOL_LONG, list_changes, &x, rq->err);
    scan_done(&x.scan);
    buf_done(&x.entry);
    table_version_leave(s, v);
    *ret = x.page;
    return r;
}
