#include "tools/cqlsh/copy/target.h"

#include <stdlib.h>

#include "base/must.h"
#include "base/text.h"
#include "model/schema/schema.h"

void copy_put_name(buf *out, const char *name)
{
    text_put_quoted(out, bytes_str(name), '"');
}

void copy_put_names(buf *out, const copy_column *const *columns, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        buf_str(out, i ? ", " : "");
        copy_put_name(out, columns[i]->name);
    }
}

/* Partition key, clustering key, others: as they are shown. */
static int compare(const void *x, const void *y)
{
    const copy_column *a = x, *b = y;
    if ((a->position < 0) != (b->position < 0))
        return a->position < 0 ? 1 : -1;
    if (a->partition != b->partition)
        return a->partition ? -1 : 1;
    return a->position != b->position ? a->position - b->position : strcmp(a->name, b->name);
}

/* Why a table has no columns. */
static int not_found(shell *s, const copy_target *t, err_info *e)
{
    buf text = {0};
    client_result answer;
    const client_params params = {.cl = CL_ONE};
    buf_str(&text, "SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = ");
    text_put_quoted(&text, bytes_str(t->keyspace), '\'');
    int r = shell_query(s, buf_view(&text), &params, &answer, e, false);
    buf_done(&text);
    if (r < 0)
        return r;
    return answer.rows.n_rows ? err_set(e, ERR_INVALID, "Column family %s not found", t->table)
                              : err_set(e, ERR_INVALID, "Keyspace '%s' not found.", t->keyspace);
}

/* select: up to the name of a table of system_schema. */
static int ask_schema(shell *s, const char *select, const copy_target *t, client_result *ret,
                      err_info *e)
{
    buf text = {0};
    const client_params params = {.cl = CL_ONE};
    buf_printf(&text, "%s WHERE keyspace_name = ", select);
    text_put_quoted(&text, bytes_str(t->keyspace), '\'');
    buf_str(&text, " AND table_name = ");
    text_put_quoted(&text, bytes_str(t->table), '\'');
    int r = shell_query(s, buf_view(&text), &params, ret, e, false);
    buf_done(&text);
    return r;
}

typedef struct table_traits {
    /* COMPACT STORAGE without clustering columns. The schema calls its columns static, and lists a
     * clustering and a regular column that CQL hides. */
    bool static_compact;
    map extensions; /* by name */
} table_traits;

static int ask_traits(shell *s, const copy_target *t, arena *a, table_traits *ret, err_info *e)
{
    static const char *const others[] = {"compound", "dense", "super"};
    client_result answer;
    int r = ask_schema(s, "SELECT flags, extensions FROM system_schema.tables", t, &answer, e);
    *ret = (table_traits){.extensions.arena = a};
    if (r < 0 || !answer.rows.n_rows)
        return r;
    bytes flags = answer.rows.values[0], all = arena_copy(a, answer.rows.values[1]), name, value;
    ret->static_compact = true;
    for (size_t i = 0; flags.n && i < ARRAY_LEN(others); i++)
        ret->static_compact &= !memmem(flags.p, flags.n, others[i], strlen(others[i]));
    elements it;
    const type *blob = type_native(TYPE_BLOB);
    if (all.n && elements_open(type_map(a, blob, blob, true), all, &it, NULL) == 0)
        while (elements_next(&it, &name) && elements_next(&it, &value))
            map_put(&ret->extensions, name, ret);
    return 0;
}

/* Fills in all columns of the table, and takes_timestamps. */
static int read_columns(shell *s, arena *a, copy_target *t, err_info *e)
{
    client_result answer;
    table_traits traits;
    int r = ask_traits(s, t, a, &traits, e);
    if (r == 0)
        r = ask_schema(s, "SELECT column_name, kind, position, type FROM system_schema.columns", t,
                       &answer, e);
    if (r < 0)
        return r;
    t->all = arena_array(a, copy_column, answer.rows.n_rows);
    t->takes_timestamps = !map_get(&traits.extensions, BYTES_LIT("transactional_mode"));
    for (size_t i = 0; i < answer.rows.n_rows; i++) {
        const bytes *row = &answer.rows.values[4 * i];
        bool partition = bytes_eq_str(row[1], "partition_key"),
             key = partition || bytes_eq_str(row[1], "clustering");
        bool is_static = bytes_eq_str(row[1], "static");
        if (bytes_eq_str(row[3], "empty") || (traits.static_compact && !partition && !is_static))
            continue;
        const char *type_name = arena_str(a, row[3]);
        bool counter = strcmp(type_name, "counter") == 0;
        t->takes_timestamps &= !counter && strncmp(type_name, "list<", strlen("list<")) != 0;
        bytes checks = arena_join(a, BYTES_LIT(SCHEMA_COLUMN_CHECKS), row[0]);
        t->all[t->n_all++] = (copy_column){arena_str(a, row[0]),
                                           key && row[2].n == 4 ? (int)get_be32(row[2].p) : -1,
                                           partition,
                                           counter,
                                           is_static,
                                           map_get(&traits.extensions, checks) != NULL};
    }
    qsort(t->all, t->n_all, sizeof *t->all, compare);
    return t->n_all ? 0 : not_found(s, t, e);
}

const copy_column *copy_target_find(const copy_target *t, bytes name)
{
    for (uint32_t i = 0; i < t->n_all; i++)
        if (bytes_eq_str(name, t->all[i].name))
            return &t->all[i];
    return NULL;
}

int copy_target_read(shell *s, const copy_statement *c, arena *a, copy_target *ret, err_info *e)
{
    *ret = (copy_target){.keyspace = c->keyspace, .table = c->table, .named = c->n_columns};
    int r = read_columns(s, a, ret, e);
    if (r < 0)
        return r;
    ret->n = c->n_columns ? c->n_columns : ret->n_all;
    ret->columns = arena_array(a, const copy_column *, ret->n);
    for (uint32_t i = 0; i < ret->n; i++) {
        ret->columns[i] =
            c->n_columns ? copy_target_find(ret, bytes_str(c->columns[i])) : &ret->all[i];
        if (!ret->columns[i])
            return err_set(e, ERR_INVALID, "Invalid column name %s", c->columns[i]);
    }
    return 0;
}
