/* A terms file whose keys, postings and directory are changed. It is written as a sound SSTable, so
 * that damage gets past the checksums. A lookup must end without an error, and its candidates must
 * ascend, whatever they are. */
#include "runtime/sim/sim.h"
#include "storage/compaction/control.h"
#include "storage/index/terms_file.h"
#include "storage/storage.h"
#include "tests/unit/storage/piece_indexer.h"

#define PATH "/d/unnamed/table-07000000000000000000000000000000/1-0000000000000005-Terms.idx"

/* Each row has one of two common terms, and one of RARE_TERMS. The file has two segments, with
 * lists of several chunks and one level of groups. */
enum { ROWS = 600, RARE_TERMS = 24, SEGMENT_BYTES = ROWS * 72, CHANGE_BYTES = 4 };
static const uuid TABLE = {{7}};
static piece_indexer pieces = PIECE_INDEXER(5, 1, 2);
static const storage_options OPTIONS = {.data_dir = "/d",
                                        .commitlog_dir = "/l",
                                        .cluster_name = "a",
                                        .sync = SYNC_BATCH,
                                        .segment_bytes = 2048,
                                        .commitlog_total_bytes = 1 << 20,
                                        .memtable_bytes = 1 << 24,
                                        .block_cache_bytes = 1 << 18,
                                        .compaction_bytes = 2 * SEGMENT_BYTES,
                                        .mutation_bytes = 1024};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

typedef struct stored_entry {
    bytes key, value;
} stored_entry;

/* Made once. */
static sim *world;
static arena kept;
static vec(stored_entry) original;

static storage *start(env *e)
{
    storage *s;
    storage_table_options o = storage_table_defaults();
    o.compression.chunk_bytes = 1024;
    must(storage_open(e, &OPTIONS, &s, NULL) == 0);
    storage_limit_compactions(s, 1, 0);
    storage_set_table(s, &TABLE, &o);
    storage_set_indexers(s, &TABLE, &(indexer *){&pieces.base}, 1);
    return s;
}

static void read_original(env *e)
{
    sstable *t;
    err_info err;
    bool has_groups = false, has_chunks = false, is_last;
    arena_init(&kept, 1024);
    must(sstable_open(e, &(sstable_source){PATH, .is_derived = true}, &t, &err) == 0);
    sstable_iter *it = sstable_iter_new(t);
    must(sstable_iter_seek(it, BYTES_EMPTY, false, &err) == 0);
    while (sstable_iter_valid(it)) {
        bytes key = arena_copy(&kept, sstable_iter_key(it));
        vec_push(&original, (stored_entry){key, arena_copy(&kept, sstable_iter_value(it))});
        has_groups |= get_be32(key.p) == 1 && key.p[TERMS_HEAD_BYTES - 1] == 1;
        has_chunks |= terms_key_list(key, &is_last).p && !is_last;
        must(sstable_iter_next(it, &err) == 0);
    }
    must(has_groups && has_chunks && original.n <= UINT8_MAX);
    sstable_iter_free(it);
    sstable_unref(t);
}

static void make_file(void *arg)
{
    env *e = arg;
    storage *s = start(e);
    err_info err;
    for (uint32_t i = 0; i < ROWS; i++) {
        const uint8_t value[] = {'c', (uint8_t)(i % 2), 'r', (uint8_t)(i % RARE_TERMS)};
        cell c = {pieces.column, .local_s = NO_DELETION_TIME, .value = bytes_of(value, 4)};
        row x = {CLUSTERING_EMPTY, LIVENESS_NONE, DELETION_NONE, .n_cells = 1, .cells = &c};
        const mutation *m = &(mutation){.table = TABLE,
                                        .key = bytes_of(&i, sizeof i),
                                        .deletion = i % 8 ? DELETION_NONE : (deletion){-1, 1},
                                        .n_rows = 1,
                                        .rows = &x};
        must(storage_apply(s, REQUEST(e, NULL, &err), &m, 1, WRITE_VOLATILE) == 0);
    }
    must(storage_flush(s, NULL, &err) == 0);
    storage_close(s);
    read_original(e);
}

/* ---- changing the file ---- */

enum { CHANGE_KEY = 1, CHANGE_SET = 0, CHANGE_INSERT = 2, CHANGE_CUT = 4, CHANGE_FILL = 6 };

static bytes change_bytes(bytes old, unsigned how, size_t at, uint8_t byte, arena *a)
{
    enum { FILLED = 9 }; /* the longest vint */
    uint8_t run[FILLED];
    memset(run, byte, sizeof run);
    at %= old.n + 1;
    if (how == CHANGE_CUT)
        return bytes_of(old.p, at);
    size_t n = how == CHANGE_FILL ? FILLED : 1, end = how == CHANGE_INSERT ? at : at + n;
    return arena_join(a, arena_join(a, bytes_of(old.p, at), bytes_of(run, n)),
                      bytes_from(old, end < old.n ? end : old.n));
}

static int by_key(const void *a, const void *b)
{
    return bytes_cmp(((const stored_entry *)a)->key, ((const stored_entry *)b)->key);
}

/* Leaves out the keys that an SSTable cannot have. It writes no filter, so each term is sought. */
static void write_entries(env *e, const stored_entry *all, size_t n)
{
    sstable_writer *w;
    err_info err;
    uint64_t size;
    sstable_write_options o = {1, compression_params_default, .is_derived = true};
    o.compression.chunk_bytes = 1024;
    env_unlink(e, PATH, NULL);
    must(sstable_writer_open(e, PATH, &o, &w, &err) == 0);
    for (size_t i = 0; i < n; i++)
        if (all[i].key.n > 1 && !(i && bytes_eq(all[i].key, all[i - 1].key)))
            must(sstable_writer_add(w, &(sstable_entry){all[i].key, 1, all[i].value}, &err) == 0);
    must(sstable_writer_finish(w, &size, &err) == 0);
    sstable_writer_free(w);
}

/* Each change is the number of an entry from the end of the file, where the directory is; the sum
 * of CHANGE_ constants; an offset; and a byte. */
static void write_changed(env *e, bytes changes, arena *a)
{
    enum { CHANGES_MAX = 40 }; /* leaves some entries unchanged, so that the file is not empty */
    stored_entry *all = arena_array(a, stored_entry, original.n);
    memcpy(all, original.p, original.n * sizeof *all);
    for (size_t i = 0; i < CHANGES_MAX && i < changes.n / CHANGE_BYTES; i++) {
        const uint8_t *c = changes.p + i * CHANGE_BYTES;
        stored_entry *x = &all[original.n - 1 - c[0] % original.n];
        bytes *part = c[1] & CHANGE_KEY ? &x->key : &x->value;
        *part = change_bytes(*part, c[1] & CHANGE_FILL, c[2], c[3], a);
    }
    qsort(all, original.n, sizeof *all, by_key);
    write_entries(e, all, original.n);
}

/* ---- lookups ---- */

/* Returns the number of candidates. */
static unsigned look_up(storage *s, const index_lookup *q, bytes from, arena *a)
{
    err_info err;
    const request *rq = REQUEST(sim_env(world), a, &err);
    index_cursor *c;
    unsigned n = 0;
    must(index_cursor_open(s, rq, q, &c) == 0);
    for (bytes key;; n++) {
        must(index_cursor_seek(c, from, &key) == 0);
        if (!key.p)
            break;
        must(bytes_cmp(key, from) >= 0 && (!q->end.p || bytes_cmp(key, q->end) < 0));
        from = arena_join(a, key, BYTES_LIT("\0"));
    }
    index_cursor_close(c);
    return n;
}

static void search_changed(void *arg)
{
    const bytes *changes = arg;
    const indexer *by = &pieces.base;
    const struct {
        term_search search;
        unsigned rows;
    } all[] = {
        {{by, TERM_EQUAL, BYTES_LIT("c\1")}, ROWS / 2},
        {{by, TERM_RANGE, BYTES_LIT("r\2"), BYTES_LIT("r\x16")}, ROWS / RARE_TERMS * 20},
        {{by, TERM_RANGE, BYTES_EMPTY}, ROWS},
        {{by, TERM_RANGE, BYTES_LIT("r"), .accepts = accept_most_terms}, ROWS / 8 * 7},
    };
    arena a;
    arena_init(&a, 4096);
    write_changed(sim_env(world), *changes, &a);
    storage *s = start(sim_env(world));
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        look_up(s, &(index_lookup){TABLE, all[i].search, BYTES_LIT("\xf0")}, BYTES_LIT("\x70"), &a);
        unsigned n = look_up(s, &(index_lookup){TABLE, all[i].search}, BYTES_EMPTY, &a);
        must(changes->n >= CHANGE_BYTES || n == all[i].rows);
    }
    storage_close(s);
    arena_done(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!world) {
        world = sim_new(1);
        must(sim_run_main(world, make_file, sim_env(world)));
    }
    must(sim_run_main(world, search_changed, &(bytes){data, size}));
    return 0;
}
