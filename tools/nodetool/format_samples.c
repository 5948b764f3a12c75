/* format_samples.c: profileload's tables. */
#include "base/arena.h"
#include "tools/nodetool/format.h"

static const char *const by_count[4][2] = {
    {"Table", "table"}, {"Partition", "value"}, {"Count", "count"}, {"+/-", "error"}};
static const char *const by_size[4][2] = {
    {"Table", "table"}, {"Partition", "value"}, {"Bytes", "count"}};
static const char *const by_time[4][2] = {{"Query", "value"}, {"Microseconds", "count"}};

/* In the order of printing. */
static const struct {
    bool own, of_5;      /* the layouts that print it in this position */
    const char *sampler; /* NULL: Ilion has none, so it records nothing */
    const char *title;
    const char *const (*columns)[2]; /* heading, field */
} tables[] = {
    {true, true, "READS", "Frequency of reads by partition", by_count},
    {true, true, "WRITES", "Frequency of writes by partition", by_count},
    {true, false, "CAS_CONTENTIONS", "Frequency of cas contentions by partition", by_count},
    {true, false, "WRITE_SIZE", "Max mutation size by partition", by_size},
    {true, true, "LOCAL_READ_TIME", "Longest read query times", by_time},
    {false, true, NULL, "Partitions read with the most rows"},
    {false, true, NULL, "Partitions read with the most tombstones"},
    {false, true, NULL, "Partitions read with the most sstables"},
    {false, true, "WRITE_SIZE", "Max mutation size by partition", by_size},
    {false, true, "CAS_CONTENTIONS", "Frequency of CAS contention by partition", by_count},
};

/* Prints the samples as a table. Each entry of `columns` has a heading and a field name. Ilion's
 * own layout indents the table by an empty first column. */
static void put_samples(buf *out, const json_t *samples, const char *const columns[4][2])
{
    const char *row[5] = {"  "};
    const size_t first = layout_is_5();
    size_t n = 0, i;
    json_t *sample;
    text_table t;
    for (; n < 4 && columns[n][0]; n++)
        row[n + 1] = columns[n][0];
    text_table_begin(&t, row + first, n + 1 - first);
    json_array_foreach(samples, i, sample)
    {
        for (size_t k = 0; k < n; k++)
            row[k + 1] = field_text(sample, columns[k][1], &t.arena);
        text_table_add(&t, row + first);
    }
    text_table_end(&t, out);
}

void format_samples(buf *out, const json_t *answer, bool all)
{
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        const char *sampler = tables[i].sampler;
        const json_t *samples = sampler ? json_object_get(answer, sampler) : NULL;
        if (!(layout_is_5() ? tables[i].of_5 : tables[i].own) || (sampler ? !samples : !all))
            continue;
        buf_printf(out, "%s%s:\n", out->n ? "\n" : "", tables[i].title);
        if (json_array_size(samples))
            put_samples(out, samples, tables[i].columns);
        else
            buf_str(out, "   Nothing recorded during sampling period...\n");
    }
    buf_str(out, layout_is_5() ? "\n" : "");
}
