/* Operations that change no rows, and have an answer. See scene.h. */
#include "storage/maintenance/digest.h"
#include "storage/maintenance/export_window.h"
#include "storage/maintenance/import.h"
#include "storage/maintenance/survey.h"
#include "storage/offline/peek.h"
#include "storage/read/caches.h"
#include "storage/vector/vector.h"
#include "tests/sim/storage/rows.h"
#include "tests/unit/storage/sweeps/scene.h"

/* ---- reads ---- */

static int read_partitions(scene *x, read_command c)
{
    int r = 0;
    c.table = TABLE;
    for (unsigned i = 0; i < PARTITIONS && r == 0; i++) {
        c.key = partition_key(i);
        r = scene_read(x, c, &x->answer);
    }
    return r;
}

static int read_forward(scene *x)
{
    return read_partitions(x, (read_command){0});
}

static int read_backward(scene *x)
{
    return read_partitions(x, (read_command){.reversed = true});
}

static int read_slices(scene *x)
{
    arena *a = &x->arena;
    const clustering_slice slices[] = {{clustering_edge(a, 2, 0), clustering_edge(a, 7, 0)},
                                       {clustering_edge(a, 13, 0), clustering_edge(a, 18, 0)}};
    read_command c = {.n_slices = ARRAY_LEN(slices), .slices = slices};
    int r = read_partitions(x, c);
    c.reversed = true;
    return r < 0 ? r : read_partitions(x, c);
}

static int read_row(scene *x, unsigned i)
{
    clustering_slice one = slice_of_row(clustering_key(&x->arena, i), &x->arena);
    return read_partitions(x, (read_command){.n_slices = 1, .slices = &one});
}

static int read_single_rows(scene *x)
{
    int r = 0;
    for (unsigned i = 1; i < ROWS && r == 0; i += 9)
        r = read_row(x, i);
    return r;
}

static int read_range(scene *x)
{
    read_command c = {.table = TABLE, .from = scene_bound(x, 1), .to = scene_bound(x, 5)};
    int r = scene_read(x, c, &x->answer);
    c.static_only = true;
    return r < 0 ? r : scene_read(x, c, &x->answer);
}

/* Reads fill both caches, a drain saves them, and the next start loads them. */
static int read_through_caches(scene *x)
{
    scene_use_caches(x);
    int r = 0;
    for (int start = 0; start < 2 && r == 0; start++) {
        if ((r = scene_try_start(x)) < 0)
            return r;
        storage_start_caches(x->n.s);
        env_sleep_us(x->n.e, 1000000);
        r = read_row(x, 9);
        if (r == 0)
            r = scene_read(x, (read_command){TABLE, partition_key(0), .limit = 3}, &x->answer);
        if (r == 0)
            r = storage_drain(x->n.s, &x->n.err);
        scene_stop(x);
    }
    return r;
}

static int peek(scene *x)
{
    const peek_options o = {"/n/data", "/n/log", &TABLE, 1};
    int r = peek_open(x->n.e, &o, &x->n.s, &x->n.err);
    if (r == 0)
        r = scene_read(x, (read_command){.table = TABLE}, &x->answer);
    x->n.s = peek_close(x->n.s);
    return r;
}

/* ---- repair and streaming ---- */

static int compare_digests(scene *x)
{
    merkle_tree divided = {.table = TABLE, .time = {1, 0}, .from = BYTES_EMPTY}, again;
    int r = storage_divide(x->n.s, &x->rq, &(digest_division){BYTES_NULL, 8, 64}, &divided);
    if (r == 0)
        r = storage_digest(x->n.s, &x->rq, &divided, &again);
    if (r < 0)
        return r;
    merkle_tree_encode(&divided, &x->answer);
    merkle_tree_encode(&again, &x->answer);
    return 0;
}

static int measure_export(scene *x)
{
    const key_range range = {scene_bound(x, 1), scene_bound(x, 5)};
    export_size size;
    int r = storage_export_size(x->n.s, &(export_order){TABLE, &range, 1}, &size, &x->n.err);
    if (r == 0)
        buf_printf(&x->answer, "%llu %d", (unsigned long long)size.bytes, size.copyable);
    return r;
}

/* ---- inspection ---- */

static int find_files(scene *x)
{
    int r = 0;
    for (unsigned i = 0; i < PARTITIONS && r == 0; i++) {
        storage_paths found;
        r = storage_find_files(x->n.s, &x->rq, &TABLE, partition_key(i), &found);
        buf_printf(&x->answer, "%u ", found.n);
    }
    return r;
}

static int sample_keys(scene *x)
{
    storage_keys found;
    int r = storage_sample_keys(x->n.s, &x->rq, &TABLE, 30, &found);
    for (unsigned i = 0; i < found.n; i++)
        buf_bytes(&x->answer, found.keys[i]);
    return r;
}

static int survey(scene *x)
{
    table_survey found;
    storage_survey(x->n.s, &x->rq, &TABLE, &found);
    check(found.n[0] > 0 && found.n[0] <= PARTITIONS);
    check(found.by[0][0].amount <= storage_partition_bound(x->n.s, &TABLE));
    return 0;
}

static int note_columns(void *arg, bytes columns, bytes schema_cql, arena *room, err_info *err)
{
    (void)schema_cql, (void)room, (void)err;
    buf_bytes(arg, columns);
    return 1;
}

static int check_columns(scene *x)
{
    const entry_check c = {.columns = note_columns, .arg = &x->answer};
    return storage_check_columns(x->n.s, &TABLE, &c, &x->n.err);
}

/* Verification reports a file that it cannot read as a fault, not as an error. */
static int verify_quickly(scene *x)
{
    bytes last = scene_bound(x, PARTITIONS - 1);
    const key_range empty[] = {{scene_bound(x, 3), scene_bound(x, 3)}, {last, last}};
    const verify_options o = {
        .quick = true, .failure_policy = true, .foreign = empty, .n_foreign = ARRAY_LEN(empty)};
    storage_verified found;
    check(storage_verify_with(x->n.s, &x->rq, &TABLE, &o, &found) == 0);
    buf_printf(&x->answer, "%u", found.files);
    return found.n_faults ? err_set(&x->n.err, ERR_IO, "%s", found.faults[0]) : 0;
}

/* ---- vectors ---- */

enum { VECTORS = 40, VECTOR_COLUMN = 20 };
static const vector_index INDEX = {VECTOR_COLUMN, 2, SIMILARITY_EUCLIDEAN};
static const float QUERY[] = {17.2F, 0};

/* Partition i has the vector (i, 0). */
static void write_vectors(scene *x)
{
    for (int i = 0; i < VECTORS; i++) {
        uint8_t key = (uint8_t)i;
        float vector[] = {(float)i, 0}, stored[2];
        floats_decode(bytes_of(vector, sizeof vector), stored); /* swaps the bytes */
        cell c = {VECTOR_COLUMN, .local_s = NO_DELETION_TIME, .timestamp = 1,
                  .value = bytes_of(stored, sizeof stored)};
        row r = {CLUSTERING_EMPTY, LIVENESS_NONE, DELETION_NONE, .n_cells = 1, .cells = &c};
        const mutation *m = &(mutation){.table = TABLE,
                                        .key = bytes_of(&key, 1),
                                        .deletion = DELETION_NONE,
                                        .n_rows = 1,
                                        .rows = &r};
        check(storage_apply(x->n.s, &x->rq, &m, 1, WRITE_LOGGED) == 0);
    }
    check(storage_flush(x->n.s, &TABLE, &x->n.err) == 0);
}

typedef struct nearest {
    scene *scene;
    int best;
    float score;
} nearest;

static int score_candidate(void *arg, bytes key, float *ret_score)
{
    nearest *n = arg;
    int i = key_decode_partition(n->scene->n.o.partitioner, key, &n->scene->arena).p[0];
    *ret_score = similarity_score(INDEX.similarity, QUERY, (float[]){(float)i, 0}, 2);
    if (*ret_score > n->score)
        *n = (nearest){n->scene, i, *ret_score};
    return 1;
}

static int find_nearest(scene *x)
{
    nearest n = {x};
    const vector_query q = {TABLE, INDEX,           QUERY, 1, &(key_range){BYTES_NULL},
                            1,     score_candidate, &n};
    int r = storage_find_nearest(x->n.s, &x->rq, &q);
    check(r < 0 || n.best == 17);
    return r;
}

static int build_graphs_and_search(scene *x)
{
    storage_set_vector_indexes(x->n.s, &TABLE, &INDEX, 1);
    int r = storage_rebuild_vector_graphs(x->n.s, &TABLE, VECTOR_COLUMN, &x->n.err);
    return r < 0 ? r : find_nearest(x);
}

const operation queries[] = {
    {"read forward", read_forward},
    {"read backward", read_backward},
    {"read slices", read_slices},
    {"read single rows", read_single_rows},
    {"read a range", read_range},
    {"read through the caches", read_through_caches, .offline = true},
    {"peek", peek, .offline = true},
    {"compare digests", compare_digests},
    {"measure an export", measure_export, .omits = true, .lists_files = true},
    {"find files", find_files, .lists_files = true},
    {"sample keys", sample_keys, .lists_files = true},
    {"survey", survey, .omits = true},
    {"check columns", check_columns, .lists_files = true},
    {"verify quickly", verify_quickly, .lists_files = true},
    {"search without graphs", find_nearest, write_vectors},
    {"build graphs and search", build_graphs_and_search, write_vectors},
    {0},
};
