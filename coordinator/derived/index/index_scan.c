#include "coordinator/derived/index/index_scan.h"

#include "coordinator/derived/index/index_rows.h"

enum {
    ENTRIES_MIN = 16,
    ENTRIES_MAX = 256, /* read at a time */
    SUFFIX_BYTES = 9,
    ENTRY_BYTES = 32,       /* what an entry counts for, besides its position and its row */
    CELL_BYTES = 16,        /* what a cell counts for, besides its path and value */
    RESULT_BYTES = 8 << 20, /* for a command without max_bytes */
    AHEAD_BYTES = 2 << 20,  /* memory for the rows that are read ahead */
};

typedef struct index_scan {
    index_query q;  /* its request has the arena of the current step */
    arena *lasting; /* the caller's arena: the result, and what outlives a step */
    arena ahead;    /* the base rows that were read last */
    const entry_source *source;
    index_search search;
    bool by_table; /* the entries cannot answer: every row is a candidate */
    /* The positions still to scan are [at, end). Null: no bound. */
    bytes at, end;
    read_result *out;
    /* The entries that were checked, and their size with their rows, matching or not. Rows that are
     * only read ahead do not count, nor does memory, so equal replicas end at the same row. */
    size_t checked, bytes;
    index_position seen; /* of the last entry read; null key: none */
    index_position last; /* of the last entry checked; null key: none */
    mutations stale;     /* deletions of this step's entries whose value was overwritten */
} index_scan;

/* ---- positions ---- */

static bytes position_in(index_scan *x, bytes key, int part, bytes rest)
{
    buf b = {0};
    key_encode_partition(x->q.cmd->partitioner, key, &b);
    buf_u8(&b, (uint8_t)part);
    buf_bytes(&b, rest);
    return buf_finish(&b, x->q.rq->arena);
}

/* A position after all entries of a row. They begin with the row's position, and the rest of each
 * is shorter than SUFFIX_BYTES. */
static bytes position_after(index_scan *x, bytes key, bytes clustering)
{
    static const uint8_t high[SUFFIX_BYTES] = {255, 255, 255, 255, 255, 255, 255, 255, 255};
    if (!clustering.p)
        return position_in(x, key, 0xff, BYTES_EMPTY);
    uint8_t *p = arena_alloc(x->q.rq->arena, clustering.n + SUFFIX_BYTES);
    memcpy(p, clustering.p, clustering.n);
    memcpy(p + clustering.n, high, SUFFIX_BYTES);
    return position_in(x, key, PART_ROW, bytes_of(p, clustering.n + SUFFIX_BYTES));
}

/* A position before all entries of a partition, including those that have only its key. */
static bytes position_before(index_scan *x, bytes key)
{
    bytes at = position_in(x, key, 0, BYTES_EMPTY);
    return bytes_of(at.p, at.n - 2); /* also without the key's last byte; it ends with 00 01 */
}

static bool names_rows(const index_scan *x)
{
    return index_names_rows(x->q.index);
}

static void scan_bounds(index_scan *x)
{
    const read_command *c = x->q.cmd;
    x->at = c->key.p ? position_before(x, c->key) : c->from;
    x->end = c->key.p ? position_in(x, c->key, 0xff, BYTES_EMPTY) : c->to;
    if (c->key.p && names_rows(x) && c->n_slices) {
        x->at = position_in(x, c->key, PART_ROW, c->slices[0].start);
        bytes end = c->slices[c->n_slices - 1].end;
        /* A one-row slice: its entries continue with a path's hash. */
        end.n -= end.n && !end.p[end.n - 1];
        x->end = position_after(x, c->key, end);
    }
    if (!c->resume_key.p)
        return;
    bytes from = !names_rows(x) && c->resume_clustering.p
                     ? position_before(x, c->resume_key)
                     : position_after(x, c->resume_key, c->resume_clustering);
    if (!x->at.p || bytes_cmp(from, x->at) > 0)
        x->at = from;
}

/* ---- the result ---- */

/* The size that the scan may still check. */
static size_t bytes_left(const index_scan *x)
{
    size_t most = x->q.cmd->max_bytes ? x->q.cmd->max_bytes : RESULT_BYTES;
    return most > x->bytes ? most - x->bytes : 0;
}

/* Size never ends a page before its first entry, because the next page resumes after the last entry
 * that was checked. */
static bool scan_is_full(const index_scan *x)
{
    return x->out->live_rows >= x->q.cmd->limit || (!bytes_left(x) && x->last.key.p);
}

/* The size of a row, which may be NULL. */
static size_t row_bytes(const row *r)
{
    size_t n = 0;
    for (uint32_t i = 0; r && i < r->n_cells; i++)
        n += CELL_BYTES + r->cells[i].path.n + r->cells[i].value.n;
    return r ? n + r->clustering.n : 0;
}

/* Copies a row and its values for the result. */
static row *keep_row(index_scan *x, const row *r)
{
    row *own = row_copy(r, x->lasting);
    own->clustering = arena_copy(x->lasting, r->clustering);
    for (uint32_t i = 0; i < own->n_cells; i++) {
        own->cells[i].path = arena_copy(x->lasting, r->cells[i].path);
        own->cells[i].value = arena_copy(x->lasting, r->cells[i].value);
    }
    return own;
}

/* Appends a copy of a row to a partition of the result. */
static void append_row(index_scan *x, partition *to, const row *r)
{
    to->rows = arena_grow(x->lasting, to->rows, to->n_rows, sizeof *to->rows);
    to->rows[to->n_rows++] = keep_row(x, r);
}

static uint32_t rows_before(const index_scan *x, bytes key)
{
    const read_command *c = x->q.cmd;
    return c->resume_key.p && bytes_eq(c->resume_key, key) ? c->resume_partition_rows : 0;
}

/* The result's partition with p's key: its last partition, or a new one. */
static partition *scan_partition(index_scan *x, const partition *p)
{
    read_result *out = x->out;
    if (out->n_partitions && bytes_eq(out->partitions[out->n_partitions - 1].key, p->key))
        return &out->partitions[out->n_partitions - 1];
    out->partitions =
        arena_grow(x->lasting, out->partitions, out->n_partitions, sizeof *out->partitions);
    partition *own = &out->partitions[out->n_partitions++];
    *own = (partition){.key = arena_copy(x->lasting, p->key),
                       .deletion = DELETION_NONE,
                       .static_row = p->static_row ? keep_row(x, p->static_row) : NULL};
    x->bytes += row_bytes(p->static_row);
    return own;
}

/* Rows are returned without partition and range tombstones. If replicas differ, the coordinator
 * reads the rows again in full (index_reconcile.c). As in Cassandra, only the tombstones of
 * matching rows count. */
static void take_row(index_scan *x, const partition *p, const row *r)
{
    const read_command *c = x->q.cmd;
    partition *own = scan_partition(x, p);
    if (!own->n_rows && p->static_row)
        x->out->tombstones += tombstones_of_row(&c->counting, p->static_row, c->now_s);
    x->out->tombstones += tombstones_of_row(&c->counting, r, c->now_s);
    append_row(x, own, r);
    x->out->live_rows++;
}

static bool partition_is_full(const index_scan *x, bytes key)
{
    const read_result *out = x->out;
    const partition *last = out->n_partitions ? &out->partitions[out->n_partitions - 1] : NULL;
    uint32_t here = last && bytes_eq(last->key, key) ? last->n_rows : 0;
    return rows_before(x, key) + here >= x->q.cmd->partition_limit;
}

/* ---- stale entries ---- */

/* Whether the cell or a tombstone is at least as new as the entry, so that the value cannot return
 * with that timestamp. A row that is merely absent proves nothing: it may still arrive. */
static bool is_overwritten(const index_scan *x, const partition *p, const index_row *entry)
{
    const row *r = p->n_rows ? p->rows[0] : NULL;
    const cell *c = r ? row_find(r, x->q.index->column->id) : NULL;
    deletion d = partition_deletion_at(p, entry->at.clustering);
    return deletion_covers(d, entry->timestamp) || (c && c->timestamp >= entry->timestamp);
}

static void note_stale(index_scan *x, const partition *p, const index_row *entry)
{
    arena *a = x->q.rq->arena;
    if (!x->source->partition_key || x->q.index->target != INDEX_VALUE ||
        x->q.index->column->kind != COLUMN_REGULAR || !is_overwritten(x, p, entry))
        return;
    mutation *m = mutations_add(&x->stale, a);
    row *gone = arena_new(a, row);
    *gone = (row){.clustering = position_in(x, p->key, PART_ROW, entry->at.clustering),
                  .live = LIVENESS_NONE,
                  .deletion = {entry->timestamp, (int32_t)x->q.cmd->now_s}};
    *m = (mutation){.table = x->q.index->id,
                    .key = x->source->partition_key(&x->q),
                    .deletion = DELETION_NONE,
                    .n_rows = 1,
                    .rows = gone};
}

/* Deletes the stale entries of this step. Errors are ignored, because a later scan finds the same
 * entries. */
static void co_fn drop_stale(index_scan *x)
{
    err_info ignored;
    request own = *x->q.rq;
    own.err = &ignored;
    if (x->stale.n)
        storage_apply(x->q.c->storage, &own, mutations_list(&x->stale, own.arena), x->stale.n,
                      WRITE_VOLATILE);
    x->stale = (mutations){0};
}

/* ---- base rows ---- */

static bool scan_matches(const index_scan *x, const partition *p, const row *r)
{
    return index_search_matches(x->q.table, x->q.index, &x->search, p->key, r, x->q.cmd->now_s,
                                x->q.rq->arena);
}

/* Takes the row that an entry names if it still matches. */
static void take_named_row(index_scan *x, const index_row *row)
{
    const read_result *found = row->found;
    const partition *p = found->n_partitions ? &found->partitions[0] : NULL;
    x->out->sstables += found->sstables;
    if (!p)
        return;
    x->bytes += p->n_rows ? row_bytes(p->rows[0]) : 0;
    if (p->n_rows && row_is_live(p->rows[0], x->q.cmd->now_s) && scan_matches(x, p, p->rows[0]))
        take_row(x, p, p->rows[0]);
    else
        note_stale(x, p, row);
}

/* Frees the base rows that were read before, and returns the request for reading the next ones. */
static request begin_base_read(index_scan *x)
{
    request own = *x->q.rq;
    arena_done(&x->ahead);
    own.arena = &x->ahead;
    return own;
}

static bool key_matches(const index_scan *x, const partition *p)
{
    const row any = {.live = {0, NO_TTL, NO_DELETION_TIME}, .deletion = DELETION_NONE};
    return scan_matches(x, p, &any);
}

/* The value applies to the whole partition, if that is live. A static value is returned even
 * without rows, because the replicas that have the rows may have missed it. */
static int co_fn take_named_partition(index_scan *x, bytes key)
{
    read_command own = index_base_command(x->q.cmd);
    read_result *found;
    own.key = key;
    own.limit -= x->out->live_rows;
    if (!own.resume_key.p || !bytes_eq(own.resume_key, key)) {
        own.resume_key = own.resume_clustering = BYTES_NULL;
        own.resume_partition_rows = 0;
    }
    own.with_static |= x->q.index->column->kind == COLUMN_STATIC;
    request rq = begin_base_read(x);
    int r = storage_read(x->q.c->storage, &rq, &own, &found);
    if (r < 0 || !found->n_partitions)
        return r;
    const partition *p = &found->partitions[0];
    for (uint32_t i = 0; i < p->n_rows; i++)
        x->bytes += row_bytes(p->rows[i]);
    if (x->q.index->column->kind == COLUMN_STATIC
            ? !scan_matches(x, p, p->static_row)
            : (!found->live_rows && !found->more) || !key_matches(x, p))
        return 0;
    partition *to = scan_partition(x, p);
    for (uint32_t i = 0; i < p->n_rows; i++)
        append_row(x, to, p->rows[i]);
    x->out->live_rows += found->live_rows;
    x->out->tombstones += found->tombstones;
    x->out->sstables += found->sstables;
    x->out->more = found->more;
    x->out->partition_finished = found->partition_finished;
    return 0;
}

/* ---- entries ---- */

static int co_fn read_entries(index_scan *x, index_entries *ret)
{
    uint32_t left = x->q.cmd->limit - x->out->live_rows;
    left = left > ENTRIES_MIN ? left : ENTRIES_MIN; /* some entries will be stale */
    entry_range range = {&x->search, {x->at, x->end}, left < ENTRIES_MAX ? left : ENTRIES_MAX};
    *ret = (index_entries){0};
    if (x->end.p && bytes_cmp(x->at.p ? x->at : BYTES_EMPTY, x->end) >= 0)
        return 0;
    return x->source->read(&x->q, &range, ret);
}

/* Lists the rows that a page of entries names, without duplicates and rows outside the slices. */
static int choose_rows(index_scan *x, const index_entries *found, index_rows *ret)
{
    *ret = (index_rows){.p = arena_array(x->q.rq->arena, index_row, found->n)};
    for (uint32_t i = 0; i < found->n; i++) {
        index_row *row = &ret->p[ret->n];
        if (x->at.p && bytes_cmp(found->p[i].position, x->at) < 0)
            continue;
        if (!index_position_decode(x->q.index, x->q.cmd->partitioner, found->p[i].position,
                                   x->q.rq->arena, &row->at))
            return err_set(x->q.rq->err, ERR_CORRUPT, "an entry of index %s is malformed",
                           x->q.index->name);
        row->timestamp = found->p[i].timestamp;
        x->at = position_after(x, row->at.key, row->at.clustering);
        x->seen = row->at;
        ret->n += !names_rows(x) || read_command_selects(x->q.cmd, row->at.clustering);
    }
    x->bytes += (size_t)(found->n - ret->n) * ENTRY_BYTES;
    return 0;
}

/* How many more rows the result is likely to take. The first row is read alone, because the size of
 * rows is not yet known. */
static size_t rows_wanted(const index_scan *x)
{
    const read_command *c = x->q.cmd;
    if (!x->checked || c->partition_limit < UINT32_MAX)
        return 1;
    size_t by_count = c->limit - x->out->live_rows;
    size_t by_size = bytes_left(x) / (x->bytes / x->checked) + 1;
    return by_count < by_size ? by_count : by_size;
}

/* Reads row i and those after it that the result is likely to take. */
static int co_fn read_ahead(index_scan *x, index_rows *rows, uint32_t i)
{
    size_t end = i + rows_wanted(x);
    index_rows some = {.n = end < rows->n ? (uint32_t)end : rows->n, .read = i, .p = rows->p};
    request rq = begin_base_read(x);
    int r = index_read_rows(x->q.c, &rq, x->q.cmd, &some, AHEAD_BYTES);
    rows->read = some.read;
    return r;
}

/* Checks entry i, and adds what it names to the result. */
static int co_fn take_named(index_scan *x, index_rows *rows, uint32_t i)
{
    const index_row *row = &rows->p[i];
    x->last = row->at;
    x->bytes += ENTRY_BYTES + row->at.key.n;
    if (!names_rows(x))
        return take_named_partition(x, row->at.key);
    if (partition_is_full(x, row->at.key)) {
        bytes after = position_after(x, row->at.key, BYTES_NULL);
        x->at = bytes_cmp(after, x->at) > 0 ? after : x->at;
        return 0;
    }
    int r = i < rows->read ? 0 : read_ahead(x, rows, i);
    if (r == 0)
        take_named_row(x, row);
    x->checked++;
    return r;
}

static int co_fn next_candidates(index_scan *x, index_rows *ret, bool *ret_more)
{
    index_entries found;
    if (x->by_table) {
        int r = index_list_rows(&x->q, x->seen, ret, ret_more);
        if (ret->n)
            x->seen = ret->p[ret->n - 1].at;
        return r;
    }
    int r = read_entries(x, &found);
    *ret_more = found.more;
    return r < 0 ? r : choose_rows(x, &found, ret);
}

/* Copies a position out of the arena of a step. */
static index_position keep_position(index_scan *x, index_position at)
{
    return (index_position){arena_copy(x->lasting, at.key), arena_copy(x->lasting, at.clustering)};
}

/* Frees the entries of a step, and keeps the positions from which the scan continues. */
static void co_fn end_step(index_scan *x)
{
    drop_stale(x);
    x->at = arena_copy(x->lasting, x->at);
    x->seen = keep_position(x, x->seen);
    x->last = keep_position(x, x->last);
    arena_reset(x->q.rq->arena);
}

/* Processes one page of entries. Sets *ret_finished if it was the last. */
static int co_fn scan_step(index_scan *x, bool *ret_finished)
{
    index_rows rows = {0};
    uint32_t i = 0;
    bool more;
    int r = next_candidates(x, &rows, &more);
    for (; i < rows.n && r == 0 && !x->out->more && !scan_is_full(x); i++)
        r = take_named(x, &rows, i);
    if (i == rows.n)
        x->last = x->seen;
    *ret_finished = r == 0 && !more && i == rows.n;
    end_step(x);
    return r;
}

/* The next page resumes after the result's last row. So the result must end with the last row that
 * was checked, as an empty row if it did not match. */
static void end_early(index_scan *x)
{
    const partition p = {.key = x->last.key};
    partition *own = scan_partition(x, &p);
    x->out->more = true;
    x->out->partition_finished = !names_rows(x);
    if (!names_rows(x) ||
        (own->n_rows && bytes_eq(own->rows[own->n_rows - 1]->clustering, x->last.clustering)))
        return;
    const row end = {x->last.clustering, LIVENESS_NONE, DELETION_NONE};
    append_row(x, own, &end);
}

/* Takes steps until the entries end or the result is full. */
static int co_fn scan_all(index_scan *x)
{
    bool finished = false;
    int r = 0;
    x->search = index_search_of(x->q.index, &x->q.cmd->index, x->lasting);
    x->by_table = x->source->can_answer && !x->source->can_answer(&x->q, &x->search);
    scan_bounds(x);
    x->end = arena_copy(x->lasting, x->end);
    while (r == 0 && !finished && !x->out->more) {
        if (scan_is_full(x)) {
            end_early(x);
            break;
        }
        r = scan_step(x, &finished);
        if (!finished)
            env_yield(x->q.rq->env);
    }
    return r;
}

int co_fn index_scan_run(const index_query *q, const entry_source *source, read_result **ret)
{
    arena step;
    request own = *q->rq;
    index_scan x = {.q = *q, .lasting = q->rq->arena, .source = source};
    arena_init(&step, 4 << 10);
    arena_init(&x.ahead, 4 << 10);
    own.arena = &step;
    x.q.rq = &own;
    x.out = *ret = arena_new(x.lasting, read_result);
    int r = q->cmd->limit ? scan_all(&x) : 0;
    arena_done(&x.ahead);
    arena_done(&step);
    return r;
}
