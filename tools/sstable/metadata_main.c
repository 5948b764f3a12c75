/* sstablemetadata: what an SSTable tells about itself, laid out as Cassandra's. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/hex.h"
#include "tools/sstable/histogram.h"

typedef struct showing {
    int64_t gc_grace_s;
    int64_t timestamps_per_s;
} showing;

/* ---- fields ---- */

static void field(const char *name, const char *value, const char *comment)
{
    if (comment)
        tool_print_line(stdout, "%s: %s (%s)", name, value, comment);
    else
        tool_print_line(stdout, "%s: %s", name, value);
}

static void number(tool *t, const char *name, uint64_t n)
{
    field(name, arena_printf(&t->arena, "%" PRIu64, n), NULL);
}

static void timestamp(tool *t, const showing *o, const char *name, int64_t value)
{
    field(name, date_text(value / o->timestamps_per_s, &t->arena),
          arena_printf(&t->arena, "%" PRId64, value));
}

static void deletion_time(tool *t, const char *name, uint32_t local_s)
{
    field(name, local_s == NO_DELETION_TIME ? "no tombstones" : date_text(local_s, &t->arena),
          arena_printf(&t->arena, "%u", local_s == NO_DELETION_TIME ? INT32_MAX : local_s));
}

static void duration(tool *t, const showing *o, const sstable_stats *st)
{
    int64_t s = (st->max_timestamp - st->min_timestamp) / o->timestamps_per_s;
    field("Duration",
          arena_printf(&t->arena, "Days: %lld Hours: %lld Minutes: %lld Seconds: %lld",
                       (long long)(s / 86400), (long long)(s / 3600 % 24), (long long)(s / 60 % 60),
                       (long long)(s % 60)),
          NULL);
}

static void ttl(tool *t, const char *name, int32_t ttl_s)
{
    field(name, arena_printf(&t->arena, "%d", ttl_s), span_text(ttl_s, &t->arena));
}

static void compressor(tool *t, const sstable *x)
{
    static const char *const classes[] = {
        [COMPRESSION_NONE] = "-",
        [COMPRESSION_SNAPPY] = "org.apache.cassandra.io.compress.SnappyCompressor",
        [COMPRESSION_LZ4] = "org.apache.cassandra.io.compress.LZ4Compressor",
        [COMPRESSION_DEFLATE] = "org.apache.cassandra.io.compress.DeflateCompressor",
        [COMPRESSION_ZSTD] = "org.apache.cassandra.io.compress.ZstdCompressor"};
    const sstable_stats *st = sstable_get_stats(x);
    field("Compressor", classes[st->compression], NULL);
    if (sstable_compression_ratio(x) >= 0)
        field("Compression ratio", arena_printf(&t->arena, "%.6f", sstable_compression_ratio(x)),
              NULL);
}

/* Prints how the blocks are compressed, if that does not follow from the table's compressor. */
static void print_block_compression(tool *t, const sstable *x)
{
    const sstable_encoding e = sstable_get_encoding(x);
    if (e.dictionary_bytes)
        field("Compression dictionary", arena_printf(&t->arena, "%u bytes", e.dictionary_bytes),
              e.compression == COMPRESSION_LZ4 ? "LZ4" : "Zstandard");
    else if (e.compression == COMPRESSION_ZSTD &&
             sstable_get_stats(x)->compression != e.compression)
        field("Block compression", "Zstandard", NULL);
}

static void token(tool *t, const target *x, const char *name, bytes storage_key)
{
    uint8_t room[TOKEN_FIXED_MAX];
    bytes key = key_decode_partition(x->partitioner, storage_key, &t->arena);
    if (!key.p)
        return;
    field(name, token_to_text(x->partitioner, token_of(x->partitioner, key, room), &t->arena),
          key_text(x, key, &t->arena));
}

/* ---- of the table ---- */

static const char *clustering_text(tool *t, const target *x, bytes bound)
{
    const table *of = x->table;
    bytes *values = arena_array(&t->arena, bytes, of ? of->n_clustering + 1 : 1);
    int n = of ? clustering_decode(&of->clustering, bound, &t->arena, values) : -1;
    const char *text = "";
    if (n < 0)
        return hex_text(&t->arena, "0x", bound);
    for (int i = 0; i < n; i++) {
        const type *kind = of->clustering_columns[i].type;
        bool good = values[i].p && type_validate(kind, values[i], NULL) == 0;
        text = arena_printf(&t->arena, "%s%s%s", text, i ? ", " : "",
                            good ? type_to_text(&t->arena, kind, values[i], false) : "null");
    }
    return text;
}

static void clusterings(tool *t, const target *x)
{
    const sstable_stats *st = sstable_get_stats(x->file);
    if (!st->min_clustering.p)
        return;
    field("Covered clusterings",
          arena_printf(&t->arena, "[%s - %s]", clustering_text(t, x, st->min_clustering),
                       clustering_text(t, x, st->max_clustering)),
          NULL);
}

static void columns(tool *t, const table *of, column_kind kind, const char *name)
{
    const char *text = "";
    for (unsigned i = 0; i < of->n_columns; i++)
        if (of->columns[i].kind == kind)
            text =
                arena_printf(&t->arena, "%s%s%s:%s", text, *text ? ", " : "", of->columns[i].name,
                             type_class_name(&t->arena, of->columns[i].type));
    field(name, text, NULL);
}

static void definition(tool *t, const table *of)
{
    const char *text = "";
    field("KeyType", type_class_name(&t->arena, of->key_type), NULL);
    for (unsigned i = 0; i < of->n_clustering; i++)
        text = arena_printf(&t->arena, "%s%s%s", text, i ? ", " : "",
                            type_class_name(&t->arena, of->clustering_columns[i].type));
    field("ClusteringTypes", arena_printf(&t->arena, "[%s]", text), NULL);
    columns(t, of, COLUMN_STATIC, "StaticColumns");
    columns(t, of, COLUMN_REGULAR, "RegularColumns");
}

/* ---- all of it ---- */

static void print(tool *t, const target *x, const showing *o)
{
    const sstable_stats *st = sstable_get_stats(x->file);
    int64_t now_s = env_now_us(t->env) / 1000000;
    field("SSTable", sstable_path(x->file), NULL);
    field("Partitioner", partitioner_class(x->partitioner), NULL);
    number(t, "Bloom Filter bytes", sstable_bloom_bytes(x->file));
    timestamp(t, o, "Minimum timestamp", st->min_timestamp);
    timestamp(t, o, "Maximum timestamp", st->max_timestamp);
    duration(t, o, st);
    deletion_time(t, "SSTable min local deletion time", st->min_local_deletion_s);
    deletion_time(t, "SSTable max local deletion time", st->max_local_deletion_s);
    compressor(t, x->file);
    ttl(t, "TTL min", st->min_ttl_s);
    ttl(t, "TTL max", st->max_ttl_s);
    token(t, x, "First token", st->min_key);
    token(t, x, "Last token", st->max_key);
    clusterings(t, x);
    field("Estimated droppable tombstones",
          arena_printf(&t->arena, "%.6f", sstable_stats_droppable(st, now_s - o->gc_grace_s)),
          NULL);
    number(t, "SSTable Level", x->level > 0 ? (uint64_t)x->level : 0);
    field("Repaired at", "0", "--");
    number(t, "totalColumnsSet", st->cells);
    number(t, "totalRows", st->rows);
    field("Estimated tombstone drop times", "", NULL);
    print_drop_times(&st->drops, &t->arena);
    field("Partition Size", "", NULL);
    print_sizes(&st->partition_bytes, &t->arena);
    field("Column Count", "", NULL);
    print_counts(&st->partition_cells, &t->arena);
    number(t, "Estimated cardinality", st->partitions);
    number(t, "Format version", sstable_format(x->file));
    if (x->table)
        definition(t, x->table);
    print_block_compression(t, x->file);
}

static int usage(int status)
{
    fputs("usage: sstablemetadata [-g SECONDS] [-t UNIT] [--commitlog DIR] FILE...\n"
          "\n"
          "  -g  gc_grace_seconds for the estimate of droppable tombstones (0)\n"
          "  -t  unit of the timestamps: SECONDS, MILLISECONDS, MICROSECONDS (the default)\n",
          status ? stderr : stdout);
    return status;
}

static int64_t unit_of(const char *name)
{
    return strcmp(name, "SECONDS") == 0        ? 1
           : strcmp(name, "MILLISECONDS") == 0 ? 1000
           : strcmp(name, "MICROSECONDS") == 0 ? 1000000
                                               : 0;
}

static const char *last(const tool_args *values)
{
    return values->n ? values->p[values->n - 1] : NULL;
}

static int show(tool *t, const char *path, const showing *o)
{
    target x;
    err_info err = {0};
    if (tool_open(t, path, &x, &err) < 0) {
        tool_complain(t, &err);
        return 1;
    }
    print(t, &x, o);
    target_done(&x);
    return 0;
}

int main(int argc, char **argv)
{
    tool_args grace = {0}, unit = {0}, files = {0};
    const tool_option options[] = {{"-g", "--gc_grace_seconds", NULL, &grace},
                                   {"-t", "--timestamp_unit", NULL, &unit}};
    tool t;
    tool_init(&t, "sstablemetadata");
    int r = tool_options(&t, argc, argv, options, sizeof options / sizeof *options, &files);
    showing o = {.gc_grace_s = grace.n ? strtoll(last(&grace), NULL, 10) : 0,
                 .timestamps_per_s = unit.n ? unit_of(last(&unit)) : 1000000};
    int status = 0;
    if (r != 0 || files.n == 0 || o.timestamps_per_s == 0)
        status = usage(r != 1);
    for (size_t i = 0; i < files.n && r == 0 && o.timestamps_per_s; i++)
        status |= show(&t, files.p[i], &o);
    return tool_done(&t, status);
}
