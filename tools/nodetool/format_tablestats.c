/* format_tablestats.c: tablestats and tablehistograms as Cassandra prints them since they are
 * called so (2.2; the layout is that of 4.1). Their old names, cfstats and cfhistograms, keep the
 * old layout: format_tables.c. What nobody counts here has no line. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/vec.h"
#include "tools/nodetool/format.h"

/* ---- what is told of a table, in order ---- */

typedef enum kind {
    COUNT,
    TROUBLE,
    SIZE,
    SIZE_IF_ANY,
    REAL,
    MEAN,
    MEAN_MS,
    SHARE,
    LEVELS,
    TOLD
} kind;

static const struct {
    const char *title, *key, *field;
    kind kind;
    const char *of; /* MEAN, MEAN_MS, SHARE: divided by */
} lines[] = {
    {"SSTable count", "sstable_count", "sstables", COUNT, NULL},
    {"SSTables that cannot be read", "unreadable_sstable_count", "unreadable_sstables", TROUBLE,
     NULL},
    {"SSTables in each level", "sstables_in_each_level", "level_sstables", LEVELS, NULL},
    {"Space used (live)", "space_used_live", "live_bytes", SIZE, NULL},
    {"Space used (total)", "space_used_total", "total_bytes", SIZE, NULL},
    {"Space used by indexes", "space_used_by_indexes", "index_file_bytes", SIZE_IF_ANY, NULL},
    {"Space used by snapshots (total)", "space_used_by_snapshots_total", "snapshot_bytes", SIZE,
     NULL},
    {"SSTable Compression Ratio", "sstable_compression_ratio", "compression_ratio", REAL, NULL},
    {"Number of partitions (estimate)", "number_of_partitions_estimate", "partitions_estimate",
     COUNT, NULL},
    {"Memtable cell count", "memtable_cell_count", "memtable_rows", COUNT, NULL},
    {"Memtable data size", "memtable_data_size", "memtable_bytes", SIZE, NULL},
    {"Memtable switch count", "memtable_switch_count", "memtable_switches", COUNT, NULL},
    {"Speculative retries", "speculative_retries", "speculative_retries", COUNT, NULL},
    {"Local read count", "local_read_count", "reads", COUNT, NULL},
    {"Local read latency", "local_read_latency_ms", "read_us", MEAN_MS, "reads"},
    {"Local write count", "local_write_count", "writes", COUNT, NULL},
    {"Local write latency", "local_write_latency_ms", "write_us", MEAN_MS, "writes"},
    {"Pending compactions", "pending_compactions", "pending_compactions", COUNT, NULL},
    {"Percent repaired", "percent_repaired", "percent_repaired", TOLD, NULL},
    {"Last repaired whole", "last_repaired_whole", "repaired_whole", TOLD, NULL},
    {"Bloom filter false positives", "bloom_filter_false_positives", "bloom_false_positives", COUNT,
     NULL},
    {"Bloom filter false ratio", "bloom_filter_false_ratio", "bloom_false_positives", SHARE,
     "reads"},
    {"Bloom filter space used", "bloom_filter_space_used", "bloom_bytes", SIZE, NULL},
    {"Index summary off heap memory used", "index_summary_off_heap_memory_used", "index_bytes",
     SIZE, NULL},
    {"Compacted partition minimum bytes", "compacted_partition_minimum_bytes",
     "min_partition_bytes", COUNT, NULL},
    {"Compacted partition maximum bytes", "compacted_partition_maximum_bytes",
     "max_partition_bytes", COUNT, NULL},
    {"Compacted partition mean bytes", "compacted_partition_mean_bytes", "mean_partition_bytes",
     COUNT, NULL},
    {"SSTables in correct location", "sstables_in_correct_location", "in_correct_location", TOLD,
     NULL},
    {"Average tombstones per slice (last five minutes)",
     "average_tombstones_per_slice_last_five_minutes", "recent_tombstones_read", MEAN,
     "recent_reads"},
    {"Maximum tombstones per slice (last five minutes)",
     "maximum_tombstones_per_slice_last_five_minutes", "recent_max_tombstones", COUNT, NULL},
    {"Average SSTables per read (last five minutes)", "average_sstables_per_read_last_five_minutes",
     "recent_sstables_read", MEAN, "recent_reads"},
    {"Slow queries", "slow_queries", "slow_queries", COUNT, NULL},
};
enum { N_LINES = sizeof lines / sizeof *lines };

static json_t *size_of(double bytes, bool human)
{
    static const char *const units[] = {"bytes", "KiB", "MiB", "GiB", "TiB"};
    char text[40];
    unsigned i = 0;
    for (; human && bytes >= 1024 && i < 4; i++)
        bytes /= 1024;
    snprintf(text, sizeof text, i ? "%.2f %s" : human ? "%.0f %s" : "%.0f", bytes, units[i]);
    return json_string(text);
}

static json_t *text_of(const char *format, double v)
{
    char text[40];
    snprintf(text, sizeof text, format, isnan(v) ? 0 : v);
    return json_string(text);
}

static json_t *levels_of(const json_t *t)
{
    buf text = {0};
    format_levels(&text, t);
    json_t *v = text.n ? json_stringn((const char *)text.p, text.n) : NULL;
    buf_done(&text);
    return v;
}

/* NULL: it has no such line. */
static json_t *value_of(const json_t *t, unsigned i, bool human)
{
    double v = field_real(t, lines[i].field), of = lines[i].of ? field_real(t, lines[i].of) : 1;
    switch (lines[i].kind) {
    case COUNT:
        return json_integer(field_int(t, lines[i].field));
    case TROUBLE: /* nothing, as a rule */
        return v > 0 ? json_integer(field_int(t, lines[i].field)) : NULL;
    case SIZE:
        return size_of(v, human);
    case SIZE_IF_ANY:
        return v > 0 ? size_of(v, human) : NULL;
    case REAL: /* -1: not compressed */
        return json_real(v > 0 ? v : 0);
    case MEAN:
        return json_real(of > 0 ? v / of : 0);
    case MEAN_MS:
        return text_of("%.3f", of > 0 ? v / of / 1000 : 0);
    case SHARE:
        return text_of("%.5f", of > 0 ? v / of : 0);
    case TOLD: /* as it is, where it is */
        return json_deep_copy(json_object_get(t, lines[i].field));
    default:
        return levels_of(t);
    }
}

/* ---- of a keyspace ---- */

typedef struct sums {
    double reads, read_us, writes, write_us;
} sums;

static sums sum_up(const json_t *tables)
{
    sums x = {0};
    size_t i;
    json_t *t;
    json_array_foreach(tables, i, t)
    {
        x.reads += field_real(t, "reads");
        x.read_us += field_real(t, "read_us");
        x.writes += field_real(t, "writes");
        x.write_us += field_real(t, "write_us");
    }
    return x;
}

static double mean_ms(double us, double n)
{
    return n > 0 ? us / n / 1000 : NAN;
}

/* ---- text ---- */

static void put_lines(buf *out, const json_t *t, const char *indent, bool human)
{
    for (unsigned i = 0; i < N_LINES; i++) {
        json_t *v = value_of(t, i, human);
        char text[40];
        format_double(json_real_value(v), text);
        if (json_is_integer(v))
            buf_printf(out, "%s%s: %lld\n", indent, lines[i].title, json_integer_value(v));
        else if (json_is_boolean(v))
            buf_printf(out, "%s%s: %s\n", indent, lines[i].title,
                       json_is_true(v) ? "true" : "false");
        else if (v)
            buf_printf(out, "%s%s: %s%s\n", indent, lines[i].title,
                       json_is_real(v) ? text : json_string_value(v),
                       lines[i].kind == MEAN_MS ? " ms" : "");
        json_decref(v);
    }
    buf_str(out, "\n");
}

static void put_table(buf *out, const json_t *t, bool human)
{
    buf_printf(out, "\t\tTable: %s\n", field_str(t, "name"));
    put_lines(out, t, "\t\t", human);
}

static void put_keyspace(buf *out, const json_t *ks, bool human)
{
    const json_t *tables = json_object_get(ks, "tables");
    sums x = sum_up(tables);
    char read[40], write[40];
    size_t i;
    json_t *t;
    format_double(mean_ms(x.read_us, x.reads), read);
    format_double(mean_ms(x.write_us, x.writes), write);
    buf_printf(out,
               "Keyspace : %s\n\tRead Count: %.0f\n\tRead Latency: %s ms\n"
               "\tWrite Count: %.0f\n\tWrite Latency: %s ms\n",
               field_str(ks, "name"), x.reads, read, x.writes, write);
    json_array_foreach(tables, i, t) put_table(out, t, human);
    buf_str(out, "----------------\n");
}

void format_tablestats(buf *out, const json_t *tables, size_t total, bool human)
{
    size_t i;
    json_t *ks;
    buf_printf(out, "Total number of tables: %zu\n----------------\n", total);
    json_array_foreach(json_object_get(tables, "keyspaces"), i, ks) put_keyspace(out, ks, human);
}

/* ---- sorted ---- */

typedef struct ranked {
    const json_t *keyspace, *table;
    double value;
} ranked;

static int cmp_ranked(const void *a, const void *b)
{
    double x = ((const ranked *)a)->value, y = ((const ranked *)b)->value;
    return x < y ? 1 : x > y ? -1 : 0;
}

/* By its name in JSON, or in the node's answer. */
static int find_line(const char *key)
{
    for (int i = 0; i < N_LINES; i++)
        if (strcmp(lines[i].key, key) == 0 || strcmp(lines[i].field, key) == 0)
            return i;
    return -1;
}

bool format_sorted_tables(buf *out, const json_t *tables, const tables_order *o, bool human)
{
    vec(ranked) all = {0};
    size_t i, k;
    json_t *ks, *t;
    int line = find_line(o->key);
    if (line < 0)
        return false;
    json_array_foreach(json_object_get(tables, "keyspaces"), i, ks)
        json_array_foreach(json_object_get(ks, "tables"), k, t)
    {
        double of = lines[line].of ? field_real(t, lines[line].of) : 1;
        vec_push(&all, ((ranked){ks, t, of > 0 ? field_real(t, lines[line].field) / of : 0}));
    }
    if (all.n)
        qsort(all.p, all.n, sizeof *all.p, cmp_ranked);
    size_t shown = o->top && o->top < all.n ? o->top : all.n;
    buf_printf(out, "Total number of tables: %zu", o->total);
    if (o->top)
        buf_printf(out, " (showing top %zu by %s)", shown, o->key);
    buf_str(out, "\n----------------\n");
    for (i = 0; i < shown; i++) {
        buf_printf(out, "\tTable: %s.%s\n", field_str(all.p[i].keyspace, "name"),
                   field_str(all.p[i].table, "name"));
        put_lines(out, all.p[i].table, "\t", human);
    }
    buf_str(out, "----------------\n");
    vec_done(&all);
    return true;
}

/* ---- for programs ---- */

static json_t *latency(double us, double n)
{
    return n > 0 ? json_real(mean_ms(us, n)) : json_null();
}

static json_t *table_object(const json_t *t, bool human)
{
    json_t *o = json_object();
    for (unsigned i = 0; i < N_LINES; i++) {
        json_t *v = value_of(t, i, human);
        if (v)
            json_object_set_new(o, lines[i].key, v);
    }
    return o;
}

json_t *tablestats_object(const json_t *tables, size_t total, bool human)
{
    json_t *all = json_pack("{s:I}", "total_number_of_tables", (json_int_t)total), *ks, *t;
    size_t i, k;
    json_array_foreach(json_object_get(tables, "keyspaces"), i, ks)
    {
        const json_t *list = json_object_get(ks, "tables");
        json_t *of = json_object();
        sums x = sum_up(list);
        json_array_foreach(list, k, t)
            json_object_set_new(of, field_str(t, "name"), table_object(t, human));
        json_object_set_new(all, field_str(ks, "name"),
                            json_pack("{s:I, s:o, s:I, s:o, s:o}", "read_count",
                                      (json_int_t)x.reads, "read_latency_ms",
                                      latency(x.read_us, x.reads), "write_count",
                                      (json_int_t)x.writes, "write_latency_ms",
                                      latency(x.write_us, x.writes), "tables", of));
    }
    return all;
}

void format_json(buf *out, const json_t *v)
{
    char *text = json_dumps(v, JSON_COMPACT);
    buf_printf(out, "%s\n", text);
    free(text);
}

/* Objects of objects and plain values are all there is. A JSON string is a YAML one. */
void format_yaml(buf *out, json_t *v, int depth)
{
    const char *key;
    json_t *of;
    json_object_foreach(v, key, of)
    {
        buf_printf(out, "%*s%s:", 2 * depth, "", key);
        if (json_object_size(of)) {
            buf_str(out, "\n");
            format_yaml(out, of, depth + 1);
            continue;
        }
        char *text = json_dumps(of, JSON_ENCODE_ANY);
        buf_printf(out, " %s\n", text);
        free(text);
    }
}

/* ---- histograms ---- */

static const char *const spreads[] = {"read_sstables", "write_us", "read_us", "partition_bytes",
                                      "partition_cells"};
enum { N_SPREADS = sizeof spreads / sizeof *spreads };

static long long at(const json_t *pairs, size_t i, size_t k)
{
    return json_integer_value(json_array_get(json_array_get(pairs, i), k));
}

/* The limit of the bucket in which so many of all values are reached; 0: its least. */
static double percentile(const json_t *pairs, double share)
{
    size_t n = json_array_size(pairs), i = 0;
    double all = 0, seen = 0;
    for (size_t k = 0; k < n; k++)
        all += (double)at(pairs, k, 1);
    if (n == 0)
        return NAN;
    for (seen = (double)at(pairs, 0, 1); seen < all * share; seen += (double)at(pairs, i, 1))
        i++;
    return (double)at(pairs, i, 0);
}

static const struct {
    const char *name;
    double share;
} rows[] = {{"50%", .5},  {"75%", .75}, {"95%", .95}, {"98%", .98},
            {"99%", .99}, {"Min", 0},   {"Max", 1}};

/* There are no views to write. */
void format_proxyhistograms(buf *out, const json_t *latencies)
{
    static const char *const kinds[] = {"read_us",     "write_us",     "range_us",
                                        "cas_read_us", "cas_write_us", "view_write_us"};
    const char *head = "%-10s%19s%19s%19s%19s%19s%19s\n", *unit = "(micros)";
    buf_str(out, "proxy histograms\n");
    buf_printf(out, head, "Percentile", "Read Latency", "Write Latency", "Range Latency",
               "CAS Read Latency", "CAS Write Latency", "View Write Latency");
    buf_printf(out, head, "", unit, unit, unit, unit, unit, unit);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        buf_printf(out, "%-10s", rows[i].name);
        for (size_t k = 0; k < sizeof kinds / sizeof *kinds; k++) {
            double v = percentile(json_object_get(latencies, kinds[k]), rows[i].share);
            buf_printf(out, "%19.2f", isnan(v) ? 0 : v);
        }
        buf_str(out, "\n");
    }
    buf_str(out, "\n");
}

void format_tablehistograms(buf *out, const json_t *h)
{
    const char *head = "%-10s%10s%18s%18s%18s%18s\n";
    buf_printf(out, "%s/%s histograms\n", field_str(h, "keyspace"), field_str(h, "table"));
    buf_printf(out, head, "Percentile", "SSTables", "Write Latency", "Read Latency",
               "Partition Size", "Cell Count");
    buf_printf(out, head, "", "", "(micros)", "(micros)", "(bytes)", "");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        buf_printf(out, "%-10s", rows[i].name);
        for (unsigned k = 0; k < N_SPREADS; k++) {
            double v = percentile(json_object_get(h, spreads[k]), rows[i].share);
            int width = k ? 18 : 10;
            if (isnan(v))
                buf_printf(out, "%*s", width, "NaN");
            else
                buf_printf(out, "%*.*f", width, k < 3 ? 2 : 0, v);
        }
        buf_str(out, "\n");
    }
    buf_str(out, "\n");
}
