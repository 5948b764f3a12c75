/* graph_build.c: see graph_build.h. */
#include "storage/vector/graph_build.h"

#include <math.h>

#include "storage/vector/linker.h"
#include "storage/vector/vector_scan.h"

enum { ACTIONS_PER_STEP = 256, ACTIONS_PER_PAUSE = 4, SEGMENT_VECTORS_MAX = 1 << 20 };
/* Codes cannot tell vectors apart that are closer than CROWD_ERRORS times their rounding error.
 * Floats are used if CROWDED_MAX of the first SAMPLES vectors have CROWD_SIZE such neighbors. */
enum { SAMPLES = 32, CROWD_ERRORS = 16, CROWD_SIZE = 32, CROWDED_MAX = 4 };

/* Does a small piece of work; returns as graph_build_step. */
typedef int build_action(graph_build *b, err_info *err);

struct graph_build {
    graph_build_options o;
    build_action *action;
    vector_scan scan;
    /* the first pass */
    records samples; /* nodes with codes; the last one is the current vector */
    uint32_t crowds[SAMPLES];
    double longest;
    /* the current segment */
    graph_segment segment;
    linker linker;
    buf first_key, last_key;
    uint32_t key_bytes;
    uint64_t read_bytes; /* of the SSTable; they count as done while the segment is linked */
    uint32_t written;    /* records of the array that is being written */
    /* the file */
    char *unnamed;
    file *file;
    uint64_t size;
    buf footer;
};

static build_action begin_segment;

static int then(graph_build *b, build_action *next, int result)
{
    b->action = next;
    return result < 0 ? result : 1;
}

static int co_fn start_pass(graph_build *b, err_info *err)
{
    vector_scan_done(&b->scan);
    vector_scan_init_file(&b->scan, b->o.partitioner, &b->o.index, b->o.sstable);
    return vector_scan_seek(&b->scan, BYTES_EMPTY, err);
}

/* ---- the end of the file ---- */

/* A name that a power failure loses only costs another build, so the directory is not synced. */
static int finish_file(graph_build *b, err_info *err)
{
    graph_footer_end(&b->footer);
    int r = file_append(b->file, b->footer.p, b->footer.n, err);
    if (r == 0)
        r = file_sync(b->file, err);
    return r == 0 ? env_rename(b->o.env, b->unnamed, b->o.path, err) : r;
}

/* ---- a segment, from its last action to its first ---- */

static int write_page(graph_build *b, records *a, build_action *next, err_info *err)
{
    int n = records_write_page(a, b->written, b->file, &b->size, err);
    if (n < 0)
        return n;
    b->written = (b->written + (uint32_t)n) % a->n;
    return b->written ? 1 : then(b, next, 0);
}

static int write_keys(graph_build *b, err_info *err)
{
    return write_page(b, &b->segment.keys, begin_segment, err);
}

static int write_nodes(graph_build *b, err_info *err)
{
    return write_page(b, &b->segment.nodes, write_keys, err);
}

static int co_fn link_node(graph_build *b, err_info *err)
{
    (void)err;
    uint64_t share = b->read_bytes / (b->linker.n - b->linker.inserted);
    b->read_bytes -= share;
    tally_add(b->o.done_bytes, (int64_t)share);
    if (linker_step(&b->linker))
        return 1;
    linker_done(&b->linker);
    b->segment.first_key = buf_view(&b->first_key);
    b->segment.last_key = buf_view(&b->last_key);
    graph_footer_add(&b->footer, &b->segment);
    return then(b, write_nodes, 0);
}

static void add_key(graph_build *b, bytes key)
{
    records *chunks = &b->segment.keys;
    b->last_key.n = 0;
    buf_bytes(&b->last_key, key);
    if (!b->first_key.n)
        buf_bytes(&b->first_key, key);
    for (size_t i = 0; i < key.n; i++, b->key_bytes++) {
        size_t at = b->key_bytes % sizeof(((key_chunk *)0)->bytes);
        if (at == 0)
            *(key_chunk *)records_add(chunks) = (key_chunk){0};
        ((key_chunk *)records_at(chunks, chunks->n - 1))->bytes[at] = key.p[i];
    }
}

static void add_node(graph_build *b, bytes key, const float *v)
{
    const node_format *f = &b->segment.format;
    graph_node *x = records_add(&b->segment.nodes);
    node_encode(f, v, x);
    /* Among vectors of one length, the nearest has the greatest dot product. */
    if (f->similarity == SIMILARITY_DOT_PRODUCT)
        x->lift = (float)sqrt(pow(b->longest, 2) - pow(node_length(v, f->dimension), 2));
    x->key_offset = b->key_bytes;
    x->key_size = (uint32_t)key.n;
    add_key(b, key);
    b->segment.vectors++;
}

static bool is_segment_full(const graph_build *b)
{
    uint64_t nodes = (uint64_t)b->segment.vectors * b->segment.format.size;
    uint64_t upper_layers_and_linker = nodes / 6;
    return nodes + upper_layers_and_linker + b->key_bytes > b->o.segment_bytes ||
           b->segment.vectors == SEGMENT_VECTORS_MAX;
}

static int co_fn load_entry(graph_build *b, err_info *err)
{
    const scan *from = &b->scan.scan;
    if (!from->valid && !b->segment.vectors)
        return finish_file(b, err);
    if (!from->valid || is_segment_full(b)) {
        linker_init(&b->linker, &b->segment);
        return then(b, link_node, 0);
    }
    if (b->scan.has_vector)
        add_node(b, from->key, b->scan.vector);
    b->read_bytes += from->key.n + from->value.n;
    return then(b, load_entry, vector_scan_next(&b->scan, err));
}

static int begin_segment(graph_build *b, err_info *err)
{
    (void)err;
    graph_segment *g = &b->segment;
    records_done(&g->nodes);
    records_done(&g->keys);
    records_init(&g->nodes, g->format.size);
    records_init(&g->keys, sizeof(key_chunk));
    g->vectors = b->key_bytes = b->first_key.n = 0;
    return then(b, load_entry, 0);
}

/* ---- the first pass ---- */

static void count_crowds(graph_build *b, const float *v)
{
    const node_format *f = &b->segment.format;
    if (b->samples.n <= SAMPLES)
        records_add(&b->samples);
    graph_node *x = records_at(&b->samples, b->samples.n - 1);
    node_encode(f, v, x);
    for (uint32_t i = 0; i < b->samples.n - 1; i++) {
        const graph_node *sample = records_at(&b->samples, i);
        float radius = CROWD_ERRORS * sample->error;
        b->crowds[i] += node_distance(f, sample, x) < radius * radius;
    }
}

static int co_fn survey_entry(graph_build *b, err_info *err)
{
    if (b->scan.has_vector)
        b->longest = fmax(b->longest, node_length(b->scan.vector, b->o.index.dimension));
    if (b->scan.has_vector && b->segment.format.has_codes)
        count_crowds(b, b->scan.vector);
    if (b->scan.scan.valid)
        return then(b, survey_entry, vector_scan_next(&b->scan, err));
    unsigned crowded = 0;
    for (unsigned i = 0; i < SAMPLES; i++)
        crowded += b->crowds[i] >= CROWD_SIZE;
    if (crowded >= CROWDED_MAX)
        b->segment.format = node_format_of(&b->o.index, false);
    return then(b, begin_segment, start_pass(b, err));
}

static int co_fn begin_file(graph_build *b, err_info *err)
{
    int r = env_open(b->o.env, b->unnamed, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &b->file, err);
    return then(b, survey_entry, r < 0 ? r : start_pass(b, err));
}

uint64_t graph_build_estimate_size(const graph_build_options *o)
{
    const sstable_stats *st = sstable_get_stats(o->sstable);
    uint64_t fit = st->data_bytes / (o->index.dimension * sizeof(float));
    uint64_t vectors = st->entries < fit ? st->entries : fit;
    return vectors * (node_format_of(&o->index, false).size + st->min_key.n);
}

graph_build *graph_build_new(const graph_build_options *o)
{
    graph_build *b = xzalloc(sizeof *b);
    graph_source source = {o->index, sstable_fingerprint(o->sstable)};
    b->o = *o;
    b->action = begin_file;
    b->unnamed = xprintf("%s" SSTABLE_UNNAMED, o->path);
    b->segment.format = node_format_of(&o->index, node_can_have_codes(&o->index));
    records_init(&b->samples, b->segment.format.size);
    vector_scan_init(&b->scan, o->partitioner, &o->index);
    graph_footer_begin(&b->footer, &source);
    return b;
}

int co_fn graph_build_step(graph_build *b, err_info *err)
{
    int r = 1;
    for (unsigned i = 0; r == 1 && i < ACTIONS_PER_STEP; i++) {
        if (i % ACTIONS_PER_PAUSE == 0)
            env_give_way(b->o.env, *b->o.hurried);
        r = b->action(b, err);
    }
    return r;
}

graph_build *graph_build_free(graph_build *b)
{
    file_close(b->file);
    env_unlink(b->o.env, b->unnamed, NULL);
    free(b->unnamed);
    vector_scan_done(&b->scan);
    linker_done(&b->linker);
    records_done(&b->samples);
    records_done(&b->segment.nodes);
    records_done(&b->segment.keys);
    buf_done(&b->first_key);
    buf_done(&b->last_key);
    buf_done(&b->footer);
    free(b);
    return NULL;
}
