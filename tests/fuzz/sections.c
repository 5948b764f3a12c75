/* What a peer sends for streaming: any bytes as the bodies and as the items of a window, and a real
 * window with any bytes changed. What the receiver accepts must be safe to read and to compact. */
#include "base/must.h"
#include "proto/internode/internode.h"
#include "runtime/sim/sim.h"
#include "storage/maintenance/intake.h"
#include "storage/maintenance/maintenance.h"
#include "storage/sstable/sstable.h"
#include "storage/storage.h"

enum { ROWS = 40, CHANGE_BYTES = 3 };
static const uuid SOURCE = {{7}}, COPY = {{8}};
static const key_range ALL = {{(const uint8_t *)"", 0}, {NULL, 0}};
static const storage_options OPTIONS = {.data_dir = "/d",
                                        .commitlog_dir = "/l",
                                        .cluster_name = "a",
                                        .sync = SYNC_BATCH,
                                        .segment_bytes = 2048,
                                        .commitlog_total_bytes = 1 << 20,
                                        .memtable_bytes = 1 << 24,
                                        .block_cache_bytes = 1 << 18};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static buf original; /* made once */

static void decode_bodies(bytes in)
{
    arena a;
    stream_size size;
    window_order order;
    window_page page;
    buf out = {0};
    arena_init(&a, 1024);
    stream_size_decode(in, &size, NULL);
    window_page_decode(in, &page, NULL);
    if (window_order_decode(in, &a, &order, NULL) == 0) {
        window_order_encode(&order, &out);
        must(window_order_decode(buf_view(&out), &a, &order, NULL) == 0);
    }
    buf_done(&out);
    arena_done(&a);
}

/* Its blocks compress well, so most of its bytes are not guarded by their checksums. */
static void make_window(env *e, storage *s)
{
    static const uint8_t value[1000];
    export_window *w;
    err_info err;
    for (uint32_t i = 0; i < ROWS; i++) {
        cell c = {1, .local_s = NO_DELETION_TIME, .value = bytes_of(value, i < 4 ? 1 : 1000)};
        row x = {CLUSTERING_EMPTY, LIVENESS_NONE, DELETION_NONE, .n_cells = 1, .cells = &c};
        const mutation *m = &(mutation){.table = SOURCE,
                                        .key = bytes_of(&i, sizeof i),
                                        .deletion = DELETION_NONE,
                                        .n_rows = 1,
                                        .rows = &x};
        must(storage_apply(s, REQUEST(e, NULL, &err), &m, 1, WRITE_VOLATILE) == 0);
    }
    must(storage_flush(s, NULL, &err) == 0);
    must(export_window_open(s, &(export_order){SOURCE, &ALL, 1, .format = SSTABLE_FORMAT_NEWEST},
                            UINT32_MAX, &w, &err) == 0);
    must(export_window_read(w, UINT32_MAX, &original, &err) == 0);
    export_window_close(w);
}

static bool receive(storage *s, bytes page)
{
    err_info err;
    intake *in = intake_new(s, &COPY, 1);
    int r = intake_put_items(in, page, &err);
    if (r == 0)
        r = intake_publish(in, &err);
    intake_free(in);
    must(r == 0 || r == ERR_PROTOCOL);
    return r == 0;
}

static void use_copy(env *e, storage *s)
{
    arena a;
    err_info err;
    storage_verified verified;
    arena_init(&a, 4096);
    storage_verify_with(s, REQUEST(e, &a, &err), &COPY, &(verify_options){0}, &verified);
    storage_compact(s, &COPY, &err);
    arena_done(&a);
}

typedef struct input {
    env *e;
    bytes bytes;
} input;

static void run(void *arg)
{
    input *x = arg;
    storage *s;
    buf page = {0};
    must(storage_open(x->e, &OPTIONS, &s, NULL) == 0);
    if (!original.n) {
        make_window(x->e, s);
        must(receive(s, buf_view(&original)));
    }
    buf_bytes(&page, buf_view(&original));
    for (size_t at = 0; at + CHANGE_BYTES <= x->bytes.n; at += CHANGE_BYTES)
        page.p[get_be16(x->bytes.p + at) % page.n] ^= x->bytes.p[at + 2];
    bool has_input = receive(s, x->bytes), has_page = receive(s, buf_view(&page));
    if (has_input || has_page)
        use_copy(x->e, s);
    buf_done(&page);
    storage_close(s);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sim *world = sim_new(1);
    input x = {sim_env(world), bytes_of(data, size)};
    decode_bodies(x.bytes);
    must(sim_run_main(world, run, &x));
    sim_free(world);
    return 0;
}
