/* sstable_writer.c: writes an SSTable.
 *
 * Entries go to a table as 01 | storage key. Partition prefixes are gathered; every
 * BLOOM_CHUNK of them become one bloom filter, kept until the data is through and then written
 *
 *   02 "bloom" be32 number     vint length, first partition prefix of the chunk, filter
 *   02 "columns"               the column types, if known (model/schema/column_types.h)
 *   02 "stats"                 the statistics (sstable_stats.h)
 *
 * The order of partitions is that of the keys, so a reader finds the one chunk that can know a
 * partition by its first prefixes. The file is synced before it is closed; the caller writes to
 * a temporary name and renames.
 */
#include <math.h>
#include <stdio.h>

#include "base/must.h"
#include "base/vec.h"
#include "storage/sstable/bloom.h"
#include "storage/sstable/chunk_file.h"
#include "storage/sstable/sstable.h"
#include "storage/sstable/sstable_format.h"
#include "storage/sstable/table_builder.h"

enum {
    BLOOM_CHUNK = 16384,
    OUTPUT_BUFFER = 256 << 10,
    BLOCK_BYTES = 4096,
    GIVE_WAY_BYTES = 16 << 10
};

typedef struct filter_part {
    bytes first, filter;
} filter_part;

struct sstable_writer {
    env *env;
    file *file;
    bool chunked;
    chunk_writer chunks; /* when chunked */
    size_t since_way;    /* bytes since it gave way */
    bool hurried;
    buf output;
    uint64_t written; /* to the file */
    int failed;       /* the file's error, kept */
    err_info why;
    table_builder table;
    unsigned filter_bits; /* for each partition; 0: there is no filter */
    buf key;
    stats_builder stats;
    vec(uint32_t) partitions; /* hashes, of the chunk in the making */
    arena room;               /* of what follows */
    bytes columns;
    vec(filter_part) filters; /* the last one's filter is not made yet, while it has partitions */
};

static int flush_output(sstable_writer *w)
{
    if (w->failed || w->output.n == 0)
        return w->failed;
    w->failed = file_append(w->file, w->output.p, w->output.n, &w->why);
    w->written += w->output.n;
    w->output.n = 0;
    return w->failed;
}

static int writer_append(void *arg, bytes b)
{
    sstable_writer *w = arg;
    w->since_way += b.n;
    if (w->since_way >= GIVE_WAY_BYTES) {
        w->since_way = 0;
        env_give_way(w->env, w->hurried);
    }
    if (w->chunked)
        chunk_writer_put(&w->chunks, b.p, b.n, &w->output);
    else
        buf_bytes(&w->output, b);
    return w->output.n >= OUTPUT_BUFFER ? flush_output(w) : 0;
}

static void end_block(void *arg)
{
    sstable_writer *w = arg;
    chunk_writer_end_chunk(&w->chunks, &w->output);
}

/* A quarter of what the table says: 4 KiB for Cassandra's default of 16. A point read decompresses
 * one block, so it costs half as much CPU, and the file grows by 2 %. */
static compression_params block_params(compression_params p)
{
    p.chunk_bytes = p.chunk_bytes / 4 < 1024 ? 1024 : p.chunk_bytes / 4;
    return p;
}

static void begin_table(sstable_writer *w, const compression_params *wanted)
{
    compression_params p = block_params(*wanted);
    w->chunked = p.kind >= COMPRESSION_LZ4;
    table_output o = {.append = writer_append,
                      .arg = w,
                      .snappy = p.kind == COMPRESSION_SNAPPY,
                      .block_bytes = BLOCK_BYTES};
    if (w->chunked) {
        chunk_writer_init(&w->chunks, &p);
        o.end_block = end_block;
        o.block_bytes = p.chunk_bytes;
    }
    /* With its last entry it mostly fits that much memory; a byte more takes a quarter more. */
    o.block_bytes -= o.block_bytes / 16;
    table_builder_init(&w->table, &o);
}

int sstable_writer_open(env *e, const char *path, const sstable_write_options *o,
                        sstable_writer **ret, err_info *err)
{
    file *f;
    int r = env_open(e, path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &f, err);
    if (r < 0)
        return r;
    sstable_writer *w = xzalloc(sizeof *w);
    w->env = e;
    w->file = f;
    begin_table(w, &o->compression);
    if (o->bloom_fp_chance > 0 && o->bloom_fp_chance < 1) {
        int bits = (int)ceil(-log(o->bloom_fp_chance) / (M_LN2 * M_LN2));
        w->filter_bits = (unsigned)(bits < 2 ? 2 : bits > 40 ? 40 : bits);
    }
    stats_builder_init(&w->stats, env_now_us(e) / 1000000);
    w->stats.watch = o->watch;
    w->stats.path = o->name;
    w->stats.stats.compression = (uint8_t)o->compression.kind;
    arena_init(&w->room, 4096);
    w->columns = arena_copy(&w->room, o->columns);
    *ret = w;
    return 0;
}

static int failure(const sstable_writer *w, err_info *err)
{
    if (err)
        *err = w->why;
    return w->failed;
}

static void end_filter(sstable_writer *w)
{
    if (w->partitions.n == 0)
        return;
    buf filter = {0};
    bloom_build(w->partitions.p, w->partitions.n, w->filter_bits, &filter);
    w->filters.p[w->filters.n - 1].filter = arena_copy(&w->room, buf_view(&filter));
    buf_done(&filter);
    w->partitions.n = 0;
}

/* Of a new partition. */
static void add_to_filter(sstable_writer *w, bytes prefix)
{
    if (w->partitions.n == 0)
        vec_push(&w->filters, (filter_part){arena_copy(&w->room, prefix), BYTES_NULL});
    vec_push(&w->partitions, bloom_hash(prefix));
    if (w->partitions.n == BLOOM_CHUNK)
        end_filter(w);
}

static int writer_add(sstable_writer *w, uint8_t prefix, bytes key, bytes value, err_info *err)
{
    w->key.n = 0;
    buf_u8(&w->key, prefix);
    buf_bytes(&w->key, key);
    return table_builder_add(&w->table, buf_view(&w->key), value) < 0 ? failure(w, err) : 0;
}

int sstable_writer_add(sstable_writer *w, const sstable_entry *e, err_info *err)
{
    must(w->file);
    bool first;
    int r = stats_builder_add(&w->stats, e, &first, err);
    if (r < 0)
        return r;
    if (first && w->filter_bits)
        add_to_filter(w, bytes_of(e->key.p, e->partition_size));
    return writer_add(w, SSTABLE_DATA, e->key, e->value, err);
}

void sstable_writer_hurry(sstable_writer *w, bool hurried)
{
    w->hurried = hurried;
}

uint64_t sstable_writer_size(const sstable_writer *w)
{
    return w->written + w->output.n;
}

static int add_meta(sstable_writer *w, err_info *err)
{
    buf name = {0}, value = {0};
    int r = 0;
    table_builder_flush(&w->table); /* damage to data leaves this readable */
    for (size_t i = 0; i < w->filters.n && r == 0; i++) {
        name.n = value.n = 0;
        buf_str(&name, SSTABLE_BLOOM);
        buf_be32(&name, (uint32_t)i);
        buf_vbytes(&value, w->filters.p[i].first);
        buf_bytes(&value, w->filters.p[i].filter);
        r = writer_add(w, SSTABLE_META, buf_view(&name), buf_view(&value), err);
    }
    if (r == 0 && w->columns.n)
        r = writer_add(w, SSTABLE_META, BYTES_LIT(SSTABLE_COLUMNS), w->columns, err);
    if (r == 0) {
        value.n = 0;
        stats_builder_encode(&w->stats, &value);
        r = writer_add(w, SSTABLE_META, BYTES_LIT(SSTABLE_STATS), buf_view(&value), err);
    }
    buf_done(&name);
    buf_done(&value);
    return r;
}

int sstable_writer_finish(sstable_writer *w, uint64_t *ret_size, err_info *err)
{
    must(w->file);
    end_filter(w);
    int r = add_meta(w, err);
    if (r < 0)
        return r;
    table_builder_finish(&w->table);
    if (w->chunked)
        chunk_writer_finish(&w->chunks, &w->output);
    if (flush_output(w) < 0)
        return failure(w, err);
    *ret_size = w->written;
    r = file_sync(w->file, err);
    file_close(w->file);
    w->file = NULL;
    return r;
}

sstable_writer *sstable_writer_free(sstable_writer *w)
{
    if (!w)
        return NULL;
    table_builder_done(&w->table);
    file_close(w->file);
    vec_done(&w->filters);
    vec_done(&w->partitions);
    arena_done(&w->room);
    buf_done(&w->output);
    buf_done(&w->key);
    stats_builder_done(&w->stats);
    chunk_writer_done(&w->chunks);
    free(w);
    return NULL;
}
