#include "tools/loader/refusals.h"

#include <inttypes.h>

#include "base/unicode.h"
#include "model/row/raw_clustering.h"
#include "model/schema/table_entry.h"

enum { PRINTED_MAX = 10 }; /* of one source */

/* ---- the file ---- */

static void add_key(refused_file *f, const column *columns, const bytes *values, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        refused_file_add(f, &(refused_cell){.column = columns[i].name,
                                            .type = columns[i].type,
                                            .value = values[i],
                                            .timestamp = NO_TIMESTAMP});
}

/* What does not fit its column is written as a blob. */
static void add_cell(refused_file *f, const table *t, const cell *c, arena *a)
{
    const column *col = table_column_by_id(t, c->column);
    const type *blob = type_native(TYPE_BLOB);
    refused_cell x = {.column = col ? col->name : arena_printf(a, "#%" PRIu32, c->column),
                      .type = blob,
                      .element_type = blob,
                      .value = c->value,
                      .element = c->path,
                      .timestamp = c->timestamp,
                      .expiry_s = c->flags & CELL_EXPIRING ? c->local_s : 0};
    wire_cell v;
    if (col && !(c->flags & (CELL_RAW_PATH | CELL_COUNTER)) && wire_cell_of(col, c, a, &v)) {
        if (v.is_spelling)
            return;
        x.type = v.type ? v.type : blob;
        x.value = c->value.p ? v.value : BYTES_NULL;
        x.element_type = v.field < 0 ? v.path_type : type_native(TYPE_TEXT);
        x.element = v.field < 0 ? v.path : bytes_str(col->type->fields[v.field]);
    }
    refused_file_add(f, &x);
}

static void write_row(refusals *r, const refused_row *x, const char *key, arena *a)
{
    const table *t = x->table;
    bytes *parts = arena_array(a, bytes, t->n_partition);
    refused_file_begin(&r->file, arena_printf(a, "%s.%s", t->keyspace, t->name), key, x->cause);
    if (partition_key_split(x->key, t->n_partition, parts) == 0)
        add_key(&r->file, t->partition_columns, parts, t->n_partition);
    add_key(&r->file, t->clustering_columns, x->clustering, x->n_clustering);
    for (uint32_t i = 0; x->row && i < x->row->n_cells; i++)
        if (x->row->cells[i].column != COLUMN_RAW_CLUSTERING)
            add_cell(&r->file, t, &x->row->cells[i], a);
    refused_file_end(&r->file, &r->error);
}

/* ---- reports ---- */

static void report(void *arg, const refused_row *x)
{
    refusals *r = arg;
    arena a;
    arena_init(&a, 4096);
    const char *key = refused_row_key(x, &a);
    if (r->rows++ - r->before < PRINTED_MAX) {
        meter_clear(r->meter);
        unicode_fprintf(stderr, "sstableloader: %s: cannot load %s.%s WHERE %s: %s\n",
                        x->path ? x->path : r->path, x->table->keyspace, x->table->name, key,
                        x->cause);
    }
    if (r->file.file && !r->error.code)
        write_row(r, x, key, &a);
    arena_done(&a);
}

int refusals_open(refusals *r, const char *path, meter *m, err_info *err)
{
    *r = (refusals){.handler = {report, r}, .meter = m};
    return refused_file_open(&r->file, path, err);
}

void refusals_close(refusals *r)
{
    refused_file_close(&r->file);
}

void refusals_begin_source(refusals *r, const char *path)
{
    r->path = path;
    r->before = r->rows;
}

int refusals_status(const refusals *r, err_info *err)
{
    if (r->rows == r->before || (r->file.file && !r->error.code))
        return 0;
    return err_set(err, ERR_INVALID, "%s: stopped at a refused row; %s", r->path,
                   r->error.code ? r->error.text
                                 : "to load the other rows, add --refused-rows FILE");
}

/* ---- parts of mutations ---- */

bool mutation_part(const mutation *m, uint32_t i, mutation *ret)
{
    uint32_t first_static = !deletion_is_none(m->deletion);
    uint32_t first_row = first_static + !!m->static_row, first_range = first_row + m->n_rows;
    if (i >= first_range + m->n_ranges)
        return false;
    *ret = (mutation){.table = m->table, .key = m->key, .deletion = DELETION_NONE};
    if (i < first_static) {
        ret->deletion = m->deletion;
    } else if (i < first_row) {
        ret->static_row = m->static_row;
    } else if (i < first_range) {
        ret->rows = &m->rows[i - first_row];
        ret->n_rows = 1;
    } else {
        ret->ranges = &m->ranges[i - first_range];
        ret->n_ranges = 1;
    }
    return true;
}

void refuse_part(refusal_handler h, const table *t, const mutation *part, const char *cause)
{
    arena a;
    arena_init(&a, 1024);
    bytes *values = arena_array(&a, bytes, t->n_clustering);
    int n = part->n_rows     ? row_clustering(part->rows, &t->clustering, -1, &a, values)
            : part->n_ranges ? clustering_decode(&t->clustering, part->ranges->start, &a, values)
                             : 0;
    const row *r = part->n_rows ? part->rows : part->static_row;
    if (!r)
        cause = arena_printf(&a, "%s deletion: %s", part->n_ranges ? "range" : "partition", cause);
    h.report(h.arg, &(refused_row){.table = t,
                                   .key = part->key,
                                   .clustering = values,
                                   .n_clustering = n < 0 ? 0 : (unsigned)n,
                                   .row = r,
                                   .cause = cause});
    arena_done(&a);
}
