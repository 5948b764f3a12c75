/* refused_row.c: see refused_row.h. */
#include "storage/cassandra/refused_row.h"

#include "base/unicode.h"

static void ignore(void *arg, const refused_row *r)
{
    (void)arg;
    (void)r;
}

const refusal_handler refusals_ignored = {ignore, NULL};

static void put_conditions(buf *out, const column *columns, const bytes *values, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        buf_printf(out, "%s%s = ", out->n ? " AND " : "", columns[i].name);
        type_print(out, columns[i].type, values[i], true);
    }
}

const char *refused_row_key(const refused_row *r, arena *a)
{
    const table *t = r->table;
    buf out = {0};
    bytes *parts = arena_array(a, bytes, t->n_partition);
    if (partition_key_split(r->key, t->n_partition, parts) == 0) {
        put_conditions(&out, t->partition_columns, parts, t->n_partition);
    } else {
        buf_str(&out, "partition key = ");
        type_print(&out, type_native(TYPE_BLOB), r->key, true);
    }
    put_conditions(&out, t->clustering_columns, r->clustering, r->n_clustering);
    buf printable = {0};
    unicode_put_printable(&printable, buf_view(&out), "");
    const char *text = buf_finish_str(&printable, a);
    buf_done(&out);
    return text;
}
