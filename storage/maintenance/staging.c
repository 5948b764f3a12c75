#include "storage/maintenance/staging.h"

#include <inttypes.h>

#include "base/vec.h"
#include "storage/flush/density.h"
#include "storage/format/entry.h"
#include "storage/maintenance/verify.h"
#include "storage/memtable/memtable.h"
#include "storage/snapshot/snapshot.h"
#include "storage/table/table.h"

enum {
    STEPS_MAX = 16, /* a cursor steps this often toward a key before it seeks */
    DESCRIPTORS_MAX = 128,
};

/* The first range that ends after the key; n_ranges: there is none. */
static unsigned range_at(const staging *s, bytes key)
{
    unsigned low = 0, high = s->n_ranges;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        if (s->ranges[middle].to.p && bytes_cmp(s->ranges[middle].to, key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool staging_wants(const staging *s, bytes key)
{
    unsigned i = range_at(s, key);
    return i < s->n_ranges && bytes_cmp(s->ranges[i].from, key) <= 0;
}

/* Returns 1 if all keys of the SSTable lie in s->ranges, and otherwise 0. It seeks to the end of
 * each range, and checks that the next key lies in another range. */
int co_fn staging_wants_all(const staging *s, sstable *t, err_info *err)
{
    sstable_iter *it = sstable_iter_new(t);
    int r = sstable_iter_seek(it, BYTES_EMPTY, false, err);
    bool has_more = r == 0 && sstable_iter_valid(it);
    for (unsigned next = 0; has_more && staging_wants(s, sstable_iter_key(it));) {
        unsigned i = range_at(s, sstable_iter_key(it));
        if (i < next)
            break; /* the keys do not ascend */
        next = i + 1;
        r = s->ranges[i].to.p ? sstable_iter_seek(it, s->ranges[i].to, false, err) : 0;
        has_more = r == 0 && s->ranges[i].to.p && sstable_iter_valid(it);
    }
    sstable_iter_free(it);
    return r < 0 ? r : !has_more;
}

/* Returns the length of the key's partition prefix, or an error for a bad key or a stop. */
static int check_key(const staging *s, bytes key, err_info *err)
{
    size_t partition_size = key_partition_length(s->partitioner, key);
    if (atomic_load_explicit(s->stop, memory_order_relaxed))
        return err_set(err, ERR_CANCELLED, "it was stopped");
    if (!partition_size || partition_size >= key.n)
        return err_set(err, ERR_CORRUPT, "an SSTable has a malformed key");
    return (int)partition_size;
}

static int add_entry(const staging *s, sstable_writer *w, bytes key, bytes value, err_info *err)
{
    int r = check_key(s, key, err);
    return r < 0 ? r : sstable_writer_add(w, &(sstable_entry){key, (size_t)r, value}, err);
}

static int finish(sstable_writer *w, int result, err_info *err)
{
    uint64_t size;
    int r = result == 0 ? sstable_writer_finish(w, &size, err) : result;
    sstable_writer_free(w);
    return r;
}

/* ---- what other SSTables already have ---- */

typedef struct cursor {
    sstable *table;
    sstable_iter *it;     /* NULL: it is not in use */
    uint64_t first, last; /* bounds of the key_head of its remaining keys */
} cursor;

/* Finds the entries of a key in several SSTables. The keys must ascend. */
typedef struct lookup {
    vec(cursor) cursors;
    buf partition;          /* the prefix of the last key */
    vec(cursor *) possible; /* the cursors that may have that partition */
    buf known, merged; /* the values of the key so far, merged; and a buffer for the next merge */
    arena scratch;
    bool found_redundant; /* at least one entry was redundant */
} lookup;

static void co_fn enter_partition(lookup *l, bytes prefix)
{
    const uint64_t least = key_head(prefix, 0), most = key_head(prefix, 0xff);
    l->partition.n = l->possible.n = 0;
    buf_bytes(&l->partition, prefix);
    for (cursor *c = l->cursors.p; c < l->cursors.p + l->cursors.n; c++) {
        if (c->last < least)
            c->it = sstable_iter_free(c->it);
        else if (c->first <= most && sstable_may_contain(c->table, prefix))
            vec_push(&l->possible, c);
    }
}

static bool is_before(const sstable_iter *it, bytes key)
{
    return sstable_iter_valid(it) && bytes_cmp(sstable_iter_key(it), key) < 0;
}

/* Moves the cursor forward to the key. Returns 1 if the SSTable has an entry with it. */
static int co_fn cursor_find(cursor *c, bytes key, err_info *err)
{
    const bool is_new = !c->it;
    int r = 0;
    c->it = is_new ? sstable_iter_new(c->table) : c->it;
    for (unsigned i = 0; r == 0 && !is_new && i < STEPS_MAX && is_before(c->it, key); i++)
        r = sstable_iter_next(c->it, err);
    if (r == 0 && (is_new || is_before(c->it, key)))
        r = sstable_iter_seek(c->it, key, false, err);
    if (r < 0 || !sstable_iter_valid(c->it))
        return r;
    c->first = key_head(sstable_iter_key(c->it), 0);
    return bytes_eq(sstable_iter_key(c->it), key);
}

/* Merges a value into l->known. Returns 1 if the value added nothing. */
static int add_known(lookup *l, uint8_t part, bytes value, err_info *err)
{
    const buf before = l->known;
    if (!before.n) {
        buf_bytes(&l->known, value);
        return 0;
    }
    arena_reset(&l->scratch);
    int r =
        entry_merge(part, buf_view(&before), value, &(merge_room){&l->scratch, &l->merged, err});
    l->known = l->merged;
    l->merged = before;
    return r < 0 ? r : bytes_eq(buf_view(&before), buf_view(&l->known));
}

/* Returns 1 if the value adds nothing to the entries of its key in the other SSTables. */
static int co_fn is_redundant(const staging *s, lookup *l, bytes key, bytes value, err_info *err)
{
    int r = check_key(s, key, err);
    if (r < 0)
        return r;
    const bytes prefix = bytes_of(key.p, (size_t)r);
    if (!bytes_eq(prefix, buf_view(&l->partition)))
        enter_partition(l, prefix);
    l->known.n = 0;
    for (size_t i = 0; i < l->possible.n && r >= 0; i++) {
        cursor *c = l->possible.p[i];
        if ((r = cursor_find(c, key, err)) <= 0)
            continue;
        if (bytes_eq(sstable_iter_value(c->it), value))
            return 1;
        r = add_known(l, entry_part_in(prefix, key), sstable_iter_value(c->it), err);
    }
    return r < 0 ? r : add_known(l, entry_part_in(prefix, key), value, err);
}

/* ---- trimming ---- */

typedef struct trim {
    const staging *staging;
    const char *path;
    lookup *others; /* entries that these SSTables make redundant are omitted; may be NULL */
    sstable_write_options options;
    sstable_writer *writer; /* NULL: no entry was wanted so far */
    buf last;
} trim;

static int co_fn keep_entry(trim *x, bytes key, bytes value, err_info *err)
{
    if (x->last.n && bytes_cmp(buf_view(&x->last), key) >= 0)
        return err_set(err, ERR_CORRUPT, "the keys of an SSTable do not ascend");
    x->last.n = 0;
    buf_bytes(&x->last, key);
    int r = x->others ? is_redundant(x->staging, x->others, key, value, err) : 0;
    if (r > 0) {
        x->others->found_redundant = true;
        return 0;
    }
    if (r == 0 && !x->writer)
        r = sstable_writer_open(x->staging->env, x->path, &x->options, &x->writer, err);
    return r < 0 ? r : add_entry(x->staging, x->writer, key, value, err);
}

static int co_fn keep_range(trim *x, sstable_iter *it, const key_range *k, err_info *err)
{
    int r = sstable_iter_seek(it, k->from, false, err);
    while (r == 0 && sstable_iter_valid(it) &&
           (!k->to.p || bytes_cmp(sstable_iter_key(it), k->to) < 0)) {
        r = keep_entry(x, sstable_iter_key(it), sstable_iter_value(it), err);
        if (r == 0)
            r = sstable_iter_next(it, err);
    }
    return r;
}

/* Copies the wanted entries to the new file `to`. Returns 1 if there are none, and it is empty. */
static int co_fn copy_wanted(const staging *s, sstable *t, lookup *others, const char *to,
                             err_info *err)
{
    trim x = {s, to, others, s->options};
    sstable_iter *it = NULL;
    arena a;
    arena_init(&a, 1024);
    x.options.density = density_of(t);
    int r = sstable_read_columns(t, &a, &x.options.columns, err);
    if (r == 0)
        r = sstable_iter_new_sequential(t, SSTABLE_READ_AHEAD, &it, err);
    for (unsigned i = 0; i < s->n_ranges && r == 0; i++)
        r = keep_range(&x, it, &s->ranges[i], err);
    if (x.writer)
        r = finish(x.writer, r, err);
    else if (r == 0)
        r = env_write_new(s->env, to, BYTES_EMPTY, err);
    sstable_iter_free(it);
    buf_done(&x.last);
    arena_done(&a);
    return r < 0 ? r : !x.writer;
}

int co_fn staging_trim(const staging *s, const char *from, const char *to, err_info *err)
{
    sstable *t;
    int r = sstable_open(s->env, &(sstable_source){from}, &t, err);
    if (r < 0)
        return r;
    r = verify_partitioner(t, s->partitioner, err);
    if (r == 0)
        r = staging_wants_all(s, t, err);
    const bool whole = r > 0;
    if (r == 0)
        r = copy_wanted(s, t, NULL, to, err);
    sstable_unref(t);
    return r < 0 ? r : whole;
}

/* ---- reducing ---- */

typedef struct reduction {
    staging staging; /* wants all keys */
    const char *directory;
    vec(sstable *) settled; /* the SSTables that need no rewrite, or have had it */
    atomic_int descriptors;
    arena arena;
    err_info *err;
} reduction;

static const char *path_of(reduction *x, uint64_t generation, const char *ending)
{
    return arena_printf(&x->arena, "%s/%" PRIu64 "%s", x->directory, generation, ending);
}

static bool has_one_link(env *e, const char *path)
{
    file_id id;
    return env_file_id(e, path, &id, NULL) == 0 && id.links == 1;
}

static int co_fn open_staged(reduction *x, const char *path, sstable **ret)
{
    const sstable_source from = {path, .descriptors = &x->descriptors};
    return sstable_open(x->staging.env, &from, ret, x->err);
}

static int co_fn add_settled(reduction *x, const char *path)
{
    sstable *t;
    int r = open_staged(x, path, &t);
    if (r == 0)
        vec_push(&x->settled, t);
    return r;
}

static cursor cursor_of(sstable *t)
{
    const sstable_stats *st = sstable_get_stats(t);
    return (cursor){t, NULL, key_head(st->min_key, 0), key_head(st->max_key, 0)};
}

typedef enum reduced { REDUCED_PARTLY, REDUCED_WHOLLY, REDUCED_NOTHING } reduced;

/* Copies to the file `to` those entries of t that add something to the SSTables in x->settled.
 * Returns whether some, all or none of t's entries were redundant (enum reduced), or an error. */
static int co_fn copy_missing(reduction *x, sstable *t, const char *to)
{
    const cursor span = cursor_of(t);
    lookup l = {0};
    arena_init(&l.scratch, 4096);
    for (size_t i = 0; i < x->settled.n; i++) {
        const cursor c = cursor_of(x->settled.p[i]);
        if (c.first <= span.last && span.first <= c.last)
            vec_push(&l.cursors, c);
    }
    int r = l.cursors.n ? copy_wanted(&x->staging, t, &l, to, x->err) : 0;
    for (size_t i = 0; i < l.cursors.n; i++)
        sstable_iter_free(l.cursors.p[i].it);
    vec_done(&l.cursors);
    vec_done(&l.possible);
    buf_done(&l.partition);
    buf_done(&l.known);
    buf_done(&l.merged);
    arena_done(&l.scratch);
    return r < 0 ? r : !l.found_redundant ? REDUCED_NOTHING : r ? REDUCED_WHOLLY : REDUCED_PARTLY;
}

static int co_fn reduce_file(reduction *x, uint64_t generation)
{
    env *e = x->staging.env;
    const char *path = path_of(x, generation, "-Data.ldb"), *rest = path_of(x, generation, ".rest");
    sstable *t;
    int r = open_staged(x, path, &t);
    if (r < 0)
        return r;
    r = copy_missing(x, t, rest);
    sstable_unref(t);
    if (r == REDUCED_WHOLLY) {
        r = env_unlink(e, path, x->err);
        return r < 0 ? r : env_rename(e, rest, path_of(x, generation, ".empty"), x->err);
    }
    if (r == REDUCED_PARTLY)
        r = env_rename(e, rest, path, x->err);
    env_unlink(e, rest, NULL);
    return r < 0 ? r : add_settled(x, path);
}

int co_fn staging_reduce(const staging *s, const char *directory, const uint64_t *generations,
                         size_t n, err_info *err)
{
    const key_range all = {BYTES_EMPTY, BYTES_NULL};
    reduction x = {*s, directory, .descriptors = DESCRIPTORS_MAX, .err = err};
    x.staging.ranges = &all;
    x.staging.n_ranges = 1;
    arena_init(&x.arena, 4096);
    const file_census found = staging_count_files(s->env, directory, &x.arena);
    map fresh = {.arena = &x.arena}; /* their paths */
    for (const uint64_t *g = generations; g < generations + n; g++) {
        const char *path = path_of(&x, *g, "-Data.ldb");
        if (has_one_link(s->env, path))
            map_put(&fresh, bytes_str(path), &x);
    }
    int r = 0;
    for (unsigned i = 0; r == 0 && fresh.n && i < found.n; i++)
        r = map_get(&fresh, bytes_str(found.sstables[i])) ? 0 : add_settled(&x, found.sstables[i]);
    for (const uint64_t *g = generations; r == 0 && g < generations + n; g++)
        r = map_get(&fresh, bytes_str(path_of(&x, *g, "-Data.ldb"))) ? reduce_file(&x, *g) : 0;
    for (size_t i = 0; i < x.settled.n; i++)
        sstable_unref(x.settled.p[i]);
    vec_done(&x.settled);
    arena_done(&x.arena);
    return r;
}

/* ---- the files that are there ---- */

typedef struct counting {
    env *env;
    const char *directory;
    file_census *census;
} counting;

static void count_file(void *arg, const char *name)
{
    const counting *x = arg;
    file_census *all = x->census;
    arena *a = all->by_generation.arena;
    char *path = arena_printf(a, "%s/%s", x->directory, name);
    uint64_t generation, size;
    file *f;
    if (*name == '.' ||
        env_list(x->env, path, count_file, &(counting){x->env, path, all}, NULL) == 0 ||
        env_open(x->env, path, FILE_READ, &f, NULL) < 0)
        return;
    all->bytes += file_size(f, &size, NULL) == 0 ? size : 0;
    file_close(f);
    if (!sstable_name_parse(name, &generation))
        return;
    all->sstables = arena_grow(a, all->sstables, all->n, sizeof *all->sstables);
    all->sstables[all->n++] = path;
    map_put(&all->by_generation, arena_copy(a, bytes_of(&generation, sizeof generation)), path);
}

file_census staging_count_files(env *e, const char *directory, arena *a)
{
    file_census census = {.by_generation.arena = a};
    env_list(e, directory, count_file, &(counting){e, directory, &census}, NULL);
    return census;
}

void staging_remove_unshared(env *e, const char *directory)
{
    arena a;
    arena_init(&a, 4096);
    const file_census found = staging_count_files(e, directory, &a);
    for (unsigned i = 0; i < found.n; i++)
        if (has_one_link(e, found.sstables[i]))
            env_unlink(e, found.sstables[i], NULL);
    arena_done(&a);
}

typedef struct comparison {
    env *env;
    const char *directory;
    table_version *loaded;
} comparison;

/* Returns the device and the inode, or nothing if the file is gone. */
static bytes identify_file(env *e, const char *path, arena *a)
{
    file_id *id = arena_new(a, file_id);
    return bytes_of(id, env_file_id(e, path, id, NULL) == 0 ? offsetof(file_id, links) : 0);
}

static void remove_links(void *arg)
{
    comparison *x = arg;
    arena a;
    arena_init(&a, 4096);
    map loaded = {.arena = &a};
    for (unsigned i = 0; i < x->loaded->n_sstables; i++)
        map_put(&loaded, identify_file(x->env, sstable_path(x->loaded->sstables[i]), &a), x);
    const file_census staged = staging_count_files(x->env, x->directory, &a);
    for (unsigned i = 0; i < staged.n; i++) {
        const bytes id = identify_file(x->env, staged.sstables[i], &a);
        if (id.n && map_get(&loaded, id))
            env_unlink(x->env, staged.sstables[i], NULL);
    }
    arena_done(&a);
}

int co_fn staging_remove_loaded(storage *s, const uuid *table, const char *directory, err_info *err)
{
    comparison x = {s->env, directory};
    int r = snapshot_hold(snapshot_cut_begin(s, table), &x.loaded, err);
    if (r < 0 || !x.loaded)
        return r;
    env_offload(s->env, POOL_LONG, remove_links, &x);
    snapshot_release(s, x.loaded);
    return 0;
}

/* ---- mutations ---- */

struct staged_rows {
    memtable_budget budget;
    memtable *memtable;
    memtable_scratch scratch;
};

staged_rows *staged_rows_new(void)
{
    staged_rows *x = xzalloc(sizeof *x);
    x->memtable = memtable_new(1, 1, &x->budget);
    memtable_scratch_init(&x->scratch, 0);
    return x;
}

staged_rows *staged_rows_free(staged_rows *x)
{
    if (x) {
        memtable_unref(x->memtable);
        memtable_scratch_done(&x->scratch);
    }
    free(x);
    return NULL;
}

int staged_rows_add(staged_rows *x, const staging *s, const mutation *m, err_info *err)
{
    arena_reset(&x->scratch.arena);
    return memtable_apply(x->memtable, s->partitioner, m, &x->scratch, err);
}

size_t staged_rows_bytes(const staged_rows *x)
{
    return x->memtable->bytes;
}

int staged_rows_write(staged_rows *x, const staging *s, const char *path, err_info *err)
{
    sstable_writer *w;
    arena walk;
    if (memtable_is_empty(x->memtable))
        return 0;
    int r = sstable_writer_open(s->env, path, &s->options, &w, err);
    if (r < 0)
        return r;
    arena_init(&walk, 4096);
    memtable_iter *it = memtable_iter_new(x->memtable, &walk);
    for (memtable_iter_seek(it, BYTES_NULL, false); r == 0 && memtable_iter_valid(it);
         memtable_iter_next(it)) {
        bytes value;
        arena_reset(&x->scratch.arena);
        r = memtable_iter_value(it, &x->scratch.arena, &value, err);
        if (r == 0)
            r = add_entry(s, w, memtable_iter_key(it), value, err);
    }
    arena_done(&walk);
    return finish(w, r, err);
}
