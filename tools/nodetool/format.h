/* format.h: from the node's JSON (docs/operate/management-port.md) to what the nodetool of
 * Cassandra 5.0 prints.
 *
 * Scripts read these lines, so widths, blanks and spelling must not change. Fields that are
 * missing count as 0 or "".
 *
 * Thread: any.
 */
#pragma once
#include <jansson.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/errors.h"

/* ---- parts ---- */
const char *field_str(const json_t *o, const char *name);
long long field_int(const json_t *o, const char *name);
double field_real(const json_t *o, const char *name); /* integers too */
bool field_bool(const json_t *o, const char *name);
/* An integer or a string as text; a number as format_size prints it. */
const char *field_text(const json_t *o, const char *name, arena *a);
const char *field_size(const json_t *o, const char *name, arena *a);
/* "91.15 KiB", "512 bytes"; 1024 to the step, at most two places. */
void format_size(double size_bytes, char out[32]);
/* Formats a node's load as format_size does: "91.15 KiB". The unit is at least KiB, because
 * monitoring agents expect that. */
void format_load(double size_bytes, char out[32]);
/* The shortest decimal that reads back as the same number: "0.137", "5.0E-4", "NaN". */
void format_double(double v, char out[40]);
/* Cells row by row; shown whole, however long. */
enum { FORMAT_COLUMNS_MAX = 16 };
void format_widen(int *width, const char *const *cells, size_t columns);
void format_row(buf *out, const int *width, const char *const *cells, size_t columns,
                const char *between);
void format_table(buf *out, const char *const *cells, size_t rows, size_t columns);

/* A table that grows by rows. Its cells are borrowed, or allocated in its arena. */
typedef struct text_table {
    arena arena;
    const char **cells;
    size_t rows, columns;
} text_table;
/* Both take the first `columns` cells. */
void text_table_begin(text_table *t, const char *const *head, size_t columns);
void text_table_add(text_table *t, const char *const *cells);
/* Prints the table and frees it. */
void text_table_end(text_table *t, buf *out);
/* Prints the table with " | " between the columns, and frees it. */
void text_table_end_ruled(text_table *t, buf *out);

/* Of a leveled table, "[2, 10, 37]"; a level with too many files shows how many there may be. */
void format_levels(buf *out, const json_t *table);
/* Returns a new JSON value for a double. Unlike json_real, it also takes NaN, which format_object
 * prints as Cassandra does. */
json_t *format_real(double v);
/* -F json, -F yaml. */
int format_object(buf *out, json_t *v, const char *format, err_info *err);

/* ---- whole answers, by command ---- */
void format_version(buf *out, const json_t *version);
void format_cidr_groups(buf *out, const json_t *answer);
void format_cidr_dropped(buf *out, const json_t *answer);
void format_cidr_reloaded(buf *out, const json_t *answer);
void format_cidr_invalidated(buf *out, const json_t *answer);
void format_cidr_stats(buf *out, const json_t *answer);
void format_status(buf *out, const json_t *status);
void format_ring(buf *out, const json_t *ring);
void format_describering(buf *out, const json_t *describering);
void format_endpoints(buf *out, const json_t *endpoints);
void format_describecluster(buf *out, const json_t *cluster, const json_t *status);
void format_gossipinfo(buf *out, const json_t *gossipinfo);
void format_failuredetector(buf *out, const json_t *detector);
/* Prints the output of nodetool info. `info` also needs the field "mode" of the netstats answer,
 * and "keyspaces" of the tables answer. */
void format_info(buf *out, const json_t *info, bool all_tokens);
void format_running(buf *out, const json_t *info, const char *field);
void format_logging_levels(buf *out, const json_t *info);
void format_handoff(buf *out, const json_t *hints);
void format_hint_window(buf *out, const json_t *hints);
void format_pending_hints(buf *out, const json_t *hints);
void format_trace_probability(buf *out, const json_t *info);
void format_tpstats(buf *out, const json_t *tpstats);
json_t *tpstats_object(const json_t *tpstats); /* the caller's */
void format_netstats(buf *out, const json_t *netstats, bool human);
void format_stream_throughput(buf *out, const json_t *netstats);
void format_inter_dc_stream_throughput(buf *out, const json_t *netstats);
void format_compactionstats(buf *out, const json_t *compactionstats, bool human);
void format_compaction_tasks(buf *out, const json_t *compactionstats, bool human); /* -V */
void format_compactionhistory(buf *out, const json_t *compactionhistory);
json_t *compactionhistory_object(const json_t *compactionhistory); /* the caller's */
void format_compaction_throughput(buf *out, const json_t *compactionstats);
void format_concurrent_compactors(buf *out, const json_t *compactionstats);
void format_compaction_threshold(buf *out, const json_t *tables);
void format_auto_compaction(buf *out, const json_t *tables, bool each);
void format_tables(buf *out, const json_t *tables); /* cfstats */
void format_histograms(buf *out, const json_t *histograms);
void format_histograms_compact(buf *out, const json_t *histograms);
/* Prints the output of nodetool tablestats. `total` is the number of tables in the first line. The
 * tables must be prepared (table_lines.h). A keyspace shows the sums over its list "summed". */
void format_tablestats(buf *out, const json_t *tables, size_t total, bool human);
typedef struct tables_order {
    const char *key; /* as -F json has it: local_read_count */
    size_t top;      /* 0: all */
    size_t total;
} tables_order;
/* Whether tables can be sorted by this key. Numbers descend, and names ascend. */
bool tables_can_sort(const char *key);
void format_sorted_tables(buf *out, const json_t *tables, const tables_order *o, bool human);
json_t *sorted_tables_object(const json_t *tables, const tables_order *o,
                             bool human);                                  /* the caller's */
json_t *tablestats_object(const json_t *tables, size_t total, bool human); /* the caller's */
void format_proxyhistograms(buf *out, const json_t *latencies);
void format_tablehistograms(buf *out, const json_t *histograms);
void format_rangekeysample(buf *out, const json_t *sample);
void format_audit_log(buf *out, const json_t *status);
void format_auto_repair_config(buf *out, const json_t *settings);
void format_token_check(buf *out, const json_t *answer);
void format_seeds(buf *out, const json_t *settings);
void format_cluster_secret(buf *out, const json_t *answer);
void format_default_rf(buf *out, const json_t *settings);
void format_gcstats(buf *out, const json_t *info);
void format_samples(buf *out, const json_t *samples, bool all); /* all: -a chose no samplers */
void format_backups(buf *out, const json_t *backups);
