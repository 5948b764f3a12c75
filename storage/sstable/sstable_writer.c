/* sstable_writer.c: writes an SSTable. The builder encodes it; this file gathers the statistics and
 * does the I/O. The file is synced before it is closed; the caller writes to a temporary name and
 * renames. */
#include <math.h>

#include "base/must.h"
#include "model/key.h"
#include "runtime/rare_path.h"
#include "storage/sstable/block/block_run.h"
#include "storage/sstable/paged_builder.h"
#include "storage/sstable/paged_format.h"
#include "storage/sstable/sstable.h"
#include "storage/sstable/value_blocks.h"

enum {
    OUTPUT_BUFFER = 256 << 10,
    BLOCK_BYTES = 4096,
    BLOCK_BYTES_MOST = 64 << 20,
    BYTES_PER_ITEM = 32,
    PAGE_BYTES = 8192,
    GIVE_WAY_BYTES = 16 << 10,
    SURPRISE_VALUE_BYTES = 4
};

struct sstable_writer {
    env *env;
    file *file;
    size_t since_way; /* bytes since it gave way */
    bool hurried;
    buf output;
    uint64_t written; /* to the file */
    int failed;       /* the file's error, kept */
    err_info why;
    stats_builder stats;
    buf columns;
    bool has_copies;          /* of another file's blocks */
    uint64_t copied_bytes;    /* of their keys and values */
    bool ends_copied;         /* no entry has followed the last copied block */
    size_t large_value_bytes; /* SIZE_MAX: the file gets no value blocks */
    split_row split;
    paged_builder paged;
};

static int flush_output(sstable_writer *w, err_info *err)
{
    if (!w->failed)
        w->failed = file_append(w->file, w->output.p, w->output.n, &w->why);
    w->written += w->output.n;
    w->output.n = 0;
    if (w->failed && err)
        *err = w->why;
    return w->failed;
}

/* Returns the filter's bits for each key. A false positive on a cold file costs two reads, an index
 * page and a block, so the filter aims at half of fp_chance. */
static unsigned filter_bits(double fp_chance)
{
    if (!(fp_chance > 0 && fp_chance < 1))
        return 0;
    int bits = (int)ceil(-log(fp_chance / 2) / (M_LN2 * M_LN2));
    return (unsigned)(bits < 2 ? 2 : bits > 40 ? 40 : bits);
}

static void give_way(void *arg)
{
    sstable_writer *w = arg;
    w->since_way = 0;
    env_give_way(w->env, w->hurried);
}

/* Yields, and writes out a full buffer so that it stays small. The builder calls this while it
 * encodes the blocks that it has held back. The writer's next call reports any error. */
static void pause_between_blocks(void *arg)
{
    sstable_writer *w = arg;
    give_way(w);
    if (w->output.n >= OUTPUT_BUFFER)
        flush_output(w, NULL);
}

/* Returns the block size, the page size and the other layout parameters for a new SSTable. An LZ4
 * block is a quarter of the table's chunk length: 4 KiB for Cassandra's default of 16. A point read
 * decompresses one block, so it costs half as much CPU, and the file grows by 2 %. The dense
 * compressors would lose up to 14 %, and get the whole length. Joining a split block takes time for
 * each entry, so blocks of tiny rows end earlier. */
static table_layout layout_of(sstable_writer *w, const sstable_write_options *o)
{
    compression_params p = o->compression;
    if (!compression_is_dense(p.kind))
        p.chunk_bytes /= 4;
    p.chunk_bytes = p.chunk_bytes < 1024 ? 1024 : p.chunk_bytes;
    p.chunk_bytes = p.chunk_bytes < BLOCK_BYTES_MOST ? p.chunk_bytes : BLOCK_BYTES_MOST;
    size_t block_bytes = p.kind >= COMPRESSION_LZ4 ? p.chunk_bytes : BLOCK_BYTES;
    bool may_split = o->format != SSTABLE_FORMAT_2 && p.kind != COMPRESSION_NONE;
    /* With its last entry it mostly fits that much memory; a byte more takes a quarter more. */
    table_layout layout = {.compression = p,
                           .block_bytes = block_bytes - block_bytes / 16,
                           .page_bytes = PAGE_BYTES - PAGE_BYTES / 16,
                           .filter_bits = filter_bits(o->bloom_fp_chance),
                           .format = o->format,
                           .block_items = may_split ? (unsigned)(block_bytes / BYTES_PER_ITEM) : 0,
                           .pause = {pause_between_blocks, w},
                           .held_bytes = o->held_bytes,
                           .density = o->density};
    if (SURPRISE("an SSTable has tiny blocks and index pages"))
        layout.block_bytes = layout.page_bytes = SURPRISE_BYTES;
    return layout;
}

static size_t large_value_bytes_of(const sstable_write_options *o)
{
    if (o->is_derived || (o->format && o->format < SSTABLE_FORMAT_4))
        return SIZE_MAX;
    if (SURPRISE("an SSTable has value blocks for small values"))
        return SURPRISE_VALUE_BYTES;
    return o->large_value_bytes ? o->large_value_bytes : LARGE_VALUE_BYTES;
}

int sstable_writer_open(env *e, const char *path, const sstable_write_options *o,
                        sstable_writer **ret, err_info *err)
{
    file *f;
    int r =
        env_open(e, path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE | FILE_WRITE_BEHIND, &f, err);
    if (r < 0)
        return r;
    sstable_writer *w = xzalloc(sizeof *w);
    table_layout layout = layout_of(w, o);
    w->env = e;
    w->file = f;
    w->large_value_bytes = large_value_bytes_of(o);
    paged_builder_init(&w->paged, &layout, &w->output);
    stats_builder_init(&w->stats, env_now_us(e) / 1000000);
    w->stats.is_derived = o->is_derived;
    w->stats.watch = o->watch;
    w->stats.path = o->name;
    w->stats.stats.compression = (uint8_t)o->compression.kind;
    buf_bytes(&w->columns, o->columns);
    *ret = w;
    return 0;
}

/* After `size` more bytes: gives way to requests, and writes the buffer once it is full. */
static int advance(sstable_writer *w, size_t size, err_info *err)
{
    w->since_way += size;
    if (w->since_way >= GIVE_WAY_BYTES)
        give_way(w);
    return w->output.n >= OUTPUT_BUFFER || w->failed ? flush_output(w, err) : 0;
}

static int out_of_order(err_info *err)
{
    return err_set(err, ERR_CORRUPT, "blocks are out of order");
}

static bool is_copying(const sstable_writer *w)
{
    return w->paged.section.is_copy;
}

static bool is_prelude(const sstable_entry *e)
{
    return e->key.n == e->partition_size + 1 && (e->key.p[e->partition_size] == PART_DELETION ||
                                                 e->key.p[e->partition_size] == PART_STATIC);
}

/* Whether the entry is a row with large values. If so, w->split has its stub and values. */
static bool splits_entry(sstable_writer *w, const sstable_entry *e)
{
    if (e->value.n < w->large_value_bytes)
        return false;
    const uint8_t part = e->key.p[e->partition_size];
    return (part == PART_ROW || part == PART_STATIC) &&
           split_row_set(&w->split, e->value, w->large_value_bytes);
}

int sstable_writer_add(sstable_writer *w, const sstable_entry *e, err_info *err)
{
    must(w->file);
    bool first;
    size_t size = e->key.n + e->value.n;
    if (size > ENTRY_BYTES_MAX)
        return err_set(err, ERR_INVALID,
                       "a row of %zu bytes exceeds the maximum of %d for an SSTable", size,
                       ENTRY_BYTES_MAX);
    int r = is_copying(w) ? out_of_order(err) : stats_builder_add(&w->stats, e, &first, err);
    if (r < 0)
        return r;
    if (is_prelude(e))
        paged_builder_note_prelude(&w->paged, e->key);
    const size_t partition_size = first ? e->partition_size : 0;
    if (splits_entry(w, e))
        paged_builder_add_split(&w->paged, e->key, partition_size, &w->split);
    else
        paged_builder_add(&w->paged, e->key, partition_size, e->value);
    w->ends_copied = false;
    return advance(w, size, err);
}

void sstable_writer_mark_streamed(sstable_writer *w, int64_t began_s)
{
    w->stats.stats.streamed = true;
    w->stats.stats.created_s = began_s;
}

int sstable_writer_adopt(sstable_writer *w, compression_kind kind, bytes dictionary, err_info *err)
{
    must(!w->stats.stats.entries);
    return kind <= COMPRESSION_ZSTD && paged_builder_adopt(&w->paged, kind, dictionary)
               ? 0
               : err_set(err, ERR_CORRUPT, "the compressor or its dictionary is malformed");
}

static int copy_block(sstable_writer *w, block_run *run, err_info *err)
{
    paged_builder *b = &w->paged;
    stored_block x;
    int r = block_run_take(run, &x, err);
    if (r < 0)
        return r;
    const int order = bytes_cmp(x.separator, buf_view(&b->last));
    const bool may_be_value = w->large_value_bytes != SIZE_MAX && b->section.records.n > 0;
    if (x.is_value ? !may_be_value || order != 0 : order <= 0)
        return out_of_order(err);
    return paged_builder_copy_block(b, x.separator, x.stored,
                                    x.length | (x.is_value ? RECORD_IS_VALUE : 0))
               ? 0
               : err_set(err, ERR_CORRUPT, "a section is too large");
}

int sstable_writer_copy(sstable_writer *w, const block_run *run, err_info *err)
{
    must(w->file && w->stats.stats.streamed && !w->paged.is_holding);
    if (!w->stats.stats.entries || (!run->filter.p && !is_copying(w)))
        return out_of_order(err);
    if (run->filter.p)
        paged_builder_begin_copy(&w->paged, run->filter);
    w->has_copies = w->ends_copied = true;
    w->copied_bytes += run->content_bytes;
    w->paged.section.content_bytes += run->content_bytes;
    int r = 0;
    for (block_run rest = *run; r == 0 && rest.index.n;)
        r = copy_block(w, &rest, err);
    return r < 0 ? r : advance(w, run->data.n, err);
}

int sstable_writer_end_copy(sstable_writer *w, bytes last_key, err_info *err)
{
    if (!is_copying(w) || bytes_cmp(last_key, buf_view(&w->paged.last)) < 0)
        return out_of_order(err);
    paged_builder_end_copy(&w->paged, last_key);
    return 0;
}

int sstable_writer_inherit(sstable_writer *w, const sstable_stats *source, err_info *err)
{
    if (w->ends_copied)
        return out_of_order(err);
    if (w->has_copies)
        stats_builder_inherit(&w->stats, source, w->copied_bytes);
    return 0;
}

void sstable_writer_hurry(sstable_writer *w, bool hurried)
{
    w->hurried = hurried;
}

uint64_t sstable_writer_size(const sstable_writer *w)
{
    return w->written + w->output.n + w->paged.held_bytes;
}

bool sstable_writer_has_reached(sstable_writer *w, uint64_t size)
{
    if (sstable_writer_size(w) >= size)
        paged_builder_write_held(&w->paged);
    return sstable_writer_size(w) >= size;
}

int sstable_writer_finish(sstable_writer *w, uint64_t *ret_size, err_info *err)
{
    must(w->file);
    buf stats = {0};
    stats_builder_encode(&w->stats, &stats);
    paged_builder_finish(&w->paged, buf_view(&stats), buf_view(&w->columns));
    buf_done(&stats);
    int r = flush_output(w, err);
    if (r < 0)
        return r;
    *ret_size = w->written;
    r = file_sync(w->file, err);
    file_close(w->file);
    w->file = NULL;
    return r;
}

void sstable_writer_take_top(sstable_writer *w, top_partitions *ret)
{
    top_partitions_move(ret, &w->stats.top);
}

sstable_writer *sstable_writer_free(sstable_writer *w)
{
    if (!w)
        return NULL;
    paged_builder_done(&w->paged);
    file_close(w->file);
    buf_done(&w->output);
    buf_done(&w->columns);
    split_row_done(&w->split);
    stats_builder_done(&w->stats);
    free(w);
    return NULL;
}
