/* read.c: answers a read command out of one table's version.
 *
 * Rows are given as they are stored, less what the partition's deletion and range tombstones cover;
 * tombstones stay for the merge with other replicas. SSTables that cannot have anything of what is
 * asked for are left out (read_files.c), and those with nothing but what the partition's deletion
 * covers.
 *
 * A read sees a mutation whole or not at all. If a write arrives in the middle of a partition, that
 * partition is read again, at last from a copy of the memtable rows that the read needs.
 *
 * A single row by its full key asks the memtables and SSTables one by one, without a scan.
 */
#include "runtime/trace.h"
#include <sys/param.h>

#include "storage/files/unopened.h"
#include "storage/read/caches.h"
#include "storage/read/read_internal.h"

/* After so many reads into which writes came, memtable rows are copied: at first so many, and more
 * if the read gets to their end. Writers of the memtable's stripe wait during a copy. */
enum { TRIES_MAX = 3, COPIED_FIRST = 1024, COPIED_GROWTH = 4 };
enum { MANY_DEAD_ROWS = 1000, MANY_CELLS_BYTES = 8 * MANY_DEAD_ROWS };

/* ---- small things ---- */

bytes read_key(reading *r, bytes prefix, int part, bytes rest)
{
    uint8_t *p = arena_alloc(r->arena, prefix.n + 1 + rest.n);
    *put_bytes(p, prefix) = (uint8_t)part;
    put_bytes(p + prefix.n + 1, rest);
    return bytes_of(p, prefix.n + 1 + rest.n);
}

/* The least key behind all of a partition. */
static bytes read_key_behind(reading *r, bytes prefix)
{
    return read_key(r, prefix, 0xff, BYTES_EMPTY);
}

/* ---- what a partition holds ---- */

int read_corrupt_entry(reading *r, const char *what)
{
    return err_set(r->err, ERR_CORRUPT, "a stored %s of table directory %s is malformed", what,
                   r->table->directory ? r->table->directory : "(in memory)");
}

int read_met_tombstones(reading *r, uint32_t n)
{
    uint32_t max = r->command->max_tombstones;
    r->result->tombstones += n;
    if (!max || r->result->tombstones < max)
        return 0;
    return err_set(r->err, ERR_READ_FAILURE,
                   "too many tombstones (see "
                   "tombstone_failure_threshold)");
}

int read_take_deletion(reading *r, partition *p, bytes value)
{
    deletion d;
    if (deletion_decode(value, &d) < 0)
        return read_corrupt_entry(r, "partition deletion");
    p->deletion = deletion_max(p->deletion, d);
    r->bytes += sizeof *p + p->key.n;
    return 0;
}

/* Counts a row's tombstones, and flags the table if the row has very many cells. Such a collection
 * is probably a queue, whose dead cells only a flush removes. */
static int count_row(reading *r, const row *x, bytes value)
{
    if (value.n > MANY_CELLS_BYTES && row_count_items(value) > MANY_DEAD_ROWS)
        r->table->has_dead_rows = true;
    return read_met_tombstones(r, tombstones_of_row(&r->command->counting, x, r->command->now_s));
}

static uint8_t *move_bytes(bytes *b, uint8_t *to)
{
    const bytes from = *b;
    b->p = from.p ? to : NULL;
    return put_bytes(to, from);
}

/* Copies the paths and values of a row into one piece of the arena. */
static void copy_cells(row *x, arena *a)
{
    size_t n = 0;
    for (const cell *c = x->cells; c < x->cells + x->n_cells; c++)
        n += c->path.n + c->value.n;
    uint8_t *to = arena_alloc(a, n);
    for (cell *c = x->cells; c < x->cells + x->n_cells; c++)
        to = move_bytes(&c->value, move_bytes(&c->path, to));
}

/* Decodes a copy of the row, with only `columns` unless that is NULL. It omits the large values
 * that a file of format 4 would omit, and subtracts them from *size. So a page ends at the same row
 * on each replica, whether its rows are in memtables or in files. */
static inline int copy_row(reading *r, bytes value, const column_filter *columns, row *ret,
                           size_t *size)
{
    const bool may_omit = value.n >= LARGE_VALUE_BYTES && r->values.valued;
    if (!columns && !may_omit)
        return row_decode(arena_copy(r->arena, value), r->arena, ret, r->err);
    int result = columns
                     ? row_decode_columns(value, columns, r->command->now_s, r->arena, ret, r->err)
                     : row_decode(value, r->arena, ret, r->err);
    if (result < 0)
        return result;
    if (may_omit)
        *size -= row_omit_values(ret, &r->values);
    copy_cells(ret, r->arena);
    return 0;
}

int read_take_static(reading *r, partition *p, bytes value)
{
    if (!read_wants_static(r))
        return 0;
    if (read_reserve(r, value.n) < 0)
        return ERR_NEEDS_MEMORY;
    row *x = arena_alloc(r->arena, sizeof *x);
    size_t size = value.n;
    int result =
        copy_row(r, value, deletion_is_none(p->deletion) ? r->command->columns : NULL, x, &size);
    if (result < 0)
        return result;
    x->clustering = BYTES_NULL;
    if (!deletion_is_none(p->deletion))
        row_apply_outer_deletion(x, p->deletion, r->arena);
    if (row_is_empty(x))
        return 0;
    p->static_row = x;
    r->bytes += size;
    return count_row(r, x, value);
}

/* Appends a row (clustering and value are copied) unless deletion d leaves nothing of it. */
int read_take_row(reading *r, partition *p, bytes clustering, bytes value, deletion d)
{
    if (read_reserve(r, value.n) < 0)
        return ERR_NEEDS_MEMORY;
    if (r->passing_covered && row_is_covered(value, d))
        return 0;
    row *x = arena_alloc(r->arena, sizeof *x);
    size_t size = value.n;
    int result = copy_row(r, value, deletion_is_none(d) ? r->command->columns : NULL, x, &size);
    if (result < 0)
        return result;
    x->clustering = arena_copy(r->arena, clustering);
    if (!deletion_is_none(d))
        row_apply_outer_deletion(x, d, r->arena);
    r->passing_covered = row_is_empty(x);
    if (r->passing_covered)
        return 0;
    p->rows = arena_grow(r->arena, p->rows, p->n_rows, sizeof *p->rows);
    p->rows[p->n_rows++] = x;
    r->bytes += clustering.n + size + SCAN_ROW_OVERHEAD_BYTES;
    if (row_is_live(x, r->command->now_s)) {
        r->partition_live++;
        r->result->live_rows++;
    }
    return count_row(r, x, value);
}

/* ---- whole reads ---- */

static void begin_scan(reading *r)
{
    scan_init(&r->scan, r->command->partitioner, r->arena);
    r->scan.weight = read_weight(r);
    r->scan.values = read_value_filter(r);
    r->scan.defers_values = true;
    r->scan.reader = (scan_reader){read_demand, r};
    r->scan.spares_caches = !r->command->key.p && caches_is_long_scan(r);
}

/* Sets the table's has_dead_rows, which makes it flush sooner, if the read has passed many dead
 * rows. A live row takes up to two steps, one of them for its partition. */
static void note_dead_rows(const reading *r)
{
    if (r->steps > 2 * (uint64_t)r->result->live_rows + MANY_DEAD_ROWS && !r->table->has_dead_rows)
        r->table->has_dead_rows = true;
}

static bool finished_before(const read_command *c)
{
    return c->resume_key.p && !c->resume_clustering.p;
}

static void add_sources_of_one(reading *r, bytes prefix)
{
    table_version *v = r->version;
    for (unsigned i = 0; i < v->n_memtables; i++)
        scan_add_memtable(&r->scan, v->memtables[i]);
    if (r->head)
        scan_add_head(&r->scan, r->head);
    else
        read_places(r, prefix);
    for (unsigned i = 0; i < v->n_sstables && !r->head; i++)
        if (read_file_is_candidate(r, i, prefix))
            scan_add_sstable(&r->scan, v->sstables[i])->number = i;
}

/* Seeks the partition in the files that may have its deletion, or its static row if the read wants
 * that. Clustering statistics cannot rule these out. */
static int seek_partition(reading *r, bytes prefix)
{
    uint8_t statics = read_wants_static(r) ? SSTABLE_HAS_STATICS : 0;
    return scan_seek_partition(&r->scan, prefix, SSTABLE_HAS_DELETIONS | statics, r->err);
}

static int scan_one(reading *r, bytes prefix)
{
    const scan *s = &r->scan;
    add_sources_of_one(r, prefix);
    if (s->n == 0)
        return 0;
    int result = seek_partition(r, prefix);
    if (result < 0 || !(s->n_waiting || (s->valid && read_is_inside(s->key, prefix))))
        return result;
    return read_partition(r, arena_copy(r->arena, r->command->key), prefix);
}

static void note_filters(reading *r)
{
    const scan *s = &r->scan;
    tally_add(&r->counters->false_positives, s->false_positives);
    for (unsigned i = 0; r->places && i < s->n; i++)
        if (s->sources[i].ruled_out)
            places_rule_out(r->places, s->sources[i].number);
}

/* The head fell short: all that was taken is forgotten, and the files are asked. */
static int read_behind_head(reading *r, bytes prefix)
{
    scan_done(&r->scan);
    counters_add_examined(r->counters, r->scan.entries, r->scan.bytes);
    begin_scan(r);
    head_unref(r->head);
    r->head = NULL;
    r->result = arena_new(r->arena, read_result);
    r->bytes = 0;
    return scan_one(r, prefix);
}

static int read_one(reading *r)
{
    if (finished_before(r->command))
        return 0;
    read_head(r, r->prefix);
    int result = scan_one(r, r->prefix);
    if (result == ERR_EOF)
        result = read_behind_head(r, r->prefix);
    note_filters(r);
    return result;
}

static void add_files_of_range(reading *r, bytes from, bytes to)
{
    table_version *v = r->version;
    for (unsigned i = 0; i < v->n_sstables; i++)
        if (read_file_has_range(r, i, from, to))
            scan_add_sstable(&r->scan, v->sstables[i]);
}

static int read_unchanged(reading *r);

/* Returns the moments of each; NULL for an empty one, which stays out of the scan. */
static const uint32_t **add_memtables(reading *r)
{
    const table_version *v = r->version;
    const uint32_t **all = arena_array(r->arena, const uint32_t *, v->n_memtables);
    for (unsigned i = 0; i < v->n_memtables; i++) {
        if (memtable_is_empty(v->memtables[i]))
            continue;
        all[i] = memtable_moments(v->memtables[i], r->arena);
        scan_add_memtable(&r->scan, v->memtables[i]);
    }
    return all;
}

static bool was_written(const reading *r, const uint32_t **moments, bytes prefix)
{
    bool written = false;
    for (unsigned i = 0; i < r->version->n_memtables; i++)
        written |= moments[i] && memtable_moved_on(r->version->memtables[i], moments[i], prefix);
    return written;
}

/* Appends a partition of a range by a read of its own. */
static int read_by_key(reading *r, bytes key, bytes prefix)
{
    read_result *out = r->result;
    read_command own = *r->command;
    own.key = key;
    own.limit -= out->live_rows;
    if (own.resume_key.p && !bytes_eq(own.resume_key, key))
        own.resume_key = own.resume_clustering = BYTES_NULL;
    reading one = {r->storage,  r->table,    table_version_slice(r->version, prefix),
                   r->counters, &own,        r->arena,
                   r->err,      r->deadline, prefix};
    one.skips_unreadable = r->skips_unreadable;
    one.values = r->values;
    int result = read_unchanged(&one);
    r->values = one.values;
    if (result < 0)
        return result;
    if (one.result->n_partitions)
        read_push_partition(r, one.result->partitions);
    out->live_rows += one.result->live_rows;
    out->more = one.result->more;
    out->partition_finished = !out->more;
    return read_met_tombstones(r, one.result->tombstones);
}

static int read_isolated(reading *r, const uint32_t **moments, bytes prefix)
{
    bytes key = key_decode_partition(r->command->partitioner, prefix, r->arena);
    read_result before = *r->result;
    int result = read_partition(r, key, prefix);
    if (result < 0 || !was_written(r, moments, prefix))
        return result;
    *r->result = before;
    return read_by_key(r, key, prefix);
}

/* Where a range read begins or resumes. */
static bytes start_of_range(reading *r)
{
    const read_command *c = r->command;
    bytes from = c->from.p ? c->from : BYTES_EMPTY;
    if (!c->resume_key.p)
        return from;
    bytes prefix = key_partition_prefix(c->partitioner, c->resume_key, r->arena);
    bytes at = c->resume_clustering.p ? prefix : read_key_behind(r, prefix);
    return bytes_cmp(at, from) > 0 ? at : from;
}

/* Reads the partition at the scan, and moves on to the next. */
static int read_next_partition(reading *r, const uint32_t **moments)
{
    size_t n = key_partition_length(r->command->partitioner, r->scan.key);
    if (n == 0 || n >= r->scan.key.n)
        return read_corrupt_entry(r, "key");
    bytes prefix = arena_copy(r->arena, bytes_of(r->scan.key.p, n));
    int result = read_isolated(r, moments, prefix);
    if (result == 0)
        result = read_checkpoint(r);
    if (result < 0 || r->result->more)
        return result;
    bool is_inside = r->scan.backward || (r->scan.valid && read_is_inside(r->scan.key, prefix));
    return is_inside ? scan_seek(&r->scan, read_key_behind(r, prefix), false, r->err) : 0;
}

/* Whether the range begins inside a partition that the previous page has partly read. */
static bool resumes_in_partition(reading *r, bytes from)
{
    const read_command *c = r->command;
    uint32_t range = 0;
    return c->resume_clustering.p &&
           bytes_eq(from, key_partition_prefix(c->partitioner, c->resume_key, r->arena)) &&
           (!c->to.p || bytes_cmp(from, c->to) < 0) && !read_command_skip(c, from, &range).p;
}

/* Reads the rest of the partition in which the previous page ended, like a single-partition read.
 * The files that earlier pages have finished, or that this page does not reach, stay closed. */
static int read_resumed_partition(reading *r, const uint32_t **moments, bytes prefix)
{
    scan *s = &r->scan;
    for (unsigned i = 0; i < s->n; i++)
        s->sources[i].left_out = s->sources[i].table && !read_in_span(s->sources[i].table, prefix);
    int result = seek_partition(r, prefix);
    if (result == 0)
        result = read_isolated(r, moments, prefix);
    scan_leave_partition(s);
    if (result < 0 || r->result->more)
        return result;
    return scan_seek(s, read_key_behind(r, prefix), false, r->err);
}

static void expect_range(reading *r, uint32_t range)
{
    const read_command *c = r->command;
    scan_expect_end(&r->scan, c->only ? c->only->p[range].to : c->to);
}

/* Each of the command's ranges has the tombstone thresholds to itself. */
static int read_partitions(reading *r)
{
    const read_command *c = r->command;
    bytes from = start_of_range(r);
    uint32_t range = 0, tombstones = 0;
    const uint32_t **moments = add_memtables(r);
    add_files_of_range(r, from, c->to);
    read_command_skip(c, from, &range);
    expect_range(r, range);
    int result = resumes_in_partition(r, from) ? read_resumed_partition(r, moments, from)
                                               : scan_seek(&r->scan, from, false, r->err);
    while (result == 0 && !r->result->more && r->scan.valid &&
           (!c->to.p || bytes_cmp(r->scan.key, c->to) < 0)) {
        uint32_t before = range;
        bytes next = read_command_skip(c, r->scan.key, &range);
        if (range != before) {
            tombstones = MAX(tombstones, r->result->tombstones);
            r->result->tombstones = 0;
            expect_range(r, range);
        }
        if (next.p)
            result = scan_seek(&r->scan, next, false, r->err);
        else if (read_page_is_full(r))
            r->result->more = true;
        else
            result = read_next_partition(r, moments);
    }
    r->result->tombstones = MAX(tombstones, r->result->tombstones);
    return result;
}

static int read_once(reading *r)
{
    const read_command *c = r->command;
    int result = 0;
    r->result = arena_new(r->arena, read_result);
    if (read_is_single_row(c)) {
        result = read_single_row(r);
    } else if (c->limit > 0) {
        if (c->key.p && r->version->n_sstables < PLACES_FILES_MIN)
            read_prefetch_files(r, r->prefix); /* with many files, the read may need only a few */
        begin_scan(r);
        result = c->key.p ? read_one(r) : read_partitions(r);
        scan_done(&r->scan);
        r->files += r->scan.files;
        note_dead_rows(r);
        counters_add_examined(r->counters, r->scan.entries, r->scan.bytes);
    }
    head_unref(r->head);
    places_unref(r->places);
    return result;
}

/* The same before and after a read of one partition: no write of it was seen by half. */
static uint64_t moment_of(const reading *r)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < r->version->n_memtables && r->prefix.p; i++)
        sum += memtable_moment(r->version->memtables[i], r->prefix);
    return sum;
}

/* As it was before read_once. */
static void begin_anew(reading *r)
{
    r->places = NULL;
    r->head = NULL;
    r->files = 0;
    r->bytes = 0;
}

static bytes row_key(reading *r, bytes clustering)
{
    return read_key(r, BYTES_EMPTY, PART_ROW, clustering);
}

/* From the first slice, or the row to resume from, to the last slice. */
static memtable_window window_of(reading *r, size_t rows_max)
{
    const read_command *c = r->command;
    bytes end = c->n_slices ? c->slices[c->n_slices - 1].end : BYTES_NULL;
    memtable_window w = {row_key(r, c->n_slices ? c->slices[0].start : BYTES_EMPTY),
                         end.p ? row_key(r, end)
                               : read_key(r, BYTES_EMPTY, PART_ROW + 1, BYTES_EMPTY),
                         c->reversed, rows_max};
    if (!c->resume_clustering.p || !bytes_eq(c->resume_key, c->key))
        return w;
    bytes at = row_key(r, c->resume_clustering);
    if (c->reversed && bytes_cmp(at, w.to) < 0)
        w.to = at;
    if (!c->reversed && bytes_cmp(at, w.from) > 0)
        w.from = at;
    return w;
}

/* Has a limit stopped the read before the end of the window? */
static bool stopped_inside(reading *r, const memtable_window *w)
{
    const partition *p = r->result->partitions;
    if (!r->result->n_partitions || !(r->result->more || read_partition_is_full(r, p)))
        return false;
    if (!p->n_rows)
        return true;
    bytes last = row_key(r, p->rows[p->n_rows - 1]->clustering);
    return bytes_cmp(last, w->from) >= 0 && bytes_cmp(last, w->to) < 0;
}

/* False: the read needs more rows than that. Memtables are copied newest first, so that a write
 * which preceded one in the copy is there, too. */
static bool read_copy(reading *r, size_t rows_max, int *ret_result)
{
    table_version *all = r->version;
    table_version version = table_version_borrow(all);
    const memtable_window asked = window_of(r, rows_max);
    memtable_window w = asked;
    version.memtables = arena_array(r->arena, memtable *, version.n_memtables);
    for (unsigned i = 0; i < version.n_memtables; i++)
        version.memtables[i] = memtable_copy_window(all->memtables[i], r->prefix, &w);
    r->version = &version;
    *ret_result = read_once(r);
    for (unsigned i = 0; i < version.n_memtables; i++)
        memtable_unref(version.memtables[i]);
    r->version = all;
    bool whole = w.from.p == asked.from.p && w.to.p == asked.to.p;
    return *ret_result < 0 || whole || stopped_inside(r, &w);
}

__attribute__((cold)) static int read_contended(reading *r)
{
    int result;
    for (size_t rows = COPIED_FIRST; !read_copy(r, rows, &result); rows *= COPIED_GROWTH)
        begin_anew(r);
    return result;
}

static int read_unchanged(reading *r)
{
    for (int tries = 0;; tries++) {
        uint64_t moment = moment_of(r);
        int result = tries < TRIES_MAX ? read_once(r) : read_contended(r);
        if (result < 0 || tries == TRIES_MAX || moment_of(r) == moment) {
            estimated_histogram_add(&r->counters->read_files, r->files);
            tally_add(&r->counters->files_read, r->files);
            return result;
        }
        begin_anew(r);
    }
}

/* Runs a read command on the table's memtables and SSTables. Every read first tries all files,
 * because an I/O error may be transient. With best_effort, a read that meets one is repeated
 * without the unreadable files. */
int read_table(storage *s, storage_table *t, const request *rq, const read_command *c,
               read_result **ret)
{
    must_be(t, TABLE_MAGIC);
    int result = unopened_check(s, t, rq->err);
    if (result < 0)
        return result;
    reading r;
    memset(&r, 0, offsetof(reading, scan)); /* which most reads have no use for */
    r.storage = s;
    r.table = t;
    table_version *whole = table_begin_read(t, rq->env->worker);
    r.version = whole;
    r.counters = table_counters_of(t, rq->env->worker);
    r.command = c;
    r.values.valued = c->valued;
    r.arena = rq->arena;
    r.err = rq->err;
    r.deadline = rq->is_replica_read ? rq->deadline : NO_DEADLINE;
    if (c->key.p) {
        r.prefix = key_partition_prefix(c->partitioner, c->key, r.arena);
        r.version = table_version_slice(whole, r.prefix);
    }
    TRACE(rq, "Merging data from memtables and %u sstables", r.version->n_sstables);
    result = read_unchanged(&r);
    for (unsigned i = 0;
         result == ERR_IO && s->o.disk_failure == POLICY_BEST_EFFORT && i < r.version->n_sstables;
         i++) {
        begin_anew(&r);
        r.skips_unreadable = true;
        result = read_unchanged(&r);
    }
    if (result == 0) {
        r.result->sstables = r.files;
        r.result->lacks_values = r.values.has_omitted;
        *ret = r.result;
    }
    TRACE(rq, "Read %u live and %u tombstoned cells from %u memtables and %u sstables",
          r.result->live_rows, r.result->tombstones, r.version->n_memtables, r.files);
    table_end_read(s, t, rq->env->worker, whole);
    return result;
}
