/* Reads of virtual tables: rows from a provider, in ring order, cut to what was asked. */
#include "cql/system/virtual.h"
#include "base/alloc.h"
#include "cql/system/written_rows.h"

/* ---- building ---- */

void virtual_row(virtual_rows *v, const bytes *key, const bytes *clustering)
{
    mutation *m = mutations_add(&v->ms, v->a);
    row_builder_init(&v->b, v->table, v->a, m, key, 0);
    row_builder_row(&v->b, clustering);
}

void virtual_row_text(virtual_rows *v, const char *key, const char *c1, const char *c2)
{
    bytes k = arena_copy(v->a, bytes_str(key));
    bytes c[2] = {c1 ? arena_copy(v->a, bytes_str(c1)) : BYTES_NULL,
                  c2 ? arena_copy(v->a, bytes_str(c2)) : BYTES_NULL};
    virtual_row(v, &k, c);
}

void virtual_text(virtual_rows *v, const char *column, const char *text)
{
    if (text)
        row_builder_set_text(&v->b, column, text);
}

void virtual_int(virtual_rows *v, const char *column, int64_t n)
{
    row_builder_set_int(&v->b, column, n);
}

void virtual_bytes(virtual_rows *v, const char *column, bytes value)
{
    if (value.p)
        row_builder_set(&v->b, column, value);
}

void virtual_flag(virtual_rows *v, const char *column, bool on)
{
    virtual_bytes(v, column, on ? BYTES_LIT("\1") : BYTES_LIT("\0"));
}

bool virtual_wants(const virtual_rows *v, const char *key)
{
    return !v->command->key.p || bytes_eq_str(v->command->key, key);
}

bool virtual_wants_table(const virtual_rows *v, const table *t)
{
    const read_command *c = v->command;
    const bool wants_keyspace = virtual_wants(v, t->keyspace);
    if (!wants_keyspace || !c->n_slices)
        return wants_keyspace;
    const bytes name = bytes_str(t->name);
    buf before = {0}, after = {0};
    clustering_encode_bound(&v->table->clustering, &name, 1, CK_BEFORE, &before);
    clustering_encode_bound(&v->table->clustering, &name, 1, CK_AFTER, &after);
    const clustering_slice *s = c->slices, *end = s + c->n_slices;
    while (s < end && s->end.p && bytes_cmp(s->end, buf_view(&before)) <= 0)
        s++;
    const bool wanted = s < end && bytes_cmp(s->start, buf_view(&after)) < 0;
    buf_done(&before);
    buf_done(&after);
    return wanted;
}

void virtual_double(virtual_rows *v, const char *column, double d)
{
    virtual_bytes(v, column, arena_double(v->a, d));
}

void virtual_uuid(virtual_rows *v, const char *column, uuid u)
{
    virtual_bytes(v, column, arena_copy(v->a, uuid_bytes(&u)));
}

bytes virtual_inet_value(virtual_rows *v, const char *address)
{
    bytes value = BYTES_NULL;
    if (address && type_from_text(v->a, type_native(TYPE_INET), bytes_str(address), &value, NULL))
        value = BYTES_NULL;
    return value;
}

void virtual_inet(virtual_rows *v, const char *column, const char *address)
{
    virtual_bytes(v, column, virtual_inet_value(v, address));
}

void virtual_list(virtual_rows *v, const char *column, const char *const *items, unsigned n)
{
    const type *t = table_column(v->table, bytes_str(column))->type;
    bytes *values = arena_array(v->a, bytes, n + 1);
    for (unsigned i = 0; i < n; i++)
        values[i] = arena_copy(v->a, bytes_str(items[i]));
    if (t->kind == TYPE_SET)
        qsort(values, n, sizeof *values, bytes_order);
    virtual_bytes(v, column, elements_build(v->a, t, values, n));
}

/* ---- reading ---- */

typedef struct found_row {
    bytes storage_key;
    mutation *m;
} found_row;

static int cmp_found(const void *a, const void *b)
{
    const found_row *x = a, *y = b;
    int c = bytes_cmp(x->storage_key, y->storage_key);
    return c ? c : bytes_cmp(x->m->rows[0].clustering, y->m->rows[0].clustering);
}

static bool wanted_key(const read_command *cmd, const found_row *f)
{
    if (cmd->key.p)
        return bytes_eq(cmd->key, f->m->key);
    return (!cmd->from.p || bytes_cmp(f->storage_key, cmd->from) >= 0) &&
           (!cmd->to.p || bytes_cmp(f->storage_key, cmd->to) < 0);
}

/* Not yet returned by an earlier page. */
static bool after_resume(const read_command *cmd, const found_row *f, bytes resume)
{
    if (!cmd->resume_key.p)
        return true;
    int c = bytes_cmp(f->storage_key, resume);
    if (c)
        return c > 0;
    if (!cmd->resume_clustering.p)
        return false;
    c = bytes_cmp(f->m->rows[0].clustering, cmd->resume_clustering);
    return cmd->reversed ? c < 0 : c > 0;
}

static unsigned pick_rows(virtual_rows *v, const read_command *cmd, found_row **ret)
{
    found_row *all = arena_array(v->a, found_row, v->ms.n + 1);
    bytes resume = cmd->resume_key.p ? key_partition_prefix(cmd->partitioner, cmd->resume_key, v->a)
                                     : BYTES_NULL;
    unsigned n = 0;
    for (unsigned i = 0; i < v->ms.n; i++) {
        found_row f = {key_partition_prefix(cmd->partitioner, v->ms.p[i].key, v->a), &v->ms.p[i]};
        if (wanted_key(cmd, &f) && read_command_selects(cmd, f.m->rows[0].clustering) &&
            after_resume(cmd, &f, resume))
            all[n++] = f;
    }
    qsort(all, n, sizeof *all, cmp_found);
    *ret = all;
    return n;
}

/* Appends one partition, as far as the limits allow. Its key may be the command's, which lives
 * only as long as the statement, so it is copied. */
static void virtual_add_partition(const read_command *cmd, read_result *r, const found_row *rows,
                                  unsigned n, arena *a)
{
    partition *p = &r->partitions[r->n_partitions++];
    uint32_t before =
        cmd->resume_key.p && cmd->resume_clustering.p && bytes_eq(cmd->resume_key, rows[0].m->key)
            ? cmd->resume_partition_rows
            : 0;
    *p = (partition){.key = arena_copy(a, rows[0].m->key), .deletion = DELETION_NONE};
    p->rows = arena_array(a, row *, n);
    for (unsigned i = 0; i < n; i++) {
        if (before + p->n_rows >= cmd->partition_limit)
            return;
        if (r->live_rows == cmd->limit) {
            r->more = true;
            return;
        }
        p->rows[p->n_rows++] = &rows[cmd->reversed ? n - 1 - i : i].m->rows[0];
        r->live_rows++;
    }
}

static bool has_pivots(const schema *s)
{
    bool pivots = false;
    for (unsigned i = 0; i < s->n_tables && !pivots; i++)
        pivots = s->tables[i]->pivot != NULL;
    return pivots;
}

/* Returns the function that generates a stored table's rows in the form that clients see, or NULL
 * if clients see the stored form. */
static virtual_fn *find_shown(const schema *s, const table *t)
{
    if (strcmp(t->keyspace, "system_schema") != 0)
        return NULL;
    if (strcmp(t->name, "functions") == 0)
        return virtual_shown_functions;
    if (strcmp(t->name, "aggregates") == 0)
        return virtual_shown_aggregates;
    return strcmp(t->name, "columns") == 0 && has_pivots(s) ? virtual_shown_columns : NULL;
}

bool virtual_answers(const exec *x, const table *t)
{
    return t->flags & TABLE_VIRTUAL || find_shown(x->s->schema, t);
}

int co_fn virtual_read(exec *x, const table *t, const read_command *cmd, arena *a,
                       read_result **ret)
{
    must(virtual_answers(x, t));
    virtual_fn *fn = t->flags & TABLE_VIRTUAL ? virtual_find(x->q, t) : find_shown(x->s->schema, t);
    virtual_rows v = {
        .x = x, .command = cmd, .around = x->q->around, .table = t, .a = a, .schema = x->s->schema};
    found_row *rows;
    v.ring = coordinator_ring(x->q->c, x->rq.env);
    if (fn)
        fn(&v);
    written_rows_merge(&v);
    unsigned n = pick_rows(&v, cmd, &rows);
    read_result *r = arena_new(a, read_result);
    r->partitions = arena_array(a, partition, n + 1);
    for (unsigned i = 0, k; i < n && !r->more; i = k) {
        for (k = i + 1; k < n && bytes_eq(rows[k].m->key, rows[i].m->key);)
            k++;
        if (r->live_rows == cmd->limit)
            r->more = r->partition_finished = true;
        else
            virtual_add_partition(cmd, r, rows + i, k - i, a);
    }
    ring_unref(v.ring);
    *ret = r;
    return v.result;
}
