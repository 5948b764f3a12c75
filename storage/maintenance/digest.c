/* digest.c: see digest.h. The entries of a partition that count, in order, fill a block that is
 * hashed when it is full and at the partition's end (or the leaf's, if that comes first); a leaf's
 * digest is the sum of these hashes. So a partition of which nothing counts leaves no trace. */
#include "storage/maintenance/digest.h"

#include "base/hash.h"
#include "storage/files/unopened.h"
#include "storage/read/scan.h"
#include "storage/table/table.h"

enum { BLOCK_BYTES = 4096, GIVE_WAY_ENTRIES = 64 };

typedef struct digesting {
    env *env;
    partitioner partitioner;
    const merkle_tree *asked; /* its leaves; or NULL: they are made as `division` says */
    const digest_division *division;
    merkle_tree *tree;
    arena *arena; /* of the tree */
    scan scan;
    err_info *err;
    merkle_leaf leaf;       /* under way, without the open partition */
    uint32_t walked;        /* entries in it */
    uint32_t walked_inside; /* of the open partition, since it began or was last cut */
    bool cut;               /* the open partition has a leaf of its own */
    /* The open partition. */
    bool open, prelude_done;
    buf prefix;
    deletion deletion;
    range_tombstone *ranges, *lasting; /* all, and those that count (settled.h); disjoint */
    uint32_t n_ranges, n_lasting, next_lasting;
    uint64_t counted; /* entries in the block */
    buf block;
    arena partition_room, room;
    buf row;
} digesting;

/* ---- hashing ---- */

static void block_begin(digesting *x)
{
    x->counted = 0;
    x->block.n = 0;
    buf_bytes(&x->block, buf_view(&x->prefix));
}

static void block_hash(digesting *x, uint64_t ret[2])
{
    hash_murmur3(buf_view(&x->block), ret);
}

static void block_add(digesting *x, enum key_part part, bytes name, bytes value)
{
    if (x->block.n >= BLOCK_BYTES) {
        uint64_t h[2];
        block_hash(x, h);
        x->block.n = 0;
        buf_be64(&x->block, h[0]);
        buf_be64(&x->block, h[1]);
    }
    x->counted++;
    buf_u8(&x->block, (uint8_t)part);
    buf_vbytes(&x->block, name);
    buf_vbytes(&x->block, value);
}

static void add_range(digesting *x, const range_tombstone *t)
{
    x->row.n = 0;
    buf_vbytes(&x->row, t->end);
    deletion_encode(t->deletion, &x->row);
    block_add(x, PART_RANGE, t->start, buf_view(&x->row));
}

/* Those that begin before a clustering; null: all. */
static void add_ranges(digesting *x, bytes before)
{
    while (x->next_lasting < x->n_lasting &&
           (!before.p || bytes_cmp(x->lasting[x->next_lasting].start, before) < 0))
        add_range(x, &x->lasting[x->next_lasting++]);
}

/* ---- a partition's deletion and range tombstones ---- */

static void partition_open(digesting *x, bytes prefix)
{
    x->prefix.n = 0;
    buf_bytes(&x->prefix, prefix);
    x->open = true;
    x->prelude_done = x->cut = false;
    x->deletion = DELETION_NONE;
    x->ranges = x->lasting = NULL;
    x->n_ranges = x->n_lasting = x->next_lasting = x->walked_inside = 0;
    block_begin(x);
}

static int take_range(digesting *x, bytes rest)
{
    if (entry_collect_range(rest, x->scan.value, &x->partition_room, &x->ranges, &x->n_ranges) < 0)
        return err_set(x->err, ERR_CORRUPT, "a stored range tombstone is malformed");
    return 0;
}

static int take_deletion(digesting *x)
{
    return deletion_decode(x->scan.value, &x->deletion) < 0
               ? err_set(x->err, ERR_CORRUPT, "a stored partition deletion is malformed")
               : 0;
}

/* What has outlived its gc_grace still deletes, but may be gone elsewhere, and with it what it had
 * hidden of older ones. */
static void sort_ranges(digesting *x)
{
    arena *a = &x->partition_room;
    x->ranges = ranges_normalize(x->ranges, x->n_ranges, x->deletion, a, &x->n_ranges);
    x->lasting = arena_array(a, range_tombstone, x->n_ranges);
    for (uint32_t i = 0; i < x->n_ranges; i++)
        if (deletion_lasts(x->ranges[i].deletion, &x->tree->time))
            x->lasting[x->n_lasting++] = x->ranges[i];
}

static void finish_prelude(digesting *x, bool count)
{
    if (x->prelude_done)
        return;
    x->prelude_done = true;
    if (x->n_ranges)
        sort_ranges(x);
    if (!count || !deletion_lasts(x->deletion, &x->tree->time))
        return;
    x->row.n = 0;
    deletion_encode(x->deletion, &x->row);
    block_add(x, PART_DELETION, BYTES_EMPTY, buf_view(&x->row));
}

/* ---- leaves ---- */

/* What the block has is of this leaf. The partition goes on behind `until`; null: it has ended. */
static void partition_close(digesting *x, bytes until)
{
    uint64_t h[2];
    finish_prelude(x, true);
    add_ranges(x, until);
    if (x->counted) {
        block_hash(x, h);
        x->leaf.digest[0] += h[0];
        x->leaf.digest[1] += h[1];
        x->leaf.entries += x->counted;
    }
    x->walked += x->walked_inside;
    x->walked_inside = 0;
    x->open = until.p != NULL;
    if (x->open)
        block_begin(x);
    else
        arena_reset(&x->partition_room);
}

static void leaf_push(digesting *x, bytes end)
{
    x->leaf.end = end.p ? arena_copy(x->arena, end) : end;
    x->tree->leaves[x->tree->n++] = x->leaf;
    x->leaf = (merkle_leaf){0};
    x->walked = 0;
}

static bool in_partition(const digesting *x, bytes key)
{
    return x->open && key.n > x->prefix.n && memcmp(key.p, x->prefix.p, x->prefix.n) == 0;
}

static bytes behind_part(const digesting *x, bytes key)
{
    return bytes_of(key.p + x->prefix.n + 1, key.n - x->prefix.n - 1);
}

/* Is it between the rows of the open partition? */
static bool parts_partition(const digesting *x, bytes end)
{
    return in_partition(x, end) && end.p[x->prefix.n] == PART_ROW;
}

/* Before the next entry. */
static void leaf_end(digesting *x, bytes end)
{
    if (x->open)
        partition_close(x, parts_partition(x, end) ? behind_part(x, end) : BYTES_NULL);
    leaf_push(x, end);
}

/* ---- leaves of about the same size ---- */

static bool has_all_leaves(const digesting *x)
{
    return !x->asked && x->tree->n + 3 > x->division->leaves; /* one step may make so many */
}

static bytes last_end(const digesting *x)
{
    return x->tree->n ? x->tree->leaves[x->tree->n - 1].end : x->tree->from;
}

/* The partition is large: it gets leaves of its own, the next of which begins behind this row. */
static void cut_partition(digesting *x, bytes key)
{
    if (!x->cut && bytes_cmp(last_end(x), buf_view(&x->prefix)) < 0)
        leaf_push(x, buf_view(&x->prefix));
    x->row.n = 0;
    buf_bytes(&x->row, key);
    buf_u8(&x->row, 0);
    bytes end = arena_copy(x->arena, buf_view(&x->row));
    leaf_end(x, end);
    x->cut = true;
}

static void divide_at_end(digesting *x)
{
    partition_close(x, BYTES_NULL);
    if (!x->cut && x->walked < x->division->leaf_entries)
        return;
    buf_u8(&x->prefix, 0xff); /* behind all that the partition may have */
    leaf_push(x, buf_view(&x->prefix));
}

/* A partition with leaves of its own shares none with what follows. */
static void divide_to_end(digesting *x)
{
    bytes to = x->division->to;
    if (x->open && !parts_partition(x, to))
        divide_at_end(x);
    if (!to.p || bytes_cmp(last_end(x), to) < 0)
        leaf_end(x, to);
}

/* ---- the walk ---- */

static int co_fn take_row(digesting *x, uint8_t part, bytes rest)
{
    deletion d = x->deletion;
    bytes left;
    if (part == PART_ROW && x->n_ranges)
        d = deletion_max(d, ranges_at(x->ranges, x->n_ranges, rest));
    int r = scan_load_value(&x->scan, x->err);
    if (r == 0)
        r = row_settle_encoded(x->scan.value, d, &x->tree->time, &(settle_room){&x->room, &x->row},
                               &left, x->err);
    if (r == 0 && left.p)
        block_add(x, part, rest, left);
    arena_reset(&x->room);
    return r;
}

static int co_fn take_entry(digesting *x)
{
    bytes key = x->scan.key;
    if (!in_partition(x, key)) {
        size_t n = key_partition_length(x->partitioner, key);
        if (n == 0 || n >= key.n)
            return err_set(x->err, ERR_CORRUPT, "a stored key is malformed");
        if (x->open)
            partition_close(x, BYTES_NULL);
        partition_open(x, bytes_of(key.p, n));
    }
    uint8_t part = key.p[x->prefix.n];
    bytes rest = behind_part(x, key);
    x->walked_inside++;
    if (part == PART_DELETION)
        return take_deletion(x);
    if (part == PART_RANGE)
        return take_range(x, rest);
    finish_prelude(x, true);
    if (part == PART_ROW)
        add_ranges(x, rest);
    return take_row(x, part, rest);
}

/* To where a leaf begins. Inside a partition, what deletes there must be known. */
static int co_fn go_to(digesting *x, bytes key)
{
    x->open = false;
    if (!merkle_is_inside(x->partitioner, key))
        return scan_seek(&x->scan, key, false, x->err);
    partition_open(x, bytes_of(key.p, key_partition_length(x->partitioner, key)));
    int r = scan_seek(&x->scan, buf_view(&x->prefix), false, x->err);
    while (r == 0 && x->scan.valid && in_partition(x, x->scan.key) &&
           x->scan.key.p[x->prefix.n] < PART_STATIC) {
        r = take_entry(x);
        if (r == 0)
            r = scan_next(&x->scan, x->err);
    }
    finish_prelude(x, false);
    bytes at = behind_part(x, key);
    while (x->next_lasting < x->n_lasting && bytes_cmp(x->lasting[x->next_lasting].start, at) < 0)
        x->next_lasting++;
    x->cut = true;
    x->walked_inside = 0;
    return r < 0 ? r : scan_seek(&x->scan, key, false, x->err);
}

/* The asker has less: it need not be known how much. */
static int co_fn pass_over(digesting *x)
{
    const merkle_leaf *wanted = &x->asked->leaves[x->tree->n];
    x->leaf.entries += x->counted;
    x->leaf.digest[0] = x->leaf.digest[1] = 0;
    x->open = false;
    arena_reset(&x->partition_room);
    leaf_push(x, wanted->end);
    return x->tree->n < x->asked->n ? go_to(x, wanted->end) : 0;
}

/* Not after the first entry: on a busy machine that takes tens of milliseconds, for each of a
 * repair's many small ranges, and the automatic repair pauses in proportion. */
static void give_way_after(const digesting *x, unsigned entry)
{
    if ((entry + 1) % GIVE_WAY_ENTRIES == 0)
        env_give_way(x->env, false);
}

static int co_fn digest_asked(digesting *x)
{
    const merkle_tree *asked = x->asked;
    int r = go_to(x, asked->from);
    for (unsigned i = 0; r == 0 && x->scan.valid && x->tree->n < asked->n; i++) {
        const merkle_leaf *wanted = &asked->leaves[x->tree->n];
        if (wanted->end.p && bytes_cmp(x->scan.key, wanted->end) >= 0) {
            leaf_end(x, wanted->end);
            continue;
        }
        r = take_entry(x);
        if (r == 0 && x->leaf.entries + x->counted > wanted->entries)
            r = pass_over(x);
        else if (r == 0)
            r = scan_next(&x->scan, x->err);
        give_way_after(x, i);
    }
    while (r == 0 && x->tree->n < asked->n)
        leaf_end(x, asked->leaves[x->tree->n].end);
    return r;
}

static int co_fn digest_divided(digesting *x)
{
    const digest_division *d = x->division;
    int r = go_to(x, x->tree->from);
    for (unsigned i = 0; r == 0 && x->scan.valid && !has_all_leaves(x); i++) {
        bytes key = x->scan.key;
        if (d->to.p && bytes_cmp(key, d->to) >= 0)
            break;
        if (x->open && !in_partition(x, key)) {
            divide_at_end(x);
            continue;
        }
        r = take_entry(x);
        if (r == 0 && x->walked_inside >= d->leaf_entries && key.p[x->prefix.n] == PART_ROW)
            cut_partition(x, key);
        if (r == 0)
            r = scan_next(&x->scan, x->err);
        give_way_after(x, i);
    }
    if (r == 0 && !has_all_leaves(x))
        divide_to_end(x);
    return r;
}

/* ---- doors ---- */

/* Of a partition that it begins in the middle of, also the head is needed. */
static bytes least_key(const digesting *x)
{
    bytes from = x->tree->from;
    bool inside = merkle_is_inside(x->partitioner, from);
    return inside ? bytes_of(from.p, key_partition_length(x->partitioner, from)) : from;
}

static void digesting_init(digesting *x, const table_version *v, bytes to)
{
    bytes from = least_key(x);
    arena_init(&x->partition_room, 4096);
    arena_init(&x->room, 4096);
    scan_init_background(&x->scan, x->partitioner, x->arena, SCAN_RANGES);
    x->scan.defers_values = true;
    for (unsigned i = 0; i < v->n_memtables; i++)
        scan_add_memtable(&x->scan, v->memtables[i]);
    for (unsigned i = 0; i < v->n_sstables; i++) {
        const sstable_stats *st = sstable_get_stats(v->sstables[i]);
        if (bytes_cmp(st->max_key, from) >= 0 && (!to.p || bytes_cmp(st->min_key, to) < 0))
            scan_add_sstable(&x->scan, v->sstables[i]);
    }
}

static void digesting_done(digesting *x)
{
    scan_done(&x->scan);
    arena_done(&x->partition_room);
    arena_done(&x->room);
    buf_done(&x->prefix);
    buf_done(&x->block);
    buf_done(&x->row);
}

typedef struct digest_job {
    digesting *x;
    int result;
} digest_job;

static void co_fn do_digest(void *arg)
{
    digest_job *j = arg;
    j->result = j->x->asked ? digest_asked(j->x) : digest_divided(j->x);
}

static int co_fn digest_table(storage *s, request *rq, digesting *x, bytes to)
{
    storage_table *t = table_get(s, &x->tree->table);
    TABLE_HOLD(t, rq->env);
    int r = unopened_check(s, t, rq->err);
    if (r < 0)
        return r;
    x->env = rq->env;
    x->arena = rq->arena;
    x->err = rq->err;
    x->partitioner = s->o.partitioner;
    digest_job j = {.x = x};
    table_version *v = table_version_ref(t);
    digesting_init(x, v, to);
    env_offload(rq->env, POOL_LONG, do_digest, &j);
    digesting_done(x);
    table_version_leave(s, v);
    return j.result;
}

int co_fn storage_divide(storage *s, request *rq, const digest_division *d, merkle_tree *t)
{
    digesting x = {.division = d, .tree = t};
    t->n = 0;
    t->leaves = arena_array(rq->arena, merkle_leaf, d->leaves);
    return digest_table(s, rq, &x, d->to);
}

int co_fn storage_digest(storage *s, request *rq, const merkle_tree *asked, merkle_tree *ret)
{
    digesting x = {.asked = asked, .tree = ret};
    *ret = *asked;
    ret->n = 0;
    ret->leaves = arena_array(rq->arena, merkle_leaf, asked->n);
    return asked->n ? digest_table(s, rq, &x, asked->leaves[asked->n - 1].end) : 0;
}
