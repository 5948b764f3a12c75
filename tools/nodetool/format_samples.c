/* format_samples.c: profileload's tables. */
#include "base/arena.h"
#include "tools/nodetool/format.h"

static const struct {
    const char *sampler, *title;
    const char *columns[4][2]; /* heading, field */
} tables[] = {
    {"READS",
     "Frequency of reads by partition",
     {{"Table", "table"}, {"Partition", "value"}, {"Count", "count"}, {"+/-", "error"}}},
    {"WRITES",
     "Frequency of writes by partition",
     {{"Table", "table"}, {"Partition", "value"}, {"Count", "count"}, {"+/-", "error"}}},
    {"CAS_CONTENTIONS",
     "Frequency of cas contentions by partition",
     {{"Table", "table"}, {"Partition", "value"}, {"Count", "count"}, {"+/-", "error"}}},
    {"WRITE_SIZE",
     "Max mutation size by partition",
     {{"Table", "table"}, {"Partition", "value"}, {"Bytes", "count"}}},
    {"LOCAL_READ_TIME",
     "Longest read query times",
     {{"Query", "value"}, {"Microseconds", "count"}}},
};

/* The first column is empty: it indents. */
static void put_samples(buf *out, const json_t *samples, const char *const columns[4][2])
{
    arena a;
    size_t rows = json_array_size(samples) + 1, n = 1, i;
    json_t *sample;
    arena_init(&a, 4096);
    while (n <= 4 && columns[n - 1][0])
        n++;
    const char **cells = arena_array(&a, const char *, rows *n), **at = cells;
    *at++ = "  ";
    for (size_t k = 0; k + 1 < n; k++)
        *at++ = columns[k][0];
    json_array_foreach(samples, i, sample)
    {
        *at++ = "  ";
        for (size_t k = 0; k + 1 < n; k++)
            *at++ = field_text(sample, columns[k][1], &a);
    }
    format_table(out, cells, rows, n);
    arena_done(&a);
}

void format_samples(buf *out, const json_t *answer)
{
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        const json_t *samples = json_object_get(answer, tables[i].sampler);
        if (!samples)
            continue;
        buf_printf(out, "%s%s:\n", out->n ? "\n" : "", tables[i].title);
        if (json_array_size(samples))
            put_samples(out, samples, tables[i].columns);
        else
            buf_str(out, "   Nothing recorded during sampling period...\n");
    }
}
